// Package subprocess runs processes that must not outlive this one, and keeps what they print.
package subprocess

import (
	"os/exec"
	"runtime"
	"time"
)

// OutputGrace is how long to wait for the output of an ended process. One of its children may still hold the pipes open.
const OutputGrace = time.Second

// Start starts cmd in a group of its own: see OwnGroup. It closes exited when the process has ended and its output was read.
// Then cmd.ProcessState says how it ended. Call KillGroup for the processes that it may have left behind.
func Start(cmd *exec.Cmd) (exited <-chan struct{}, err error) {
	cmd.SysProcAttr, cmd.WaitDelay = OwnGroup(), OutputGrace
	started, ended := make(chan error), make(chan struct{})
	go func() {
		defer close(ended)
		// The kernel kills the process when the thread that started it ends.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		started <- cmd.Start()
		_ = cmd.Wait() // returns at once if the process did not start
	}()
	return ended, <-started
}
