package pause

import (
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// clockWithSuspend is the clock that keeps counting while the machine is suspended.
const clockWithSuspend = unix.CLOCK_BOOTTIME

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

// parseNanoseconds parses a decimal number of nanoseconds. Malformed text counts as 0.
func parseNanoseconds(text []byte) time.Duration {
	ns, _ := strconv.ParseInt(string(text), 10, 64)
	return time.Duration(ns)
}
