package compare

import (
	"slices"
	"strconv"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/stat"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// countedRows returns rows for the costs that are counted and not timed, as far as they are steady. The speed of the machine hardly
// moves these, so two sessions can show a change in them that is too small to show in a time.
func (m *Matched) countedRows() (rows []Row) {
	for _, metric := range m.counts() {
		if m.whyUnsteady(metric) == "" && !slices.Contains(m.Base.Case.ComparedMetrics(), metric) {
			r := m.newRow(metric)
			r.Counted = true
			rows = append(rows, r)
		}
	}
	return rows
}

func (m *Matched) counts() []runrecord.Metric {
	return []runrecord.Metric{runrecord.WireBytesPerDelivery, m.peakMemory(), runrecord.AllocBytesPerDelivery, runrecord.AllocsPerDelivery}
}

func isServerAllocation(m runrecord.Metric) bool {
	return m == runrecord.AllocBytesPerDelivery || m == runrecord.AllocsPerDelivery
}

// Some reasons for which equal sessions disagree on a count.
const (
	usedServer    = "the server was not started for each trial"
	unequalLength = "the trials differ in length, which --total prevents"
	shortWarmup   = "the warm-up has not filled Felix's logs"
)

// whyUnsteady says why equal sessions of the case may disagree on a count, or returns "". At a fixed rate or under a flood, a busy
// machine lets messages queue up, which takes memory, and lets them share packets. Over a link, chance decides what is sent again.
func (m *Matched) whyUnsteady(count runrecord.Metric) string {
	c, isTraffic := &m.Base.Case, count == runrecord.WireBytesPerDelivery
	oneAtATime, fillsPackets := c.TimesClosedLoop() && !c.Pipelines(), c.Load == workload.LoadSaturate && c.Batch > 1
	steadyLoad := (oneAtATime || isTraffic && fillsPackets) && c.Link == (levels.Link{}) && len(workload.KindsOf(&c.Case)) <= 1
	switch {
	case c.System != m.Head.Case.System:
		return "the systems differ"
	case !steadyLoad:
		return "under this load, equal sessions differ too"
	case min(len(m.Base.Values(count)), len(m.Head.Values(count))) < stat.FewestTrials:
		return "the trials are too few"
	case isTraffic:
		return ""
	case !hasFreshServer(m.Base) || !hasFreshServer(m.Head):
		return usedServer
	case !m.equallyLong():
		return unequalLength
	case !isServerAllocation(count):
		return ""
	case c.System != workload.SystemFelix:
		return "the server is not Felix"
	case !beganWithFullLogs(m.Base) || !beganWithFullLogs(m.Head):
		return shortWarmup
	}
	return ""
}

// peakMemory returns the steadiest metric of the server's memory that both sides have.
func (m *Matched) peakMemory() runrecord.Metric {
	if data := runrecord.PeakDataBytes; min(len(m.Base.Values(data)), len(m.Head.Values(data))) >= stat.FewestTrials {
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
	lengths := slices.Concat(lengthsOf(m.Base), lengthsOf(m.Head))
	return stat.Percentile(lengths, 100) <= (1+compare.SessionSDOfCount)*stat.Percentile(lengths, 0)
}

func lengthsOf(c *bycase.MeasuredCase) (lengths []float64) {
	for _, t := range c.Trials {
		if t.Used() {
			lengths = append(lengths, float64(t.Completed))
		}
	}
	return lengths
}

// beganWithFullLogs reports whether the warm-up of each trial has filled Felix's logs. Until then the broker allocates for every
// message, so a shorter warm-up can triple the allocated bytes.
func beganWithFullLogs(c *bycase.MeasuredCase) bool {
	capacity, err := strconv.ParseFloat(c.Config["broker.log_capacity"], 64)
	needed := int64(capacity) * int64(c.Case.AllStreams())
	return err == nil && !slices.ContainsFunc(c.Trials, func(t bycase.Trial) bool { return t.Used() && t.Warmup < needed })
}

// leastSessionSD returns the least deviation between equal sessions in the metric of the row.
func (r *Row) leastSessionSD() float64 {
	const (
		shareOfMemory = 0.05
		bytesOfData   = 0.3e6 // a faster warm-up sends more messages, and leaves up to about 1 MB more garbage
		bytesOfRSS    = 1.5e6 // the pages of its program that the kernel maps for a server can differ by 4 MB for a whole session
	)
	size := (r.Base.median + r.Head.median) / 2
	switch {
	case r.watched:
		return compare.SessionSDOfUnsteady
	case !r.Counted:
		return compare.SessionSDOfTime
	case r.Metric == runrecord.PeakDataBytes:
		return max(shareOfMemory, bytesOfData/size)
	case r.Metric == runrecord.PeakRSSBytes:
		return max(shareOfMemory, bytesOfRSS/size)
	}
	return compare.SessionSDOfCount
}
