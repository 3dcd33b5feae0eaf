package sched

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// TimerSlack returns the calling thread's timer slack: how late the kernel may wake the thread from
// a sleep. A new thread or process inherits the slack of its creator.
func TimerSlack() (time.Duration, error) {
	ns, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil {
		return 0, fmt.Errorf("PR_GET_TIMERSLACK: %w", err)
	}
	return time.Duration(ns), nil
}

// slackTriedEnv passes the requested slack to the restarted program, to prevent an endless loop of
// restarts.
const slackTriedEnv = "LATENCYDEMO_TIMER_SLACK_TRIED"

// RestartWithTimerSlack gives every thread of this process the given slack. It returns nil if the
// slack is already set. Otherwise it re-executes the program with the same arguments and does not
// return. After an error, the process continues with its old slack.
//
// The restart is necessary because the Go runtime starts threads before any user code runs, and only
// a privileged process may change the slack of another thread. Call RestartWithTimerSlack at the
// start of the program: files opened without close-on-exec would leak into the restarted program.
func RestartWithTimerSlack(slack time.Duration) error {
	alreadyRestarted := os.Getenv(slackTriedEnv) == slack.String()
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
	if alreadyRestarted {
		return fmt.Errorf("the timer slack is %v, not %v: real-time processes cannot have one", current, slack)
	}
	return reexecWithSlack(slack, current)
}

// reexecWithSlack replaces this process by a new run of the same program, which inherits the settings
// of the calling thread. It returns only on failure.
func reexecWithSlack(slack, oldSlack time.Duration) error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("restart with a timer slack of %v: %w", slack, err)
	}
	runtime.LockOSThread() // the settings below and Exec must apply to the same thread
	defer runtime.UnlockOSThread()
	if err := setTimerSlack(slack); err != nil {
		return err
	}
	if err := setParentDeathSignal(parentDeathSignal); err != nil {
		return err
	}
	env := append(os.Environ(), slackTriedEnv+"="+slack.String())
	err = syscall.Exec(program, os.Args, env)

	// Exec returns only if it has failed. Its error matters more than one from restoring the slack.
	_ = setTimerSlack(oldSlack)
	return fmt.Errorf("restart with a timer slack of %v: %w", slack, err)
}

// WithTimerSlack calls start in a thread with the given slack, which the processes that it starts inherit. A slack of 0 stands
// for that of this process. So does one that the kernel refuses, which RestartWithTimerSlack reports.
func WithTimerSlack(slack time.Duration, start func() error) error {
	runtime.LockOSThread() // Go creates no new thread from a locked one, so none of ours inherits the slack
	defer runtime.UnlockOSThread()
	if own, err := TimerSlack(); err == nil && setTimerSlack(slack) == nil {
		defer func() { _ = setTimerSlack(own) }() // the same call has just succeeded
	}
	return start()
}

// setTimerSlack sets the slack of the calling thread.
func setTimerSlack(slack time.Duration) error {
	if slack <= 0 {
		return fmt.Errorf("timer slack of %v: want more than 0", slack)
	}
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0); err != nil {
		return fmt.Errorf("PR_SET_TIMERSLACK: %w", err)
	}
	return nil
}

// parentDeathSignal is the signal that this process receives when its parent dies, or 0.
//
// It must survive the restart, but Linux keeps the setting per thread, and only the main thread has
// it. So it is read here, because Go initialises package variables on the main thread, and is later
// copied to whichever thread calls Exec.
var parentDeathSignal = readParentDeathSignal()

func readParentDeathSignal() int32 {
	var signal int32
	// The call cannot fail, because the pointer is valid.
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, unix.PR_GET_PDEATHSIG, uintptr(unsafe.Pointer(&signal)), 0)
	return signal
}

func setParentDeathSignal(signal int32) error {
	if err := unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(signal), 0, 0, 0); err != nil {
		return fmt.Errorf("PR_SET_PDEATHSIG: %w", err)
	}
	return nil
}
