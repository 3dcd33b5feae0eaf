package gate

import (
	"slices"
	"time"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Experiment.Within only adds pairs to those that the gate wants. The gate's tests hold after any number of them.

// Amounts says by how much head differs from base, in a session with Experiment.Within.
type Amounts struct {
	Goal  Goal                   `json:"goal"`
	Cases []verdict.MetricResult `json:"cases"` // the main figure of each, as the verdict has it
	Unmet int                    `json:"unmet"` // of them, which are not known as closely as the goal asks
}

// withAmounts adds the amounts to a verdict, and the pairs that they still need. There is no pass before all are known.
func (x *Experiment) withAmounts(t TwoArms, spec verdict.Spec, cases []pairing.PairedCase) TwoArms {
	withdrawn := slices.ContainsFunc(t.Metrics, func(m verdict.MetricResult) bool { return m.Outcome == verdict.CannotJudge })
	if x.Within == 0 || len(t.Metrics) == 0 || withdrawn || t.Faults.BlameHead() {
		return t
	}
	t.Within = &Amounts{Goal: x.Within}
	ended := *t.Verdict
	if t.Outcome == verdict.Continue { // and so has no intervals
		ended = verdict.Gate(spec, cases)
	}
	var rest verdict.Rest
	for i := range cases {
		c := &cases[i]
		if inBase, inHead := c.HasTrials(); !inBase || !inHead { // which allow_missing permits
			continue
		}
		if slices.ContainsFunc(t.Scouts, func(s verdict.Scout) bool {
			return s.Case == c.Name && (x.Spec.Scouting || s.Lasts > 0 || s.State == verdict.ScoutLeftOut)
		}) {
			continue
		}
		r := x.amountOf(c, &ended)
		if t.Within.Cases = append(t.Within.Cases, r); !x.Within.IsMet(r.Cell) {
			t.Within.Unmet++
		}
		if more := x.Within.MorePairs(r.Cell, len(c.Complete())); more > 0 {
			rest.Cases, rest.Pairs, rest.Time = append(rest.Cases, c.Name), rest.Pairs+more, rest.Time+time.Duration(more)*c.PairTime()
		}
	}
	t.alsoWant(rest)
	if t.Outcome == verdict.Pass && t.Within.Unmet > 0 {
		t.Outcome = verdict.Inconclusive
		t.Reasons = slices.Insert(t.Reasons, 0, verdict.Reason{Code: verdict.CodeEnded}.Saying("measuring ended before every change was known within %s", x.Within))
	}
	return t
}

// alsoWant joins rest with what the gate needs. One pair serves both, so the larger need counts.
func (t TwoArms) alsoWant(rest verdict.Rest) {
	if rest.Pairs == 0 {
		return
	}
	t.Wanted = phrase.Distinct(slices.Concat(t.Wanted, rest.Cases))
	if own := t.Rest; own != nil {
		rest = verdict.Rest{Cases: phrase.Distinct(slices.Concat(own.Cases, rest.Cases)), Pairs: max(own.Pairs, rest.Pairs), Time: max(own.Time, rest.Time)}
	}
	t.Rest = &rest
}

// mainMetric returns the figure that a case is about, or else the first that is judged in it.
func (x *Experiment) mainMetric(c *pairing.PairedCase, results []verdict.MetricResult) runrecord.Metric {
	main := c.Case.ComparedMetrics()[0]
	if slices.Contains(x.Spec.Cost, c.Case.Key) {
		main = runrecord.ServerCPUPerMessage
	}
	var judged []runrecord.Metric
	for i := range results {
		if results[i].Case == c.Name {
			judged = append(judged, results[i].Metric)
		}
	}
	if len(judged) == 0 || slices.Contains(judged, main) {
		return main
	}
	return judged[0]
}

// amountOf returns the main figure of a case in v. Like a claim, it takes the sustained rate unless short slices have proved fair.
func (x *Experiment) amountOf(c *pairing.PairedCase, v *verdict.Verdict) verdict.MetricResult {
	m, valid := x.mainMetric(c, v.Metrics), pairing.Valid(c.Complete())
	if sustained, ok := m.Sustained(); ok && !slices.Equal(pairing.WithFairRates(c.Pairs, valid), valid) {
		m = sustained
	}
	if r := verdict.Find(v.Figures(), c.Name, m); r != nil {
		return *r
	}
	return verdict.MetricResult{Case: c.Name, Metric: m, Cell: compare.Unknown(compare.Pairs)}
}
