package compare

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/rank"
	"felix/internal/judge/verdict"
	"felix/internal/plan/casekey"
	"felix/internal/record/runrecord"
)

// Arms returns the names of the arms that c compares.
func (c *Comparison) Arms() (base, head string) {
	return strings.TrimPrefix(c.Base.Label, ArmFactor+"="), strings.TrimPrefix(c.Head.Label, ArmFactor+"=")
}

// Gate is the gate, the sweep or the ranking of a session with arms, with its result.
type Gate struct {
	Experiment *gate.Experiment
	Result     gate.Result
}

// Tested returns the cell that the session's own table has for two arms, in a metric of the case with the key, or nil. g may be nil.
func (g *Gate) Tested(base, head, key string, metric runrecord.Metric) *compare.Cell {
	return g.between(base, head).cell(key, metric)
}

// gateTests holds what a session has found between two arms. The zero value has nothing.
type gateTests struct {
	figures    []verdict.MetricResult
	modes      []verdict.SlowModeResult
	armFactors []string
	reversed   bool // the gate's base is the head of the comparison

	cells map[runrecord.Metric]*compare.Cell // of a single case, in place of figures
}

func (g *Gate) between(base, head string) gateTests {
	if g == nil {
		return gateTests{}
	}
	if r, isRanking := g.Result.(*rank.Ranking); isRanking {
		return gateTests{cells: map[runrecord.Metric]*compare.Cell{r.Metric: r.Between(base, head)}}
	}
	tests := g.from(base, head)
	if len(tests.figures) == 0 {
		tests = g.from(head, base)
		tests.reversed = true
	}
	return tests
}

// besideProbe returns the cells that latencydemo --against gives a case and its probe, in either order.
func besideProbe(base, head *bycase.MeasuredCase) gateTests {
	tests := gateTests{cells: map[runrecord.Metric]*compare.Cell{}}
	for _, m := range base.Case.ComparedMetrics() {
		pairs, level := bycase.PairsOf(base, head, m), pairing.LevelBesideProbe(base.Case.Case, cmp.Or(base.Case.Probe, head.Case.Probe), m)
		tests.cells[m] = new(pairs.Sample(compare.Pairs).At(level))
	}
	return tests
}

// from is between for arms in the order of the gate.
func (g *Gate) from(base, head string) gateTests {
	tests := gateTests{armFactors: g.Experiment.ArmFactors}
	take := func(v *verdict.Verdict) {
		if outcome, _ := g.Result.Why(); len(v.Metrics) > 0 && outcome != verdict.CannotJudge {
			tests.figures, tests.modes = v.Figures(), v.Modes
		}
	}
	switch r := g.Result.(type) {
	case gate.TwoArms:
		if base == pairing.Base && head == pairing.Head {
			take(r.Verdict)
		}
	case gate.ManyArms:
		for _, pair := range r.Comparisons {
			if pair.A == base && pair.B == head {
				take(&pair.Verdict)
			}
		}
	case gate.Sweep:
		for _, course := range r.Courses {
			for _, p := range slices.Concat(course.Points, course.Steps) {
				if p.From == base && p.To == head {
					tests.figures = append(tests.figures, p.Result)
				}
			}
		}
	}
	return tests
}

// figure returns the gate's result for a metric of a case, or nil if it has none.
func (g gateTests) figure(key string, metric runrecord.Metric) *verdict.MetricResult {
	name := casekey.ParseKey(key).Without(g.armFactors...).String() // as pairing.CaseName
	return verdict.Find(g.figures, name, metric)
}

func (g gateTests) cell(key string, metric runrecord.Metric) *compare.Cell {
	switch r := g.figure(key, metric); {
	case r == nil:
		return g.cells[metric]
	case g.reversed:
		return new(r.Swapped())
	default:
		return &r.Cell
	}
}

// countSlow gives the row the gate's counts of slow trials, and reports whether there are any.
func (g gateTests) countSlow(r *Row) bool {
	i := slices.IndexFunc(g.modes, func(m verdict.SlowModeResult) bool {
		return r.ofGate != nil && m.Case == r.ofGate.Case && m.Metric == r.Metric
	})
	if i < 0 {
		return false
	}
	mode, base, head := &g.modes[i], &r.Base, &r.Head
	if g.reversed {
		base, head = head, base
	}
	base.Slow, base.SlowOf, head.Slow, head.SlowOf = mode.Base, mode.N, mode.Head, mode.N
	if r.SlowP = math.NaN(); mode.Judged {
		r.SlowP = compare.PMoreOften(r.Head.Slow, mode.N, r.Base.Slow, mode.N)
	}
	return true
}

// exceedsMargin reports whether a gate has shown that the change, for better or worse, is larger than its margin.
func (r *Row) exceedsMargin() bool { return r.ofGate != nil && r.ofGate.ExceedsMargin() }

// hasMargin reports whether a gate has tested the figure against a margin.
func (r *Row) hasMargin() bool { return r.ofGate != nil && r.ofGate.IsJudged() }

// isDecided reports whether a gate has shown a change of the figure, or that a main one has kept its margin.
func (r *Row) isDecided() bool {
	return r.judged() && r.ofGate != nil && (r.ofGate.Significant || r.Main && r.ofGate.Outcome == verdict.Pass && !r.ofGate.Scouted)
}

// withGateFindings adds a row for each further metric that exceeds a gate's margin, such as the server's CPU time. Without it,
// a comparison could show no difference between arms that the gate has failed.
func (m *Matched) withGateFindings(rows []Row) []Row {
	for _, metric := range runrecord.Metrics() {
		tested := m.gate.figure(m.Base.Key, metric)
		shown := slices.ContainsFunc(rows, func(r Row) bool { return r.Metric == metric })
		if tested != nil && tested.ExceedsMargin() && !shown {
			rows = append(rows, m.newRow(metric))
		}
	}
	return rows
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
