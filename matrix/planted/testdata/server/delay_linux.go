package main

import (
	"syscall"
	"time"
)

// Go's own timers round up to whole milliseconds on Linux, which would blur a delay of one.
func init() {
	sleepUntil = func(due time.Time) {
		for left := time.Until(due); left > 0; left = time.Until(due) {
			nap := syscall.NsecToTimespec(int64(left))
			_ = syscall.Nanosleep(&nap, nil) // the loop goes on after a signal
		}
	}
}
