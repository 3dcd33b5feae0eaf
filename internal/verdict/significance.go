package verdict

import (
	"math"

	"felix/internal/stat"
)

// This file tests whether one metric is worse in head, the new version, than in base, the old one.
//
// Margins and results are fractions: 0.05 means 5 % worse. The statistics work on pairedValues.changes,
// which are logarithms of ratios. math.Log1p converts a fraction to that scale, and math.Expm1 back.

// testMetric returns a result with margins and p-values. The caller must then correct PWorseRaw for
// the number of tests.
func (s *Spec) testMetric(pv *pairedValues) MetricResult {
	r := pv.untestedResult()
	// A noise floor raises only the fail margin, so that it never makes passing easier.
	r.FailMargin = max(s.FailMargin, s.NoiseFloor.At(pv.cell, pv.metric))
	r.PassMargin = s.PassMargin
	if w := s.waiver(pv.cell, pv.metric); w != nil {
		r.Waived = true
		r.Unneeded = s.passes(pv, r.FailMargin, r.PassMargin)
		r.FailMargin = w.Ceiling
		r.PassMargin = w.Ceiling
	}
	r.PWorseRaw = pv.pWorse(r.FailMargin)
	r.PLess = pv.pLess(r.PassMargin)
	return r
}

// passes reports whether the metric passes with the given margins. The pass margin is usually above
// the fail margin, so a change between the two can satisfy both tests. That counts as a failure.
func (s *Spec) passes(pv *pairedValues, failMargin, passMargin float64) bool {
	belowPassMargin := s.significant(pv.pLess(passMargin))
	aboveFailMargin := s.significant(pv.pWorse(failMargin))
	return belowPassMargin && !aboveFailMargin
}

// significant reports whether the p-value p is significant at one look. It is false if p is unknown.
func (s *Spec) significant(p Number) bool { return float64(p) <= s.level() }

// pWorse returns the p-value of "head is worse by more than the margin".
func (pv *pairedValues) pWorse(margin float64) Number {
	return Number(stat.SignedRank(pv.changes, math.Log1p(margin)).Greater)
}

// pLess returns the p-value of "head is worse by less than the margin, or better".
func (pv *pairedValues) pLess(margin float64) Number {
	return Number(stat.SignedRank(pv.changes, math.Log1p(margin)).Less)
}

// untestedResult returns a result with the medians and the ratio, but without margins or p-values.
func (pv *pairedValues) untestedResult() MetricResult {
	r := MetricResult{
		Cell:       pv.cell,
		Metric:     pv.metric,
		Unit:       pv.metric.Unit(),
		N:          len(pv.changes),
		BaseMedian: Number(stat.Median(pv.base)),
		HeadMedian: Number(stat.Median(pv.head)),
		SD:         Number(stat.StandardDeviation(pv.changes)),
		MDE:        unknown,
		PWorse:     unknown,
		PWorseRaw:  unknown,
		PLess:      unknown,
	}
	r.Ratio, r.Low, r.High, r.Coverage = pv.ratio()
	slowdown := math.Pow(float64(r.Ratio), pv.sign) // head/base, or base/head if higher is better
	r.Worse = Number(slowdown - 1)
	return r
}

// intervalLevel is the confidence level of the printed intervals. They do not affect the outcome.
const intervalLevel = 0.95

// ratio estimates head/base over all pairs, with a confidence interval.
func (pv *pairedValues) ratio() (r, low, high, coverage Number) {
	// Whether the interval reached intervalLevel can be ignored here, because coverage shows it.
	ratio, interval, _ := stat.PairedRatio(pv.changes, intervalLevel)
	coverage = Number(interval.Coverage)
	if pv.sign == signHigherIsBetter {
		// The changes are logarithms of base/head. Inverting the ratio swaps its bounds.
		return Number(1 / ratio), Number(1 / interval.High), Number(1 / interval.Low), coverage
	}
	return Number(ratio), Number(interval.Low), Number(interval.High), coverage
}

// setMDE sets r.MDE, the minimum detectable effect. It assumes the strictest significance level that
// the multiple-comparison correction can demand.
func (s *Spec) setMDE(r *MetricResult, tests int) {
	const power = 0.8 // probability of detecting the effect
	strictestLevel := s.level() / float64(max(1, tests))
	beyondMargin := stat.DetectableShift(r.N, float64(r.SD), strictestLevel, power)
	change := math.Log1p(r.FailMargin) + beyondMargin
	r.MDE = Number(math.Expm1(change))
}
