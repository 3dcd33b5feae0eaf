package verdict

import (
	"errors"
	"fmt"
	"slices"

	"felix/internal/stat"
)

// ArmsVerdict is the result of benchmarking two or more versions of a program against each other. The
// versions are called arms, and have names such as "before", "fix" and "reverted". Every arm is
// compared with every other arm.
type ArmsVerdict struct {
	Outcome     Outcome      `json:"outcome"` // Fail if any arm is worse than the first arm
	Reasons     []string     `json:"reasons"`
	Arms        []string     `json:"arms"`
	Comparisons []Comparison `json:"comparisons"` // in the order (1st, 2nd), (1st, 3rd), ..., (2nd, 3rd), ...

	// Except for Tests, these have the same meaning as in Verdict.
	Look         int            `json:"look"`
	Looks        int            `json:"looks"`
	Pairs        int            `json:"pairs"`
	Tests        int            `json:"tests"` // metrics x cells x comparisons x 2 directions
	Level        float64        `json:"level"`
	Inconclusive OnInconclusive `json:"on_inconclusive"`
	Unequal      string         `json:"unequal,omitempty"`
}

// ExitCode returns the process exit code for v.Outcome. For an inconclusive outcome, v.Inconclusive
// chooses the code.
func (v *ArmsVerdict) ExitCode() int { return v.Inconclusive.ExitCode(v.Outcome) }

// JudgeArms compares every two arms in every cell, that is, in every benchmark case. A round is one
// trial of each arm. A look is a planned decision point: JudgeArms uses the first spec.Looks[look]
// rounds.
//
// The first arm is the reference: the outcome is Fail if another arm is worse than the first. A
// difference between two other arms is only reported. Otherwise the outcome is Pass once no metric of
// any comparison is Undecided.
//
// Spec.Waivers must be empty, because waivers apply only to gates.
func JudgeArms(spec Spec, arms []string, cells []ArmCell, look int) ArmsVerdict {
	resolved, v, err := newArmsVerdict(spec, arms)
	if err != nil {
		return v
	}
	if err := checkArmsInput(&resolved, arms, look); err != nil {
		return v.cannotJudge(err.Error())
	}
	lookIndex := min(look, len(resolved.Looks)-1)
	v.Look = lookIndex + 1
	v.Pairs = resolved.Looks[lookIndex]
	v.judge(&resolved, cells)
	if v.Outcome != Continue {
		v.endComparisons()
	}
	return v
}

// GateArms judges every look that has enough rounds, in order, as Gate does for two arms.
func GateArms(spec Spec, arms []string, cells []ArmCell) ArmsVerdict {
	resolved, _, err := newVerdict(spec)
	if err != nil || len(arms) < 2 {
		return JudgeArms(spec, arms, cells, 0) // JudgeArms reports the invalid input
	}
	rounds := completeRounds(arms, cells)
	v := JudgeArms(spec, arms, cells, 0) // also reports if there are too few rounds for the first look
	for look := 1; look < len(resolved.Looks) && v.Outcome == Continue; look++ {
		if rounds < resolved.Looks[look] {
			v.endBeforeLastLook()
			break
		}
		v = JudgeArms(spec, arms, cells, look)
	}
	return v
}

// EarlyArms reports whether some comparison cannot be judged however many rounds follow. If so, v gives
// the reasons.
func EarlyArms(spec Spec, arms []string, cells []ArmCell) (v ArmsVerdict, decided bool) {
	for i, b := range arms {
		for _, a := range arms[:i] {
			early, isFinal := DecideEarly(spec, between(cells, a, b))
			if isFinal && early.Outcome == CannotJudge {
				reasons := withArmNames(a, b, early.Reasons)
				return BrokenArms(spec, arms, reasons...), true
			}
		}
	}
	return ArmsVerdict{}, false
}

// BrokenArms returns the verdict CannotJudge, with the reasons, for input that cannot be compared.
func BrokenArms(spec Spec, arms []string, reasons ...string) ArmsVerdict {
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
		Looks:        initial.Looks,
		Level:        initial.Level,
		Inconclusive: initial.Inconclusive,
	}
	return resolved, v, err
}

func checkArmsInput(s *Spec, arms []string, look int) error {
	switch {
	case len(arms) < 2:
		return fmt.Errorf("%d arms: want two or more", len(arms))
	case len(s.Waivers) > 0:
		return errors.New("waivers are allowed only with two arms, base and head")
	case look < 0:
		return fmt.Errorf("look %d: want 0 or more", look)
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

// judge tests all comparisons and sets the outcome.
func (v *ArmsVerdict) judge(s *Spec, cells []ArmCell) {
	if problems := v.compareAll(s, cells); len(problems) > 0 {
		v.cannotJudge(problems...)
		return
	}
	if err := v.correctPValues(s); err != nil {
		v.cannotJudge(err.Error())
		return
	}
	v.setOutcome()
}

// compareAll fills v.Comparisons. It returns the reasons why comparisons cannot be judged, if any.
func (v *ArmsVerdict) compareAll(s *Spec, cells []ArmCell) (problems []string) {
	for i, a := range v.Arms {
		for _, b := range v.Arms[i+1:] {
			c := Comparison{A: a, B: b}
			_, c.Verdict, _ = newVerdict(*s) // s is resolved already, so there is no error
			c.Verdict.Look = v.Look
			c.Verdict.Pairs = v.Pairs
			c.test(s, between(cells, a, b))
			// At this stage, arm a can only have failed through invalid trials. Those trials also spoil
			// this comparison, but must not turn the failure into CannotJudge.
			if c.Verdict.Outcome == CannotJudge && !v.hasFailed(a) {
				problems = append(problems, withArmNames(a, b, c.Verdict.Reasons)...)
			}
			v.Comparisons = append(v.Comparisons, c)
		}
	}
	return problems
}

// correctPValues applies Holm's correction across all comparisons. It returns an error if there are so
// many tests that no metric could ever fail.
func (v *ArmsVerdict) correctPValues(s *Spec) error {
	var metrics []*ArmMetric
	var uncorrected []float64 // two per metric: worse, then better
	for i := range v.Comparisons {
		for k := range v.Comparisons[i].Metrics {
			m := &v.Comparisons[i].Metrics[k]
			metrics = append(metrics, m)
			uncorrected = append(uncorrected, float64(m.Result.PWorseRaw), float64(m.pBetterRaw))
		}
	}
	v.Tests = len(uncorrected)
	if v.Tests == 0 {
		return nil // no comparison was tested
	}
	if err := s.CheckFeasible(v.Tests); err != nil {
		return err
	}
	corrected := stat.Holm(uncorrected)
	for i, m := range metrics {
		m.Result.PWorse = Number(corrected[2*i])
		m.PBetter = Number(corrected[2*i+1])
		s.setMDE(&m.Result, v.Tests)
	}
	return nil
}

// setOutcome sets the outcome of each comparison and the overall outcome, with the reasons.
func (v *ArmsVerdict) setOutcome() {
	isLastLook := v.Look == v.Looks
	var anyUntested, anyUndecided bool
	for i := range v.Comparisons {
		c := &v.Comparisons[i]
		switch c.Verdict.Outcome {
		case CannotJudge: // the trials of A are invalid, so A has failed already
			continue
		case Inconclusive: // the machine changed, or the arms were measured by different benchmark code
			anyUntested = true
		case Continue: // the metrics were tested
			c.setFindings(v.Level, v.Tests)
			c.setOutcome(isLastLook)
			if c.hasFinding(Undecided) {
				anyUndecided = true
			}
			if isLastLook {
				v.addReasons(c, c.undecidedReasons())
			}
		}
		v.addReasons(c, c.Verdict.Reasons)
	}

	switch {
	case anyUntested:
		v.Outcome = Inconclusive
	case anyUndecided && !isLastLook: // even if an arm has failed: the next look can decide more metrics
		v.Outcome = Continue
	case v.anyArmFailed():
		v.Outcome = Fail
	case anyUndecided:
		v.Outcome = Inconclusive
	default:
		v.Outcome = Pass
	}
}

// endBeforeLastLook makes an undecided verdict final, because the rounds have run out.
func (v *ArmsVerdict) endBeforeLastLook() {
	v.Reasons = append(v.Reasons, fmt.Sprintf("measuring ended after look %d of %d", v.Look, v.Looks))
	v.Outcome = Inconclusive
	if v.anyArmFailed() {
		v.Outcome = Fail // the undecided comparisons cannot undo a failure
	}
	v.endComparisons()
}

// endComparisons marks undecided comparisons as inconclusive, because no more rounds follow.
func (v *ArmsVerdict) endComparisons() {
	for i := range v.Comparisons {
		if c := &v.Comparisons[i]; c.Verdict.Outcome == Continue {
			c.Verdict.Outcome = Inconclusive
		}
	}
}

// hasFailed reports whether a comparison so far found the arm worse than the first one.
func (v *ArmsVerdict) hasFailed(arm string) bool {
	return slices.ContainsFunc(v.Comparisons, func(c Comparison) bool {
		return c.A == v.Arms[0] && c.B == arm && c.Verdict.Outcome == Fail
	})
}

func (v *ArmsVerdict) anyArmFailed() bool { return slices.ContainsFunc(v.Arms, v.hasFailed) }

// cannotJudge sets the outcome to CannotJudge, appends the reasons and returns a copy of v.
func (v *ArmsVerdict) cannotJudge(reasons ...string) ArmsVerdict {
	v.Outcome = CannotJudge
	v.Reasons = append(v.Reasons, reasons...)
	return *v
}

// addReasons appends reasons that concern the comparison c.
func (v *ArmsVerdict) addReasons(c *Comparison, reasons []string) {
	v.Reasons = append(v.Reasons, withArmNames(c.A, c.B, reasons)...)
}

// withArmNames prefixes each reason with the names of the compared arms, as in "fix against before: ...".
func withArmNames(a, b string, reasons []string) (prefixed []string) {
	for _, reason := range reasons {
		prefixed = append(prefixed, fmt.Sprintf("%s against %s: %s", b, a, reason))
	}
	return prefixed
}

// completeRounds returns the minimum number of complete pairs in any comparison. There must be at least
// two arms.
func completeRounds(arms []string, cells []ArmCell) int {
	var counts []int
	for i, a := range arms {
		for _, b := range arms[i+1:] {
			counts = append(counts, completePairs(between(cells, a, b)))
		}
	}
	return slices.Min(counts)
}

// between reduces the cells to two arms, with a as base and b as head.
func between(cells []ArmCell, a, b string) []Cell {
	var paired []Cell
	for i := range cells {
		paired = append(paired, cells[i].Between(a, b))
	}
	return paired
}
