//go:build linux || darwin

package host

import (
	"os"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"
)

// notifyContinued relays SIGCONT, the signal that resumes a stopped process, to c.
func notifyContinued(c chan<- os.Signal) { signal.Notify(c, unix.SIGCONT) }

// cpuTime returns the user and system time that this process has used.
func cpuTime() time.Duration { return time.Duration(cpuNs(unix.RUSAGE_SELF)) }

// bootClock reads a clock that keeps counting while the machine is suspended.
func bootClock() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(clockWithSuspend, &now); err != nil {
		return 0 // the kernel does not have this clock
	}
	return time.Duration(now.Nano())
}
