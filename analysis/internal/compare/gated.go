package compare

import (
	"math"
	"slices"
	"strings"

	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/plan/casekey"
	"felix/internal/record/runrecord"
)

// Arms returns the names of the arms that c compares.
func (c *Comparison) Arms() (base, head string) {
	return strings.TrimPrefix(c.Base.Label, ArmFactor+"="), strings.TrimPrefix(c.Head.Label, ArmFactor+"=")
}

// Gate is the gate or the ranking of a session with arms, with its result.
type Gate struct {
	Experiment *gate.Experiment
	Result     gate.Result
}

// gateTests holds what a gate has found between two arms.
type gateTests struct {
	figures    []verdict.MetricResult
	modes      []verdict.SlowModeResult
	armFactors []string
	reversed   bool // the gate's base is the head of the comparison
}

// between returns nil if the gate, which may be nil too, has judged no metric of these arms.
func (g *Gate) between(base, head string) *gateTests {
	if g == nil {
		return nil
	}
	var v verdict.Verdict
	switch r := g.Result.(type) {
	case gate.TwoArms:
		if base == pairing.Base && head == pairing.Head {
			v = *r.Verdict
		}
	case gate.ManyArms:
		for _, pair := range r.Comparisons {
			if pair.A == base && pair.B == head {
				v = pair.Verdict
			}
		}
	}
	if outcome, _ := g.Result.Why(); len(v.Metrics) == 0 || outcome == verdict.CannotJudge {
		return nil
	}
	return &gateTests{figures: v.Figures(), modes: v.Modes, armFactors: g.Experiment.ArmFactors}
}

// figure returns the gate's result for a metric of a case, or nil if it has none.
func (g *gateTests) figure(key string, metric runrecord.Metric) *verdict.MetricResult {
	name := casekey.ParseKey(key).Without(g.armFactors...).String() // as pairing.CaseName
	if i := slices.IndexFunc(g.figures, func(m verdict.MetricResult) bool { return m.Metric == metric && m.Case == name }); i >= 0 {
		return &g.figures[i]
	}
	return nil
}

// takeFromGate gives the row the estimate, the interval and the counts of slow trials that the gate has for the same pairs.
func (r *Row) takeFromGate(g *gateTests) {
	if r.ofGate = g.figure(r.Key, r.Metric); r.ofGate == nil {
		return
	}
	r.Comparison = r.ofGate.Comparison
	base, head := &r.Base, &r.Head
	if g.reversed {
		r.Comparison, base, head = r.Swapped(), head, base
	}
	for i := range g.modes {
		if mode := &g.modes[i]; mode.Case == r.ofGate.Case && mode.Metric == r.Metric {
			base.Slow, base.SlowOf, head.Slow, head.SlowOf = mode.Base, mode.N, mode.Head, mode.N
			if r.SlowP = math.NaN(); mode.Judged {
				r.SlowP = stat.FisherExact(r.Head.Slow, mode.N, r.Base.Slow, mode.N)
			}
		}
	}
}

// exceedsMargin reports whether a gate has shown that the change, for better or worse, is larger than its margin.
func (r *Row) exceedsMargin() bool { return r.ofGate != nil && r.ofGate.ExceedsMargin() }

// hasMargin reports whether a gate has tested the figure against a margin.
func (r *Row) hasMargin() bool { return r.ofGate != nil && r.ofGate.IsJudged() }

// withGateFindings adds a row for each further metric that exceeds a gate's margin, such as the server's CPU time. Without it,
// a comparison could show no difference between arms that the gate has failed.
func (m *Matched) withGateFindings(rows []Row) []Row {
	if m.gate == nil {
		return rows
	}
	for _, metric := range runrecord.Metrics() {
		tested := m.gate.figure(m.Base.Key, metric)
		shown := slices.ContainsFunc(rows, func(r Row) bool { return r.Metric == metric })
		if tested != nil && tested.ExceedsMargin() && !shown {
			rows = append(rows, m.newRow(metric))
		}
	}
	return rows
}

// decideBesideGate is decide for arms that a gate has tested. A gate asks about each figure and averages none. The rows that it
// lacks get their parts of the risk.
func (c *Comparison) decideBesideGate() {
	rows := slices.Concat(c.judgedByMetric()...)
	for _, r := range rows {
		if r.ofGate == nil {
			r.decide(totalRisk / float64(len(rows)))
		}
		switch {
		case r.rank() != rankSignificant, r.exceedsMargin():
		case !r.hasMargin():
			r.Why = r.Label + ": not tested by the gate"
		default:
			r.Why = r.Label + ": " + notBeyondMargin
		}
	}
}

const notBeyondMargin = "not shown to exceed the gate's margin"

// marginSuffix ends a conclusion whose differences a gate has all tested, and not named. For any other it is "".
func (c *Comparison) marginSuffix() string {
	differences := c.countRows(func(r *Row) bool { return r.rank() == rankSignificant })
	small := c.countRows(func(r *Row) bool { return r.rank() == rankSignificant && r.hasMargin() && !r.exceedsMargin() })
	if small == 0 || small < differences {
		return ""
	}
	return ", but " + notBeyondMargin
}

// IntervalName is what a heading or a legend calls the intervals. Those of a gate have the levels of its tests.
func (c *Comparison) IntervalName() string {
	if c.tested || c.countRows(func(r *Row) bool { return r.ofGate != nil }) > 0 {
		return "interval"
	}
	return "95 % interval"
}
