package session

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"felix/internal/machine/noise"
	"felix/internal/machine/subprocess"
	"felix/internal/record/finding"
	"felix/internal/session/builds"
)

// brokerd is a running broker process, started for one benchmark trial in a process group of its
// own. The caller of startBroker must call stop.
//
// Failures are described as text that starts with "its broker", for the record of the trial.
type brokerd struct {
	endpoints
	cmd         *exec.Cmd
	dir         string // holds the broker's settings, certificate and token
	printed     *brokerOutput
	process     *subprocess.Process
	stopTimeout time.Duration // how long stop waits before it kills the broker
}

// endpoints says where a broker listens.
type endpoints struct {
	addr  string // QUIC address for clients
	admin string // URL of the metrics page
}

const (
	// startTimeout limits the wait for a broker to start listening. Its only start-up work is to
	// generate a certificate.
	startTimeout = 20 * time.Second
	// defaultStopTimeout limits the wait for a broker to exit after SIGTERM. Its settings allow two
	// seconds for delivering the queued messages.
	defaultStopTimeout = 10 * time.Second
)

// startBroker starts a broker on free ports and waits until it is listening. It creates dir for the
// broker's files.
//
// A *startError means that the process started but never began to listen. After any error no
// process is left running.
func startBroker(
	ctx context.Context, binary, dir string, settings []byte, streams, env []string,
) (*brokerd, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	config := filepath.Join(dir, "broker.yml")
	if err := os.WriteFile(config, settings, 0o600); err != nil {
		return nil, err
	}
	printed := &brokerOutput{ready: make(chan endpoints, 1)}
	cmd := exec.Command(binary, brokerdArgs(dir, config, streams)...)
	cmd.Env = withoutFelixVars(env)
	cmd.Stdout = printed
	cmd.Stderr = printed
	process, err := subprocess.Start(cmd)
	if err != nil {
		return nil, fmt.Errorf("start a broker: %w", err)
	}
	b := &brokerd{
		cmd:         cmd,
		dir:         dir,
		printed:     printed,
		process:     process,
		stopTimeout: defaultStopTimeout,
	}
	began := time.Now()
	if failure := b.waitUntilListening(ctx); failure != "" {
		timedOut := time.Since(began) >= startTimeout
		b.cleanUp()
		failed := &startError{reason: failure, printed: printed.Bytes()}
		if timedOut { // only now, so that a broker which spins does not excuse itself
			failed.crowding = noise.Crowding(noise.ShareOfCPU())
		}
		return nil, failed
	}
	return b, nil
}

// brokerdArgs returns the command line of a broker that creates its credentials in dir.
func brokerdArgs(dir, config string, streams []string) []string {
	const anyLocalPort = "127.0.0.1:0"
	args := []string{"--dev", dir, "--config", config, "--quic-bind", anyLocalPort, "--metrics-bind", anyLocalPort}
	for _, stream := range streams {
		args = append(args, "--stream", stream)
	}
	return args
}

// withoutFelixVars returns env without the FELIX_* variables. They are broker settings, and this
// broker must get its settings only from its file.
func withoutFelixVars(env []string) []string {
	isSetting := func(variable string) bool { return strings.HasPrefix(variable, "FELIX_") }
	return slices.DeleteFunc(slices.Clone(env), isSetting)
}

// waitUntilListening sets b.endpoints and returns "", or describes why the broker is not listening.
func (b *brokerd) waitUntilListening(ctx context.Context) (failure string) {
	select {
	case b.endpoints = <-b.printed.ready:
		return ""
	case <-b.process.Exited:
		return "its broker ended before it listened (" + b.exitStatus() + ")"
	case <-time.After(startTimeout):
		return fmt.Sprintf("its broker did not listen within %v: killed", startTimeout)
	case <-ctx.Done():
		return "its broker was stopped before it listened"
	}
}

func (b *brokerd) tokenFile() string { return filepath.Join(b.dir, "token") }

// extendToken replaces the token of brokerd --dev, if a trial with the given timeout could outlast it.
func (b *brokerd) extendToken(ctx context.Context, timeout time.Duration) error {
	const devTokenTTL = 24 * time.Hour
	if timeout < devTokenTTL/2 { // a slow phase extends the timeout
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, b.cmd.Path, "token", "--keys", b.dir, "--all", benchTenant+"/*", "--ttl", (timeout + devTokenTTL).String())
	cmd.Env = b.cmd.Env
	token, err := cmd.Output()
	if err != nil {
		return err
	}
	return os.WriteFile(b.tokenFile(), token, 0o600)
}

// stop sends the broker SIGTERM, waits for it to exit and removes its files. It returns a
// finding if the broker had already died, had to be killed or exited abnormally,
// and else the zero value. Closing quit kills the broker at once, which does not count as a failure.
func (b *brokerd) stop(quit <-chan struct{}) finding.Finding {
	defer b.cleanUp()
	if b.process.HasExited() {
		return finding.CodeCrash.Reason("its broker died during the trial (%s)", b.exitStatus())
	}
	b.process.Signal(syscall.SIGTERM)
	switch end := b.process.AwaitOrKill(b.stopTimeout, quit); {
	case end == subprocess.KilledLate:
		return finding.CodeHang.Reason("its broker did not end within %v of SIGTERM: killed", b.stopTimeout)
	case end == subprocess.InTime && !b.cmd.ProcessState.Success() && !b.onlyLeftUndelivered():
		return finding.CodeCrashAtEnd.Reason("its broker failed while stopping (%s)", b.exitStatus())
	}
	return finding.Finding{}
}

// onlyLeftUndelivered reports whether undelivered messages are the only reason for the broker's exit
// code. They are normal after a trial, because the subscribers have already disconnected.
func (b *brokerd) onlyLeftUndelivered() bool {
	// brokerd also exits with 1 after a failure, but then it prints the error instead of this line.
	const exitCode, line = 1, "brokerd: stopped before the drain was complete"
	return b.cmd.ProcessState.ExitCode() == exitCode && strings.Contains(string(b.printed.Bytes()), line)
}

// cleanUp kills what is left of the broker's process group, and removes the broker's files.
func (b *brokerd) cleanUp() {
	b.process.Kill()
	_ = os.RemoveAll(b.dir) // if this fails, the next trial removes the directory
}

// exitStatus describes the signal or exit code with which the process ended.
func (b *brokerd) exitStatus() string {
	if s := subprocess.SignalName(b.cmd.ProcessState); s != "" {
		return "ended by " + s
	}
	return fmt.Sprintf("exit code %d", b.cmd.ProcessState.ExitCode())
}

// startError means that a broker did not begin to listen.
type startError struct {
	reason   string
	printed  []byte
	crowding string // see host.Crowding
}

func (e *startError) finding() finding.Finding {
	if e.crowding != "" {
		return finding.CodeSlowStart.Reason("%v; %s", e, e.crowding)
	}
	return finding.CodeNoStart.Reason("%v", e)
}

func (e *startError) Error() string {
	if last := lastMessage(e.printed); last != "" {
		return e.reason + ": " + last
	}
	return e.reason
}

// lastMessage returns the last line that is neither empty nor a hint.
func lastMessage(printed []byte) string {
	text := strings.TrimSpace(strings.ToValidUTF8(string(printed), "?"))
	for _, line := range slices.Backward(strings.Split(text, "\n")) {
		message := strings.TrimPrefix(line, builds.BrokerFile+": ")
		if message != "" && !strings.HasPrefix(message, "hint: ") {
			return message
		}
	}
	return ""
}

// brokerOutput is an io.Writer that keeps the tail of brokerd's output and watches for listeningLine.
type brokerOutput struct {
	subprocess.Tail
	ready     chan endpoints // receives the addresses in listeningLine, once
	sentReady bool
}

// listeningLine matches the line that brokerd prints when it is ready for clients.
var listeningLine = regexp.MustCompile(`(?m)^brokerd: listening on (\S+), admin (\S+)\r*\n`)

func (o *brokerOutput) Write(p []byte) (int, error) {
	n, err := o.Tail.Write(p)
	if o.sentReady {
		return n, err
	}
	if m := listeningLine.FindSubmatch(o.Bytes()); m != nil {
		o.ready <- endpoints{addr: string(m[1]), admin: string(m[2])}
		o.sentReady = true
	}
	return n, err
}
