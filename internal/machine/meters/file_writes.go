package meters

import (
	"fmt"
	"os"

	"felix/internal/machine/procfs"
)

// FileWrites holds what some processes have written to files since their start, by their ids. The kernel counts whole pages as they
// become dirty, and nothing that goes to a socket, a pipe or a tmpfs. A process that waits for its child takes over the child's count.
type FileWrites map[int]processWrites

type processWrites struct {
	parent int
	bytes  int64
}

// ReadFileWrites returns nil if a process cannot be read, as one of another user.
func ReadFileWrites(pids []int) FileWrites {
	all := FileWrites{}
	for _, pid := range pids {
		counters, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid)) // NumberAfter tells of a failure
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		bytes := procfs.NumberAfter(string(counters), "\nwrite_bytes:")
		switch {
		case err != nil: // it has just ended
		case bytes == procfs.NoCount:
			return nil
		default:
			all[pid] = processWrites{int(procfs.NumberAfter(string(status), "\nPPid:")), bytes}
		}
	}
	return all
}

// Since returns the bytes between two readings. It returns nil if they are unknown, as after a restart, which takes a count with it.
func (w FileWrites) Since(before FileWrites) *int64 {
	var bytes int64
	for _, p := range w {
		bytes += p.bytes
	}
	for pid, p := range before {
		_, lives := w[pid]
		if _, hasHeir := before[p.parent]; !lives && !hasHeir {
			return nil
		}
		bytes -= p.bytes
	}
	if len(w) == 0 || len(before) == 0 || bytes < 0 {
		return nil
	}
	return &bytes
}
