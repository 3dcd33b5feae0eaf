//go:build linux || darwin

package host

import (
	"golang.org/x/sys/unix"
)

func (u *Usage) readRusage() {
	var r unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &r); err != nil {
		u.Unavailable = map[string]string{"user_ns": "getrusage: " + err.Error()}
		return
	}
	u.UserNs, u.SystemNs = new(r.Utime.Nano()), new(r.Stime.Nano())
	u.VoluntarySwitches, u.InvoluntarySwitches = new(int64(r.Nvcsw)), new(int64(r.Nivcsw))
	u.MaxRSSBytes = new(peakRSS(r))
}

// FamilyCPUNs returns the CPU time, in ns, of this process and of all processes that it started and that have ended. It
// includes what those started in turn. It returns 0 if that is unknown.
func FamilyCPUNs() int64 { return cpuNs(unix.RUSAGE_SELF) + cpuNs(unix.RUSAGE_CHILDREN) }

func cpuNs(who int) int64 {
	var r unix.Rusage
	if err := unix.Getrusage(who, &r); err != nil {
		return 0 // cannot happen: both arguments are valid
	}
	return r.Utime.Nano() + r.Stime.Nano()
}
