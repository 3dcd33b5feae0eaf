package host

import (
	"bytes"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// clockWithSuspend is the clock that keeps counting while the machine is suspended.
const clockWithSuspend = unix.CLOCK_BOOTTIME

// waitedForCPU returns the total time that the live threads of this process have spent runnable but waiting for a CPU.
// GapWatch uses it to tell a busy machine from a stopped process. known is false if the kernel keeps no such statistics.
func waitedForCPU() (waited time.Duration, known bool) {
	dir, err := unix.Open("/proc/self/task", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, false
	}
	defer unix.Close(dir)
	var entries [8 << 10]byte
	var threadIDs []string
	for {
		n, err := unix.ReadDirent(dir, entries[:])
		if err != nil || n <= 0 {
			break
		}
		_, _, threadIDs = unix.ParseDirent(entries[:n], -1, threadIDs)
	}
	for _, thread := range threadIDs {
		// schedstat holds CPU time (ns), wait time (ns) and the number of time slices. All are 0 if the kernel does not
		// count them.
		fields := bytes.Fields(readAt(dir, thread+"/schedstat"))
		if len(fields) != 3 {
			continue // the thread has ended, or the kernel has no such file
		}
		cpuTimeNs, _ := strconv.ParseInt(string(fields[0]), 10, 64)
		waitNs, _ := strconv.ParseInt(string(fields[1]), 10, 64)
		waited += time.Duration(waitNs)
		known = known || cpuTimeNs > 0
	}
	return waited, known
}

// readAt returns up to 100 bytes of the named file in the open directory dir, or nil on error. It uses raw system calls
// to avoid the cost of an os.File.
func readAt(dir int, name string) []byte {
	f, err := unix.Openat(dir, name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(f)
	var text [100]byte
	n, err := unix.Read(f, text[:])
	if err != nil {
		return nil
	}
	return text[:n]
}
