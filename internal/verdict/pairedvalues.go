package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// pairedValues is the input to the regression test for one metric in one cell (benchmark case). A pair is one trial of
// base, the old version, and one trial of head, the new version. Only pairs in which both trials have the metric are
// included.
type pairedValues struct {
	cell          string
	metric        runrecord.Metric
	base, head    []float64 // by pair
	changes       []float64 // by pair: sign * log(head/base)
	sign          float64   // 1, or -1 if higher values are better, so that a positive change is always worse
	missingInBase int       // number of pairs in which base lacks the metric
	missingInHead int       // number of pairs in which head lacks the metric
}

// valuesOf reads a metric from the valid pairs of a cell.
func valuesOf(e *examinedCell, m runrecord.Metric) pairedValues {
	values := pairedValues{cell: e.cell.Name, metric: m, sign: 1}
	if m.HigherIsBetter() {
		values.sign = -1
	}
	for _, p := range e.validPairs {
		base, head := m.Value(p.Base), m.Value(p.Head)
		if !positive(base) {
			values.missingInBase++
		}
		if !positive(head) {
			values.missingInHead++
		}
		if positive(base) && positive(head) {
			values.add(base, head)
		}
	}
	return values
}

// positive reports whether v is positive and finite, and so usable in a ratio. It is false for NaN, which marks a missing
// value.
func positive(v float64) bool { return v > 0 && !math.IsInf(v, 0) }

func (pv *pairedValues) add(base, head float64) {
	pv.base, pv.head = append(pv.base, base), append(pv.head, head)
	// Subtracting logarithms avoids the quotient, which can overflow.
	pv.changes = append(pv.changes, pv.sign*(math.Log(head)-math.Log(base)))
}

// gatedValues collects the values of every judged metric in every cell. A metric that is missing from base, from head or
// from too many pairs is reported in errs, or only in notes if s.AllowMissing names it.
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
			case values.missingInBase == n && values.missingInHead == n:
				problem = "no trial measured it"
			case values.missingInHead == n:
				problem = "only base measured it"
			case values.missingInBase == n:
				problem = "only head measured it"
			case s.exceedsMaxDropped(missing, n):
				problem = fmt.Sprintf("missing in %d of %d pairs (base %d, head %d)",
					missing, n, values.missingInBase, values.missingInHead)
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

// untestedResult returns a result with the medians and the ratio filled in, but without margins or p-values.
func (pv *pairedValues) untestedResult() MetricResult {
	r := MetricResult{
		Cell: pv.cell, Metric: pv.metric, Unit: pv.metric.Unit(), N: len(pv.changes),
		BaseMedian: Number(stat.Median(pv.base)), HeadMedian: Number(stat.Median(pv.head)),
		SD: Number(stat.StandardDeviation(pv.changes)), MDE: unknown, PWorse: unknown, PWorseRaw: unknown, PLess: unknown,
	}
	r.Ratio, r.Low, r.High, r.Coverage = pv.ratio()
	r.Worse = Number(math.Pow(float64(r.Ratio), pv.sign) - 1)
	return r
}

// intervalLevel is the confidence level of the printed intervals. The intervals do not affect the outcome.
const intervalLevel = 0.95

// ratio estimates head/base over all pairs, with a confidence interval.
func (pv *pairedValues) ratio() (r, low, high, coverage Number) {
	ratio, iv, _ := stat.PairedRatio(pv.changes, intervalLevel)
	if pv.sign < 0 { // the changes are then logarithms of base/head
		ratio, iv.Low, iv.High = 1/ratio, 1/iv.High, 1/iv.Low
	}
	return Number(ratio), Number(iv.Low), Number(iv.High), Number(iv.Coverage)
}

// testMetric returns a result with margins and p-values. The caller must then correct PWorseRaw for the number of tests.
func (s *Spec) testMetric(pv *pairedValues) MetricResult {
	r := pv.untestedResult()
	// A noise floor raises only the fail margin, so that it never makes passing easier.
	r.FailMargin, r.PassMargin = max(s.FailMargin, s.NoiseFloor.At(pv.cell, pv.metric)), s.PassMargin
	if w := s.waiver(pv.cell, pv.metric); w != nil {
		// Find out whether the metric would pass without its waiver. The pass margin is usually above the fail margin, so a
		// change between the two can satisfy both tests. It then counts as a failure and needs the waiver.
		passes := float64(pv.pLess(r.PassMargin)) <= s.level()
		fails := float64(pv.pWorse(r.FailMargin)) <= s.level()
		r.Waived, r.Unneeded = true, passes && !fails
		r.FailMargin, r.PassMargin = w.Ceiling, w.Ceiling
	}
	r.PWorseRaw = pv.pWorse(r.FailMargin)
	r.PLess = pv.pLess(r.PassMargin)
	return r
}

// pWorse returns the p-value of "head is worse by more than the margin". A margin of 0.05 is 5 %.
func (pv *pairedValues) pWorse(margin float64) Number {
	return Number(stat.SignedRank(pv.changes, math.Log1p(margin)).Greater)
}

// pLess returns the p-value of "head is worse by less than the margin, or better".
func (pv *pairedValues) pLess(margin float64) Number {
	return Number(stat.SignedRank(pv.changes, math.Log1p(margin)).Less)
}

// setMDE sets r.MDE, the minimum detectable effect. It assumes the strictest significance level that the
// multiple-comparison correction can demand.
func (s *Spec) setMDE(r *MetricResult, tests int) {
	const power = 0.8 // probability of detecting the effect
	strictestLevel := s.level() / float64(max(1, tests))
	shift := stat.DetectableShift(r.N, float64(r.SD), strictestLevel, power)
	r.MDE = Number(math.Expm1(math.Log1p(r.FailMargin) + shift))
}
