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

// This file starts and stops the server of a third-party system, such as NATS, that a trial measures in place of Felix.

// Serve is a user-supplied command that starts the server, for example "./server --port {port}". The zero value selects the
// system's built-in command.
type Serve struct {
	// Command may contain {host}, {port}, {dir}, {cert} and {key}. Without {cert}, clients and server use no TLS.
	Command string `json:"command"`
	Dir     string `json:"dir"` // working directory; "" = the current directory
}

// withoutTLS reports whether the user's command gives the server no certificate.
func (serve Serve) withoutTLS() bool {
	return serve.Command != "" && !strings.Contains(serve.Command, "{cert}")
}

const (
	// serverStartTimeout is how long a server may take to accept clients. It is shorter than childStartTimeout, so that the
	// child process that starts the server still has time to report the failure.
	serverStartTimeout = 12 * time.Second
	// serverStopTimeout is how long a server may take to exit after SIGTERM.
	serverStopTimeout = 3 * time.Second
)

// startOtherSystem starts a child process that in turn starts the server. It returns the server and the address and credentials
// that clients need. If the user named an already running server, it starts nothing.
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
	cmd      *exec.Cmd // nil if the server was not started
	dir      string    // temporary directory for the server's files
	lifeline io.Closer // write end of a pipe that closes when this process dies; nil for a built-in command
	output   subprocess.Tail
	exited   <-chan struct{}
}

// startServerProcess starts a server and waits until a client can connect. It calls onExit when the server exits.
func startServerProcess(
	ctx context.Context, o *otherSystem, serve Serve, doc *brokerDoc, a access, onExit func(error),
) (*serverProcess, error) {
	s := &serverProcess{runningServer: runningServer{otherSystem: o}}
	err := s.start(serve, doc, &a)
	if err == nil {
		err = s.waitUntilReady(ctx, &a)
	}
	if err != nil {
		_, _ = s.stop(ctx) // the first error is the informative one
		return nil, err
	}
	s.process.find("tcp", a.Addr)
	go func() {
		<-s.exited
		onExit(fmt.Errorf("the server ended: %s", s.howEnded()))
	}()
	return s, nil
}

// start starts the server on a free port, and stores the address in a.Addr.
func (s *serverProcess) start(serve Serve, doc *brokerDoc, a *access) (err error) {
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
	customCommand := serve.Command != ""
	if customCommand {
		c = serve.shellCommand(listen)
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
	if customCommand {
		s.cmd.Dir = serve.Dir
		r, w, err := os.Pipe()
		if err != nil {
			s.cmd = nil
			return err
		}
		defer r.Close() // the shell has its own copy
		s.cmd.ExtraFiles, s.lifeline = []*os.File{r}, w
	}
	s.cmd.Stdout, s.cmd.Stderr = &s.output, &s.output
	// A server written in Go gets as many processors as the Felix broker would.
	s.cmd.Env = append(os.Environ(), "GOMAXPROCS="+strconv.Itoa(runtime.GOMAXPROCS(0)))
	if s.exited, err = subprocess.Start(s.cmd); err != nil {
		s.cmd = nil
		return fmt.Errorf("start the server: %w", err)
	}
	return nil
}

// shellCommand fills in the placeholders of the user's command, and wraps the result in "sh -c".
func (serve Serve) shellCommand(listen system.Listen) system.Command {
	quote := func(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
	text := strings.NewReplacer(
		"{host}", listen.Host, "{port}", strconv.Itoa(listen.Port),
		"{dir}", quote(listen.Dir), "{cert}", quote(listen.CertFile), "{key}", quote(listen.KeyFile),
	).Replace(serve.Command)
	return system.Command{Args: []string{"sh", "-c", shellPrelude + text}}
}

// shellPrelude runs before the user's command and solves two problems.
//
// First, the shell must outlive the server and reap it, or the kernel attributes the server's CPU time to no process. The trap
// makes the shell survive the SIGTERM that both receive.
//
// Second, if this process is killed, the kernel kills only the shell. A background process therefore waits until the lifeline
// pipe (file descriptor 3) closes, and then kills the server too.
const shellPrelude = `( (read -r x; kill -KILL 0) <&3 3<&- >/dev/null 2>&1 & )
exec 3<&-
trap : TERM
`

// waitUntilReady retries connecting a client until it succeeds, the server exits, or serverStartTimeout has passed.
func (s *serverProcess) waitUntilReady(ctx context.Context, a *access) error {
	ctx, cancel := context.WithTimeout(ctx, serverStartTimeout)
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
			return s.startFailed(fmt.Sprintf("no client could connect to the server within %v: %v", serverStartTimeout, err))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// startFailed prints the last lines of the server's output, and returns text as a usage error.
func (s *serverProcess) startFailed(text string) error {
	fmt.Fprintf(os.Stderr, "output of the server:\n%s\n", strings.Join(s.lastLines(), "\n"))
	return cli.Usagef("see what the server printed; it must listen on 127.0.0.1 at the port that it is given", "%s", text)
}

// lastLines returns the tail of the server's output. The result has at least one line, which may be empty.
func (s *serverProcess) lastLines() []string {
	const maxLines = 20
	lines := strings.Split(strings.TrimSpace(strings.ToValidUTF8(string(s.output.Bytes()), "?")), "\n")
	if len(lines) > maxLines {
		return append([]string{"…"}, lines[len(lines)-maxLines:]...)
	}
	return lines
}

// howEnded describes the server's exit status and its last line of output.
func (s *serverProcess) howEnded() string {
	text := cmp.Or(subprocess.SignalName(s.cmd.ProcessState), fmt.Sprintf("exit code %d", s.cmd.ProcessState.ExitCode()))
	lines := s.lastLines()
	if last := lines[len(lines)-1]; last != "" {
		text += ": " + last
	}
	return text
}

// hasEnded reports whether the server's process has exited. s.exited may close later, if a child of the server keeps the output
// pipe open.
func (s *serverProcess) hasEnded() bool {
	return errors.Is(s.cmd.Process.Signal(syscall.Signal(0)), os.ErrProcessDone) // signal 0 has no effect on the process
}

// stop collects the server's result, terminates its process group and removes its directory.
func (s *serverProcess) stop(ctx context.Context) (*roleResult, error) {
	var r *roleResult
	var err error
	if s.cmd != nil {
		if s.target != nil { // the startup got far enough for clients to try connecting
			r, err = s.runningServer.stop(ctx)
		}
		if s.hasEnded() { // the server exited by itself, so its output may explain why
			<-s.exited // takes at most WaitDelay
			r = cmp.Or(r, &roleResult{})
			r.Warn = append(r.Warn, "the last lines that the server printed: "+strings.Join(s.lastLines(), " | "))
		}
		subprocess.EndGroup(s.cmd.Process)
		select {
		case <-s.exited:
		case <-time.After(serverStopTimeout):
		}
		subprocess.KillGroup(s.cmd.Process) // also kills any processes that the server started
		<-s.exited
	}
	if s.lifeline != nil {
		_ = s.lifeline.Close() // the reader is gone
	}
	return r, errors.Join(err, os.RemoveAll(s.dir))
}

// freePort returns a TCP port on which nothing listens. The port is below the kernel's ephemeral range, so no outgoing
// connection can take it before the server does.
func freePort(host string) (int, error) {
	const firstPort, numPorts, maxAttempts = 20_000, 12_000, 100
	var err error
	for range maxAttempts {
		port := firstPort + rand.IntN(numPorts)
		var l net.Listener
		if l, err = net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port))); err == nil {
			return port, l.Close()
		}
	}
	return 0, fmt.Errorf("find a free port: %w", err)
}

// findProgram returns the path of a server program. It searches PATH, then ./.bin (where scripts/tool installs), the directory
// of this program and its parent, the directories of go install, and the directories where Debian puts servers.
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
		dirs = append(dirs, filepath.Dir(self), filepath.Dir(filepath.Dir(self))) // this program may be in a systems subdirectory
	}
	if bin := os.Getenv("GOBIN"); bin != "" {
		dirs = append(dirs, bin)
	}
	if home, err := os.UserHomeDir(); err == nil {
		dirs = append(dirs, filepath.Join(home, "go", "bin"))
	}
	// The sbin directories are on PATH only for root.
	for _, dir := range slices.Concat(dirs, []string{"/usr/sbin", "/usr/local/sbin"}) {
		if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return path, nil
		}
	}
	return "", err
}
