package compare

import (
	"cmp"
	"slices"

	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// Every figure without a row of its own is watched, as in a gate: it gets a row if it is several times worse in head.

// LeftOut names a figure that both sides have in a case, but that has no row.
type LeftOut struct {
	Key    string           `json:"key"`
	Metric runrecord.Metric `json:"metric"`
	Why    string           `json:"why"`
}

// watchedBeside returns the watched metrics that both sides have, and the rows lack.
func (m *Matched) watchedBeside(rows []Row) []runrecord.Metric {
	c := &m.Base.Case
	if c.Key != m.Head.Case.Key || c.System != m.Head.Case.System { // such sides differ by design
		return nil
	}
	var shown []runrecord.Metric
	for i := range rows {
		if shown = append(shown, rows[i].Metric); rows[i].Metric == runrecord.PeakDataBytes {
			shown = append(shown, runrecord.PeakRSSBytes)
		}
	}
	clientsUnderTest := c.System == workload.SystemFelix && c.Topology != workload.TopologyExternal
	return slices.DeleteFunc(c.WatchedMetrics(shown, clientsUnderTest), func(metric runrecord.Metric) bool {
		return len(m.Base.Values(metric)) == 0 || len(m.Head.Values(metric)) == 0
	})
}

// withWatched adds a row for each watched metric that is several times worse. ratioOf estimates head/base.
func (m *Matched) withWatched(rows []Row, ratioOf func(runrecord.Metric) float64) []Row {
	for _, metric := range m.watchedBeside(rows) {
		if base := stat.Median(m.Base.Values(metric)); verdict.SeveralTimesWorse(metric, base, base*ratioOf(metric)) {
			r := m.newRow(metric)
			r.watched, r.Counted = true, m.isCount(metric)
			rows = append(rows, r)
		}
	}
	return rows
}

func (m *Matched) ratioOfMedians(metric runrecord.Metric) float64 {
	return stat.Median(m.Head.Values(metric)) / stat.Median(m.Base.Values(metric))
}

func (m *Matched) isCount(metric runrecord.Metric) bool {
	return metric.Info().Kind == runrecord.MemoryMetric || slices.Contains(m.counts(), metric)
}

// whyConfounded says what, other than the build, can have made a watched count several times worse, or returns "".
func (m *Matched) whyConfounded(r *Row) string {
	if !r.watched || !r.Counted {
		return ""
	}
	// A peak can grow with the length of a trial, and what is spent only once weighs more on each delivery of a shorter one.
	byLength := stat.Median(lengthsOf(m.Base)) / stat.Median(lengthsOf(m.Head))
	if r.Metric == runrecord.PeakRSSBytes || r.Metric == runrecord.ClientPeakDataBytes {
		byLength = 1 / byLength
	}
	switch {
	case r.Metric == runrecord.PeakRSSBytes && !hasFreshServer(m.Head):
		return r.Label + ": " + usedServer
	case isServerAllocation(r.Metric) && beganWithFullLogs(m.Base) && !beganWithFullLogs(m.Head):
		return r.Label + ": " + shortWarmup
	case byLength > 1 && !verdict.SeveralTimesWorse(r.Metric, r.Base.median, r.Head.median/byLength):
		return r.Label + ": " + unequalLength
	}
	return ""
}

// addRows adds the rows of a case, and notes which figures they leave out.
func (c *Comparison) addRows(m *Matched, rows []Row) {
	c.Rows = append(c.Rows, rows...)
	for _, metric := range m.watchedBeside(rows) {
		why := "the case has other results"
		if metric == runrecord.PeakRSSBytes || slices.Contains(m.counts(), metric) {
			why = cmp.Or(m.whyUnsteady(metric), "the case is not judged")
		}
		c.LeftOut = append(c.LeftOut, LeftOut{Key: m.Base.Key, Metric: metric, Why: why})
	}
}
