package meters

// A CPUMeter sums the CPU time of some processes. The zero value has none. It is not safe for concurrent use.
type CPUMeter struct{ clocks map[int]*tally }

// Use makes m read these processes from now on.
func (m *CPUMeter) Use(pids []int) {
	clocks := make(map[int]*tally, len(pids))
	for _, pid := range pids {
		if clocks[pid] = m.clocks[pid]; clocks[pid] == nil {
			clocks[pid] = new(tally)
		}
	}
	m.clocks = clocks
}

// Rise returns the CPU time since the previous call. It makes no garbage.
func (m *CPUMeter) Rise() (ns int64) {
	for pid, clock := range m.clocks {
		ns += clock.rise(cpuNsOf(pid))
	}
	return ns
}
