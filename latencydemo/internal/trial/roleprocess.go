package trial

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"felix/latencydemo/internal/cluster"
)

// roleProcess is a process that plays a role in a trial, such as broker or publisher. The runner, which leads the trial, writes
// commands to it and reads its answers.
type roleProcess interface {
	io.ReadWriter
	// Close ends what the role reads. A healthy role then exits.
	Close() error
	// Wait returns how the process ended, nil for exit status 0. Call it after Read has returned an error.
	Wait() error
	// Kill ends the process at once. It does nothing if the process has already ended.
	Kill()
}

// startRole starts this program again, to play a role. If the role belongs to another machine, its process runs there already,
// and startRole returns that one.
func (t *trial) startRole(name string) (roleProcess, error) {
	if conn := t.ranks.connTo(name); conn != nil {
		return remoteProcess{conn}, nil
	}
	return startLocalRole(name, t.Stderr)
}

func startLocalRole(name string, stderr io.Writer) (*localProcess, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the binary that runs the %s: %w", name, err)
	}
	cmd := exec.Command(binary, roleArg, name)
	cmd.Stderr = stderr
	// The runner has already applied the FELIX_* variables to the settings that it sends. They must not apply twice.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "FELIX_") })
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the %s: %w", name, err)
	}
	return &localProcess{stdout, stdin, cmd}, nil
}

// localProcess is a process that this one has started. It exits when its stdin closes. So it cannot outlive a runner
// that is killed: the kernel closes the pipe.
type localProcess struct {
	io.Reader      // its stdout
	io.WriteCloser // its stdin
	cmd            *exec.Cmd
}

func (l localProcess) Wait() error { return l.cmd.Wait() }

func (l localProcess) Kill() { _ = l.cmd.Process.Kill() } // fails only if the process has already ended

// remoteProcess is a process on another machine. A program there, its rank, passes on what the process reads and prints.
type remoteProcess struct{ *cluster.Conn }

func (r remoteProcess) Close() error { return r.CloseWrite() }

// Wait never returns nil. If the process has ended by itself, its last line has already told how.
func (r remoteProcess) Wait() error {
	r.Kill()
	return errors.New("the connection is lost")
}

func (r remoteProcess) Kill() { _ = r.NetConn().Close() } // the rank then ends the process
