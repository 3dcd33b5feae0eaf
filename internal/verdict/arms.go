package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/stat"
)

// ArmsVerdict is the result of comparing several arms (versions of a program), each with each.
type ArmsVerdict struct {
	Outcome     Outcome      `json:"outcome"` // fail: an arm is worse than the first one
	Reasons     []string     `json:"reasons"`
	Arms        []string     `json:"arms"`
	Comparisons []Comparison `json:"comparisons"` // in the order (1st, 2nd), (1st, 3rd), … (2nd, 3rd) …

	// Except for Tests, these have the same meaning as in Verdict.
	Look         int            `json:"look"`
	Looks        int            `json:"looks"`
	Pairs        int            `json:"pairs"`
	Tests        int            `json:"tests"` // metrics x cells x comparisons x 2 directions
	Level        float64        `json:"level"`
	Inconclusive OnInconclusive `json:"on_inconclusive"`
	Unequal      string         `json:"unequal,omitempty"`
}

// ExitCode returns the exit code of the outcome. For an inconclusive one, OnInconclusive decides.
func (v *ArmsVerdict) ExitCode() int { return v.Inconclusive.ExitCode(v.Outcome) }

// Comparison compares two of the arms. In its fields, base means A and head means B.
type Comparison struct {
	A       string      `json:"a"`
	B       string      `json:"b"`
	Verdict Verdict     `json:"verdict"` // of B against A
	Metrics []ArmMetric `json:"metrics"`
}

// ArmMetric compares two arms in one metric. Result.PWorse and PBetter are corrected for all tests of the ArmsVerdict.
type ArmMetric struct {
	Result     MetricResult `json:"result"`
	PBetter    Number       `json:"p_better"` // p-value of "better by more than the fail margin"
	pBetterRaw Number       // before the correction
	PMore      Number       `json:"p_more"` // p-value of "less than the pass margin better", uncorrected
	Finding    Finding      `json:"finding"`
}

// Finding is the result of comparing two arms in one metric.
type Finding uint8

const (
	Undecided Finding = iota // neither a difference nor equality is certain
	Worse                    // the second arm is worse than the first by more than the fail margin
	Better                   // the second arm is better than the first by more than the fail margin
	Alike                    // the arms differ by less than the pass margin
)

var findingTexts = []string{"undecided", "worse", "better", "alike"}

func (f Finding) String() string { return textOf(findingTexts, int(f)) }

func (f Finding) MarshalText() ([]byte, error) { return []byte(f.String()), nil }

func (f *Finding) UnmarshalText(text []byte) error { return parse(f, "finding", findingTexts, text) }

// JudgeArms compares every two of the arms at one look: after Spec.Looks[look] rounds. In a round, each arm has one trial.
//
// The first arm is the reference: the outcome is fail if another arm is worse than the first. A difference between two
// other arms is only reported. The outcome is pass if every metric of every two arms has a certain finding: worse,
// better or alike.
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

// endComparisons makes undecided comparisons inconclusive if the outcome is final, because nothing more will be measured.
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
		return JudgeArms(spec, arms, cells, 0) // says what is wrong
	}
	pairs := -1 // the fewest that any two arms have
	for i, a := range arms {
		for _, b := range arms[i+1:] {
			if n := completePairs(between(cells, a, b)); pairs < 0 || n < pairs {
				pairs = n
			}
		}
	}
	v := ArmsVerdict{Outcome: Continue}
	for look, n := range resolved.Looks {
		if look > 0 && n > pairs {
			v.Reasons = append(v.Reasons, fmt.Sprintf("measuring ended after look %d of %d", v.Look, v.Looks))
			v.Outcome = Inconclusive
			if slices.ContainsFunc(arms, v.hasFailed) {
				v.Outcome = Fail // the other comparisons are not decided, but cannot change that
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

// EarlyArms reports whether two of the arms cannot be compared, even with more rounds, and returns that verdict.
func EarlyArms(spec Spec, arms []string, cells []ArmCell) (v ArmsVerdict, decided bool) {
	for i, b := range arms {
		for _, a := range arms[:i] {
			if two, decided := Early(spec, between(cells, a, b)); decided && two.Outcome == CannotJudge {
				return BrokenArms(spec, arms, against(a, b, two.Reasons)...), true
			}
		}
	}
	return v, false
}

// against begins each reason with the names of the compared arms.
func against(a, b string, reasons []string) (named []string) {
	for _, reason := range reasons {
		named = append(named, fmt.Sprintf("%s against %s: %s", b, a, reason))
	}
	return named
}

// BrokenArms returns the verdict CannotJudge, with the reasons, for input that cannot be compared.
func BrokenArms(spec Spec, arms []string, reasons ...string) ArmsVerdict {
	_, v, _ := newArmsVerdict(spec, arms) // an error is in v.Reasons
	return v.cannotJudge(reasons...)
}

// newArmsVerdict is newVerdict for several arms.
func newArmsVerdict(spec Spec, arms []string) (Spec, ArmsVerdict, error) {
	spec, two, err := newVerdict(spec)
	return spec, ArmsVerdict{
		Arms: arms, Looks: two.Looks, Level: two.Level, Inconclusive: two.Inconclusive, Reasons: two.Reasons,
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

// between returns the pairs of arm a, as base, and arm b, as head.
func between(cells []ArmCell, a, b string) []Cell {
	var two []Cell
	for i := range cells {
		two = append(two, cells[i].Between(a, b))
	}
	return two
}

// compareAll compares every two arms and tests their metrics. If a comparison cannot be judged, it adds the reasons.
func (v *ArmsVerdict) compareAll(s *Spec, cells []ArmCell) {
	for i, a := range v.Arms {
		for _, b := range v.Arms[i+1:] {
			c := Comparison{A: a, B: b}
			_, c.Verdict, _ = newVerdict(*s)
			c.Verdict.Look, c.Verdict.Pairs = v.Look, v.Pairs
			c.test(s, between(cells, a, b))
			// If a has failed before it was tested, its trials are invalid. Then the outcome is fail in any case.
			if c.Verdict.Outcome == CannotJudge && !v.hasFailed(a) {
				v.cannotJudge(against(a, b, c.Verdict.Reasons)...)
			}
			v.Comparisons = append(v.Comparisons, c)
		}
	}
}

// test tests both directions of every metric. The outcome is then Continue. With any other outcome, nothing was tested.
func (c *Comparison) test(s *Spec, cells []Cell) {
	v := &c.Verdict
	examined, decided := v.examineCells(s, cells, v.Pairs)
	if decided {
		return
	}
	for i := range examined {
		if n := len(examined[i].pairs); n < v.Pairs {
			v.cannotJudge(fmt.Sprintf("%s: has %d of the %d rounds that look %d needs", examined[i].cell.Name, n, v.Pairs, v.Look))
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
	if v.testSentinels(s, examined) { // fixed probes, which show whether the machine changed
		return
	}
	v.addModesAndShown(s, examined)
	for i := range values {
		x := &values[i]
		m := ArmMetric{Result: s.testMetric(x)}
		// A change below 0 is an improvement, so the margins are negative here.
		m.pBetterRaw = Number(stat.SignedRank(x.changes, -math.Log1p(m.Result.FailMargin)).Less)
		m.PMore = Number(stat.SignedRank(x.changes, -math.Log1p(m.Result.PassMargin)).Greater)
		c.Metrics = append(c.Metrics, m)
	}
}

// correctPValues corrects the p-values for the number of tests. It returns an error if there are so many that no metric
// could ever fail.
func (v *ArmsVerdict) correctPValues(s *Spec) error {
	var raw []float64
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

// setOutcome sets the findings, the outcome of each comparison and that of all together, with the reasons.
func (v *ArmsVerdict) setOutcome() {
	last := v.Look == v.Looks
	undecided, failed, untested := false, false, false
	for i := range v.Comparisons {
		c := &v.Comparisons[i]
		switch c.Verdict.Outcome {
		case CannotJudge: // the trials of A are invalid, so A has failed already
			continue
		case Inconclusive: // the machine changed, or different benches measured the arms
			untested = true
		case Continue: // the metrics were tested
			c.setFindings(v.Level, v.Tests, last)
			for k := range c.Metrics {
				m := &c.Metrics[k]
				undecided = undecided || m.Finding == Undecided
				if last && m.Finding == Undecided {
					v.Reasons = append(v.Reasons, fmt.Sprintf("%s against %s: %s: undecided (smallest change that the gate can find %s)",
						c.B, c.A, m.Result.String(), percent3(float64(m.Result.MDE))))
				}
			}
		}
		failed = failed || c.A == v.Arms[0] && c.Verdict.Outcome == Fail
		v.Reasons = append(v.Reasons, against(c.A, c.B, c.Verdict.Reasons)...)
	}
	switch {
	case untested:
		v.Outcome = Inconclusive
	case undecided && !last: // even if an arm has failed: it will still fail at the next look, with more metrics decided
		v.Outcome = Continue
	case failed:
		v.Outcome = Fail
	case undecided:
		v.Outcome = Inconclusive
	default:
		v.Outcome = Pass
	}
}

// setFindings derives the findings from the p-values, and the outcome from the findings and the slow modes.
func (c *Comparison) setFindings(level float64, tests int, last bool) {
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
	case undecided && last:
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
