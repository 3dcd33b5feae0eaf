package verdict

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"felix/internal/enum"
	"felix/internal/stat"
)

// ArmsVerdict is the result of benchmarking two or more versions of a program against each other. The
// arms have names such as "before", "fix" and "reverted". Every arm is compared with every other arm.
type ArmsVerdict struct {
	Outcome     Outcome      `json:"outcome"` // Fail if any arm is worse than the first arm
	Reasons     []string     `json:"reasons"`
	Arms        []string     `json:"arms"`
	Comparisons []Comparison `json:"comparisons"` // in the order (1st, 2nd), (1st, 3rd), ..., (2nd, 3rd), ...

	// Faults holds those of each arm against the first. Wanted is as in Verdict.
	Faults Faults   `json:"faults,omitempty"`
	Wanted []string `json:"-"`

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
func (v *ArmsVerdict) ExitCode() int { return v.Inconclusive.ExitCode(v.Outcome, v.Faults) }

// JudgeArms compares the measured values of every two arms in every cell. It uses the first spec.Looks[look] rounds.
//
// The first arm is the reference: the outcome is Fail if another arm is worse than the first. A
// difference between two other arms is only reported. Otherwise the outcome is Pass once no metric of
// any comparison is Undecided.
//
// Spec.Waivers and Spec.Limits must be empty, because they apply only to gates. No cell retires.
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

// GateArms is Gate for several arms. Each arm's faults are weighed against those of the first.
func GateArms(spec Spec, arms []string, cells []ArmCell) ArmsVerdict {
	return decideArms(spec, arms, cells, true)
}

// NextArms is Next for several arms.
func NextArms(spec Spec, arms []string, cells []ArmCell) ArmsVerdict {
	return decideArms(spec, arms, cells, false)
}

func decideArms(spec Spec, arms []string, cells []ArmCell, ended bool) ArmsVerdict {
	s, v, err := newArmsVerdict(spec, arms)
	if err != nil || checkArmsInput(&s, arms, 0) != nil {
		return JudgeArms(spec, arms, cells, 0) // JudgeArms reports the invalid input
	}
	v.judgeLooks(&s, cells)
	faults := map[string]Faults{}
	for _, arm := range arms[1:] {
		paired := between(cells, arms[0], arm)
		faults[arm] = findFaults(&s, paired, v.Outcome)
		v.Wanted = append(v.Wanted, faults[arm].wanted(v.Outcome, cellNames(paired))...)
		ended = ended || faults[arm].certain()
	}
	if !ended && len(v.Wanted) > 0 {
		v.Outcome = Continue
		return v
	}
	switch v.Wanted = nil; {
	case v.Outcome == Continue && v.Look == 0:
		v = JudgeArms(spec, arms, cells, 0) // says that there are too few rounds
	case v.Outcome == Continue:
		v.endBeforeLastLook()
	}
	for _, arm := range arms[1:] {
		v.addFaults(&s, arm, between(cells, arms[0], arm), faults[arm])
	}
	return v
}

// judgeLooks is the function of that name for several arms.
func (v *ArmsVerdict) judgeLooks(s *Spec, cells []ArmCell) {
	v.Outcome = Continue
	rounds, look := completeRounds(v.Arms, cells), 0
	for ; v.Outcome == Continue && rounds >= s.Looks[look]; look++ {
		*v = JudgeArms(*s, v.Arms, cells, look)
	}
	for i, a := range v.Arms {
		for _, b := range v.Arms[i+1:] {
			if v.Outcome != Continue {
				return
			}
			early, decided := judgeBefore(s, between(cells, a, b), look)
			if decided && (early.Outcome == CannotJudge || early.Outcome == Fail && i == 0) {
				*v = BrokenArms(*s, v.Arms, withArmNames(a, b, early.Reasons)...)
				v.Outcome, v.Pairs, v.Comparisons = early.Outcome, early.Pairs, []Comparison{{A: a, B: b, Verdict: early}}
			}
		}
	}
}

// addFaults lets the faults of an arm overrule its comparison with the first arm, and the outcome.
func (v *ArmsVerdict) addFaults(s *Spec, arm string, cells []Cell, faults Faults) {
	i := slices.IndexFunc(v.Comparisons, func(c Comparison) bool { return c.A == v.Arms[0] && c.B == arm })
	if i < 0 && len(faults) == 0 {
		return
	}
	if i < 0 {
		i, v.Comparisons = len(v.Comparisons), append(v.Comparisons, Comparison{A: v.Arms[0], B: arm})
	}
	v.Comparisons[i].Verdict.addEvidence(s, cells, faults)

	outcome, reasons := faults.overrule(v.Outcome, nil)
	if outcome != v.Outcome && v.Outcome == CannotJudge { // the faults explain why
		v.Reasons = nil
	}
	v.Outcome, v.Faults = outcome, append(v.Faults, faults...)
	v.Reasons = append(withArmNames(v.Arms[0], arm, reasons), v.Reasons...)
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
	case len(s.Limits) > 0:
		return errors.New("limits are allowed only with two arms, base and head")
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
	v.setOutcome(s)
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
			if c.Verdict.Outcome == CannotJudge {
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
	var metrics, beside []*ArmMetric
	var uncorrected []float64 // two per metric: worse, then better
	for i := range v.Comparisons {
		for k := range v.Comparisons[i].Metrics {
			m := &v.Comparisons[i].Metrics[k]
			if s.isBeside(m.Result.Metric) {
				beside = append(beside, m)
				continue
			}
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
	for _, m := range beside {
		m.Result.PWorse, m.PBetter = correctBeside(m.Result.PWorseRaw, v.Tests), correctBeside(m.pBetterRaw, v.Tests)
		s.setMDE(&m.Result, v.Tests)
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
func (v *ArmsVerdict) setOutcome(s *Spec) {
	isLastLook := v.Look == v.Looks
	var anyUntested, anyUndecided bool
	for i := range v.Comparisons {
		c := &v.Comparisons[i]
		switch c.Verdict.Outcome {
		case Inconclusive: // the machine changed, or the arms were measured by different benchmark code
			anyUntested = true
		case Continue: // the metrics were tested
			c.setFindings(v.Level, v.Tests, s.Retire && !isLastLook)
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
	v.Reasons = append(v.Reasons, fmt.Sprintf("measuring ended after interim analysis %d of %d", v.Look, v.Looks))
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

// Comparison is the result for two of the arms of an ArmsVerdict. In Verdict and Metrics, base means
// arm A and head means arm B.
//
// It is built in two stages, because its p-values must be corrected for the tests of all comparisons:
// test runs before that correction, setFindings and setOutcome after it.
type Comparison struct {
	A       string      `json:"a"`
	B       string      `json:"b"`
	Verdict Verdict     `json:"verdict"`
	Metrics []ArmMetric `json:"metrics"`
}

// ArmMetric compares two arms in one metric. Result has the p-values that ask whether B is worse.
// PBetter and PMore are their mirror images, which ask whether B is better.
type ArmMetric struct {
	Result MetricResult `json:"result"`
	// PBetter is the p-value of "better by more than the fail margin". Like Result.PWorse, it is
	// corrected for all tests of the ArmsVerdict.
	PBetter    Number `json:"p_better"`
	pBetterRaw Number // PBetter before the correction
	// PMore is the uncorrected p-value of "better by less than the pass margin, or worse".
	PMore   Number  `json:"p_more"`
	Finding Finding `json:"finding"`
}

// Finding is the result of comparing two arms in one metric.
type Finding uint8

const (
	Undecided Finding = iota // neither a difference nor equivalence is statistically significant
	Worse                    // the second arm is worse than the first by more than the fail margin
	Better                   // the second arm is better than the first by more than the fail margin
	Alike                    // the arms differ by less than the pass margin
)

var findingTexts = enum.Names[Finding]{"undecided", "worse", "better", "alike"}

func (f Finding) String() string { return findingTexts.Name(f) }

func (f Finding) MarshalText() ([]byte, error) { return []byte(f.String()), nil }

func (f *Finding) UnmarshalText(text []byte) error {
	return findingTexts.SetField("finding", f, string(text))
}

// test computes uncorrected p-values for both directions of every metric. On success c.Verdict.Outcome
// is Continue. Any other outcome means that a check decided the comparison and no metric was tested.
func (c *Comparison) test(s *Spec, cells []Cell) {
	v := &c.Verdict
	examined, decided := v.examineCells(s, cells, v.Pairs, v.Pairs)
	if decided || v.checkEnoughRounds(examined) {
		return
	}
	values, decided := v.collectValues(s, examined)
	if decided || v.checkMachineSpeed(s, examined) {
		return
	}
	v.Outcome = Continue
	v.addSlowModes(s, examined)
	v.addShownMetrics(s, examined)
	for i := range values {
		c.Metrics = append(c.Metrics, s.testBothDirections(&values[i]))
	}
}

// checkEnoughRounds sets CannotJudge, and reports true, if a cell has fewer rounds than the look needs.
func (v *Verdict) checkEnoughRounds(examined []examinedCell) (decided bool) {
	for i := range examined {
		if n := len(examined[i].pairs); n < v.Pairs {
			v.cannotJudge(fmt.Sprintf("%s: has %d of the %d rounds that analysis %d needs",
				examined[i].cell.Name, n, v.Pairs, v.Look))
			decided = true
		}
	}
	return decided
}

// testBothDirections tests whether a metric got worse, and whether it got better.
func (s *Spec) testBothDirections(values *pairedValues) ArmMetric {
	result := s.testMetric(values)
	// Changes are logarithms, and an improvement is negative.
	betterByPassMargin := -math.Log1p(result.PassMargin)
	return ArmMetric{
		Result:     result,
		pBetterRaw: values.pBetter(result.FailMargin),
		PMore:      Number(stat.SignedRank(values.changes, betterByPassMargin).Greater),
	}
}

// setFindings derives the findings from the corrected p-values, and adds a reason for each difference.
// If early is set, arms are alike only if the estimate is within the fail margin; see Spec.Retire.
func (c *Comparison) setFindings(level float64, tests int, early bool) {
	c.Verdict.addSlowModeReasons()
	for i := range c.Metrics {
		m := &c.Metrics[i]
		m.setFinding(level, early)
		if m.Finding == Worse || m.Finding == Better {
			c.Verdict.Reasons = append(c.Verdict.Reasons, m.differenceReason(tests))
		}
	}
}

func (m *ArmMetric) setFinding(level float64, early bool) {
	mayStillDiffer := early && math.Abs(math.Log1p(float64(m.Result.Worse))) >= math.Log1p(m.Result.FailMargin)
	significant := func(p Number) bool { return float64(p) <= level }
	switch {
	case significant(m.Result.PWorse):
		m.Finding = Worse
		m.Result.Outcome = Fail
	case significant(m.PBetter):
		m.Finding = Better
		m.Result.Improved, m.Result.PBetter = true, m.PBetter
		m.Result.Outcome = Pass
	case significant(m.Result.PLess) && significant(m.PMore) && !mayStillDiffer:
		m.Finding = Alike
		m.Result.Outcome = Pass
	default:
		m.Finding = Undecided
		m.Result.Outcome = Inconclusive
	}
}

// differenceReason describes a metric whose finding is Worse or Better.
func (m *ArmMetric) differenceReason(tests int) string {
	word := "better"
	if m.Finding == Worse {
		word = worseWord(m.Result.Metric)
	}
	text := word + ": " + m.Result.String()
	p := min(m.Result.PWorse, m.PBetter)
	return fmt.Sprintf("%s (significant: %s, corrected for %d tests)", text, pText(p), tests)
}

// setOutcome derives the outcome from the findings and the counts of slow trials.
func (c *Comparison) setOutcome(isLastLook bool) {
	switch {
	case c.hasFinding(Worse) || c.Verdict.hasNewSlowMode():
		c.Verdict.Outcome = Fail
	case !c.hasFinding(Undecided):
		c.Verdict.Outcome = Pass
	case isLastLook:
		c.Verdict.Outcome = Inconclusive
	default:
		c.Verdict.Outcome = Continue
	}
}

func (c *Comparison) hasFinding(f Finding) bool {
	return slices.ContainsFunc(c.Metrics, func(m ArmMetric) bool { return m.Finding == f })
}

// undecidedReasons describes each metric whose finding is Undecided.
func (c *Comparison) undecidedReasons() (reasons []string) {
	for i := range c.Metrics {
		if m := &c.Metrics[i]; m.Finding == Undecided {
			reasons = append(reasons, fmt.Sprintf("%s: undecided (minimum detectable effect: %s)",
				m.Result.String(), MarginText(m.Result.Metric, float64(m.Result.MDE))))
		}
	}
	return reasons
}
