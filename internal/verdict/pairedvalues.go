package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// pairedValues holds the values of one metric in one cell (a benchmark case), over all pairs in which both trials have
// it. A pair is one trial of base, the old version, and one of head, the new one.
type pairedValues struct {
	cell       string
	metric     runrecord.Metric
	base, head []float64 // by pair
	changes    []float64 // by pair: the logarithm of head/base, times sign
	sign       float64   // 1, or -1 if higher values are better, so that a positive change is always worse
	noBase     int       // pairs in which base lacks the value
	noHead     int
}

// valuesOf reads a metric from the valid pairs of a cell.
func valuesOf(e *examinedCell, m runrecord.Metric) pairedValues {
	s := pairedValues{cell: e.cell.Name, metric: m, sign: 1}
	if m.HigherIsBetter() {
		s.sign = -1
	}
	for _, p := range e.validPairs {
		base, head := m.Value(p.Base), m.Value(p.Head)
		if !positive(base) {
			s.noBase++
		}
		if !positive(head) {
			s.noHead++
		}
		if positive(base) && positive(head) {
			s.add(base, head)
		}
	}
	return s
}

// positive reports whether a ratio can be made of the value. It is false for 0 and for NaN, a missing value.
func positive(v float64) bool { return v > 0 && !math.IsInf(v, 0) }

func (s *pairedValues) add(base, head float64) {
	s.base, s.head = append(s.base, base), append(s.head, head)
	// Subtracting logarithms avoids the quotient, which can overflow.
	s.changes = append(s.changes, s.sign*(math.Log(head)-math.Log(base)))
}

// gatedValues reads the metrics that the gate judges, in all cells. It is an error if an arm lacks a metric, or if too
// many pairs do. If Spec.AllowMissing names the metric, it is left out with a note instead.
func (s *Spec) gatedValues(cells []examinedCell) (all []pairedValues, notes, errs []string) {
	for i := range cells {
		e := &cells[i]
		for _, m := range e.gated {
			values := valuesOf(e, m)
			n := len(e.validPairs)
			missing := n - len(values.changes)
			problem := ""
			switch {
			case n == 0:
				problem = "no pair is left"
			case values.noBase == n && values.noHead == n:
				problem = "no trial measured it"
			case values.noHead == n:
				problem = "only base measured it"
			case values.noBase == n:
				problem = "only head measured it"
			case s.exceedsMaxDropped(missing, n):
				problem = fmt.Sprintf("missing in %d of %d pairs (base %d, head %d)", missing, n, values.noBase, values.noHead)
			default:
				all = append(all, values)
				continue
			}
			name := CellMetric(values.cell, m)
			if slices.Contains(s.AllowMissing, string(m)) || slices.Contains(s.AllowMissing, name) {
				notes = append(notes, fmt.Sprintf("not judged: %s: %s (allowed by allow_missing)", name, problem))
			} else {
				errs = append(errs, fmt.Sprintf("%s: %s", name, problem))
			}
		}
	}
	if len(all) == 0 && len(errs) == 0 {
		errs = append(errs, "nothing to judge: base and head have no judged metric in common")
	}
	return all, notes, errs
}

// untestedResult returns a result with figures, but without p-values.
func (s *pairedValues) untestedResult() MetricResult {
	r := MetricResult{
		Cell: s.cell, Metric: s.metric, Unit: s.metric.Unit(), N: len(s.changes),
		BaseMedian: Number(stat.Median(s.base)), HeadMedian: Number(stat.Median(s.head)),
		SD: Number(stat.StandardDeviation(s.changes)), MDE: unknown, PWorse: unknown, PWorseRaw: unknown, PLess: unknown,
	}
	r.Ratio, r.Low, r.High, r.Coverage = s.ratio()
	r.Worse = Number(math.Pow(float64(r.Ratio), s.sign) - 1)
	return r
}

// intervalLevel is the confidence level of printed intervals. They do not affect the outcome.
const intervalLevel = 0.95

// ratio estimates head/base over all pairs.
func (s *pairedValues) ratio() (r, low, high, coverage Number) {
	ratio, iv, _ := stat.PairedRatio(s.changes, intervalLevel)
	if s.sign < 0 { // the changes are then logarithms of base/head
		ratio, iv.Low, iv.High = 1/ratio, 1/iv.High, 1/iv.Low
	}
	return Number(ratio), Number(iv.Low), Number(iv.High), Number(iv.Coverage)
}

// testMetric returns a result with margins and p-values. The caller must then correct PWorseRaw for the number of tests.
func (s *Spec) testMetric(x *pairedValues) MetricResult {
	r := x.untestedResult()
	// A noise floor raises only the fail margin, so that it never makes passing easier.
	r.FailMargin, r.PassMargin = max(s.FailMargin, s.NoiseFloor.At(x.cell, x.metric)), s.PassMargin
	if w := s.waiver(x.cell, x.metric); w != nil {
		// The pass margin is usually larger. So a metric can pass and fail at once, if it is certainly between the two.
		// It then counts as failed, and needs the waiver.
		passes := float64(x.pLess(r.PassMargin)) <= s.level()
		fails := float64(x.pWorse(r.FailMargin)) <= s.level()
		r.Waived, r.Unneeded = true, passes && !fails
		r.FailMargin, r.PassMargin = w.Ceiling, w.Ceiling
	}
	r.PWorseRaw = x.pWorse(r.FailMargin)
	r.PLess = x.pLess(r.PassMargin)
	return r
}

// pWorse returns the p-value of "head is worse by more than the margin". A margin of 0.05 is 5 %.
func (s *pairedValues) pWorse(margin float64) Number {
	return Number(stat.SignedRank(s.changes, math.Log1p(margin)).Greater)
}

// pLess returns the p-value of "head is worse by less than the margin, or better".
func (s *pairedValues) pLess(margin float64) Number {
	return Number(stat.SignedRank(s.changes, math.Log1p(margin)).Less)
}

// setMDE sets the minimum detectable effect. It assumes the strictest level that the correction for several tests can
// demand.
func (s *Spec) setMDE(r *MetricResult, tests int) {
	const power = 0.8 // the share of gates that detect the effect
	shift := stat.DetectableShift(r.N, float64(r.SD), s.level()/float64(max(1, tests)), power)
	r.MDE = Number(math.Expm1(math.Log1p(r.FailMargin) + shift))
}
