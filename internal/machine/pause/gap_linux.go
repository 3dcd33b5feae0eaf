package pause

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// bootClock reads a clock that keeps counting while the machine is suspended, or returns 0 if the kernel has none. An ordinary
// call would wake the runtime's monitor thread.
func bootClock() time.Duration {
	var now unix.Timespec
	_, _, _ = unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(&now)), 0)
	return time.Duration(now.Nano())
}

// entryNames lists the open directory dir. After an error, it returns the names read so far.
func entryNames(dir int) []string {
	const noLimit = -1
	var buf [8 << 10]byte
	var names []string
	for {
		n, err := unix.ReadDirent(dir, buf[:])
		if err != nil || n <= 0 {
			return names
		}
		_, _, names = unix.ParseDirent(buf[:n], noLimit, names)
	}
}
