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

	"felix/internal/subprocess"
)

// brokerd is a running broker in its own process and process group. Whoever starts it must call stop.
type brokerd struct {
	endpoints
	cmd         *exec.Cmd
	dir         string // its files: settings, certificate and token
	printed     *brokerOutput
	exited      <-chan struct{} // closed when the process has ended and its output was read
	stopTimeout time.Duration   // how long stop waits before it kills the broker
}

// endpoints says where a broker listens.
type endpoints struct {
	addr  string // for clients
	admin string // URL of its metrics
}

const (
	// startTimeout limits how long a broker takes until it listens. Before that, it only has to make a certificate.
	startTimeout = 20 * time.Second
	// defaultStopTimeout limits how long a broker takes to end after SIGTERM. Its settings give it two seconds to drain.
	defaultStopTimeout = 10 * time.Second
)

// startBroker starts a broker on free ports and waits until it listens. It creates dir for the broker's files.
//
// A *startError means that the broker ran, but did not get as far as listening. After any error no process is left.
func startBroker(ctx context.Context, binary, dir string, settings []byte, streams []string, env []string) (*brokerd, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	config := filepath.Join(dir, "broker.yml")
	if err := os.WriteFile(config, settings, 0o600); err != nil {
		return nil, err
	}
	args := []string{"--dev", dir, "--config", config, "--quic-bind", "127.0.0.1:0", "--metrics-bind", "127.0.0.1:0"}
	for _, s := range streams {
		args = append(args, "--stream", s)
	}
	printed := &brokerOutput{ready: make(chan endpoints, 1)}
	cmd := exec.Command(binary, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = withoutFelix(env), printed, printed
	exited, err := subprocess.Start(cmd)
	if err != nil {
		return nil, fmt.Errorf("start a broker: %w", err)
	}
	b := &brokerd{cmd: cmd, dir: dir, printed: printed, exited: exited, stopTimeout: defaultStopTimeout}
	reason := ""
	select {
	case b.endpoints = <-printed.ready:
		return b, nil
	case <-exited:
		reason = "its broker ended before it listened (" + b.exitStatus() + ")"
	case <-time.After(startTimeout):
		reason = fmt.Sprintf("its broker did not listen within %v: killed", startTimeout)
	case <-ctx.Done():
		reason = "its broker was stopped before it listened"
	}
	b.cleanUp()
	return nil, &startError{reason, printed.Bytes()}
}

// cleanUp kills what is left of the broker's process group, and removes the broker's files.
func (b *brokerd) cleanUp() {
	subprocess.KillGroup(b.cmd.Process)
	<-b.exited
	_ = os.RemoveAll(b.dir) // if this fails, the next trial deletes them
}

// withoutFelix removes the FELIX_* variables. They are settings, and the broker gets its settings from a file.
func withoutFelix(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(kv string) bool { return strings.HasPrefix(kv, "FELIX_") })
}

// stop ends the broker with SIGTERM, waits for it and removes its files. It returns what went wrong, or "" if nothing did.
// The broker may have died before, may have to be killed, or may fail to drain. If quit closes, stop kills the broker at
// once, and that counts as nothing wrong.
func (b *brokerd) stop(quit <-chan struct{}) (wrong string) {
	defer b.cleanUp()
	select {
	case <-b.exited:
		return "its broker died during the trial (" + b.exitStatus() + ")"
	default:
	}
	_ = b.cmd.Process.Signal(syscall.SIGTERM) // fails if it has just ended, which the select below notices
	select {
	case <-b.exited:
	case <-time.After(b.stopTimeout):
		return fmt.Sprintf("its broker did not end within %v of SIGTERM: killed", b.stopTimeout)
	case <-quit:
		return ""
	}
	// Exit code 1 means that the broker could not deliver everything. This is normal, because the subscribers have left.
	if code := b.cmd.ProcessState.ExitCode(); code != 0 && code != 1 {
		return "its broker failed while stopping (" + b.exitStatus() + ")"
	}
	return ""
}

// exitStatus says with which signal or exit code the process ended.
func (b *brokerd) exitStatus() string {
	if s := subprocess.SignalName(b.cmd.ProcessState); s != "" {
		return "ended by " + s
	}
	return fmt.Sprintf("exit code %d", b.cmd.ProcessState.ExitCode())
}

// startError means that a broker did not begin to listen.
type startError struct {
	reason  string
	printed []byte
}

func (e *startError) Error() string {
	if last := lastMessage(e.printed); last != "" {
		return e.reason + ": " + last
	}
	return e.reason
}

// lastMessage returns the last line that is neither empty nor a hint.
func lastMessage(printed []byte) string {
	lines := strings.Split(strings.TrimSpace(strings.ToValidUTF8(string(printed), "?")), "\n")
	for i := len(lines) - 1; i >= 0; i-- {
		if line := strings.TrimPrefix(lines[i], BrokerFile+": "); line != "" && !strings.HasPrefix(line, "hint: ") {
			return line
		}
	}
	return ""
}

// brokerOutput keeps the end of what brokerd prints, and looks for the line that says that brokerd is ready.
type brokerOutput struct {
	subprocess.Tail
	ready chan endpoints // gets one value, from that line
	found bool
}

var listening = regexp.MustCompile(`(?m)^brokerd: listening on (\S+), admin (\S+)\r*\n`)

func (o *brokerOutput) Write(p []byte) (int, error) {
	n, err := o.Tail.Write(p)
	if !o.found {
		if m := listening.FindSubmatch(o.Bytes()); m != nil {
			o.ready <- endpoints{addr: string(m[1]), admin: string(m[2])}
			o.found = true
		}
	}
	return n, err
}
