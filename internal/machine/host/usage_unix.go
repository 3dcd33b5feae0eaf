//go:build linux || darwin

package host

import (
	"golang.org/x/sys/unix"
)

// readRusage fills in the CPU time, context switches and peak memory of this process.
func (u *Usage) readRusage() {
	var r unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &r); err != nil {
		u.Unavailable = map[string]string{"user_ns": "getrusage: " + err.Error()}
		return
	}
	u.UserNs, u.SystemNs = new(r.Utime.Nano()), new(r.Stime.Nano())
	u.VoluntarySwitches, u.InvoluntarySwitches = new(int64(r.Nvcsw)), new(int64(r.Nivcsw))
	u.readResident(r)
}

// FamilyCPUNs returns the CPU time, in nanoseconds, of this process and of all its descendants that have exited and been
// waited for. It returns 0 if the time is unknown.
func FamilyCPUNs() int64 { return cpuNs(unix.RUSAGE_SELF) + cpuNs(unix.RUSAGE_CHILDREN) }

// OwnCPUNs returns the CPU time of this process.
func OwnCPUNs() int64 { return cpuNs(unix.RUSAGE_SELF) }

// cpuNs returns the user plus system time of who, which is unix.RUSAGE_SELF or unix.RUSAGE_CHILDREN.
func cpuNs(who int) int64 {
	var r unix.Rusage
	if err := unix.Getrusage(who, &r); err != nil {
		return 0 // cannot happen: both arguments are valid
	}
	return r.Utime.Nano() + r.Stime.Nano()
}
