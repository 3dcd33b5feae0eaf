package compare

import (
	"slices"
	"strings"

	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/casekey"
	"felix/internal/record/runrecord"
)

// Arms returns the names of the arms that c compares.
func (c *Comparison) Arms() (base, head string) {
	return strings.TrimPrefix(c.Base.Label, ArmFactor+"="), strings.TrimPrefix(c.Head.Label, ArmFactor+"=")
}

// Gate is the gate of a session of matrix ab, with its verdict.
type Gate struct {
	Experiment *gate.Experiment
	Result     gate.Result
}

// gateTests returns a gate's test of the case and the metric of a row, or nil if it has made none.
type gateTests func(*Row) *verdict.MetricResult

// between returns nil if the gate, which may be nil too, has judged no metric of these arms.
func (g *Gate) between(base, head string) gateTests {
	if g == nil {
		return nil
	}
	var results []verdict.MetricResult
	switch r := g.Result.(type) {
	case gate.TwoArms:
		if base == pairing.Base && head == pairing.Head {
			results = r.Metrics
		}
	case gate.ManyArms:
		for _, pair := range r.Comparisons {
			if pair.A == base && pair.B == head {
				for _, m := range pair.Metrics {
					results = append(results, m.Result)
				}
			}
		}
	}
	if outcome, _ := g.Result.Why(); len(results) == 0 || outcome == verdict.CannotJudge {
		return nil
	}
	return func(r *Row) *verdict.MetricResult {
		name := casekey.ParseKey(r.Key).Without(g.Experiment.ArmFactors...).String() // as pairing.CaseName
		if i := slices.IndexFunc(results, func(m verdict.MetricResult) bool { return m.Metric == r.Metric && m.Case == name }); i >= 0 {
			return &results[i]
		}
		return nil
	}
}

// exceedsMargin reports whether a gate has shown that the change, for better or worse, is larger than its margin.
func (r *Row) exceedsMargin() bool { return r.ofGate != nil && r.ofGate.Change().Significant }

// withGateFindings adds a row for each further metric that exceeds a gate's margin, such as the server's CPU time. Without it,
// a comparison could show no difference between arms that the gate has failed.
func (m *Matched) withGateFindings(rows []Row) []Row {
	if m.gate == nil {
		return rows
	}
	for _, metric := range runrecord.Metrics() {
		tested := m.gate(&Row{Key: m.Base.Key, Metric: metric})
		shown := slices.ContainsFunc(rows, func(r Row) bool { return r.Metric == metric })
		if tested != nil && tested.Change().Significant && !shown {
			rows = append(rows, m.newRow(metric))
		}
	}
	return rows
}

// decideBesideGate is decide for arms that a gate has tested. A gate asks about each figure and averages none, so the rows get
// equal parts of the risk. A change that exceeds the margin has passed a harder test, and keeps the gate's interval.
func (c *Comparison) decideBesideGate() {
	rows := slices.Concat(c.judgedByMetric()...)
	for _, r := range rows {
		if r.exceedsMargin() {
			r.takeBoundsOfGate()
			continue
		}
		r.decide(totalRisk / float64(len(rows)))
		r.takeBoundsOfGate()
		switch {
		case r.rank() != rankSignificant:
		case r.ofGate == nil:
			r.Why = r.Label + ": not tested by the gate"
		default:
			r.Why = r.Label + ": " + notBeyondMargin
		}
	}
}

// takeBoundsOfGate lets the interval end where the gate has shown the change to end. A gate's bound is not corrected for the other
// rows, and only asks about its margin, so the row keeps its own if the two lie on different sides of 1.
func (r *Row) takeBoundsOfGate() {
	if r.ofGate == nil {
		return
	}
	if bounded := r.ofGate.WithBounds(r.Comparison.Change); bounded.ExcludesOne() == r.ExcludesOne() {
		r.Low, r.High = bounded.Low, bounded.High
	}
}

const notBeyondMargin = "not shown to exceed the gate's margin"

// marginSuffix ends a conclusion whose differences a gate has all tested, and not named. For any other it is "".
func (c *Comparison) marginSuffix() string {
	differences := c.countRows(func(r *Row) bool { return r.rank() == rankSignificant })
	small := c.countRows(func(r *Row) bool { return r.rank() == rankSignificant && r.ofGate != nil && !r.exceedsMargin() })
	if small == 0 || small < differences {
		return ""
	}
	return ", but " + notBeyondMargin
}
