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
	// Close closes the role's input, which makes a healthy role exit.
	Close() error
	// Wait waits for the process to end and returns nil for exit status 0. Call it after Read has returned an error.
	Wait() error
	// Kill ends the process at once. It does nothing if the process has already ended.
	Kill()
}

// startRole starts a new process of this program for the named role. If the role is assigned to another machine, its process is
// already running, and startRole returns the connection to that process.
func (t *trial) startRole(name string) (roleProcess, error) {
	if conn := t.ranks.connTo(name); conn != nil {
		return remoteProcess{Conn: conn}, nil
	}
	return startLocalRole(name, t.Stderr)
}

// roleArg is the first command-line argument of a child process.
const roleArg = "role"

// startLocalRole runs this program as "latencydemo role NAME", with pipes for stdin and stdout.
func startLocalRole(name string, stderr io.Writer) (*localProcess, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the binary that runs the %s: %w", name, err)
	}
	cmd := exec.Command(binary, roleArg, name)
	cmd.Stderr = stderr
	// The runner has already applied the FELIX_* variables to the settings that it sends. They must not apply twice.
	cmd.Env = slices.DeleteFunc(os.Environ(), isFelixVariable)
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
	return &localProcess{Reader: stdout, WriteCloser: stdin, cmd: cmd}, nil
}

func isFelixVariable(entry string) bool { return strings.HasPrefix(entry, "FELIX_") }

// localProcess is a child of this process. The child exits when its stdin closes, so it cannot outlive the runner: if the runner
// is killed, the kernel closes the pipe.
type localProcess struct {
	io.Reader      // the child's stdout
	io.WriteCloser // the child's stdin
	cmd            *exec.Cmd
}

func (l localProcess) pid() int { return l.cmd.Process.Pid }

func (l localProcess) Wait() error { return l.cmd.Wait() }

func (l localProcess) Kill() { _ = l.cmd.Process.Kill() } // fails only if the process has already ended

// remoteProcess is a process on another machine. The instance of this program that started the process (its rank) forwards the
// process's stdin and stdout over the connection.
type remoteProcess struct{ *cluster.Conn }

// Close closes only the sending half of the connection, so the role's last lines can still be read.
func (r remoteProcess) Close() error { return r.CloseWrite() }

// Wait closes the connection and always returns an error, because a connection has no exit status.
// If the process exited by itself, its last line has already reported the status.
func (r remoteProcess) Wait() error {
	r.Kill()
	return errors.New("the connection is lost")
}

func (r remoteProcess) Kill() { _ = r.NetConn().Close() } // the rank then ends the process
