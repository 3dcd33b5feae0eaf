package noise

import (
	"io/fs"
	"strconv"
	"strings"
	"time"
)

// Most kernels count busy time by looking at each CPU a few hundred times a second. A load of 1,000 messages a second keeps step
// with that, so the kernel sees it always or never, and /proc/stat can be wrong by a quarter of the machine for a whole trial.

// Within returns t with no more busy time than the CPUs had left in the time that has really passed for them together. That
// helps on the many kernels that measure idle time exactly.
func (t CPUTime) Within(passedNs int64) CPUTime {
	excess := min(max(0, t.CapacityNs-passedNs), t.BusyNs)
	t.BusyNs -= excess
	t.CapacityNs -= excess
	return t
}

// runTimes holds the exact time for which each CPU has run processes, in ns, by the number of the CPU.
type runTimes []int64

// readRunTimes returns nil unless the root cgroup of version 1 is in sight. That of version 2 only repeats /proc/stat.
func readRunTimes(root fs.FS) (times runTimes) {
	const group, onlyInTheRoot = "sys/fs/cgroup/cpuacct/", "release_agent"
	if _, err := fs.Stat(root, group+onlyInTheRoot); err != nil {
		return nil
	}
	text, _ := fs.ReadFile(root, group+"cpuacct.usage_percpu") // without it, there are no times
	for field := range strings.FieldsSeq(string(text)) {
		ns, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return nil
		}
		times = append(times, ns)
	}
	return times
}

// since returns nil if the two readings do not belong together.
func (now runTimes) since(before runTimes) (rise runTimes) {
	if len(now) != len(before) {
		return nil
	}
	for cpu := range now {
		if now[cpu] < before[cpu] { // somebody has reset the counters
			return nil
		}
		rise = append(rise, now[cpu]-before[cpu])
	}
	return rise
}

// corrected returns n with the busy times that exact counters show or allow, after the given time has passed.
func (n Noise) corrected(passed time.Duration, ran runTimes) Noise {
	var all CPUTime
	byCPU := map[int]CPUTime{}
	for cpu, t := range n.ByCPU {
		if 0 <= cpu && cpu < len(ran) {
			t.BusyNs, t.CapacityNs = min(ran[cpu], int64(passed)), int64(passed)
		}
		byCPU[cpu] = t.Within(int64(passed))
		all = all.plus(byCPU[cpu])
	}
	if passed < minNoiseTime || all.CapacityNs == 0 {
		return n
	}
	n.ByCPU = byCPU
	return n.of(all)
}

func (t CPUTime) plus(u CPUTime) CPUTime {
	return CPUTime{BusyNs: t.BusyNs + u.BusyNs, StealNs: t.StealNs + u.StealNs, CapacityNs: t.CapacityNs + u.CapacityNs}
}
