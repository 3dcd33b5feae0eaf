package verdict

import (
	"fmt"
	"maps"
	"slices"
)

// This file holds the checks that can decide a verdict whatever its metrics say. They all follow one
// convention: a check that finds a problem sets v.Outcome, appends to v.Reasons and returns
// decided = true. The verdict is then final, and the caller runs no further check.

// examineCells separates the usable pairs from the rest, among the first plannedPairs of each cell. It
// then checks that they allow a fair test.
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

	decided = v.checkTestCount(s, examined) ||
		v.checkComparable(s, examined) ||
		v.checkHeadValid(examined) ||
		v.checkDroppedPairs(s, examined, plannedPairs)
	if decided {
		return nil, true
	}
	return examined, false
}

// checkTestCount counts the tests in v.Tests. Every cell needs at least one, and there must not be so
// many that the planned pairs could never prove a regression.
func (v *Verdict) checkTestCount(s *Spec, examined []examinedCell) (decided bool) {
	for i := range examined {
		e := &examined[i]
		if len(e.gated) == 0 {
			v.cannotJudge(fmt.Sprintf("%s: %v", e.cell.Name, errNothingGated))
			return true
		}
		v.Tests += len(e.gated)
	}
	if err := s.CheckFeasible(v.Tests); err != nil {
		v.cannotJudge(err.Error())
		return true
	}
	return false
}

// checkComparable requires one host, comparable builds and the same benchmark code for all trials. It
// also adds the warnings about the trials to v.Notes.
func (v *Verdict) checkComparable(s *Spec, examined []examinedCell) (decided bool) {
	trials := validTrials(examined)
	if reasons := s.whyNotComparable(trials); len(reasons) > 0 {
		v.cannotJudge(reasons...)
		return true
	}
	v.Notes = append(v.Notes, trialNotes(trials)...)
	if benchCodeDiffers(trials) {
		v.Outcome = Inconclusive
		v.Reasons = append(v.Reasons, "the measuring code differs between base and head (bench_digest): "+
			"measure both with matrix ab --bench head")
		return true
	}
	return false
}

// checkHeadValid fails the gate if trials are invalid only in head.
func (v *Verdict) checkHeadValid(examined []examinedCell) (decided bool) {
	reason, found := headInvalid(examined)
	if !found {
		return false
	}
	v.Outcome = Fail
	v.Reasons = append(v.Reasons, reason)
	return true
}

// checkDroppedPairs requires that no cell has dropped more than s.MaxDropped of its planned pairs.
func (v *Verdict) checkDroppedPairs(s *Spec, examined []examinedCell, plannedPairs int) (decided bool) {
	reasons := s.tooManyDropped(examined, plannedPairs)
	if len(reasons) == 0 {
		return false
	}
	v.cannotJudge(reasons...)
	return true
}

// collectValues returns the values of every judged metric. It decides the verdict if a required metric
// is missing.
func (v *Verdict) collectValues(s *Spec, examined []examinedCell) (values []pairedValues, decided bool) {
	values, notes, problems := s.gatedValues(examined)
	v.Notes = append(v.Notes, notes...)
	if len(problems) > 0 {
		v.cannotJudge(problems...)
		return nil, true
	}
	return values, false
}

// checkMachineSpeed requires that the machine was equally fast for base and head. The evidence comes
// from sentinels, fixed workloads that run next to each trial. Unless s.SentinelOptional is set, enough
// pairs must have one.
func (v *Verdict) checkMachineSpeed(s *Spec, examined []examinedCell) (decided bool) {
	readings, missing, pairs := sentinelReadings(examined)
	speedChanged := false
	for _, probe := range slices.Sorted(maps.Keys(readings)) {
		r := s.testSentinel(probe, readings[probe])
		v.Sentinels = append(v.Sentinels, r)
		if r.SpeedChanged {
			speedChanged = true
			v.Reasons = append(v.Reasons, r.String())
		}
	}
	if speedChanged {
		v.Outcome = Inconclusive
		return true
	}

	if !s.exceedsMaxDropped(missing, pairs) {
		return false
	}
	text := fmt.Sprintf("%d of %d pairs have no speed check of the machine, "+
		"so a change of the machine would go unnoticed", missing, pairs)
	if s.SentinelOptional {
		v.Notes = append(v.Notes, text)
		return false
	}
	v.cannotJudge(text)
	return true
}

// checkEnoughValidPairs requires that every tested metric has enough valid pairs to be able to fail.
func (v *Verdict) checkEnoughValidPairs(s *Spec) (decided bool) {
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
