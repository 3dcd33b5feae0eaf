package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"felix/internal/cli"
	"felix/internal/subprocess"
	"felix/internal/transport"
	"felix/latencydemo/internal/system"
)

// A trial can measure another system in place of Felix, such as NATS. This file starts the server of that system.

// Serve is the user's own command to start the server. The zero value stands for the usual command of the system.
type Serve struct {
	// Command may contain {host}, {port}, {dir}, {cert} and {key}. Without {cert}, clients and server use no TLS.
	Command string `json:"command"`
	Dir     string `json:"dir"` // working directory; "" = the current one
}

// withoutTLS reports whether the user's command gives the server no certificate.
func (how Serve) withoutTLS() bool {
	return how.Command != "" && !strings.Contains(how.Command, "{cert}")
}

const (
	// serverStart is how long a server may take until clients can connect. The process that starts it has childStart, which is
	// longer. So it can still say what was wrong.
	serverStart = 12 * time.Second
	// serverStop is how long a server may take to end after SIGTERM.
	serverStop = 3 * time.Second
)

// startOtherSystem starts a process that starts the server. If the user has named a server that runs already, it returns that
// one.
func (t *trial) startOtherSystem(ctx context.Context) (brokerSide, *access, error) {
	a := &access{Scopes: t.scopes()}
	if x := t.External; x != nil {
		a.Addr, a.ServerName, a.CAPEM, a.PinSHA256, a.Token = x.Addr, x.ServerName, x.CAPEM, x.PinSHA256, x.Token
		target, err := t.otherSystem.server(a)
		if err != nil {
			return nil, nil, err
		}
		s := &runningServer{otherSystem: t.otherSystem, target: target}
		s.process.find("tcp", a.Addr)
		return s, a, nil
	}
	doc := &brokerDoc{Host: "127.0.0.1"}
	a.ServerName = doc.Host // for the certificate: some clients accept only the address that they dial
	if t.tcpLink != nil {   // clients dial one end of the simulated network, and the server listens at the other
		doc.Host, a.ServerName = t.tcpLink.Listen, t.tcpLink.Addr
	}
	var err error
	doc.CertPEM, doc.KeyPEM, err = transport.DevelopmentCertificate(time.Now(), net.ParseIP(doc.Host), net.ParseIP(a.ServerName))
	if err != nil {
		return nil, nil, fmt.Errorf("make the server's certificate: %w", err)
	}
	a.CAPEM = doc.CertPEM
	c, ready, err := t.startChild(ctx, "broker", roleDoc{Access: a, Broker: doc, Serve: t.Serve})
	if err != nil {
		return nil, nil, err
	}
	a.Addr = ready.Addr
	return c, a, nil
}

// serverProcess is a server that this process has started.
type serverProcess struct {
	runningServer
	cmd      *exec.Cmd // nil: not started
	dir      string    // its files
	lifeline io.Closer // a pipe that ends with this process; nil without a shell that watches it
	output   subprocess.Tail
	exited   <-chan struct{}
}

// startServerProcess starts a server and waits until a client can connect. It calls lost when the server ends.
func startServerProcess(
	ctx context.Context, o *otherSystem, how Serve, doc *brokerDoc, a access, lost func(error),
) (*serverProcess, error) {
	s := &serverProcess{runningServer: runningServer{otherSystem: o}}
	err := s.start(how, doc, &a)
	if err == nil {
		err = s.waitUntilReady(ctx, &a)
	}
	if err != nil {
		_, _ = s.stop(ctx) // the first error tells more
		return nil, err
	}
	s.process.find("tcp", a.Addr)
	go func() {
		<-s.exited
		lost(fmt.Errorf("the server ended: %s", s.howEnded()))
	}()
	return s, nil
}

// start starts the server at a free port, and sets the address in a.
func (s *serverProcess) start(how Serve, doc *brokerDoc, a *access) (err error) {
	if s.dir, err = os.MkdirTemp("", "latencydemo-server-"); err != nil {
		return err
	}
	listen := system.Listen{Host: doc.Host, Dir: s.dir}
	if listen.Port, err = freePort(listen.Host); err != nil {
		return err
	}
	a.Addr = net.JoinHostPort(listen.Host, strconv.Itoa(listen.Port))
	files := map[string]string{}
	if s.trial.TLS {
		files["cert.pem"], files["key.pem"] = string(doc.CertPEM), string(doc.KeyPEM)
		listen.CertFile, listen.KeyFile = filepath.Join(s.dir, "cert.pem"), filepath.Join(s.dir, "key.pem")
	}
	var c system.Command
	usersCommand := how.Command != ""
	if usersCommand {
		c = how.shellCommand(listen)
	} else {
		c = s.system.Serve(&s.trial, listen)
		maps.Copy(files, c.Files)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
			return err
		}
	}
	program, err := findProgram(c.Args[0])
	if err != nil {
		return cli.Usagef(c.Install, "--system %s: %w", s.trial.Case.System, err)
	}
	s.cmd = exec.Command(program, c.Args[1:]...)
	s.cmd.Dir = s.dir
	if usersCommand {
		s.cmd.Dir = how.Dir // "" is the current one
		r, w, err := os.Pipe()
		if err != nil {
			s.cmd = nil
			return err
		}
		defer r.Close() // the shell has its own copy
		s.cmd.ExtraFiles, s.lifeline = []*os.File{r}, w
	}
	s.cmd.Stdout, s.cmd.Stderr = &s.output, &s.output
	// A server in Go gets as many processors as our own broker would.
	s.cmd.Env = append(os.Environ(), "GOMAXPROCS="+strconv.Itoa(runtime.GOMAXPROCS(0)))
	if s.exited, err = subprocess.Start(s.cmd); err != nil {
		s.cmd = nil
		return fmt.Errorf("start the server: %w", err)
	}
	return nil
}

// shellCommand fills in the placeholders of the user's command, and lets a shell run it.
func (how Serve) shellCommand(listen system.Listen) system.Command {
	quote := func(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
	text := strings.NewReplacer(
		"{host}", listen.Host, "{port}", strconv.Itoa(listen.Port),
		"{dir}", quote(listen.Dir), "{cert}", quote(listen.CertFile), "{key}", quote(listen.KeyFile),
	).Replace(how.Command)
	return system.Command{Args: []string{"sh", "-c", shellPrelude + text}}
}

// shellPrelude comes before the user's command. The shell must outlive the server: otherwise nobody waits for the server, and
// the kernel counts its CPU time for nobody. So SIGTERM, which both get, ends only the server. If this process is killed, the
// kernel kills only the shell. So a background process waits for the end of the lifeline, which is file 3, and then kills the
// server too.
const shellPrelude = `( (read -r x; kill -KILL 0) <&3 3<&- >/dev/null 2>&1 & )
exec 3<&-
trap : TERM
`

func (s *serverProcess) waitUntilReady(ctx context.Context, a *access) error {
	ctx, cancel := context.WithTimeout(ctx, serverStart)
	defer cancel()
	var err error
	if s.target, err = s.server(a); err != nil {
		return err
	}
	for {
		pubs, err := s.system.Publishers(ctx, &s.trial, s.target)
		if err == nil {
			return pubs.Close(ctx)
		}
		select {
		case <-s.exited:
			return s.startFailed("the server ended before clients could connect: " + s.howEnded())
		case <-ctx.Done():
			return s.startFailed(fmt.Sprintf("no client could connect to the server within %v: %v", serverStart, err))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// startFailed prints the last lines of the server's output, and returns an error with the text.
func (s *serverProcess) startFailed(text string) error {
	fmt.Fprintf(os.Stderr, "output of the server:\n%s\n", strings.Join(s.lastLines(), "\n"))
	return cli.Usagef("see what the server printed; it must listen on 127.0.0.1 at the port that it is given", "%s", text)
}

// lastLines returns the end of what the server has printed: at least one line, which may be empty.
func (s *serverProcess) lastLines() []string {
	const most = 20
	lines := strings.Split(strings.TrimSpace(strings.ToValidUTF8(string(s.output.Bytes()), "?")), "\n")
	if len(lines) > most {
		return append([]string{"…"}, lines[len(lines)-most:]...)
	}
	return lines
}

// howEnded says how the server ended, and what it printed last.
func (s *serverProcess) howEnded() string {
	text := cmp.Or(subprocess.SignalName(s.cmd.ProcessState), fmt.Sprintf("exit code %d", s.cmd.ProcessState.ExitCode()))
	lines := s.lastLines()
	if last := lines[len(lines)-1]; last != "" {
		text += ": " + last
	}
	return text
}

// hasEnded reports whether the server's process is gone. exited closes later if a child of the server keeps the output open.
func (s *serverProcess) hasEnded() bool {
	return errors.Is(s.cmd.Process.Signal(syscall.Signal(0)), os.ErrProcessDone) // signal 0 has no effect on the process
}

func (s *serverProcess) stop(ctx context.Context) (*roleResult, error) {
	var r *roleResult
	var err error
	if s.cmd != nil {
		if s.target != nil { // then clients could try to connect
			r, err = s.runningServer.stop(ctx)
		}
		if s.hasEnded() { // by itself, so its output may tell why
			<-s.exited // takes at most WaitDelay
			r = cmp.Or(r, &roleResult{})
			r.Warn = append(r.Warn, "the last lines that the server printed: "+strings.Join(s.lastLines(), " | "))
		}
		subprocess.EndGroup(s.cmd.Process)
		select {
		case <-s.exited:
		case <-time.After(serverStop):
		}
		subprocess.KillGroup(s.cmd.Process) // and whatever it has started
		<-s.exited
	}
	if s.lifeline != nil {
		_ = s.lifeline.Close() // nobody reads it any more
	}
	return r, errors.Join(err, os.RemoveAll(s.dir))
}

// freePort returns a port on which nobody listens. It is below the ports that the kernel gives to connections, so it stays
// free until the server takes it.
func freePort(host string) (int, error) {
	var err error
	for range 100 {
		port := 20_000 + rand.IntN(12_000)
		var l net.Listener
		if l, err = net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port))); err == nil {
			return port, l.Close()
		}
	}
	return 0, fmt.Errorf("find a free port: %w", err)
}

// findProgram looks for a program on PATH. Then it looks in .bin, where scripts/tool installs, beside this program, where go
// install puts programs, and where Debian puts servers.
func findProgram(name string) (string, error) {
	path, err := exec.LookPath(name)
	if err == nil || filepath.Base(name) != name {
		return path, err
	}
	var dirs []string
	if here, err := os.Getwd(); err == nil {
		dirs = append(dirs, filepath.Join(here, ".bin"))
	}
	if self, err := os.Executable(); err == nil {
		dirs = append(dirs, filepath.Dir(self), filepath.Dir(filepath.Dir(self))) // this program may be in the folder systems
	}
	if bin := os.Getenv("GOBIN"); bin != "" {
		dirs = append(dirs, bin)
	}
	if home, err := os.UserHomeDir(); err == nil {
		dirs = append(dirs, filepath.Join(home, "go", "bin"))
	}
	// Only root has the last two on PATH.
	for _, dir := range slices.Concat(dirs, []string{"/usr/sbin", "/usr/local/sbin"}) {
		if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return path, nil
		}
	}
	return "", err
}
