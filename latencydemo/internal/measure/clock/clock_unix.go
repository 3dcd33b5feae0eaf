//go:build linux || freebsd || netbsd || openbsd || dragonfly

package clock

import "golang.org/x/sys/unix"

const clockSource = "clock_gettime(CLOCK_MONOTONIC)"

// monotonicNs reads the machine's monotonic clock. The Go runtime uses the same clock, so a Clock should not drift.
func monotonicNs() int64 {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &ts); err != nil {
		return 0 // cannot happen: the clock exists on each of these systems
	}
	return ts.Nano()
}
