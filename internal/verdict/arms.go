package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/stat"
)

// ArmsVerdict is the result of benchmarking two or more arms (versions of a program) against each other, such as "before",
// "fix" and "reverted". Every arm is compared with every other arm.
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

// ExitCode returns the process exit code for v.Outcome. For an inconclusive outcome, v.Inconclusive chooses the code.
func (v *ArmsVerdict) ExitCode() int { return v.Inconclusive.ExitCode(v.Outcome) }

// Comparison is the result for two of the arms. In Verdict and Metrics, base means arm A and head means arm B.
type Comparison struct {
	A       string      `json:"a"`
	B       string      `json:"b"`
	Verdict Verdict     `json:"verdict"`
	Metrics []ArmMetric `json:"metrics"`
}

// ArmMetric compares two arms in one metric. Result.PWorse and PBetter are corrected for all tests of the ArmsVerdict.
type ArmMetric struct {
	Result     MetricResult `json:"result"`
	PBetter    Number       `json:"p_better"` // p-value of "better by more than the fail margin"
	pBetterRaw Number       // PBetter before the correction
	PMore      Number       `json:"p_more"` // p-value of "better by less than the pass margin, or worse", uncorrected
	Finding    Finding      `json:"finding"`
}

// Finding is the result of comparing two arms in one metric.
type Finding uint8

const (
	Undecided Finding = iota // neither a difference nor equivalence is statistically significant
	Worse                    // the second arm is worse than the first by more than the fail margin
	Better                   // the second arm is better than the first by more than the fail margin
	Alike                    // the arms differ by less than the pass margin
)

var findingTexts = []string{"undecided", "worse", "better", "alike"}

func (f Finding) String() string { return textOf(findingTexts, int(f)) }

func (f Finding) MarshalText() ([]byte, error) { return []byte(f.String()), nil }

func (f *Finding) UnmarshalText(text []byte) error { return parse(f, "finding", findingTexts, text) }

// JudgeArms compares all arms pairwise in every cell (benchmark case). It evaluates one look, a planned decision point: it
// uses the first spec.Looks[look] rounds, where a round is one trial of each arm.
//
// The first arm is the reference: the outcome is Fail if another arm is worse than the first. A difference between two
// other arms is only reported. Otherwise the outcome is Pass once no metric of any comparison is Undecided.
//
// Spec.Waivers must be empty, because waivers apply only to gates.
func JudgeArms(spec Spec, arms []string, cells []ArmCell, look int) ArmsVerdict {
	spec, v, err := newArmsVerdict(spec, arms)
	switch {
	case err != nil:
		return v
	case len(arms) < 2:
		return v.cannotJudge(fmt.Sprintf("%d arms: want two or more", len(arms)))
	case len(spec.Waivers) > 0:
		return v.cannotJudge("waivers are allowed only with two arms, base and head")
	case look < 0:
		return v.cannotJudge(fmt.Sprintf("look %d: want 0 or more", look))
	}
	for i, arm := range arms {
		if arm == "" || slices.Contains(arms[:i], arm) {
			return v.cannotJudge(fmt.Sprintf("arms %q: two have the same name", arms))
		}
	}
	look = min(look, len(spec.Looks)-1)
	v.Look, v.Pairs = look+1, spec.Looks[look]
	v.compareAll(&spec, cells)
	if len(v.Reasons) == 0 { // every comparison can be judged
		if err := v.correctPValues(&spec); err != nil {
			v.cannotJudge(err.Error())
		} else {
			v.setOutcome()
		}
	}
	v.endComparisons()
	return v
}

// endComparisons marks undecided comparisons as inconclusive once the overall outcome is final, because no more rounds
// follow.
func (v *ArmsVerdict) endComparisons() {
	if v.Outcome == Continue {
		return
	}
	for i := range v.Comparisons {
		if c := &v.Comparisons[i].Verdict; c.Outcome == Continue {
			c.Outcome = Inconclusive
		}
	}
}

// GateArms judges every look that has enough pairs, in order, as Gate does for two arms.
func GateArms(spec Spec, arms []string, cells []ArmCell) ArmsVerdict {
	resolved, _, err := newVerdict(spec)
	if err != nil || len(arms) < 2 {
		return JudgeArms(spec, arms, cells, 0) // JudgeArms reports the invalid input
	}
	minPairs := -1 // minimum over all comparisons
	for i, a := range arms {
		for _, b := range arms[i+1:] {
			if n := completePairs(between(cells, a, b)); minPairs < 0 || n < minPairs {
				minPairs = n
			}
		}
	}
	v := ArmsVerdict{Outcome: Continue}
	for look, n := range resolved.Looks {
		if look > 0 && n > minPairs {
			v.Reasons = append(v.Reasons, fmt.Sprintf("measuring ended after look %d of %d", v.Look, v.Looks))
			v.Outcome = Inconclusive
			if slices.ContainsFunc(arms, v.hasFailed) {
				v.Outcome = Fail // the undecided comparisons cannot undo a failure
			}
			v.endComparisons()
			return v
		}
		if v = JudgeArms(spec, arms, cells, look); v.Outcome != Continue {
			return v
		}
	}
	return v
}

// EarlyArms reports whether some comparison cannot be judged however many rounds follow. If so, v gives the reasons.
func EarlyArms(spec Spec, arms []string, cells []ArmCell) (v ArmsVerdict, decided bool) {
	for i, b := range arms {
		for _, a := range arms[:i] {
			if early, decided := Early(spec, between(cells, a, b)); decided && early.Outcome == CannotJudge {
				return BrokenArms(spec, arms, withArmNames(a, b, early.Reasons)...), true
			}
		}
	}
	return v, false
}

// withArmNames prefixes each reason with the names of the compared arms, as in "fix against before: ...".
func withArmNames(a, b string, reasons []string) (prefixed []string) {
	for _, reason := range reasons {
		prefixed = append(prefixed, fmt.Sprintf("%s against %s: %s", b, a, reason))
	}
	return prefixed
}

// BrokenArms returns the verdict CannotJudge, with the reasons, for input that cannot be compared.
func BrokenArms(spec Spec, arms []string, reasons ...string) ArmsVerdict {
	_, v, _ := newArmsVerdict(spec, arms) // an error is in v.Reasons
	return v.cannotJudge(reasons...)
}

// newArmsVerdict is newVerdict for several arms.
func newArmsVerdict(spec Spec, arms []string) (Spec, ArmsVerdict, error) {
	spec, initial, err := newVerdict(spec)
	return spec, ArmsVerdict{
		Arms: arms, Looks: initial.Looks, Level: initial.Level, Inconclusive: initial.Inconclusive, Reasons: initial.Reasons,
	}, err
}

func (v *ArmsVerdict) cannotJudge(reasons ...string) ArmsVerdict {
	v.Outcome = CannotJudge
	v.Reasons = append(v.Reasons, reasons...)
	return *v
}

// hasFailed reports whether a comparison so far found the arm worse than the first one.
func (v *ArmsVerdict) hasFailed(arm string) bool {
	return slices.ContainsFunc(v.Comparisons, func(c Comparison) bool {
		return c.A == v.Arms[0] && c.B == arm && c.Verdict.Outcome == Fail
	})
}

// between reduces the cells to two arms, with a as base and b as head.
func between(cells []ArmCell, a, b string) []Cell {
	var paired []Cell
	for i := range cells {
		paired = append(paired, cells[i].Between(a, b))
	}
	return paired
}

// compareAll tests the metrics of every two arms. If a comparison cannot be judged, it adds the reasons to v.
func (v *ArmsVerdict) compareAll(s *Spec, cells []ArmCell) {
	for i, a := range v.Arms {
		for _, b := range v.Arms[i+1:] {
			c := Comparison{A: a, B: b}
			_, c.Verdict, _ = newVerdict(*s)
			c.Verdict.Look, c.Verdict.Pairs = v.Look, v.Pairs
			c.test(s, between(cells, a, b))
			// Before the p-values are evaluated, arm a can only have failed through invalid trials. Those trials also spoil
			// this comparison, but must not turn the failure into CannotJudge.
			if c.Verdict.Outcome == CannotJudge && !v.hasFailed(a) {
				v.cannotJudge(withArmNames(a, b, c.Verdict.Reasons)...)
			}
			v.Comparisons = append(v.Comparisons, c)
		}
	}
}

// test computes uncorrected p-values for both directions of every metric. On success c.Verdict.Outcome is Continue. Any
// other outcome means that an earlier check decided the comparison and no metric was tested.
func (c *Comparison) test(s *Spec, cells []Cell) {
	v := &c.Verdict
	examined, decided := v.examineCells(s, cells, v.Pairs)
	if decided {
		return
	}
	for i := range examined {
		if n := len(examined[i].pairs); n < v.Pairs {
			v.cannotJudge(fmt.Sprintf("%s: has %d of the %d rounds that look %d needs",
				examined[i].cell.Name, n, v.Pairs, v.Look))
			decided = true
		}
	}
	if decided {
		return
	}
	values, notes, errs := s.gatedValues(examined)
	v.Notes = append(v.Notes, notes...)
	if len(errs) > 0 {
		v.cannotJudge(errs...)
		return
	}
	v.Outcome = Continue
	if v.testSentinels(s, examined) { // the speed of the machine changed, or is unknown
		return
	}
	v.addModesAndShown(s, examined)
	for i := range values {
		metricValues := &values[i]
		m := ArmMetric{Result: s.testMetric(metricValues)}
		// A change below 0 is an improvement, so the margins are negative here.
		m.pBetterRaw = Number(stat.SignedRank(metricValues.changes, -math.Log1p(m.Result.FailMargin)).Less)
		m.PMore = Number(stat.SignedRank(metricValues.changes, -math.Log1p(m.Result.PassMargin)).Greater)
		c.Metrics = append(c.Metrics, m)
	}
}

// correctPValues applies Holm's correction across all comparisons. It returns an error if there are so many tests that no
// metric could ever fail.
func (v *ArmsVerdict) correctPValues(s *Spec) error {
	var raw []float64 // two per metric: worse, then better
	var metrics []*ArmMetric
	for i := range v.Comparisons {
		for k := range v.Comparisons[i].Metrics {
			m := &v.Comparisons[i].Metrics[k]
			metrics = append(metrics, m)
			raw = append(raw, float64(m.Result.PWorseRaw), float64(m.pBetterRaw))
		}
	}
	v.Tests = len(raw)
	if v.Tests == 0 {
		return nil // no comparison was tested
	}
	if err := s.CheckFeasible(v.Tests); err != nil {
		return err
	}
	corrected := stat.Holm(raw)
	for i, m := range metrics {
		m.Result.PWorse, m.PBetter = Number(corrected[2*i]), Number(corrected[2*i+1])
		s.setMDE(&m.Result, v.Tests)
	}
	return nil
}

// setOutcome sets the findings, the outcome of each comparison and the overall outcome, with the reasons.
func (v *ArmsVerdict) setOutcome() {
	isLastLook := v.Look == v.Looks
	undecided, failed, untested := false, false, false
	for i := range v.Comparisons {
		c := &v.Comparisons[i]
		switch c.Verdict.Outcome {
		case CannotJudge: // the trials of A are invalid, so A has failed already
			continue
		case Inconclusive: // the machine changed, or the arms were measured by different benchmark code
			untested = true
		case Continue: // the metrics were tested
			c.setFindings(v.Level, v.Tests, isLastLook)
			for k := range c.Metrics {
				m := &c.Metrics[k]
				undecided = undecided || m.Finding == Undecided
				if isLastLook && m.Finding == Undecided {
					v.Reasons = append(v.Reasons, fmt.Sprintf(
						"%s against %s: %s: undecided (smallest change that the gate can find %s)",
						c.B, c.A, m.Result.String(), percent3(float64(m.Result.MDE))))
				}
			}
		}
		if c.A == v.Arms[0] && c.Verdict.Outcome == Fail {
			failed = true
		}
		v.Reasons = append(v.Reasons, withArmNames(c.A, c.B, c.Verdict.Reasons)...)
	}
	switch {
	case untested:
		v.Outcome = Inconclusive
	case undecided && !isLastLook: // even if an arm has failed: the next look can decide more metrics
		v.Outcome = Continue
	case failed:
		v.Outcome = Fail
	case undecided:
		v.Outcome = Inconclusive
	default:
		v.Outcome = Pass
	}
}

// setFindings derives the findings from the p-values, and the outcome from the findings and the counts of slow trials.
func (c *Comparison) setFindings(level float64, tests int, isLastLook bool) {
	worse, undecided := false, false
	for i := range c.Verdict.Modes {
		if r := &c.Verdict.Modes[i]; r.Regression {
			worse = true
			c.Verdict.Reasons = append(c.Verdict.Reasons, "a new slow mode: "+r.String())
		}
	}
	for i := range c.Metrics {
		m := &c.Metrics[i]
		m.setFinding(level)
		text := m.Result.String()
		switch m.Finding {
		case Undecided:
			undecided = true
			continue
		case Alike:
			continue
		case Worse:
			worse = true
			text = worseWord(m.Result.Metric) + ": " + text
		}
		c.Verdict.Reasons = append(c.Verdict.Reasons, fmt.Sprintf("%s (certain: p=%.2g, corrected for %d tests)",
			text, min(m.Result.PWorse, m.PBetter), tests))
	}
	switch {
	case worse:
		c.Verdict.Outcome = Fail
	case undecided && isLastLook:
		c.Verdict.Outcome = Inconclusive
	case undecided:
		c.Verdict.Outcome = Continue
	default:
		c.Verdict.Outcome = Pass
	}
}

func (m *ArmMetric) setFinding(level float64) {
	r := &m.Result
	switch {
	case float64(r.PWorse) <= level:
		m.Finding, r.Outcome = Worse, Fail
	case float64(m.PBetter) <= level:
		m.Finding, r.Outcome = Better, Pass
	case float64(r.PLess) <= level && float64(m.PMore) <= level:
		m.Finding, r.Outcome = Alike, Pass
	default:
		m.Finding, r.Outcome = Undecided, Inconclusive
	}
}
