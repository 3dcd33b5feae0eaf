package verdict

import (
	"fmt"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// judge returns the verdict of one look on the measured values, given the cells that have retired before it. It uses the first
// s.Looks[lookIndex] pairs of each other cell. The first of these rules that applies decides the outcome:
//
//  1. The trials are not comparable, for example because they ran on different hosts: CannotJudge.
//  2. Base and head were measured by different benchmark code: Inconclusive.
//  3. Too many pairs were dropped: CannotJudge.
//  4. The machine changed speed between base and head: Inconclusive.
//  5. A metric is significantly worse or beyond a limit, or head has significantly more slow trials: Fail.
//  6. Every metric is significantly below the pass margin and within its limits: Pass.
//  7. Otherwise: Continue, or Inconclusive at the last look.
func (s *Spec) judge(cells []Cell, lookIndex int, retired []Retired) Verdict {
	_, v, _ := newVerdict(*s) // s is resolved already, so there is no error
	v.Retired = slices.Clone(retired)
	lookNumber := lookIndex + 1 // verdicts and messages count from 1
	plannedPairs := s.Looks[lookIndex]

	examined, decided := v.examineCells(s, cells, plannedPairs, s.dropBase(plannedPairs))
	if decided {
		return v
	}
	for i := range examined {
		if n := len(examined[i].pairs); n < v.pairsOf(examined[i].cell.Name, plannedPairs) {
			return v.cannotJudge(fmt.Sprintf("%s: has %d of the %d pairs that analysis %d needs",
				examined[i].cell.Name, n, plannedPairs, lookNumber))
		}
	}
	v.Look = lookNumber
	v.Pairs = plannedPairs
	v.judgeMetrics(s, examined)
	return v
}

// dropBase returns the number of pairs of which a cell may have dropped s.MaxDropped at a look of plannedPairs. If cases
// retire, a few early drops do not end the gate: they keep their case from retiring.
func (s *Spec) dropBase(plannedPairs int) int {
	if s.Retire {
		return s.lastLook()
	}
	return plannedPairs
}

// Broken returns the verdict CannotJudge with err as its reason, for input that cannot be judged.
func Broken(spec Spec, err error) Verdict {
	_, v, specErr := newVerdict(spec)
	if specErr != nil {
		return v
	}
	return v.cannotJudge(err.Error())
}

// SameCode returns the verdict Pass for a base and a head that run the same code. It is the only way
// to pass without measuring.
func SameCode(spec Spec) Verdict {
	_, v, err := newVerdict(spec)
	if err != nil {
		return v
	}
	v.Outcome = Pass
	v.Reasons = append(v.Reasons,
		"nothing was measured: without their commit ids, the binaries of base and head are equal to the last byte")
	return v
}

// newVerdict resolves the spec and returns it with an initial verdict. If the spec is invalid, the
// verdict is CannotJudge and gives the error as its reason.
func newVerdict(spec Spec) (Spec, Verdict, error) {
	resolved, err := spec.Resolve()
	v := Verdict{
		Looks:        len(resolved.Looks),
		Alpha:        resolved.Alpha,
		FailMargin:   resolved.FailMargin,
		PassMargin:   resolved.PassMargin,
		Inconclusive: resolved.Inconclusive,
	}
	if err != nil {
		return resolved, v.cannotJudge(err.Error()), err
	}
	v.Level = resolved.level()
	v.Notes = expiredWaivers(&resolved)
	return resolved, v, nil
}

// cannotJudge sets the outcome to CannotJudge, appends the reasons and returns a copy of v.
func (v *Verdict) cannotJudge(reasons ...string) Verdict {
	v.Outcome = CannotJudge
	v.Reasons = append(v.Reasons, reasons...)
	return *v
}

// judgeMetrics tests the metrics of cells that examineCells has accepted, and sets the outcome.
func (v *Verdict) judgeMetrics(s *Spec, examined []examinedCell) {
	v.setAsideObscured(s, examined)
	values, decided := v.collectValues(s, examined)
	if decided || v.testLimits(s, examined) {
		return
	}
	v.testMetrics(s, values)
	v.addSlowModes(s, examined)
	v.addShownMetrics(s, examined)
	if v.checkMachineSpeed(s, examined) {
		return
	}
	v.addImprovements(s, values)
	if v.isLastLook() && v.checkEnoughValidPairs(s) {
		return
	}
	v.setOutcomes(s)
	if s.Retire {
		v.retire(s)
	}
	if v.Outcome == Pass {
		v.Covered = coveredBy(examined)
	}
	if v.Outcome != Continue {
		v.finish(s)
	}
}

func (v *Verdict) isLastLook() bool { return v.Look == v.Looks }

// testMetrics tests every metric, and corrects the p-values of metrics and limits for the number of tests. Retired cells
// stay in that number: a family that shrinks with the results would raise the rate of false alarms.
func (v *Verdict) testMetrics(s *Spec, values []pairedValues) {
	var uncorrected []float64
	var corrected []*Number
	v.Metrics = make([]MetricResult, len(values))
	for i := range values {
		r := &v.Metrics[i]
		*r = s.testMetric(&values[i])
		if !s.isBeside(r.Metric) {
			uncorrected, corrected = append(uncorrected, float64(r.PWorseRaw)), append(corrected, &r.PWorse)
		}
		if _, own := s.Margins[r.Metric]; own || s.isBeside(r.Metric) {
			v.Margins = v.Margins.with(r.Metric, s.margin(r.Metric))
		}
	}
	for i := range v.Limits {
		uncorrected, corrected = append(uncorrected, float64(v.Limits[i].PBeyondRaw)), append(corrected, &v.Limits[i].PBeyond)
	}
	v.Tests = len(uncorrected)
	for i, p := range stat.Holm(uncorrected) {
		*corrected[i] = Number(p)
	}
	for i := range v.Metrics {
		r := &v.Metrics[i]
		s.setMDE(r, v.Tests)
		if s.isBeside(r.Metric) {
			r.PWorse = correctBeside(r.PWorseRaw, v.Tests)
		}
	}
}

// addImprovements mirrors the test for a regression, in a family of its own. It never affects the outcome.
func (v *Verdict) addImprovements(s *Spec, values []pairedValues) {
	uncorrected := make([]float64, len(values))
	for i := range values {
		uncorrected[i] = 1
		if pv := &values[i]; v.Metrics[i].Worse < 0 {
			uncorrected[i] = float64(pv.pBetter(max(s.marginIn(pv.key, pv.metric).Fail, s.NoiseFloor.At(pv.cell, pv.metric))))
		}
	}
	for i, p := range stat.Holm(uncorrected) {
		if r := &v.Metrics[i]; p <= v.Level {
			r.Improved, r.PBetter = true, Number(p)
			v.Improvements = append(v.Improvements, fmt.Sprintf("%s (significant: %s)", r, pText(Number(p))))
		}
	}
}

// addSlowModes compares, for each cell, how many trials of base and of head were unusually slow.
func (v *Verdict) addSlowModes(s *Spec, examined []examinedCell) {
	for i := range examined {
		v.Modes = append(v.Modes, s.compareSlowTrials(&examined[i]))
	}
}

// hasNewSlowMode reports whether head has significantly more slow trials than base in some cell.
func (v *Verdict) hasNewSlowMode() bool {
	return slices.ContainsFunc(v.Modes, func(mode SlowModeResult) bool { return mode.Regression })
}

// addShownMetrics adds the metrics that are printed but not judged.
func (v *Verdict) addShownMetrics(s *Spec, examined []examinedCell) {
	for i := range examined {
		e := &examined[i]
		for _, m := range runrecord.Metrics() {
			unwanted := isMemory(m) && !s.Memory || m == runrecord.AckP50 && !s.Acks
			if slices.Contains(e.gated, m) || unwanted || !m.Info().Meaningful(&e.cell.Case) {
				continue
			}
			if values := valuesOf(e, m); len(values.changes) > 0 {
				v.Shown = append(v.Shown, values.untestedResult())
			}
		}
	}
}

// setOutcomes sets the outcome of each metric and limit from its p-values, and the outcome of the gate from
// these and the slow modes.
func (v *Verdict) setOutcomes(s *Spec) {
	undecided := Continue
	if v.isLastLook() {
		undecided = Inconclusive
	}
	var anyFailed, anyUndecided bool
	outcome := func(fails, passes bool) Outcome {
		switch {
		case fails:
			anyFailed = true
			return Fail
		case passes:
			return Pass
		}
		anyUndecided = true
		return undecided
	}
	for i := range v.Metrics {
		r := &v.Metrics[i]
		r.Outcome = outcome(s.significant(r.PWorse), s.provesPass(r.PLess) && !v.mayStillFail(s, r) || v.HasRetired(r.Cell))
	}
	for i := range v.Limits {
		r := &v.Limits[i]
		r.Outcome = outcome(s.significant(r.PBeyond), s.provesPass(r.PWithin) || v.HasRetired(r.Cell))
	}
	switch {
	case anyFailed || v.hasNewSlowMode():
		v.Outcome = Fail
	case anyUndecided || len(v.Obscured) > 0:
		v.Outcome = undecided
	default:
		v.Outcome = Pass
	}
}

// completePairs returns the minimum number of complete pairs in any cell. It skips cells that lack
// trials of base or of head.
func completePairs(cells []Cell) int {
	var counts []int
	for i := range cells {
		if inBase, inHead := cells[i].hasTrials(); inBase && inHead {
			counts = append(counts, len(cells[i].complete()))
		}
	}
	if len(counts) == 0 {
		return 0
	}
	return slices.Min(counts)
}
