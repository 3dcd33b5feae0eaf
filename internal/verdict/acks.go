package verdict

import (
	"slices"

	"felix/internal/runrecord"
)

// The latency of acks is tested beside the other metrics, and its p-values are corrected apart from theirs. So it takes no power
// from them, and a gate needs no more pairs for it.

// ackMargin is the least default margin of that latency. An ack races with the deliveries of its message, so a change in the
// order of the server's work moves it more than it moves them.
var ackMargin = Margin{Fail: 0.2, Pass: 0.3}

// isBeside reports whether the gate judges m only because of s.Acks.
func (s *Spec) isBeside(m runrecord.Metric) bool {
	return s.Acks && m == runrecord.AckP50 && !slices.Contains(s.Metrics, m)
}

// withoutBeside returns the metrics that count as tests.
func (s *Spec) withoutBeside(metrics []runrecord.Metric) []runrecord.Metric {
	return slices.DeleteFunc(slices.Clone(metrics), s.isBeside)
}

// correctBeside corrects the p-value of such a metric by Bonferroni's rule. There are no more of them than other tests.
func correctBeside(p Number, tests int) Number { return min(1, p*Number(max(1, tests))) }

// gatedIn is Gated for a cell that has trials. It leaves the acks out unless both arms have timed some.
func (s *Spec) gatedIn(c *Cell) []runrecord.Metric {
	timed := func(r *runrecord.Record) bool { return r != nil && !runrecord.AckP50.Unobtainable(r) }
	if slices.ContainsFunc(c.Pairs, func(p Pair) bool { return timed(p.Base) && timed(p.Head) }) {
		return s.Gated(&c.Case)
	}
	return s.withoutBeside(s.Gated(&c.Case))
}
