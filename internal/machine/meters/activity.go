package meters

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"felix/internal/machine/procfs"
)

// Activity holds the kernel's counters for some threads and for the machine's packets. Reading it makes garbage, and so it is
// read only before and after a measurement.
type Activity struct {
	Threads            []ThreadActivity
	SoftirqNs, Packets int64
}

// ThreadActivity is the Activity of one thread.
type ThreadActivity struct {
	PID, TID          int
	Name              string
	RunNs, RunQueueNs int64
	Sleeps            int64
	IOBytes           int64 // see procfs.ThreadIOBytes
	Sampled
}

// ReadActivity returns the counters since the start of each thread of the processes. There are no threads if the kernel keeps no
// statistics of its scheduler.
func ReadActivity(pids []int) (a Activity) {
	buf := make([]byte, 8<<10)
	read := func(path string) string {
		file := openKernelFile(path)
		defer file.close()
		return file.read(buf)
	}
	root := os.DirFS("/")
	for _, id := range threadsOf(pids) {
		dir := procfs.ThreadDir(id.pid, id.tid)
		if t, ok := procfs.ReadThread(root, dir); ok && t.RunNs > 0 {
			a.Threads = append(a.Threads, ThreadActivity{
				PID: id.pid, TID: id.tid, Name: t.Name, RunNs: t.RunNs, RunQueueNs: t.RunQueueNs, Sleeps: t.VoluntarySwitches,
				IOBytes: procfs.ThreadIOBytes(root, dir),
			})
		}
	}
	const softirqField, inReceivesField = 7, 2
	a.SoftirqNs = procfs.NumberAt(read("/proc/stat"), softirqField) * int64(procfs.CPUTick)
	_, ipCounts, _ := strings.Cut(read("/proc/net/snmp"), "\nIp: ")
	a.Packets = procfs.NumberAt(ipCounts, inReceivesField)
	a.Packets += procfs.NumberAfter(read("/proc/net/snmp6"), "Ip6InReceives")
	return a
}

// Since returns what has happened since an earlier reading, with the samples of the threads that a survey has chosen. The thread
// that ran most comes first.
func (a Activity) Since(before Activity, survey *ServerSurvey) Activity {
	earlier := map[int]ThreadActivity{}
	for _, t := range before.Threads {
		earlier[t.TID] = t
	}
	d := Activity{Threads: slices.Clone(a.Threads), SoftirqNs: a.SoftirqNs - before.SoftirqNs, Packets: a.Packets - before.Packets}
	for i := range d.Threads {
		t := &d.Threads[i]
		old := earlier[t.TID]
		t.RunNs, t.RunQueueNs, t.Sleeps, t.IOBytes = t.RunNs-old.RunNs, t.RunQueueNs-old.RunQueueNs, t.Sleeps-old.Sleeps, t.IOBytes-old.IOBytes
		if s := survey.sampled[threadID{t.PID, t.TID}]; s != nil {
			t.Sampled = *s
		}
	}
	slices.SortStableFunc(d.Threads, func(x, y ThreadActivity) int { return cmp.Compare(y.RunNs, x.RunNs) })
	return d
}

// Of returns the threads of some processes.
func (a Activity) Of(pids ...int) []ThreadActivity {
	return slices.DeleteFunc(slices.Clone(a.Threads), func(t ThreadActivity) bool { return !slices.Contains(pids, t.PID) })
}
