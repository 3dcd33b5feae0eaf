package procfs

import (
	"fmt"
	"io/fs"
	"strconv"
	"strings"
)

// ThreadIDs lists the living threads of a process.
func ThreadIDs(root fs.FS, pid int) (tids []int, err error) {
	entries, err := fs.ReadDir(root, fmt.Sprintf("proc/%d/task", pid))
	for _, entry := range entries {
		if tid, err := strconv.Atoi(entry.Name()); err == nil {
			tids = append(tids, tid)
		}
	}
	return tids, err
}

// ThreadDir returns the directory of a thread, without the leading slash.
func ThreadDir(pid, tid int) string { return fmt.Sprintf("proc/%d/task/%d", pid, tid) }

// ThreadTimes is what the scheduler has counted since the start of a thread. A kernel that keeps no such statistics shows zeros.
type ThreadTimes struct {
	RunNs      int64 // on a CPU
	RunQueueNs int64 // runnable, but waiting for a CPU
}

// ParseThreadTimes parses the file schedstat of a thread. Both times are NoCount if the text is empty, as it is for a thread that has
// ended. It does not allocate, so a caller that keeps the file open can read it during a measurement.
func ParseThreadTimes(schedstat string) ThreadTimes {
	return ThreadTimes{RunNs: NumberAt(schedstat, 0), RunQueueNs: NumberAt(schedstat, 1)}
}

// ThreadCounters is what the kernel has counted since the start of a thread.
type ThreadCounters struct {
	ThreadTimes
	Name                                   string
	VoluntarySwitches, InvoluntarySwitches int64
}

// ReadThread returns the counters of the thread with the given ThreadDir. It fails if the thread has ended, or the kernel lacks one.
func ReadThread(root fs.FS, dir string) (t ThreadCounters, ok bool) {
	status := textOf(root, dir+"/status")
	name, _, _ := strings.Cut(strings.TrimPrefix(status, "Name:\t"), "\n")
	t = ThreadCounters{
		ThreadTimes:         ParseThreadTimes(textOf(root, dir+"/schedstat")),
		Name:                strings.Clone(name),
		VoluntarySwitches:   NumberAfter(status, "\nvoluntary_ctxt_switches:"),
		InvoluntarySwitches: NumberAfter(status, "\nnonvoluntary_ctxt_switches:"),
	}
	return t, min(t.RunNs, t.VoluntarySwitches, t.InvoluntarySwitches) != NoCount
}

// ThreadIOBytes returns the bytes that a thread has passed through read, write and their like, but not through recv and send. It
// is 0 for a thread of another user.
func ThreadIOBytes(root fs.FS, dir string) int64 {
	counters := textOf(root, dir+"/io")
	return max(0, NumberAfter(counters, "rchar:")+NumberAfter(counters, "wchar:"))
}

// textOf returns "" if the file cannot be read.
func textOf(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, name)
	return string(text)
}
