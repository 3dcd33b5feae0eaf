package host

import (
	"os"

	"golang.org/x/sys/unix"
)

// peakRSS returns the peak memory in bytes. It prefers VmHWM, because ru_maxrss survives exec: the child of a large
// process would begin with its parent's peak.
func peakRSS(r unix.Rusage) int64 {
	if peak := peakMemory(os.DirFS("/"), "proc/self"); peak != nil {
		return *peak
	}
	return int64(r.Maxrss) << 10 // KiB
}
