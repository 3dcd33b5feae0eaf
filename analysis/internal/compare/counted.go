package compare

import (
	"slices"
	"strconv"

	"felix/internal/judge/bycase"
	"felix/internal/judge/stat"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// countedRows returns rows for the costs that are counted and not timed, as far as both sides have enough trials with them.
// The speed of the machine hardly moves these, so two sessions can show a change in them that is too small to show in a time.
func (m *Matched) countedRows() (rows []Row) {
	for _, metric := range m.steadyCounts() {
		r := m.newRow(metric)
		r.Counted = true
		if min(len(r.Base.values), len(r.Head.values)) >= fewestTrials && !slices.Contains(m.Base.Case.ComparedMetrics(), metric) {
			rows = append(rows, r)
		}
	}
	return rows
}

// steadyCounts returns the counts on which equal sessions of the case agree. At a fixed rate or under a flood there are none: a busy
// machine lets messages queue up, which takes memory, and lets them share packets. Over a link, chance decides what is sent again.
func (m *Matched) steadyCounts() (counts []runrecord.Metric) {
	c := &m.Base.Case
	if c.System != m.Head.Case.System || c.Link != (levels.Link{}) || len(workload.KindsOf(&c.Case)) > 1 {
		return nil
	}
	oneAtATime := c.TimesClosedLoop() && !c.Pipelines()
	if fillsPackets := c.Load == workload.LoadSaturate && c.Batch > 1; oneAtATime || fillsPackets {
		counts = append(counts, runrecord.WireBytesPerDelivery)
	}
	if oneAtATime && hasFreshServer(m.Base) && hasFreshServer(m.Head) && m.equallyLong() {
		counts = append(counts, m.peakMemory())
		if runrecord.AllocBytesPerDelivery.Info().Meaningful(c) && beganWithFullLogs(m.Base) && beganWithFullLogs(m.Head) {
			counts = append(counts, runrecord.AllocBytesPerDelivery, runrecord.AllocsPerDelivery)
		}
	}
	return counts
}

// peakMemory returns the steadiest metric of the server's memory that both sides have.
func (m *Matched) peakMemory() runrecord.Metric {
	if data := runrecord.PeakDataBytes; min(len(m.Base.Values(data)), len(m.Head.Values(data))) >= fewestTrials {
		return data
	}
	return runrecord.PeakRSSBytes
}

// hasFreshServer reports whether each trial has started a server process of its own. The memory of any other depends on its past.
func hasFreshServer(c *bycase.MeasuredCase) bool {
	started := c.Case.Topology == workload.TopologyProcesses || c.Case.Topology == workload.TopologySplit
	return started && c.Case.Probe == workload.ProbeNone && c.Blocks == c.N
}

// equallyLong reports whether all trials have delivered about as many messages. A server allocates much only once, so its cost for
// each delivery can double in a trial that gets half as far.
func (m *Matched) equallyLong() bool {
	var lengths []float64
	for _, t := range slices.Concat(m.Base.Trials, m.Head.Trials) {
		if t.Used() {
			lengths = append(lengths, float64(t.Completed))
		}
	}
	return stat.Quantile(lengths, 100) <= (1+leastLuckOfCount)*stat.Quantile(lengths, 0)
}

// beganWithFullLogs reports whether the warm-up of each trial has filled Felix's logs. Until then the broker allocates for every
// message, so a shorter warm-up can triple the allocated bytes.
func beganWithFullLogs(c *bycase.MeasuredCase) bool {
	capacity, err := strconv.ParseFloat(c.Config["broker.log_capacity"], 64)
	needed := int64(capacity) * int64(c.Case.AllStreams())
	return err == nil && !slices.ContainsFunc(c.Trials, func(t bycase.Trial) bool { return t.Used() && t.Warmup < needed })
}

// assumedLuck returns the least deviation between equal sessions in the metric of the row.
func (r *Row) assumedLuck() float64 {
	const (
		shareOfMemory = 0.05
		bytesOfData   = 0.3e6 // a faster warm-up sends more messages, and leaves up to about 1 MB more garbage
		bytesOfRSS    = 1.5e6 // the pages of its program that the kernel maps for a server can differ by 4 MB for a whole session
	)
	size := (r.Base.median + r.Head.median) / 2
	switch {
	case !r.Counted:
		return leastLuck
	case r.Metric == runrecord.PeakDataBytes:
		return max(shareOfMemory, bytesOfData/size)
	case r.Metric == runrecord.PeakRSSBytes:
		return max(shareOfMemory, bytesOfRSS/size)
	}
	return leastLuckOfCount
}
