package verdict

import (
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/record/runrecord"
)

// The gate adds three metrics to those that its file names, where the trials have them: the latency of acks, the server's CPU time
// at a fixed rate, and the rate that a case in slices sustains without rests.

// addedMargin is the least default margin of the first two. An ack races with the deliveries of its message, so a change in
// the order of the server's work moves it more than it moves them. For the CPU time, see costMargin.
var addedMargin = Margin{Fail: 0.2, Pass: 0.3}

// sustainedPassMargin is the least pass margin of a sustained rate. It comes from one long slice of each side, which do not see the
// same machine, and so varies about three times as much as the rate in short slices.
const sustainedPassMargin = 0.2

// adds reports whether the gate judges m only because of s.Acks or s.ServerCPU.
func (s *Spec) adds(m runrecord.Metric) bool {
	if m == runrecord.ServerCPUPerMessage {
		return s.ServerCPU && len(s.Metrics) == 0
	}
	return s.Acks && m == runrecord.AckP50 && !slices.Contains(s.Metrics, m)
}

func (s *Spec) withoutAdded(metrics []runrecord.Metric) []runrecord.Metric {
	return slices.DeleteFunc(slices.Clone(metrics), func(m runrecord.Metric) bool { return s.adds(m) || m.Plain() != m })
}

// gatedIn is Gated for a case that has trials.
func (s *Spec) gatedIn(c *pairing.PairedCase) []runrecord.Metric {
	inSomePair := func(has func(*runrecord.Record) bool) bool {
		return slices.ContainsFunc(c.Pairs, func(p pairing.Pair) bool { return !p.Discarded && has(p.Base) && has(p.Head) })
	}
	if s.isLong(c.Case.Key) {
		return LongMetrics
	}
	if s.isScout(c.Case.Key) {
		return scoutMetricsIn(c)
	}
	gated := s.Gated(&c.Case)
	if !inSomePair(func(r *runrecord.Record) bool { return r != nil && !runrecord.AckP50.Unobtainable(r) }) {
		gated = slices.DeleteFunc(gated, func(m runrecord.Metric) bool { return m == runrecord.AckP50 && s.adds(m) })
	}
	for i, m := range gated {
		if sustained, ok := m.Sustained(); ok && inSomePair(pairing.HasLongSlice) {
			return slices.Insert(gated, i+1, sustained)
		}
	}
	return gated
}
