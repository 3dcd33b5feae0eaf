package pause

import (
	"time"

	"golang.org/x/sys/unix"
)

// bootClock reads a clock that keeps counting while the machine is suspended.
func bootClock() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return 0 // the kernel does not have this clock
	}
	return time.Duration(now.Nano())
}
