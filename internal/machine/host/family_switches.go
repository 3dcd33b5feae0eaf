package host

import "felix/internal/machine/procfs"

// addSwitches adds the context switches of all threads to u, which has the CPU time of the family.
//
// /proc has them only for living threads. One that has ended counts with its latest reading, and the CPU time that no reading
// accounts for tells Usage.Sub whether the sums miss too much.
func (f *Family) addSwitches(u *Usage) {
	for _, p := range f.members {
		tids, _ := procfs.ThreadIDs(f.root, p.pid) // none if it has ended
		for _, tid := range tids {
			dir := procfs.ThreadDir(p.pid, tid)
			if t, ok := procfs.ReadThread(f.root, dir); ok && f.counts(p) {
				f.threads[dir] = t
			}
		}
	}
	var voluntary, involuntary, runNs int64
	for _, t := range f.threads {
		voluntary, involuntary, runNs = voluntary+t.VoluntarySwitches, involuntary+t.InvoluntarySwitches, runNs+t.RunNs
	}
	if runNs > 0 {
		u.VoluntarySwitches, u.InvoluntarySwitches, u.unseenNs = &voluntary, &involuntary, u.CPUNs()-runNs
	}
}

// missesSwitches reports whether unseen threads have used more than 2 % of the CPU time, beyond the rounding of that to ticks.
func (u Usage) missesSwitches() bool {
	return u.unseenNs > 4*int64(procfs.CPUTick)+max(0, u.CPUNs())/50
}
