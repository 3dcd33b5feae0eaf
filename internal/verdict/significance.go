package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// pairedValues is the input to the regression test: the values of one metric in one cell. Only pairs
// in which both trials have the metric are included.
//
// The test works on changes, logarithms of ratios in which positive always means worse. A latency
// that doubles and a rate that halves are both a change of log(2).
type pairedValues struct {
	stat.Pairs
	cell    string
	key     string // of the case
	metric  runrecord.Metric
	sign    float64   // 1, or -1 if higher is better
	changes []float64 // sign * log(head/base), one per block of pairs

	missingInBase, missingInHead int  // the numbers of pairs in which that arm lacks the metric
	unobtainable                 bool // a trial lacks it because the server does not show it
	obscured                     obscuredPairs
}

// setChanges derives the changes, once all pairs are added.
func (pv *pairedValues) setChanges(higherIsBetter bool) {
	pv.sign, pv.changes = 1, pv.LogRatios()
	if higherIsBetter {
		pv.sign = -1
	}
	for i := range pv.changes {
		pv.changes[i] *= pv.sign
	}
}

// valuesOf reads a metric from the valid pairs of a cell.
func valuesOf(e *examinedCell, m runrecord.Metric) pairedValues {
	values := pairedValues{cell: e.cell.Name, key: e.cell.Case.Key, metric: m}
	for _, p := range e.validPairs {
		base, head := m.Judged(p.Base), m.Judged(p.Head)
		values.obscured.add(m.Obscured(p.Base), m.Obscured(p.Head))
		values.AddPositive(base, head, p.Base.ServerID, p.Head.ServerID)
		if !stat.Positive(base) {
			values.missingInBase++
		}
		if !stat.Positive(head) {
			values.missingInHead++
		}
		if (!stat.Positive(base) || !stat.Positive(head)) && (m.Unobtainable(p.Base) || m.Unobtainable(p.Head)) {
			values.unobtainable = true
		}
	}
	values.setChanges(m.HigherIsBetter())
	return values
}

// gatedValues collects the values of every judged metric in every cell. A metric that cannot be
// judged is reported in errs, or only in notes if s.AllowMissing names it or the server does not allow to measure it.
func (s *Spec) gatedValues(cells []examinedCell) (all []pairedValues, notes, errs []string) {
	for i := range cells {
		e := &cells[i]
		if e.sliceNote != "" {
			notes = append(notes, e.cell.Name+": "+e.sliceNote)
		}
		for _, m := range e.gated {
			values := valuesOf(e, m)
			name := CellMetric(values.cell, m)
			problem := s.whyNotJudgeable(&values, len(e.validPairs))
			stale := whyStalePeak(e, m)
			switch {
			case problem == "" && stale != "":
				notes = append(notes, fmt.Sprintf("not judged: %s: %s", name, stale))
			case problem == "":
				all = append(all, values)
			case values.unobtainable && m.Info().Kind == runrecord.MemoryMetric:
				notes = append(notes, fmt.Sprintf("not judged: %s: the server's memory is unknown", name))
			case values.unobtainable && m.Info().NeedsServerCPU:
				notes = append(notes, fmt.Sprintf("not judged: %s: the server's CPU time is unknown", name))
			case s.mayBeMissing(values.cell, m):
				note := fmt.Sprintf("not judged: %s: %s (allowed by allow_missing)", name, problem)
				notes = append(notes, note)
			default:
				errs = append(errs, fmt.Sprintf("%s: %s", name, problem))
			}
		}
	}
	if slices.ContainsFunc(all, func(pv pairedValues) bool { return len(pv.changes) < pv.Len() }) {
		notes = append(notes, "servers stayed up for stints of pairs: tests, intervals and n take each stint as one pair")
	}
	if len(all) == 0 && len(errs) == 0 {
		errs = append(errs, "nothing to judge: base and head have no judged metric in common")
	}
	return all, notes, errs
}

// whyNotJudgeable says why too few of a cell's valid pairs have the metric, or returns "" if enough do.
func (s *Spec) whyNotJudgeable(pv *pairedValues, validPairs int) string {
	noneInBase := pv.missingInBase == validPairs
	noneInHead := pv.missingInHead == validPairs
	missing := validPairs - pv.Len()
	switch {
	case validPairs == 0:
		return "no pair is left"
	case s.exceedsMaxDropped(pv.obscured.n, validPairs):
		return pv.obscured.text(validPairs)
	case noneInBase && noneInHead:
		return "no trial measured it"
	case noneInHead:
		return "only base measured it"
	case noneInBase:
		return "only head measured it"
	case s.exceedsMaxDropped(missing, validPairs):
		return fmt.Sprintf("missing in %d of %d pairs (base %d, head %d)",
			missing, validPairs, pv.missingInBase, pv.missingInHead)
	}
	return ""
}

// mayBeMissing reports whether s.AllowMissing names the metric, for all cells or for this one.
func (s *Spec) mayBeMissing(cell string, m runrecord.Metric) bool {
	return slices.Contains(s.AllowMissing, string(m)) ||
		slices.Contains(s.AllowMissing, CellMetric(cell, m))
}

// Margins and results are fractions: 0.05 means 5 % worse. The statistics work on pairedValues.changes,
// which are logarithms of ratios. math.Log1p converts a fraction to that scale, and math.Expm1 back.

// testMetric returns a result with margins and p-values. The caller must then correct PWorseRaw for
// the number of tests.
func (s *Spec) testMetric(pv *pairedValues) MetricResult {
	r := pv.untestedResult()
	// A noise floor raises only the fail margin, so that it never makes passing easier.
	margin := s.marginIn(pv.key, pv.metric)
	r.FailMargin, r.PassMargin = max(margin.Fail, s.NoiseFloor.At(pv.cell, pv.metric)), margin.Pass
	if w := waiverOf(s, pv.cell, pv.metric); w != nil {
		r.Unneeded = s.passes(pv, r.FailMargin, r.PassMargin)
		if r.Waived = !r.Unneeded; r.Waived {
			r.FailMargin, r.PassMargin = w.Ceiling, w.Ceiling
		}
	}
	r.PWorseRaw = pv.pWorse(r.FailMargin)
	r.PLess = pv.pLess(r.PassMargin)
	return r
}

// passes reports whether the metric passes with the given margins. The pass margin is usually above
// the fail margin, so a change between the two can satisfy both tests. That counts as a failure.
func (s *Spec) passes(pv *pairedValues, failMargin, passMargin float64) bool {
	belowPassMargin := s.provesPass(pv.pLess(passMargin))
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

// pBetter returns the p-value of "head is better by more than the margin".
func (pv *pairedValues) pBetter(margin float64) Number {
	return Number(stat.SignedRank(pv.changes, -math.Log1p(margin)).Less)
}

// untestedResult returns a result with the medians and the ratio, but without margins or p-values.
func (pv *pairedValues) untestedResult() MetricResult {
	base, head := pv.Sides(stat.Median)
	r := MetricResult{
		Cell:       pv.cell,
		Metric:     pv.metric,
		Unit:       pv.metric.Unit(),
		N:          len(pv.changes),
		BaseMedian: Number(stat.Median(base)),
		HeadMedian: Number(stat.Median(head)),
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
	if pv.sign < 0 {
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

// grossPairs returns the number of pairs in which head is worse by the factor or more, or 0 if they are no proof. Proof are
// four at twice the value, or three at five times, if they are at least four fifths of all. A wide margin raises the factor.
func (pv *pairedValues) grossPairs(failMargin float64) (pairs int, factor float64) {
	for _, rule := range []struct {
		pairs  int
		factor float64
	}{{3, 5}, {4, 2}} {
		factor = max(rule.factor, rule.factor*(1+failMargin)/1.5)
		pairs = len(slices.DeleteFunc(slices.Clone(pv.changes), func(d float64) bool { return d < math.Log(factor) }))
		if pairs >= rule.pairs && 5*pairs >= 4*len(pv.changes) {
			return pairs, factor
		}
	}
	return 0, 0
}
