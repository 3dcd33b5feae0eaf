// Package subprocess starts child processes that must not outlive their parent, and captures their output.
package subprocess

import (
	"os"
	"os/exec"
	"runtime"
	"time"

	"felix/internal/machine/sched"
)

// OutputGrace limits the wait for remaining output after a process has exited. The limit is needed because the
// process's own children may still hold the pipes open.
const OutputGrace = time.Second

// Process is a child that Start or Keep has started. Its methods are safe for concurrent use.
type Process struct {
	PID    int
	Exited <-chan struct{} // closed when the process has exited and its output has been read

	leader *os.Process // of its process group
	kill   func()      // makes the process and its descendants end, without waiting
}

// Start starts cmd in its own process group (see OwnGroup). cmd.ProcessState is valid after Exited. Call Kill to clean up any
// descendants that the process left behind.
func Start(cmd *exec.Cmd) (*Process, error) { return StartWithSlack(cmd, 0) }

// StartWithSlack is like Start, but gives cmd a timer slack, unless that is 0.
func StartWithSlack(cmd *exec.Cmd, slack time.Duration) (*Process, error) {
	cmd.SysProcAttr, cmd.WaitDelay = OwnGroup(), OutputGrace
	started, exited := make(chan error), make(chan struct{})
	go func() {
		defer close(exited)
		// On Linux, the kernel kills the child when the thread that started it exits, so keep this thread alive.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		started <- sched.WithTimerSlack(slack, cmd.Start)
		_ = cmd.Wait() // returns at once if the process did not start
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return &Process{PID: cmd.Process.Pid, Exited: exited, leader: cmd.Process, kill: func() { KillGroup(cmd.Process) }}, nil
}

// HasExited reports whether Exited is closed.
func (p *Process) HasExited() bool {
	select {
	case <-p.Exited:
		return true
	default:
		return false
	}
}

// Signal sends sig to the process, but not to its descendants. It does nothing if the process has exited.
func (p *Process) Signal(sig os.Signal) { _ = p.leader.Signal(sig) }

// Kill sends SIGKILL to what is left of the process and its descendants, and waits for Exited.
func (p *Process) Kill() {
	p.kill()
	<-p.Exited
}

// End says how AwaitOrKill has ended a process.
type End int

const (
	InTime     End = iota // it has exited by itself
	KilledLate            // the patience ran out
	KilledOnQuit
)

// AwaitOrKill waits for a process that has been asked to exit. It calls Kill after patience, or when quit is closed. quit may be nil.
func (p *Process) AwaitOrKill(patience time.Duration, quit <-chan struct{}) End {
	select {
	case <-p.Exited:
		return InTime
	case <-time.After(patience):
		p.Kill()
		return KilledLate
	case <-quit:
		p.Kill()
		return KilledOnQuit
	}
}
