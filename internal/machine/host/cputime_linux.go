package host

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// ExactCPUNs returns the CPU time of all threads of a process, and whether it is known. Unlike the ticks of /proc, it can
// measure a period of milliseconds. It needs no permission.
func ExactCPUNs(pid int) (ns int64, ok bool) {
	if pid <= 0 {
		return 0, false
	}
	// The id of the clock, as clock_getcpuclockid(3) makes it.
	const schedulerClock = 2
	var t unix.Timespec
	// An ordinary call would wake the runtime's monitor thread.
	if _, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, uintptr(^pid<<3|schedulerClock), uintptr(unsafe.Pointer(&t)), 0); errno != 0 {
		return 0, false
	}
	return t.Nano(), true
}

// HasExactCPU says whether ExactCPUNs works on this system.
const HasExactCPU = true
