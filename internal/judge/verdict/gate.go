package verdict

import (
	"math"
	"slices"

	"felix/internal/judge/pairing"
)

// Gate decides whether head is worse than base, once measuring has ended. Every pair counts. If they do not decide, for example
// because time is up, the outcome is Inconclusive, and Verdict.Rest says what it would take to go on. Faults overrule all that.
func Gate(spec Spec, cases []pairing.PairedCase) Verdict { return decide(spec, cases, true) }

// Next is Gate for a session that can go on, and may be asked after every pair. If more pairs could change the verdict or
// prove a gain, the outcome is Continue, and Verdict.Wanted names the cases that should get the next ones. Any other verdict
// equals that of Gate.
func Next(spec Spec, cases []pairing.PairedCase) Verdict { return decide(spec, cases, false) }

func decide(spec Spec, cases []pairing.PairedCase, ended bool) Verdict {
	s, v, err := newVerdict(spec)
	if err != nil {
		return v
	}
	j := newJudge(&s, cases, ended, 1)
	faults := findFaults(&s, cases, j.Outcome)
	undecided, alone := j.wanted()
	if j.Wanted = faults.wanted(j.Outcome, undecided, alone); !ended && len(j.Wanted) > 0 {
		j.Outcome, j.Rest = Continue, j.rest()
		return j.Verdict
	} else if !ended {
		j = newJudge(&s, cases, true, 1)
		faults = findFaults(&s, cases, j.Outcome)
	}
	j.finish()
	j.addEvidence(&s, cases, faults)
	j.LooksWorse = j.Outcome == Inconclusive && !s.ChoseInconclusive && !faults.BreakHead() && slices.ContainsFunc(j.Metrics, MetricResult.IsOpenAndWorse)
	j.TooFewPairs = j.Outcome == Inconclusive && !faults.BreakHead() && j.lacksPairs()
	if next := j.followGain(); next != nil && !ended {
		j.Outcome, j.Wanted, j.Rest = Continue, next.Cases, next
	}
	return j.Verdict
}

// lacksPairs reports whether a case that must be proved has too few valid pairs to look worse.
func (j *judge) lacksPairs() bool {
	unmeasured := j.unmeasuredScouts()
	return slices.ContainsFunc(j.provedCases(), func(e examinedCase) bool { return !e.isLong && len(e.validPairs) < agreeingPairs }) ||
		slices.ContainsFunc(j.spec.Scouts, func(l ScoutLoad) bool { return j.spec.proves(l) && slices.Contains(unmeasured, l.Case) })
}

// IsOpenAndWorse reports whether an undecided metric looks worse in more than one pair: by the scouts' rule if it follows that, and
// otherwise by more than its pass margin.
func (r MetricResult) IsOpenAndWorse() bool {
	return r.Outcome == Inconclusive && r.Pairs >= agreeingPairs && (r.looksWorse || r.Harm() > math.Log1p(r.PassMargin))
}

// Broken returns the verdict CannotJudge with err as its reason, for input that cannot be judged.
func Broken(spec Spec, err error) Verdict {
	_, v, specErr := newVerdict(spec)
	if specErr == nil {
		v.cannotJudge(Unusable(err))
	}
	return v
}

// SameCode returns the verdict Pass for a base and a head that run the same code. It is the only way
// to pass without measuring.
func SameCode(spec Spec) Verdict {
	_, v, err := newVerdict(spec)
	if err != nil {
		return v
	}
	v.Outcome = Pass
	v.Reasons = append(v.Reasons, Reason{Code: CodePassed}.Saying(
		"nothing was measured: without their commit ids, the binaries of base and head are equal to the last byte"))
	return v
}

// newVerdict resolves the spec and returns it with an initial verdict. If the spec is invalid, the
// verdict is CannotJudge and gives the error as its reason.
func newVerdict(spec Spec) (Spec, Verdict, error) {
	resolved, err := spec.Resolve()
	v := Verdict{
		Alpha:        resolved.Alpha,
		FailMargin:   resolved.FailMargin,
		PassMargin:   resolved.PassMargin,
		Inconclusive: resolved.Inconclusive,
		Accepted:     resolved.Accepted,
	}
	if err != nil {
		v.cannotJudge(Unusable(err))
		return resolved, v, err
	}
	v.Level = resolved.level()
	v.Notes = expiredWaivers(&resolved)
	if v.Accepted != "" {
		v.Seen = []Reason{Reason{}.Saying("every regression is accepted: %s", v.Accepted)}
	}
	return resolved, v, nil
}

// cannotJudge sets the outcome to CannotJudge, and appends the reasons.
func (v *Verdict) cannotJudge(reasons ...Reason) {
	v.Outcome = CannotJudge
	v.Reasons = append(v.Reasons, reasons...)
}
