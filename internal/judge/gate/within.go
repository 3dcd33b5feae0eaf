package gate

import (
	"slices"
	"time"

	"felix/internal/judge/contrast"
	"felix/internal/judge/estimate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Experiment.Within only adds pairs to those that the gate wants. The gate's tests hold after any number of them.
// Their interval narrows too slowly for a goal, so the main figure of each case has that of package precision, wherever it is shown.

// Amounts says by how much head differs from base, in a session with Experiment.Within.
type Amounts struct {
	Goal  Goal     `json:"goal"`
	Cases []Amount `json:"cases"`
}

// Amount is the change in the main figure of one case.
type Amount struct {
	Case   string           `json:"cell"`
	Metric runrecord.Metric `json:"metric"`
	N      int              `json:"n"`
	Ratio  verdict.Number   `json:"ratio"` // head/base
	Low    verdict.Number   `json:"low"`   // Low and High bound its 95 % interval; unknown with too few pairs
	High   verdict.Number   `json:"high"`
	Met    bool             `json:"met"` // it is known as closely as the goal asks
}

// Change returns the ratio with its interval.
func (a Amount) Change() contrast.Change { return contrast.Within(a.Ratio, a.Low, a.High) }

// Unmet counts the cases that are not known closely enough.
func (a *Amounts) Unmet() (cases int) {
	for _, c := range a.Cases {
		if !c.Met {
			cases++
		}
	}
	return cases
}

// withAmounts adds the amounts to a verdict, and the pairs that they still need. There is no pass before all are known.
func (x *Experiment) withAmounts(t TwoArms, cases []pairing.PairedCase) TwoArms {
	withdrawn := slices.ContainsFunc(t.Metrics, func(m verdict.MetricResult) bool { return m.Outcome == verdict.CannotJudge })
	if x.Within == 0 || len(t.Metrics) == 0 || withdrawn || t.Faults.BlameHead() {
		return t
	}
	t.Within = &Amounts{Goal: x.Within}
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
		metric, e := estimateOf(c, x.mainMetric(c, t.Metrics))
		shown := e.Change
		if !e.Enough {
			shown = contrast.By(e.Ratio)
		} else {
			e.Significant = e.AtRisk(t.Alpha / float64(2*len(cases))).Significant // the other figures have a share of the risk too
			t.Restate(c.Name, metric, e)
		}
		t.Within.Cases = append(t.Within.Cases, Amount{
			Case: c.Name, Metric: metric, N: e.Pairs, Met: x.Within.IsMet(e),
			Ratio: verdict.Number(shown.Ratio), Low: verdict.Number(shown.Low), High: verdict.Number(shown.High),
		})
		if more := x.Within.MorePairs(e, len(c.Complete())); more > 0 {
			rest.Cases, rest.Pairs, rest.Time = append(rest.Cases, c.Name), rest.Pairs+more, rest.Time+time.Duration(more)*c.PairTime()
		}
	}
	t.alsoWant(rest)
	if t.Outcome == verdict.Pass && t.Within.Unmet() > 0 {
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

// estimateOf estimates m from the valid pairs. Like a claim, it takes the sustained rate unless short slices have proved fair.
func estimateOf(c *pairing.PairedCase, m runrecord.Metric) (runrecord.Metric, estimate.Comparison) {
	valid := slices.DeleteFunc(c.Complete(), func(p *pairing.Pair) bool { return !pairing.IsValid(p.Base) || !pairing.IsValid(p.Head) })
	if sustained, ok := m.Sustained(); ok && !slices.Equal(pairing.WithFairRates(c.Pairs, valid), valid) {
		m = sustained
	}
	values := pairing.Judged(valid, m)
	return m, values.Estimate()
}
