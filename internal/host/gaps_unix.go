//go:build linux || darwin

package host

import (
	"os"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"
)

func notifyContinued(c chan<- os.Signal) { signal.Notify(c, unix.SIGCONT) }

func cpuTime() time.Duration { return time.Duration(cpuNs(unix.RUSAGE_SELF)) }

func bootClock() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(clockWithSuspend, &now); err != nil {
		return 0 // the kernel does not have this clock
	}
	return time.Duration(now.Nano())
}
