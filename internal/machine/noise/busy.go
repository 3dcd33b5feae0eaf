package noise

import (
	"io/fs"
	"slices"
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

// RunTimes holds the exact time for which each CPU has run processes, in ns, by the number of the CPU. It is empty if unknown.
type RunTimes []int64

// RunTimesFile returns the file in root that holds the run times. There is none unless the root cgroup of version 1 is in
// sight. That of version 2 only repeats /proc/stat.
func RunTimesFile(root fs.FS) (name string, ok bool) {
	const group, onlyInTheRoot = "sys/fs/cgroup/cpuacct/", "release_agent"
	_, err := fs.Stat(root, group+onlyInTheRoot)
	return group + "cpuacct.usage_percpu", err == nil
}

func readRunTimes(root fs.FS) RunTimes {
	name, ok := RunTimesFile(root)
	if !ok {
		return nil
	}
	text, _ := fs.ReadFile(root, name) // without it, there are no times
	return ParseRunTimes(string(text), nil)
}

// ParseRunTimes takes the text of RunTimesFile. The result reuses room.
func ParseRunTimes(text string, room RunTimes) RunTimes {
	times := room[:0]
	for field := range strings.FieldsSeq(text) {
		ns, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return times[:0]
		}
		times = append(times, ns)
	}
	return times
}

// Since returns the increases, for which it reuses room. They are unknown if the two readings do not belong together.
func (now RunTimes) Since(before, room RunTimes) RunTimes {
	rise := room[:0]
	standStill := slices.Equal(now, before) // although the caller has run
	if len(now) != len(before) || standStill {
		return rise
	}
	for cpu := range now {
		if now[cpu] < before[cpu] { // somebody has reset the counters
			return rise[:0]
		}
		rise = append(rise, now[cpu]-before[cpu])
	}
	return rise
}

// corrected returns n with the busy times that exact counters show or allow, after the given time has passed.
func (n Noise) corrected(passed time.Duration, ran RunTimes) Noise {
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
