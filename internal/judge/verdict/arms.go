package verdict

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/judge/pairing"
)

// ArmsVerdict is the result of benchmarking two or more versions of a program against each other. The
// arms have names such as "before", "fix" and "reverted". Every arm is compared with every other arm.
type ArmsVerdict struct {
	Outcome     Outcome      `json:"outcome"` // Fail if any arm is worse than the first arm
	Reasons     []Reason     `json:"reasons"`
	Arms        []string     `json:"arms"`
	Comparisons []Comparison `json:"comparisons"` // in the order (1st, 2nd), (1st, 3rd), ..., (2nd, 3rd), ...

	// Faults holds those of each arm against the first. Wanted and Rest are as in Verdict.
	Faults Faults   `json:"faults,omitempty"`
	Wanted []string `json:"-"`
	Rest   *Rest    `json:"rest,omitempty"`

	// Except for Tests, these have the same meaning as in Verdict.
	Pairs        int            `json:"pairs"`
	Tests        int            `json:"tests"` // metrics x cases x comparisons x 2 directions
	Level        float64        `json:"level"`
	Inconclusive OnInconclusive `json:"on_inconclusive"`
	Unequal      string         `json:"unequal,omitempty"`
}

// ExitCode returns the process exit code for v.Outcome. For an inconclusive outcome, v.Inconclusive
// chooses the code.
func (v *ArmsVerdict) ExitCode() int { return v.Inconclusive.ExitCode(v.Outcome, v.Faults) }

// GateArms is Gate for several arms. It compares every two, and weighs each arm's faults against those of the first.
//
// The first arm is the reference: the outcome is Fail if another arm is worse than the first. A
// difference between two other arms is only reported. Otherwise the outcome is Pass once no metric of
// any comparison is open.
//
// Spec.Waivers and Spec.Limits must be empty, because they apply only to gates.
func GateArms(spec Spec, arms []string, cases []pairing.ArmCase) ArmsVerdict {
	return decideArms(spec, arms, cases, true)
}

// NextArms is Next for several arms.
func NextArms(spec Spec, arms []string, cases []pairing.ArmCase) ArmsVerdict {
	return decideArms(spec, arms, cases, false)
}

func decideArms(spec Spec, arms []string, cases []pairing.ArmCase, ended bool) ArmsVerdict {
	s, v, err := newArmsVerdict(spec, arms)
	if err != nil {
		return v
	}
	if err := checkArmsInput(&s, arms); err != nil {
		return v.cannotJudge(Unusable(err))
	}
	s.Scouting, s.Watch = false, false // arms are equals, so that none is the one to look worse
	var judges []*judge
	for i, a := range arms {
		for _, b := range arms[i+1:] {
			judges = append(judges, newJudge(&s, pairing.Between(cases, a, b), ended, len(arms)*(len(arms)-1)))
			v.Comparisons = append(v.Comparisons, Comparison{A: a, B: b})
		}
	}
	outcome, undecided := outcomeOfArms(judges, len(arms))
	if len(undecided) > 0 && !ended {
		outcome = Continue
	}
	faults, certain := map[string]Faults{}, false
	for _, arm := range arms[1:] {
		faults[arm] = findFaults(&s, pairing.Between(cases, arms[0], arm), outcome)
		v.Wanted = append(v.Wanted, faults[arm].wanted(outcome, undecided, false)...)
		certain = certain || faults[arm].certain()
	}
	v.Rest = restOfArms(judges, len(arms))
	if !ended && !certain && len(v.Wanted) > 0 {
		v.Outcome = Continue
		return v
	} else if !ended {
		return GateArms(spec, arms, cases)
	}
	v.Wanted = nil
	for i, j := range judges {
		v.addComparison(&v.Comparisons[i], j)
	}
	v.Outcome, _ = outcomeOfArms(judges, len(arms))
	for _, arm := range arms[1:] {
		v.addFaults(&s, arm, pairing.Between(cases, arms[0], arm), faults[arm])
	}
	if v.Outcome == Fail || v.Outcome == Pass {
		v.Rest = nil
	}
	if v.Outcome == Pass {
		v.Reasons = append(v.Reasons, judges[0].BlindSpot()...)
	}
	return v
}

// outcomeOfArms returns the outcome of all comparisons together, and the cases that need more rounds. The comparisons with the
// first arm come first. After one of them has failed, the open metrics get a few more rounds, since they are what was asked too.
func outcomeOfArms(judges []*judge, arms int) (o Outcome, undecided []string) {
	anyIs := func(judges []*judge, o Outcome) bool {
		return slices.ContainsFunc(judges, func(j *judge) bool { return j.Outcome == o })
	}
	failed := slices.ContainsFunc(judges[:arms-1], func(j *judge) bool { return j.failed })
	for _, j := range judges {
		if j.cases == nil && !anyIs(judges, CannotJudge) { // the machine changed, or different code has measured the arms
			return Inconclusive, nil
		}
		for i := range j.cases {
			e, s := &j.cases[i], j.spec
			if !s.isExhausted(e) && (!s.mayStop(len(e.pairs), false) || (e.open || e.lingers && !j.ended) && !(failed && s.hasWaitedFor(e))) {
				undecided = append(undecided, e.paired.Name)
			}
		}
	}
	isOpen := func(j *judge) bool {
		return j.Outcome != Pass && j.Outcome != Fail || slices.ContainsFunc(j.cases, func(e examinedCase) bool { return e.open })
	}
	switch {
	case anyIs(judges, CannotJudge):
		return CannotJudge, nil
	case failed:
		return Fail, undecided
	case slices.ContainsFunc(judges, isOpen):
		return Inconclusive, undecided
	}
	return Pass, undecided
}

// restOfArms returns the rest of the comparison that needs most, with the time of all arms.
func restOfArms(judges []*judge, arms int) (most *Rest) {
	const armsInPair = 2
	for _, j := range judges {
		if rest := j.rest(); rest != nil && (most == nil || rest.Pairs > most.Pairs) {
			most, rest.Time = rest, rest.Time*time.Duration(arms)/armsInPair
		}
	}
	return most
}

// addComparison finishes the comparison c, and adds what it has found to v.
func (v *ArmsVerdict) addComparison(c *Comparison, j *judge) {
	j.finish()
	c.Verdict = j.Verdict
	c.Verdict.Reasons = slices.DeleteFunc(j.Reasons, func(r Reason) bool { return r.Code == CodePassed })
	for _, r := range j.Metrics {
		if r.Improved {
			c.Verdict.Reasons = append(c.Verdict.Reasons, r.why(CodeBetter))
		}
	}
	v.Reasons = append(v.Reasons, betweenArms(c.A, c.B, c.Verdict.Reasons)...)
	v.Pairs, v.Tests = max(v.Pairs, j.Pairs), j.Tests*j.comparisons
	if j.Inconclusive == Neutral {
		v.Inconclusive = Neutral
	}
}

// addFaults lets the faults of an arm overrule its comparison with the first arm, and the outcome.
func (v *ArmsVerdict) addFaults(s *Spec, arm string, cases []pairing.PairedCase, faults Faults) {
	i := slices.IndexFunc(v.Comparisons, func(c Comparison) bool { return c.A == v.Arms[0] && c.B == arm })
	v.Comparisons[i].Verdict.addEvidence(s, cases, faults)

	outcome, reasons := faults.overrule(v.Outcome, nil)
	if outcome != v.Outcome && v.Outcome == CannotJudge { // the faults explain why
		v.Reasons = nil
	}
	v.Outcome, v.Faults = outcome, append(v.Faults, faults...)
	v.Reasons = append(betweenArms(v.Arms[0], arm, reasons), v.Reasons...)
}

// BrokenArms returns the verdict CannotJudge, with the reasons, for input that cannot be compared.
func BrokenArms(spec Spec, arms []string, reasons ...Reason) ArmsVerdict {
	_, v, _ := newArmsVerdict(spec, arms) // an error is in v.Reasons
	return v.cannotJudge(reasons...)
}

// newArmsVerdict resolves the spec and returns it with an initial verdict. If the spec is invalid, the
// verdict is CannotJudge and gives the error as its reason.
func newArmsVerdict(spec Spec, arms []string) (Spec, ArmsVerdict, error) {
	resolved, initial, err := newVerdict(spec)
	v := ArmsVerdict{
		Reasons:      initial.Reasons,
		Arms:         arms,
		Level:        initial.Level,
		Inconclusive: initial.Inconclusive,
	}
	return resolved, v, err
}

func checkArmsInput(s *Spec, arms []string) error {
	switch {
	case len(arms) < 2:
		return fmt.Errorf("%d arms: want two or more", len(arms))
	case len(s.Waivers) > 0:
		return errors.New("waivers are allowed only with two arms, base and head")
	case len(s.Limits) > 0:
		return errors.New("limits are allowed only with two arms, base and head")
	}
	for i, arm := range arms {
		if arm == "" {
			return fmt.Errorf("arms %q: arm %d has no name", arms, i+1)
		}
		if slices.Contains(arms[:i], arm) {
			return fmt.Errorf("arms %q: two have the same name", arms)
		}
	}
	return nil
}

// cannotJudge sets the outcome to CannotJudge, appends the reasons and returns a copy of v.
func (v *ArmsVerdict) cannotJudge(reasons ...Reason) ArmsVerdict {
	v.Outcome = CannotJudge
	v.Reasons = append(v.Reasons, reasons...)
	return *v
}

// Comparison is the result for two of the arms of an ArmsVerdict. In Verdict, base means arm A and head means arm B.
type Comparison struct {
	A       string  `json:"a"`
	B       string  `json:"b"`
	Verdict Verdict `json:"verdict"`
}
