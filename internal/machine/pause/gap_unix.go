//go:build linux || darwin

package pause

import (
	"os"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"
)

// notifyContinued relays SIGCONT, the signal that resumes a stopped process, to c.
func notifyContinued(c chan<- os.Signal) { signal.Notify(c, unix.SIGCONT) }

// cpuTime returns the user and system time that this process has used.
func cpuTime() time.Duration {
	var r unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &r); err != nil {
		return 0 // cannot happen: both arguments are valid
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}
