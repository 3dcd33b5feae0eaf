package compare

import (
	"slices"

	"felix/internal/judge/estimate"
	"felix/internal/judge/gate"
	"felix/internal/judge/rank"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

// Tested returns what the session's own test has found between two arms, in a metric of the case with the key. g may be nil.
func (g *Gate) Tested(base, head, key string, metric runrecord.Metric) (c estimate.Comparison, ok bool) {
	if g == nil {
		return c, false
	}
	if r, isRanking := g.Result.(*rank.Ranking); isRanking {
		c, ok = r.Between(base, head)
		return c, ok && r.Metric == metric
	}
	find := func(base, head string) *verdict.MetricResult {
		tests := g.between(base, head)
		if sweep, isSweep := g.Result.(gate.Sweep); isSweep {
			tests = &gateTests{armFactors: g.Experiment.ArmFactors}
			for _, course := range sweep.Courses {
				for _, p := range slices.Concat(course.Points, course.Steps) {
					if p.From == base && p.To == head {
						tests.figures = append(tests.figures, p.Result)
					}
				}
			}
		}
		if tests == nil {
			return nil
		}
		return tests.figure(key, metric)
	}
	if m := find(base, head); m != nil {
		return m.Comparison, true
	}
	if m := find(head, base); m != nil {
		return m.Comparison.Swapped(), true
	}
	return c, false
}

// takeTested gives the rows what the session's test has found where decideBesideGate does not: in a ranking, in a sweep, and against
// another arm than the gate's base.
func (c *Comparison) takeTested(g *Gate, base, head string) {
	for i := range c.Rows {
		r := &c.Rows[i]
		if tested, ok := g.Tested(base, head, r.Key, r.Metric); ok && tested.Enough && r.judged() {
			r.Comparison, r.Finding, c.tested = tested, tested.Finding(), true
		}
	}
}
