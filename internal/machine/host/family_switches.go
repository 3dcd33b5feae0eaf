package host

import (
	"fmt"
	"io/fs"
	"strings"

	"felix/internal/machine/procfs"
)

// threadCounts is what the kernel has counted for one thread since its start.
type threadCounts struct{ voluntary, involuntary, cpuNs int64 }

func readThread(root fs.FS, dir string) (t threadCounts, ok bool) {
	status, _ := fs.ReadFile(root, dir+"/status") // empty after an error
	schedstat, _ := fs.ReadFile(root, dir+"/schedstat")
	_, counts, _ := strings.Cut(string(status), "\nvoluntary_ctxt_switches:")
	_, statusErr := fmt.Sscanf(counts, "%d\nnonvoluntary_ctxt_switches: %d", &t.voluntary, &t.involuntary)
	_, schedErr := fmt.Sscan(string(schedstat), &t.cpuNs)
	return t, statusErr == nil && schedErr == nil
}

// addSwitches adds the context switches of all threads to u, which has the CPU time of the family.
//
// /proc has them only for living threads. One that has ended counts with its latest reading, and the CPU time that no reading
// accounts for tells Usage.Sub whether the sums miss too much.
func (f *Family) addSwitches(u *Usage) {
	for _, p := range f.members {
		dirs, _ := fs.Glob(f.root, fmt.Sprintf("proc/%d/task/*", p.pid)) // the pattern is well-formed
		for _, dir := range dirs {
			if t, ok := readThread(f.root, dir); ok && f.counts(p) {
				f.threads[dir] = t
			}
		}
	}
	var sum threadCounts
	for _, t := range f.threads {
		sum = threadCounts{sum.voluntary + t.voluntary, sum.involuntary + t.involuntary, sum.cpuNs + t.cpuNs}
	}
	if sum.cpuNs > 0 {
		u.VoluntarySwitches, u.InvoluntarySwitches, u.unseenNs = &sum.voluntary, &sum.involuntary, u.CPUNs()-sum.cpuNs
	}
}

// missesSwitches reports whether unseen threads have used more than 2 % of the CPU time, beyond the rounding of that to ticks.
func (u Usage) missesSwitches() bool {
	return u.unseenNs > 4*int64(procfs.CPUTick)+max(0, u.CPUNs())/50
}
