package verdict

import (
	"fmt"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// Judge decides whether head, the new version of a program, is worse than base, the old version.
//
// A cell is one benchmark case. It holds pairs of trials, one trial per version. A look is a planned
// decision point: Judge uses the first spec.Looks[look] pairs of each cell, and ignores the results of
// earlier looks. At or beyond the last look, the outcome is never Continue.
//
// The first of these rules that applies decides the outcome:
//
//  1. The trials are not comparable, for example because they ran on different hosts: CannotJudge.
//  2. Base and head were measured by different benchmark code: Inconclusive.
//  3. Trials are invalid only in head: Fail.
//  4. Too many pairs were dropped: CannotJudge.
//  5. The machine changed speed between base and head: Inconclusive.
//  6. A metric is significantly worse, or head has significantly more slow trials: Fail.
//  7. Every metric is significantly below the pass margin: Pass.
//  8. Otherwise: Continue, or Inconclusive at the last look.
func Judge(spec Spec, cells []Cell, look int) Verdict {
	resolved, v, err := newVerdict(spec)
	if err != nil {
		return v
	}
	if look < 0 {
		return v.cannotJudge(fmt.Sprintf("look %d: want 0 or more", look))
	}
	lookIndex := min(look, len(resolved.Looks)-1)
	lookNumber := lookIndex + 1 // verdicts and messages count from 1
	plannedPairs := resolved.Looks[lookIndex]

	examined, decided := v.examineCells(&resolved, cells, plannedPairs)
	if decided {
		return v
	}
	for i := range examined {
		if n := len(examined[i].pairs); n < plannedPairs {
			return v.cannotJudge(fmt.Sprintf("%s: has %d of the %d pairs that look %d needs",
				examined[i].cell.Name, n, plannedPairs, lookNumber))
		}
	}
	v.Look = lookNumber
	v.Pairs = plannedPairs
	v.judgeMetrics(&resolved, examined)
	return v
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
	values, decided := v.collectValues(s, examined)
	if decided {
		return
	}
	v.testMetrics(s, values)
	v.addSlowModes(s, examined)
	v.addShownMetrics(examined)
	if v.checkMachineSpeed(s, examined) {
		return
	}
	if v.isLastLook() && v.checkEnoughValidPairs(s) {
		return
	}
	v.setOutcomes()
	if v.Outcome != Continue {
		v.finish(s)
	}
}

func (v *Verdict) isLastLook() bool { return v.Look == v.Looks }

// testMetrics tests every metric, and corrects the p-values for the number of tests.
func (v *Verdict) testMetrics(s *Spec, values []pairedValues) {
	v.Tests = len(values)
	uncorrected := make([]float64, len(values))
	for i := range values {
		result := s.testMetric(&values[i])
		s.setMDE(&result, v.Tests)
		uncorrected[i] = float64(result.PWorseRaw)
		v.Metrics = append(v.Metrics, result)
	}
	for i, p := range stat.Holm(uncorrected) {
		v.Metrics[i].PWorse = Number(p)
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
func (v *Verdict) addShownMetrics(examined []examinedCell) {
	for i := range examined {
		e := &examined[i]
		for _, m := range runrecord.Metrics() {
			if slices.Contains(e.gated, m) || !m.Info().Meaningful(&e.cell.Case) {
				continue
			}
			if values := valuesOf(e, m); len(values.changes) > 0 {
				v.Shown = append(v.Shown, values.untestedResult())
			}
		}
	}
}

// setOutcomes sets the outcome of each metric from its p-values, and the outcome of the gate from its
// metrics and slow modes.
func (v *Verdict) setOutcomes() {
	undecided := Continue
	if v.isLastLook() {
		undecided = Inconclusive
	}
	var anyFailed, anyUndecided bool
	for i := range v.Metrics {
		r := &v.Metrics[i]
		switch {
		case float64(r.PWorse) <= v.Level: // significantly above the fail margin
			r.Outcome = Fail
			anyFailed = true
		case float64(r.PLess) <= v.Level: // significantly below the pass margin
			r.Outcome = Pass
		default:
			r.Outcome = undecided
			anyUndecided = true
		}
	}
	switch {
	case anyFailed || v.hasNewSlowMode():
		v.Outcome = Fail
	case anyUndecided:
		v.Outcome = undecided
	default:
		v.Outcome = Pass
	}
}
