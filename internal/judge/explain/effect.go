package explain

import (
	"encoding/json"
	"math"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

// Effect is the change of one result, such as the median latency. If a gate or a comparison of sessions has judged the result,
// the estimate, the interval, the finding and N are theirs.
type Effect struct {
	Metric runrecord.Metric `json:"metric"`
	Change

	// Established says that a cause is looked for: an earlier test has proved the change, or all pairs show it at the risk of an
	// explanation, which is less than that of a gate.
	Established bool `json:"established"`
	// ConfirmedBy is the number of all pairs, if it takes further pairs than the N of the gate to establish the change.
	ConfirmedBy int `json:"confirmed_by,omitempty"`

	Gated bool `json:"-"` // a gate has judged the result

	proved, failed bool    // the gate has shown that the change exceeds its margin; and that for the worse
	least          float64 // the smallest Size that the change is likely to have; NaN if unknown
}

// MarshalJSON adds the fields of e to those of its Change.
func (e Effect) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Metric runrecord.Metric `json:"metric"`
		changeJSON
		Established bool `json:"established"`
		ConfirmedBy int  `json:"confirmed_by,omitempty"`
	}{e.Metric, e.asJSON(), e.Established, e.ConfirmedBy})
}

// effects compares the results by which the case is judged.
func (t *Trials) effects() (out []Effect) {
	metrics := t.Case.ComparedMetrics()
	for _, m := range slices.Concat(t.KnownWorse, t.limitedMetrics(), t.changedInGate(), t.Sessions.changedResults()) { // an earlier test may judge more, such as memory
		if !slices.Contains(metrics, m) {
			metrics = append(metrics, m)
		}
	}
	for _, m := range metrics {
		s := t.values(m.Value)
		if s.n() == 0 || !t.measuredAlike(m) {
			continue
		}
		q := quantity{name: t.Case.Label(m), unit: m.Unit(), slower: ifHigher}
		if m.HigherIsBetter() {
			q.slower = ifLower
		}
		e := Effect{Metric: m, Change: changeOf(q, s)}
		e.AsMeasured, e.least = e.AsMeasured || e.OfSoak(), leastSize(e.Cell.Change)
		out = append(out, e)
	}
	return out
}

func leastSize(c contrast.Change) float64 {
	return min(contrast.By(c.Low).Size(), contrast.By(c.High).Size())
}

// setEffectFindings tests the effects of all cases together, because the more there are, the more of them differ by chance.
func setEffectFindings(cases []Case) {
	var changes []Change
	for i := range cases {
		for k := range cases[i].Effects {
			changes = append(changes, cases[i].Effects[k].Change)
		}
	}
	setFindings(changes, compare.RiskOfResults)
	for i := range cases {
		for k := range cases[i].Effects {
			e := &cases[i].Effects[k]
			e.Change, changes = changes[0], changes[1:]
			e.acceptEarlierTests(cases[i].Trials)
		}
	}
}

// acceptEarlierTests sets e.Established, and puts the comparison of an earlier test in the place of the explanation's own.
func (e *Effect) acceptEarlierTests(t *Trials) {
	knownWorse := slices.Contains(t.KnownWorse, e.Metric)
	e.Established = e.Significant || knownWorse
	if i := slices.IndexFunc(t.Judged, func(r verdict.MetricResult) bool { return r.Metric == e.Metric }); i >= 0 {
		e.acceptGate(&t.Judged[i], knownWorse)
	} else if r, judged := t.Sessions.result(e.Metric); judged {
		e.adopt(compare.Cell{Change: r, Design: e.Design})
		e.Established, e.least = r.Significant, leastSize(r)
	} else if knownWorse && !e.Significant { // a test with another interval has shown it, such as that of a ranking
		e.Significant, e.Low, e.High = true, math.NaN(), math.NaN()
	}
	e.Established = e.Established || e.OfAllocations() && t.Paired && t.isSeveralTimesApart(e.Metric)
	if !e.AsMeasured {
		e.Delta, e.DeltaLow, e.DeltaHigh = Number(e.Base*(e.Ratio-1)), Number(e.Base*(e.Low-1)), Number(e.Base*(e.High-1))
	}
}

func (e *Effect) acceptGate(r *verdict.MetricResult, knownWorse bool) {
	confirmed := e.Significant && (e.Ratio-1)*(r.Ratio-1) > 0
	if confirmed && !r.Significant && e.N > r.Pairs {
		e.ConfirmedBy = e.N
	}
	e.adopt(r.Cell)
	large := r.IsJudged() && r.Significant && r.Size() >= math.Log1p(verdict.LeastGain) // whatever the gate's margins
	e.N, e.Established = r.Pairs, knownWorse || confirmed || r.Improved || large
	e.Gated, e.proved, e.failed = true, r.ExceedsMargin(), r.Outcome == verdict.Fail
	if e.proved {
		e.least = leastSize(r.Change)
	}
}

func (e *Effect) adopt(c compare.Cell) {
	e.Cell, e.raised, e.Needed = c, false, 0
	e.Delta, e.DeltaLow, e.DeltaHigh = Number(c.Head-c.Base), Number(math.NaN()), Number(math.NaN())
}

// OfSoak reports whether only a soak test has the metric. It is about 0 in a sound server, and so has no ratio.
func (e *Effect) OfSoak() bool { return pairing.SoakFloor(e.Metric) > 0 }

// OfMemory reports whether the metric is an amount of memory, its growth, or a number of allocations.
func (e *Effect) OfMemory() bool { return isOfMemory(e.Metric) }

func isOfMemory(m runrecord.Metric) bool {
	return m.Info().Kind == runrecord.MemoryMetric || m == runrecord.RSSGrowth || m == runrecord.AllocsPerDelivery
}

// IsLatency reports whether the metric is one, in nanoseconds.
func (e *Effect) IsLatency() bool { return e.Metric.Info().Kind == runrecord.LatencyMetric }

// ProvedServerCPU returns the change of the server's CPU time per message if a gate has proved it, and otherwise nil.
func (c *Case) ProvedServerCPU() *Effect {
	if i := slices.IndexFunc(c.Effects, func(e Effect) bool { return e.Metric == runrecord.ServerCPUPerMessage && e.proved }); i >= 0 {
		return &c.Effects[i]
	}
	return nil
}

// changedInGate returns the rates, latencies and CPU times in which a gate has judged a change, and beside them the allocations
// that may be their cause.
func (t *Trials) changedInGate() (metrics []runrecord.Metric) {
	for i := range t.Judged {
		if r := &t.Judged[i]; r.IsJudged() && r.ChangedInSpeed() {
			metrics = append(metrics, r.Metric)
		}
	}
	for _, m := range []runrecord.Metric{runrecord.AllocBytesPerDelivery, runrecord.ClientAllocBytesPerDelivery} {
		if len(metrics) > 0 && t.isSeveralTimesApart(m) && (!m.Info().OfClients || !t.onlyServersDiffer()) {
			metrics = append(metrics, m)
		}
	}
	return metrics
}

// isSeveralTimesApart reports whether m is several times as high in every trial of one side as in any of the other.
func (t *Trials) isSeveralTimesApart(m runrecord.Metric) bool {
	const fewestPairs = 3
	s := t.values(m.Value)
	return s.n() >= fewestPairs && (verdict.SeveralTimesWorse(m, slices.Max(s.base), slices.Min(s.head)) ||
		verdict.SeveralTimesWorse(m, slices.Max(s.head), slices.Min(s.base)))
}

// limitedMetrics returns the metrics of the broken limits, if they can be compared by their ratio. A growth may be 0 or negative.
func (t *Trials) limitedMetrics() (metrics []runrecord.Metric) {
	for _, l := range t.BrokenLimits {
		if l.Metric.Info().Kind != runrecord.GrowthMetric {
			metrics = append(metrics, l.Metric)
		}
	}
	return metrics
}
