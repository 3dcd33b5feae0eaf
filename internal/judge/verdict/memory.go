package verdict

import (
	"math"
	"reflect"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// RSSFloorBytes is the least difference that counts in a peak RSS which includes the pages of files, as a server's own report does.
// Those pages can differ by 4 MB between equal builds for a whole session.
const RSSFloorBytes = 5e6

// leavesFilesOut reports whether m is the server's peak RSS, and the case judges that without the pages of files. How many pages of
// a program the kernel maps depends on how its file was built or copied. Different systems are compared whole, because there a
// larger program is a true cost.
func (e *examinedCase) leavesFilesOut(m runrecord.Metric) bool {
	if m != runrecord.PeakRSSBytes || !e.withoutFiles || len(e.validPairs) == 0 {
		return false
	}
	unknown := func(r *runrecord.Record) bool { return m.Value(r) > 0 && r.Server().FileRSSBytes == nil }
	return !slices.ContainsFunc(e.validPairs, func(p *pairing.Pair) bool {
		return p.Base.Case.System != p.Head.Case.System || unknown(p.Base) || unknown(p.Head)
	})
}

func isMemory(m runrecord.Metric) bool { return m.Info().Kind == runrecord.MemoryMetric }

func withoutMemory(metrics []runrecord.Metric) []runrecord.Metric {
	return slices.DeleteFunc(slices.Clone(metrics), isMemory)
}

// steadyMemory returns the memory metrics that equal builds repeat well enough in the case to pass.
//
// Peak RSS varies by 1 to 2 % between trials, and allocation by 2 % with single messages and 10 % under a saturating load in
// slices. Under a flood or a burst both show how full the queues happened to get, and vary by 20 to 50 % (results/reference).
func steadyMemory(c *runrecord.Case) []runrecord.Metric {
	if c.Load == workload.LoadFlood || c.Load == workload.LoadBurst || workload.Has(&c.Case, workload.PlannedOverrun) {
		return nil
	}
	return slices.DeleteFunc(runrecord.Metrics(), func(m runrecord.Metric) bool { return !isMemory(m) || !m.Info().Meaningful(c) })
}

// whyPeakIsUnfair says why the metric cannot be compared in the case if it is the server's peak RSS, or returns "". What one side
// leaves in a shared server counts for the other too. And older records hold the peak over the life of a running process, which says
// something of head only if these trials have raised it.
func whyPeakIsUnfair(e *examinedCase, m runrecord.Metric) string {
	if m != runrecord.PeakRSSBytes || len(e.validPairs) < 2 {
		return ""
	}
	first, last := e.validPairs[0], e.validPairs[len(e.validPairs)-1]
	if warmUp := &e.paired.Pairs[0]; pairing.IsValid(warmUp.Head) {
		first = warmUp
	}
	switch {
	case sameRunningServer(last.Base, last.Head):
		return "both sides share one running server, and so its peak"
	case !last.Head.Server().PeakOfTrial && !m.Reported(last.Head) && sameRunningServer(first.Head, last.Head) && m.Value(last.Head) <= m.Value(first.Head):
		return "the running server of head had its peak before these pairs"
	case followsAmount(e):
		return "one side has published more, and the peak differs by less than that amount does"
	}
	return ""
}

// followsAmount reports whether the peak RSS differs between the sides, but by a smaller factor than the bytes that they have published.
// In a trial of a given length, the faster side publishes more. A server that keeps recent messages then holds more for that reason alone.
func followsAmount(e *examinedCase) bool {
	const beyondNoise = 1.1
	peaks := valuesOf(e, runrecord.PeakRSSBytes)
	amounts := pairing.Read(e.validPairs, func(r *runrecord.Record) float64 { return float64(r.Rates.RunBytes) })
	peak, amount := stat.Median(peaks.Changes()), stat.Median(amounts.Changes())
	return math.Abs(peak) > math.Log(beyondNoise) && amount/peak >= 1
}

// sameRunningServer reports whether two trials measured one process that no trial or session has started.
func sameRunningServer(a, b *runrecord.Record) bool {
	return a.Nodes != nil && a.ServerID == "" && reflect.DeepEqual(a.Nodes, b.Nodes) &&
		reflect.DeepEqual(a.Server().Pid, b.Server().Pid)
}
