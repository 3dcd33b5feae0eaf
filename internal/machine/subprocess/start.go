// Package subprocess starts child processes that must not outlive their parent, and captures their output.
package subprocess

import (
	"os/exec"
	"runtime"
	"time"

	"felix/internal/machine/sched"
)

// OutputGrace limits the wait for remaining output after a process has exited. The limit is needed because the
// process's own children may still hold the pipes open.
const OutputGrace = time.Second

// Start starts cmd in its own process group (see OwnGroup). The returned channel is closed once the process has exited
// and its output has been read; cmd.ProcessState is then valid. Call KillGroup to clean up any descendants that the
// process left behind.
func Start(cmd *exec.Cmd) (exited <-chan struct{}, err error) { return StartWithSlack(cmd, 0) }

// StartWithSlack is like Start, but gives cmd a timer slack, unless that is 0.
func StartWithSlack(cmd *exec.Cmd, slack time.Duration) (exited <-chan struct{}, err error) {
	cmd.SysProcAttr, cmd.WaitDelay = OwnGroup(), OutputGrace
	started, ended := make(chan error), make(chan struct{})
	go func() {
		defer close(ended)
		// On Linux, the kernel kills the child when the thread that started it exits, so keep this thread alive.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		started <- sched.WithTimerSlack(slack, cmd.Start)
		_ = cmd.Wait() // returns at once if the process did not start
	}()
	return ended, <-started
}
