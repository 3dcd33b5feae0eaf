package rawcall

import (
	"math"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// period is the longest sleep of the monitor thread after Prepare. Each wake-up can delay a message, so a shorter
	// one would show in the 99th percentile.
	period = 50 * time.Millisecond
	// linger is the number of periods after the last Prepare until the process may sleep undisturbed again.
	linger = 20
)

// periodsLeft is positive while a timer is pending.
var periodsLeft atomic.Int32

// Prepare must precede a raw call that returns work, such as a read. It makes sure that the monitor thread looks at the
// process within 50 ms.
//
// In an idle process that thread sleeps until the next timer, or until an ordinary system call wakes it. Meanwhile nothing
// preempts a goroutine, and a busy process does not poll the network. So a timer is kept pending while raw calls are made.
func Prepare() {
	if periodsLeft.Load() == linger || periodsLeft.Swap(linger) > 0 {
		return
	}
	keepTimerPending()
	_, _, _ = syscall.Syscall(syscall.SYS_GETPID, 0, 0, 0) // ends a sleep that began without the timer
}

// keepTimerPending counts periodsLeft down. It reuses one timer, so that time alone makes no garbage.
func keepTimerPending() {
	var timer *time.Timer
	timer = time.AfterFunc(math.MaxInt64, func() { // it must not fire before it is assigned
		if periodsLeft.Add(-1) > 0 {
			timer.Reset(period)
		}
	})
	timer.Reset(period)
}
