package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/stat"
)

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

var findingTexts = []string{"undecided", "worse", "better", "alike"}

func (f Finding) String() string { return textOf(findingTexts, int(f)) }

func (f Finding) MarshalText() ([]byte, error) { return []byte(f.String()), nil }

func (f *Finding) UnmarshalText(text []byte) error { return parse(f, "finding", findingTexts, text) }

// test computes uncorrected p-values for both directions of every metric. On success c.Verdict.Outcome
// is Continue. Any other outcome means that a check decided the comparison and no metric was tested.
func (c *Comparison) test(s *Spec, cells []Cell) {
	v := &c.Verdict
	examined, decided := v.examineCells(s, cells, v.Pairs)
	if decided || v.checkEnoughRounds(examined) {
		return
	}
	values, decided := v.collectValues(s, examined)
	if decided || v.checkMachineSpeed(s, examined) {
		return
	}
	v.Outcome = Continue
	v.addSlowModes(s, examined)
	v.addShownMetrics(examined)
	for i := range values {
		c.Metrics = append(c.Metrics, s.testBothDirections(&values[i]))
	}
}

// checkEnoughRounds sets CannotJudge, and reports true, if a cell has fewer rounds than the look needs.
func (v *Verdict) checkEnoughRounds(examined []examinedCell) (decided bool) {
	for i := range examined {
		if n := len(examined[i].pairs); n < v.Pairs {
			v.cannotJudge(fmt.Sprintf("%s: has %d of the %d rounds that look %d needs",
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
	betterByFailMargin := -math.Log1p(result.FailMargin)
	betterByPassMargin := -math.Log1p(result.PassMargin)
	return ArmMetric{
		Result:     result,
		pBetterRaw: Number(stat.SignedRank(values.changes, betterByFailMargin).Less),
		PMore:      Number(stat.SignedRank(values.changes, betterByPassMargin).Greater),
	}
}

// setFindings derives the findings from the corrected p-values, and adds a reason for each difference.
func (c *Comparison) setFindings(level float64, tests int) {
	c.Verdict.addSlowModeReasons()
	for i := range c.Metrics {
		m := &c.Metrics[i]
		m.setFinding(level)
		if m.Finding == Worse || m.Finding == Better {
			c.Verdict.Reasons = append(c.Verdict.Reasons, m.differenceReason(tests))
		}
	}
}

func (m *ArmMetric) setFinding(level float64) {
	significant := func(p Number) bool { return float64(p) <= level }
	switch {
	case significant(m.Result.PWorse):
		m.Finding = Worse
		m.Result.Outcome = Fail
	case significant(m.PBetter):
		m.Finding = Better
		m.Result.Outcome = Pass
	case significant(m.Result.PLess) && significant(m.PMore):
		m.Finding = Alike
		m.Result.Outcome = Pass
	default:
		m.Finding = Undecided
		m.Result.Outcome = Inconclusive
	}
}

// differenceReason describes a metric whose finding is Worse or Better.
func (m *ArmMetric) differenceReason(tests int) string {
	text := m.Result.String()
	if m.Finding == Worse {
		text = worseWord(m.Result.Metric) + ": " + text
	}
	p := min(m.Result.PWorse, m.PBetter)
	return fmt.Sprintf("%s (certain: p=%.2g, corrected for %d tests)", text, p, tests)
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
			reasons = append(reasons, fmt.Sprintf("%s: undecided (smallest change that the gate can find %s)",
				m.Result.String(), percent3(float64(m.Result.MDE))))
		}
	}
	return reasons
}
