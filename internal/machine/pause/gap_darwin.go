package pause

import "golang.org/x/sys/unix"

// clockWithSuspend is the clock that keeps counting while the machine is suspended.
const clockWithSuspend = unix.CLOCK_MONOTONIC
