package verdict

import (
	"fmt"
	"maps"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// Judge decides whether head, the new version of a program, is worse than base, the old version. Each cell (benchmark case)
// holds pairs of trials, one trial per version. Judge evaluates one look, a planned decision point: it uses the first
// spec.Looks[look] pairs of each cell, and ignores the results of earlier looks. At or beyond the last look, the outcome is
// never Continue.
//
// The first of these checks that applies decides the outcome:
//
//  1. The trials are not comparable, for example because they ran on different hosts: CannotJudge.
//  2. Base and head were measured by different benchmark code: Inconclusive.
//  3. Trials are invalid only in head: Fail.
//  4. Too many pairs were dropped: CannotJudge.
//  5. A sentinel (a fixed workload run next to each trial) shows that the machine changed speed: Inconclusive.
//  6. Otherwise the metrics and the slow modes (groups of trials much slower than the rest) decide.
func Judge(spec Spec, cells []Cell, look int) Verdict {
	spec, v, err := newVerdict(spec)
	if err != nil {
		return v
	}
	if look < 0 {
		return v.cannotJudge(fmt.Sprintf("look %d: want 0 or more", look))
	}
	look = min(look, len(spec.Looks)-1)
	planned := spec.Looks[look]
	examined, decided := v.examineCells(&spec, cells, planned)
	if decided {
		return v
	}
	for i := range examined {
		if n := len(examined[i].pairs); n < planned {
			return v.cannotJudge(fmt.Sprintf("%s: has %d of the %d pairs that look %d needs",
				examined[i].cell.Name, n, planned, look+1))
		}
	}
	v.Look, v.Pairs = look+1, planned
	v.judgeMetrics(&spec, examined)
	return v
}

// newVerdict resolves the spec and returns it with an initial verdict. If the spec is invalid, the verdict is CannotJudge.
func newVerdict(spec Spec) (Spec, Verdict, error) {
	resolved, err := spec.Resolve()
	v := Verdict{
		Looks: len(resolved.Looks), Alpha: resolved.Alpha, FailMargin: resolved.FailMargin, PassMargin: resolved.PassMargin,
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

// examineCells runs checks 1 to 4 of Judge on the first plannedPairs pairs of each cell. If decided is true, v is final.
func (v *Verdict) examineCells(s *Spec, cells []Cell, plannedPairs int) (examined []examinedCell, decided bool) {
	shared, notes, err := s.sharedCells(cells)
	v.Notes = append(v.Notes, notes...)
	if err != nil {
		v.cannotJudge(err.Error())
		return nil, true
	}
	for _, c := range shared {
		e := s.examine(c, plannedPairs)
		examined = append(examined, e)
		v.Dropped = append(v.Dropped, e.drops)
	}
	for i := range examined {
		if len(examined[i].gated) == 0 {
			v.cannotJudge(fmt.Sprintf("%s: %v", examined[i].cell.Name, errNothingGated))
			return nil, true
		}
		v.Tests += len(examined[i].gated)
	}
	if err := s.CheckFeasible(v.Tests); err != nil {
		v.cannotJudge(err.Error())
		return nil, true
	}
	if v.rejectIfIncomparable(s, examined) {
		return nil, true
	}
	if reason, found := headInvalid(examined); found {
		v.Outcome, v.Reasons = Fail, append(v.Reasons, reason)
		return nil, true
	}
	if dropped := s.tooManyDropped(examined, plannedPairs); len(dropped) > 0 {
		v.cannotJudge(dropped...)
		return nil, true
	}
	return examined, false
}

// rejectIfIncomparable runs checks 1 and 2 of Judge. If decided is true, v is final.
func (v *Verdict) rejectIfIncomparable(s *Spec, examined []examinedCell) (decided bool) {
	trials := validTrials(examined)
	if reasons := s.notComparable(trials); len(reasons) > 0 {
		v.cannotJudge(reasons...)
		return true
	}
	v.Notes = append(v.Notes, trialNotes(trials)...)
	if reason := benchDiffers(trials); reason != "" {
		v.Outcome, v.Reasons = Inconclusive, append(v.Reasons, reason)
		return true
	}
	return false
}

// judgeMetrics runs checks 5 and 6 of Judge and sets the outcome.
func (v *Verdict) judgeMetrics(s *Spec, examined []examinedCell) {
	values, notes, errs := s.gatedValues(examined)
	v.Notes = append(v.Notes, notes...)
	if len(errs) > 0 {
		v.cannotJudge(errs...)
		return
	}
	v.testMetrics(s, values)
	v.addModesAndShown(s, examined)
	isLastLook := v.Look == v.Looks
	if v.testSentinels(s, examined) {
		return
	}
	if isLastLook && v.rejectTooFewPairs(s) {
		return
	}
	v.setOutcomes(isLastLook)
	if v.Outcome != Continue {
		v.finish(s)
	}
}

// addModesAndShown adds the slow modes, and the metrics that are printed but not judged.
func (v *Verdict) addModesAndShown(s *Spec, examined []examinedCell) {
	for i := range examined {
		e := &examined[i]
		v.Modes = append(v.Modes, s.compareSlowTrials(e))
		for _, m := range runrecord.Metrics() {
			if slices.Contains(e.gated, m) || !meaningful(m, &e.cell.Case) {
				continue
			}
			if values := valuesOf(e, m); len(values.changes) > 0 {
				v.Shown = append(v.Shown, values.untestedResult())
			}
		}
	}
}

// testMetrics tests every metric, and corrects the p-values for the number of tests.
func (v *Verdict) testMetrics(s *Spec, values []pairedValues) {
	v.Tests = len(values)
	raw := make([]float64, len(values))
	for i := range values {
		r := s.testMetric(&values[i])
		s.setMDE(&r, v.Tests)
		raw[i] = float64(r.PWorseRaw)
		v.Metrics = append(v.Metrics, r)
	}
	for i, p := range stat.Holm(raw) {
		v.Metrics[i].PWorse = Number(p)
	}
}

// testSentinels tests whether the speed of the machine differed between base and head. If it did, or if too many required
// readings are missing, decided is true and v is final.
func (v *Verdict) testSentinels(s *Spec, examined []examinedCell) (decided bool) {
	readings, missing, pairs := sentinelReadings(examined)
	for _, probe := range slices.Sorted(maps.Keys(readings)) {
		r := s.testSentinel(probe, readings[probe])
		v.Sentinels = append(v.Sentinels, r)
		if r.Moved {
			v.Outcome, decided = Inconclusive, true
			v.Reasons = append(v.Reasons, r.String())
		}
	}
	if decided {
		return true
	}
	if s.exceedsMaxDropped(missing, pairs) {
		text := fmt.Sprintf("%d of %d pairs have no speed check of the machine, so a change of the machine would go unnoticed",
			missing, pairs)
		if !s.SentinelOptional {
			v.cannotJudge(text)
			return true
		}
		v.Notes = append(v.Notes, text)
	}
	return false
}

// rejectTooFewPairs sets CannotJudge if a metric has so few valid pairs that it could never fail. It reports whether it
// did.
func (v *Verdict) rejectTooFewPairs(s *Spec) (decided bool) {
	need := s.MinPairs(v.Tests)
	for i := range v.Metrics {
		if r := &v.Metrics[i]; r.N < need {
			v.cannotJudge(fmt.Sprintf("%s: %d valid pairs are too few to find a regression: want at least %d",
				CellMetric(r.Cell, r.Metric), r.N, need))
			decided = true
		}
	}
	return decided
}

// setOutcomes sets the outcome of each metric from its p-values, and the outcome of the gate from its metrics and slow
// modes.
func (v *Verdict) setOutcomes(isLastLook bool) {
	undecided := Continue
	if isLastLook {
		undecided = Inconclusive
	}
	anyFailed, allPassed := false, true
	for i := range v.Metrics {
		r := &v.Metrics[i]
		switch {
		case float64(r.PWorse) <= v.Level: // significantly above the fail margin
			r.Outcome, anyFailed = Fail, true
		case float64(r.PLess) <= v.Level: // significantly below the pass margin
			r.Outcome = Pass
		default:
			r.Outcome, allPassed = undecided, false
		}
	}
	for i := range v.Modes {
		anyFailed = anyFailed || v.Modes[i].Regression
	}
	switch {
	case anyFailed:
		v.Outcome = Fail
	case allPassed:
		v.Outcome = Pass
	default:
		v.Outcome = undecided
	}
}

// finish completes a final verdict: it adds the reasons for the outcome and checks that every waiver was needed.
func (v *Verdict) finish(s *Spec) {
	for i := range v.Metrics {
		r := &v.Metrics[i]
		if r.Outcome == Continue {
			r.Outcome = Inconclusive
		}
		switch {
		case r.Outcome == Fail:
			v.Reasons = append(v.Reasons, fmt.Sprintf("%s: %s, surely more than %s (p=%.2g, corrected for %d tests, level %.3g)",
				worseWord(r.Metric), r.String(), percent(r.FailMargin), r.PWorse, v.Tests, v.Level))
		case r.Outcome == Inconclusive && v.Outcome == Inconclusive:
			v.Reasons = append(v.Reasons, fmt.Sprintf(
				"%s: not surely more than %s worse (p=%.2g), nor surely less than %s (p=%.2g); "+
					"sd %s, smallest change that the gate can find %s",
				r.String(), percent(r.FailMargin), r.PWorse, percent(r.PassMargin), r.PLess,
				percent3(float64(r.SD)), percent3(float64(r.MDE))))
		}
	}
	for i := range v.Modes {
		if r := &v.Modes[i]; r.Regression {
			v.Reasons = append(v.Reasons, "a new slow mode: "+r.String())
		}
	}
	if v.Outcome == Pass {
		v.Reasons = append(v.Reasons, fmt.Sprintf(
			"all %d metrics are less than %s worse, or than what their waiver accepts, each at level %.3g, n=%d pairs",
			v.Tests, percent(s.PassMargin), v.Level, v.Pairs))
	}
	v.rejectUnneededWaivers(s)
}

// worseWord returns the adjective that describes a regression in m.
func worseWord(m runrecord.Metric) string {
	if m == runrecord.CPUSecondsPerGB {
		return "costlier"
	}
	return "slower"
}

// rejectUnneededWaivers sets CannotJudge if a waiver (an accepted regression) was not needed. A failed gate keeps its
// outcome and only gets a note, because the regression matters more.
func (v *Verdict) rejectUnneededWaivers(s *Spec) {
	var unneeded []string
	for i := range s.Waivers {
		w := &s.Waivers[i]
		name := CellMetric(w.Cell, w.Metric)
		at := slices.IndexFunc(v.Metrics, func(r MetricResult) bool { return r.Cell == w.Cell && r.Metric == w.Metric })
		if at < 0 {
			unneeded = append(unneeded, fmt.Sprintf("waiver of %s: the gate does not judge this metric", name))
		} else if v.Metrics[at].Unneeded {
			unneeded = append(unneeded,
				fmt.Sprintf("waiver of %s is not needed, because the metric passes without it: remove the waiver", name))
		}
	}
	if v.Outcome == Fail {
		v.Notes = append(v.Notes, unneeded...)
	} else if len(unneeded) > 0 {
		v.cannotJudge(unneeded...)
	}
}

// Broken returns the verdict CannotJudge with err as its reason, for input that cannot be judged.
func Broken(spec Spec, err error) Verdict {
	_, v, specErr := newVerdict(spec)
	if specErr != nil {
		return v
	}
	return v.cannotJudge(err.Error())
}

// SameCode returns the verdict Pass for a base and a head that run the same code. It is the only way to pass without
// measuring.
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
