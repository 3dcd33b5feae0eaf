package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"go.uber.org/goleak"

	"felix/broker/internal/stalltest"
	"felix/client"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
)

// leakChecked runs the tests and fails if they pass but leave goroutines behind.
type leakChecked struct{ m *testing.M }

func (l leakChecked) Run() int {
	code := l.m.Run()
	if code == 0 {
		if err := goleak.Find(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
	}
	return code
}

// TestMain lets the scripts run this test binary as "brokerd". So the race detector checks it too.
func TestMain(m *testing.M) {
	racetest.EndAtOnce()
	testscript.Main(leakChecked{m}, map[string]func(){"brokerd": func() {
		// A signal of insist must not kill the process between the end of its handlers and its exit.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGINT, syscall.SIGTERM)
		main()
	}})
}

// TestScripts runs the scripts in testdata. They also show how to use brokerd. Besides testscript's
// own commands they can use:
//
//	start NAME ARGS…    starts brokerd and waits until it has printed all about its start; then
//	                    $NAME_addr, $NAME_admin and $NAME_command have its address, its admin URL
//	                    and the command that it printed
//	signal NAME SIG     sends TERM, INT or HUP
//	insist NAME TIME    sends INT and TERM again and again until it ends, which must take at least TIME
//	said NAME REGEXP    waits for a matching line on its stderr
//	end NAME CODE       waits until it ends, checks the exit code and writes its stderr to the file NAME.stderr
//	get URL             prints the HTTP status and the page to stdout
//	roundtrip NAME DIR T/N/S [TOKENFILE]   publishes one message, acked, and receives it
//	try NAME DIR T/N/S TOKENFILE   prints the error of each action that needs a permission
//	stick NAME DIR T/N/S   fills the queue of a subscriber that does not read
//	lag NAME DIR T/N/S     publishes 1,000 messages, sends TERM, reads one every 5 ms and prints what came
//	crash NAME DIR T/N/S ARGS…   kills it, starts it again at its address, and prints the errors of a publisher and a subscriber
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir: "testdata",
		Setup: func(env *testscript.Env) error {
			env.Values["brokers"] = map[string]*process{}
			return nil
		},
		Condition: func(name string) (bool, error) {
			if name == "for-linux" { // unlike [linux], it is false under scripts/portable
				return runtime.GOOS == "linux", nil
			}
			if name != "one-cpu" {
				return false, fmt.Errorf("unknown condition %q", name)
			}
			return runtime.GOMAXPROCS(0) == 1, nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"start": cmdStart, "signal": cmdSignal, "insist": cmdInsist, "said": cmdSaid, "end": cmdEnd,
			"get": cmdGet, "roundtrip": cmdRoundtrip, "try": cmdTry, "stick": cmdStick, "lag": cmdLag, "crash": cmdCrash,
		},
	})
}

// process is a running brokerd.
type process struct {
	cmd   *exec.Cmd
	done  chan struct{} // closed when stderr has ended
	mu    sync.Mutex
	lines []string
	news  chan struct{} // closed and replaced when a line has come
}

func (p *process) read(r io.Reader) {
	defer close(p.done)
	for s := bufio.NewScanner(r); s.Scan(); {
		p.mu.Lock()
		p.lines = append(p.lines, s.Text())
		close(p.news)
		p.news = make(chan struct{})
		p.mu.Unlock()
	}
}

// wait returns the submatches of the first line that matches, and waits for that line if necessary.
// It returns nil if the process ends without such a line, or if none comes within a minute.
func (p *process) wait(re *regexp.Regexp) []string {
	deadline := time.After(time.Minute)
	for seen := 0; ; {
		p.mu.Lock()
		lines, news := p.lines[seen:], p.news
		seen = len(p.lines)
		p.mu.Unlock()
		for _, line := range lines {
			if m := re.FindStringSubmatch(line); m != nil {
				return m
			}
		}
		select {
		case <-news:
		case <-p.done:
			p.mu.Lock()
			more := len(p.lines) > seen
			p.mu.Unlock()
			if !more {
				return nil
			}
		case <-deadline:
			return nil
		}
	}
}

func (p *process) said() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Join(p.lines, "\n") + "\n"
}

func find(ts *testscript.TestScript, name string) *process {
	p := ts.Value("brokers").(map[string]*process)[name]
	if p == nil {
		ts.Fatalf("no broker %s was started", name)
	}
	return p
}

func cmdStart(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 {
		ts.Fatalf("usage: start NAME ARGS…")
	}
	name := args[0]
	var bin string
	for _, dir := range filepath.SplitList(ts.Getenv("PATH")) {
		if file := filepath.Join(dir, "brokerd"); bin == "" {
			if _, err := os.Stat(file); err == nil {
				bin = file
			}
		}
	}
	args = append([]string{"--quic-bind", "127.0.0.1:0", "--metrics-bind", "127.0.0.1:0"}, args[1:]...)
	p := &process{cmd: exec.Command(bin, args...), done: make(chan struct{}), news: make(chan struct{})}
	p.cmd.Dir = ts.Getenv("WORK")
	p.cmd.Env = []string{"HOME=/no-home", "PATH=" + ts.Getenv("PATH"), racetest.Env + "=" + os.Getenv(racetest.Env)}
	for _, variable := range []string{"FELIX_CONN_STATS_MS", "GOMAXPROCS"} {
		if value := ts.Getenv(variable); value != "" {
			p.cmd.Env = append(p.cmd.Env, variable+"="+value)
		}
	}
	stderr, err := p.cmd.StderrPipe()
	ts.Check(err)
	ts.Check(p.cmd.Start())
	go p.read(stderr)
	ts.Defer(func() {
		_ = p.cmd.Process.Kill() // fails if the process has ended already, as it should have
		<-p.done
		_ = p.cmd.Wait()
	})
	ts.Value("brokers").(map[string]*process)[name] = p

	last := regexp.MustCompile(`^brokerd: memory limit`)
	for _, a := range args {
		if a == "--dev" {
			last = regexp.MustCompile(`^latencydemo .*`)
		}
	}
	end := p.wait(last)
	greeting := p.wait(regexp.MustCompile(`^brokerd: listening on (\S+), admin (\S+)$`))
	if end == nil || greeting == nil {
		ts.Fatalf("brokerd did not come up: %s", p.said())
	}
	ts.Setenv(name+"_addr", greeting[1])
	ts.Setenv(name+"_admin", greeting[2])
	ts.Setenv(name+"_command", end[0])
}

func cmdSignal(ts *testscript.TestScript, neg bool, args []string) {
	signals := map[string]os.Signal{"TERM": syscall.SIGTERM, "INT": syscall.SIGINT, "HUP": syscall.SIGHUP}
	if neg || len(args) != 2 || signals[args[1]] == nil {
		ts.Fatalf("usage: signal NAME TERM|INT|HUP")
	}
	ts.Check(find(ts, args[0]).cmd.Process.Signal(signals[args[1]]))
}

// cmdInsist demands only a least time, which a slow machine cannot miss.
func cmdInsist(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: insist NAME TIME")
	}
	p := find(ts, args[0])
	least, err := time.ParseDuration(args[1])
	ts.Check(err)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for began := time.Now(); time.Since(began) < time.Minute; {
		// The signals differ, because the kernel may join equal ones. An error means that the process has ended.
		_ = p.cmd.Process.Signal(syscall.SIGINT)
		_ = p.cmd.Process.Signal(syscall.SIGTERM)
		select {
		case <-tick.C:
		case <-p.done:
			if took := time.Since(began); took < least {
				ts.Fatalf("ended after %v, want at least %v:\n%s", took, least, p.said())
			}
			return
		}
	}
	ts.Fatalf("has not ended:\n%s", p.said())
}

func cmdSaid(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: said NAME REGEXP")
	}
	if p := find(ts, args[0]); p.wait(regexp.MustCompile(args[1])) == nil {
		ts.Fatalf("no line matches %q in:\n%s", args[1], p.said())
	}
}

func cmdEnd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: end NAME CODE")
	}
	p := find(ts, args[0])
	<-p.done
	_ = p.cmd.Wait() // the exit code is checked below
	if got := fmt.Sprint(p.cmd.ProcessState.ExitCode()); got != args[1] {
		ts.Fatalf("exit code %s, want %s; stderr:\n%s", got, args[1], p.said())
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[0]+".stderr"), []byte(p.said()), 0o600))
}

func cmdGet(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: get URL")
	}
	c := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	resp, err := c.Get(args[0])
	ts.Check(err)
	defer resp.Body.Close()
	fmt.Fprintln(ts.Stdout(), resp.Status)
	_, err = io.Copy(ts.Stdout(), resp.Body)
	ts.Check(err)
}

// credentials reads the certificate and a token from dir.
func credentials(ts *testscript.TestScript, dir, token string) (*tls.Config, string) {
	secret := strings.TrimSpace(ts.ReadFile(filepath.Join(dir, token)))
	tlsConf, err := transport.ClientTLS(transport.ClientTLSOptions{CAPEM: []byte(ts.ReadFile(filepath.Join(dir, "cert.pem")))})
	ts.Check(err)
	return tlsConf, secret
}

// connect dials a broker with the certificate and the token in dir.
func connect(ctx context.Context, ts *testscript.TestScript, broker, dir, token string, scope wire.Scope) *client.Client {
	tlsConf, secret := credentials(ts, dir, token)
	c, err := client.Dial(ctx, client.Config{Addr: ts.Getenv(broker + "_addr"), TLS: tlsConf, Tenant: scope.Tenant, Token: secret,
		PublishConnPool: 1, PublishStreamsPerConn: 1, EventConnPool: 1, SubQueuePolicy: client.PolicyBlock,
		Transport: transport.Config{KeepAlive: time.Second, StreamRecvWindow: 64 << 10, ConnRecvWindow: 128 << 10}})
	ts.Check(err)
	return c
}

func cmdRoundtrip(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 || len(args) > 4 {
		ts.Fatalf("usage: roundtrip NAME DIR T/N/S [TOKENFILE]")
	}
	token := "token"
	if len(args) == 4 {
		token = args[3]
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	scope, err := wire.ParseScope(args[2])
	ts.Check(err)
	c := connect(ctx, ts, args[0], args[1], token, scope)
	defer c.Close(ctx)
	sub, err := c.Subscribe(ctx, scope, client.SubscribeOptions{})
	ts.Check(err)
	publish(ctx, ts, c, scope, 1)
	events, err := sub.Next(ctx)
	ts.Check(err)
	if len(events.Payloads) != 1 || len(events.Payloads[0]) != 1024 {
		ts.Fatalf("received %d messages, want the one that was published", len(events.Payloads))
	}
}

func cmdTry(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 4 {
		ts.Fatalf("usage: try NAME DIR T/N/S TOKENFILE")
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	scope, err := wire.ParseScope(args[2])
	ts.Check(err)
	c := connect(ctx, ts, args[0], args[1], args[3], scope)
	defer c.Close(ctx)
	pub, err := c.NewPublisher(ctx)
	ts.Check(err)
	ack, err := pub.Publish(ctx, scope, [][]byte{{1}}, wire.AckPerBatch)
	ts.Check(err)
	fmt.Fprintln(ts.Stdout(), "publish:", ack.Wait(ctx))
	_, err = c.Subscribe(ctx, scope, client.SubscribeOptions{})
	fmt.Fprintln(ts.Stdout(), "subscribe:", err)
	_, _, err = c.CacheGet(ctx, scope, "k")
	fmt.Fprintln(ts.Stdout(), "get:", err)
	fmt.Fprintln(ts.Stdout(), "put:", c.CachePut(ctx, scope, "k", nil, 0))
}

func cmdStick(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: stick NAME DIR T/N/S")
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	scope, err := wire.ParseScope(args[2])
	ts.Check(err)
	c := connect(ctx, ts, args[0], args[1], "token", scope)
	ts.Defer(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		c.Close(ctx)
	})
	trust, token := credentials(ts, args[1], "token")
	stalled, err := stalltest.Subscribe(ctx, ts.Getenv(args[0]+"_addr"), trust, token, scope)
	ts.Check(err)
	ts.Defer(func() { stalled.Close(transport.CodeDone, "") })
	publish(ctx, ts, c, scope, 1)    // fits the window, so it is written and never read
	publish(ctx, ts, c, scope, 2048) // 2 MiB, much more than the receive windows of 64 and 128 KiB
}

func cmdCrash(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 {
		ts.Fatalf("usage: crash NAME DIR T/N/S ARGS…")
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	name := args[0]
	scope, err := wire.ParseScope(args[2])
	ts.Check(err)
	c := connect(ctx, ts, name, args[1], "token", scope)
	defer c.Close(ctx)
	sub, err := c.Subscribe(ctx, scope, client.SubscribeOptions{})
	ts.Check(err)
	pub, err := c.NewPublisher(ctx)
	ts.Check(err)

	killed := find(ts, name)
	ts.Check(killed.cmd.Process.Kill())
	<-killed.done
	_ = killed.cmd.Wait() // its error is the kill
	cmdStart(ts, false, append([]string{name, "--quic-bind", ts.Getenv(name + "_addr")}, args[3:]...))

	ack, err := pub.Publish(ctx, scope, [][]byte{{1}}, wire.AckPerBatch)
	if err == nil {
		err = ack.Wait(ctx)
	}
	fmt.Fprintln(ts.Stdout(), "publisher:", err)
	_, err = sub.Next(ctx)
	fmt.Fprintln(ts.Stdout(), "subscriber:", err)
}

func publish(ctx context.Context, ts *testscript.TestScript, c *client.Client, scope wire.Scope, n int) {
	p, err := c.NewPublisher(ctx)
	ts.Check(err)
	for ; n > 0; n -= 64 {
		payloads := make([][]byte, min(n, 64))
		for i := range payloads {
			payloads[i] = make([]byte, 1024)
		}
		_, err = p.Publish(ctx, scope, payloads, wire.AckPerBatch)
		ts.Check(err)
	}
	ts.Check(p.Close(ctx))
}
