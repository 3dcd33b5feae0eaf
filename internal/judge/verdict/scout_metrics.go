package verdict

import (
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// maxScoutMetrics is the most scoutMetrics that a scout has. A gate corrects for so many tests of every scout, also of one that is never
// suspected. Its tests hold whenever they are made, so the pairs that have raised a suspicion may then count towards its proof.
const maxScoutMetrics = 4

// scoutMetrics returns those by which a scout is judged. The server's CPU time comes first, because the bench's load disturbs it least.
func scoutMetrics(c *runrecord.Case) []runrecord.Metric {
	if c.Load == workload.LoadBurst { // too short for a CPU time, and its memory shows how full the queues happened to get
		return []runrecord.Metric{runrecord.BurstTime}
	}
	metrics := []runrecord.Metric{runrecord.ServerCPUPerMessage, c.ComparedMetrics()[0], runrecord.PeakRSSBytes}
	if showsTail(&c.Case) || waitsForReplies(&c.Case) {
		metrics = append(metrics, runrecord.P99)
	}
	return slices.DeleteFunc(metrics, func(m runrecord.Metric) bool { return !m.Info().Meaningful(c) })
}

// LongMetrics are those by which a long case is judged.
var LongMetrics = []runrecord.Metric{runrecord.Stalls, runrecord.RSSGrowth, runrecord.P50Growth}

// showsTail reports whether the tail is the server's. A closed loop hides stalls, and the bench's other clients and its link make their own.
func showsTail(c *workload.Case) bool {
	undisturbed := !c.HasCrowd() && len(c.Stall) == 0 && c.Link == (levels.Link{})
	return c.Load == workload.LoadOpen && c.Subscribers() == 1 && undisturbed && !c.LeavesUnread()
}

// waitsForReplies reports whether nothing is sent until a reply comes. A write that the server holds back, as Nagle's algorithm
// does, then waits for a timer, because no later message pushes it out. That multiplies the tail, and hardly moves the median.
func waitsForReplies(c *workload.Case) bool {
	return workload.Has(c, workload.PublishingSubscribers) && c.Load == workload.LoadClosed
}

// scoutMetricsIn is scoutMetrics for a scout that has trials. Long waits can leave too few replies for a p99, and then show in the p90.
func scoutMetricsIn(c *pairing.PairedCase) []runrecord.Metric {
	metrics := scoutMetrics(&c.Case)
	if i := slices.Index(metrics, runrecord.P99); i >= 0 && waitsForReplies(&c.Case.Case) {
		if tails := pairing.Read(pairing.Valid(c.Complete()), runrecord.P99.Value); 2*tails.Lost > tails.Offered {
			metrics[i] = runrecord.P90
		}
	}
	return metrics
}

// leastScoutMargins returns the margins that the noise of a scout's short trials demands of a metric.
func leastScoutMargins(c *workload.Case, m runrecord.Metric) (fail, pass float64) {
	switch saturates := c.Load == workload.LoadSaturate; {
	case waitsForReplies(c) && (m == runrecord.P99 || m == runrecord.P90):
		return 1, 5 // it can double between equal servers, and a delayed ACK makes it 80 times as long
	case m == runrecord.P99 || m == runrecord.BurstTime:
		return 0.3, 1
	case saturates && m == runrecord.ServerCPUPerMessage:
		return 0.05, 0.15
	case saturates && m.HigherIsBetter():
		return 0.1, 0.3
	}
	return 0.2, 0.3
}

// scoutValues reads a metric from valid pairs. What it leaves out does not depend on which side is head.
func scoutValues(pairs []*pairing.Pair, m runrecord.Metric) pairing.Values {
	if pairing.SoakFloor(m) > 0 || m == runrecord.BurstTime || pairing.ClientDelaysIn(pairs, m).Found() {
		return pairing.Judged(pairs, m)
	}
	values := pairing.Values{Inverted: m.HigherIsBetter()}
	for _, p := range pairs {
		if shows(p, m) && !m.MixesOrigins(p.Base, p.Head) {
			values.Add(pairing.ValueOf(p.Base, m.Value(p.Base)), pairing.ValueOf(p.Head, m.Value(p.Head)))
		} else {
			values.Count(false, false)
		}
	}
	return values
}

// shows reports whether a pair tells which server is worse in m. The bench's own delays only add to a latency, so in the lower one
// they can hide a difference, but make none. Work that a server puts off until its rests flatters its rate, but counts in its CPU time.
func shows(p *pairing.Pair, m runrecord.Metric) bool {
	_, passMargin := leastScoutMargins(&p.Base.Case.Case, m)
	evident := max(2, 1+passMargin) // times
	lower, higher := p.Base, p.Head
	if m.Value(lower) > m.Value(higher) {
		lower, higher = higher, lower
	}
	flattered := m.HigherIsBetter() && runrecord.RestBias(higher) != ""
	mayHide := m.Obscured(lower) != nil && m.Value(higher) < evident*m.Value(lower)
	return !flattered && !mayHide && m.Obscured(higher) == nil
}
