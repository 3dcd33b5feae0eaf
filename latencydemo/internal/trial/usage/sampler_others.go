package usage

import (
	"slices"
	"strings"
	"time"

	"felix/internal/machine/meters"
	"felix/internal/machine/noise"
	"felix/internal/machine/serverset"
	"felix/latencydemo/internal/trial/role"
)

// busiestOther returns the program that has used the most CPU time since a census, among those that may run on the CPUs of a trial.
// own are the processes of its server and of the bench. If the server writes files, the threads that work for it are left out.
func busiestOther(since meters.Census, own []int, writes bool) (busiest role.OtherProgram) {
	const noticeable = 5 * time.Millisecond
	cpus, byName := serverset.CPUsOf(own), map[string]int64{}
	for pid := range meters.TakeCensus() {
		ns := since.NsSince(pid)
		if ns < int64(noticeable) || slices.Contains(own, pid) {
			continue
		}
		name := serverset.ProgramName(pid)
		carriesOurPackets := strings.HasPrefix(name, "ksoftirqd/")
		competes := slices.ContainsFunc(serverset.CPUsOf([]int{pid}), func(cpu int) bool { return slices.Contains(cpus, cpu) })
		if competes && !carriesOurPackets && (!writes || !noise.IsDiskThread(name)) {
			if byName[name] += ns; byName[name] > busiest.RunNs {
				busiest = role.OtherProgram{Name: name, RunNs: byName[name]}
			}
		}
	}
	return busiest
}
