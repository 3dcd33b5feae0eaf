package host

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// TimerSlack returns the calling thread's timer slack: how late the kernel may wake the thread from a sleep. A new thread
// or process inherits the slack of its creator.
func TimerSlack() (time.Duration, error) {
	ns, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil {
		return 0, fmt.Errorf("PR_GET_TIMERSLACK: %w", err)
	}
	return time.Duration(ns), nil
}

// RestartWithTimerSlack gives every thread of this process the given slack. It returns nil if the slack is already set.
// Otherwise it re-executes the program with the same arguments and does not return. After an error, the process continues
// with its old slack.
//
// The restart is necessary because the Go runtime starts threads before any user code runs, and only a privileged process
// may change the slack of another thread. Call RestartWithTimerSlack at the start of the program: files opened without
// close-on-exec would leak into the restarted program.
func RestartWithTimerSlack(slack time.Duration) error {
	attemptedSlack := os.Getenv(slackTriedEnv)
	if err := os.Unsetenv(slackTriedEnv); err != nil { // child processes must make their own attempt
		return err
	}
	current, err := TimerSlack()
	if err != nil {
		return err
	}
	if current == slack {
		return nil
	}
	if attemptedSlack == slack.String() { // already restarted, to no effect
		return fmt.Errorf("the timer slack is %v, not %v: real-time processes cannot have one", current, slack)
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("restart with a timer slack of %v: %w", slack, err)
	}
	runtime.LockOSThread() // the restarted program inherits the settings of the thread that calls Exec
	defer runtime.UnlockOSThread()
	if err := setTimerSlack(slack); err != nil {
		return err
	}
	if err := unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(parentDeathSignal), 0, 0, 0); err != nil {
		return fmt.Errorf("PR_SET_PDEATHSIG: %w", err)
	}
	err = syscall.Exec(program, os.Args, append(os.Environ(), slackTriedEnv+"="+slack.String()))
	_ = setTimerSlack(current) // Exec failed; restore this thread's slack
	return fmt.Errorf("restart with a timer slack of %v: %w", slack, err)
}

// slackTriedEnv passes the requested slack to the restarted program, to prevent an endless loop of restarts.
const slackTriedEnv = "LATENCYDEMO_TIMER_SLACK_TRIED"

// parentDeathSignal is the signal that this process receives when its parent dies, or 0. It must survive the restart, but
// the setting is per thread and only the main thread has it. Go initialises package variables on that thread.
var parentDeathSignal = readParentDeathSignal()

func readParentDeathSignal() (signal int32) {
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, unix.PR_GET_PDEATHSIG, uintptr(unsafe.Pointer(&signal)), 0) // cannot fail
	return signal
}

func setTimerSlack(slack time.Duration) error {
	if slack <= 0 {
		return fmt.Errorf("timer slack of %v: want more than 0", slack)
	}
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0); err != nil {
		return fmt.Errorf("PR_SET_TIMERSLACK: %w", err)
	}
	return nil
}
