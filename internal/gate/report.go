package gate

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"felix/internal/contrast"
	"felix/internal/display"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// Result is the printable verdict of a performance gate. It is implemented by TwoArms, ManyArms and Sweep.
// Its JSON encoding is that of the embedded verdict.
type Result interface {
	// ExitCode returns the process exit code for the outcome.
	ExitCode() int
	// Headline returns a one-line summary, such as "PASS after 20 pairs".
	Headline() string
	// Why returns the outcome and the reasons for it, which name cases in full.
	Why() (verdict.Outcome, []string)
	// Evidence returns the faults of the arms.
	Evidence() verdict.Faults
	// Progress returns the number of the last look so far, that of all looks, and the pairs of the former.
	Progress() (look, looks, pairs int)
	// Screen lays out the report for a terminal.
	Screen() display.Screen
	// WriteComment writes the Markdown report without the tables, for a pull request comment.
	WriteComment(w io.Writer) error
}

// outcomeText returns the start of the headline, such as "PASS" or "FAIL: a regression". failure is
// the text after "FAIL: ".
func outcomeText(o verdict.Outcome, failure string) string {
	switch o {
	case verdict.Pass:
		return "PASS"
	case verdict.Fail:
		return "FAIL: " + failure
	case verdict.Inconclusive:
		return "INCONCLUSIVE"
	case verdict.Continue:
		return "NOT DECIDED YET"
	}
	return "CANNOT JUDGE"
}

// faultHeadline returns the outcome with the counts of faults: "FAIL: crash in 5 trials of head, 0 of base".
func faultHeadline(r Result, head, base string) string {
	outcome, _ := r.Why()
	return strings.TrimSuffix(outcomeText(outcome, ""), ": ") + ": " + r.Evidence().Summary(head, base)
}

// lookText describes when the gate decided, for example " after 20 pairs, analysis 2 of 3". If no pair
// was judged, lookText returns "".
func lookText(look, numLooks, numPairs int, pairsNoun string) string {
	if numPairs < 1 {
		return ""
	}
	text := fmt.Sprintf(" after %d %s", numPairs, pairsNoun)
	if numLooks > 1 && look > 0 {
		text += fmt.Sprintf(", analysis %d of %d", look, numLooks)
	}
	return text
}

// newScreen returns a screen with the headline and the reasons of r.
func newScreen(r Result, names CaseNames) display.Screen {
	outcome, reasons := r.Why()
	return display.Screen{
		Headline: fmt.Sprintf("%s (exit code %d)", r.Headline(), r.ExitCode()),
		Passed:   outcome == verdict.Pass,
		Reasons:  names.Shorten(reasons),
	}
}

// TwoArms is the Result of comparing base with head.
type TwoArms struct {
	*verdict.Verdict
	Sides         contrast.Sides `json:"-"` // see Experiment.Sides
	SystemsDiffer bool           `json:"-"`
}

// Headline implements Result.
func (t TwoArms) Headline() string {
	if t.Sides.Named() {
		look := lookText(t.Look, t.Looks, t.Pairs, "pairs")
		if look != "" {
			look = "," + look
		}
		return t.Standing() + look + runrecord.UnequalWarning(t.Sides.Rename(t.Unequal))
	}
	if t.Faults.InHead() {
		return faultHeadline(t, verdict.Head, verdict.Base) + runrecord.UnequalWarning(t.Unequal)
	}
	text := outcomeText(t.Outcome, "a regression") + lookText(t.Look, t.Looks, t.Pairs, "pairs")
	if n := len(t.Improvements); n > 0 {
		text += "; significantly better in " + phrase.Count(n, "metric")
	}
	return text + runrecord.UnequalWarning(t.Unequal)
}

// Why implements Result.
func (t TwoArms) Why() (verdict.Outcome, []string) { return t.Outcome, t.Reasons }

// Evidence implements Result.
func (t TwoArms) Evidence() verdict.Faults { return t.Faults }

// Progress implements Result.
func (t TwoArms) Progress() (look, looks, pairs int) { return t.Look, t.Looks, t.Pairs }

// Screen has the metrics that decide the outcome in its table. The tests, and the metrics that are only shown, are details.
func (t TwoArms) Screen() display.Screen {
	names := NamesOf(t.Verdict)
	s := newScreen(t, names)
	s.Reasons = names.Shorten(slices.DeleteFunc(slices.Clone(t.Reasons), t.tellsOfKeptLimit))
	s.Table.Header = estimateHeader("result")
	resultOf, failLabel, passLabel := resultText, "fails if", "passes if"
	if t.Sides.Named() {
		s.Chart = t.sidesChart(names)
	}
	if t.SystemsDiffer {
		resultOf, failLabel, passLabel = serverResultText, "worse if", "not worse"
		s.Reasons = names.Shorten(slices.DeleteFunc(slices.Clone(t.Reasons), func(reason string) bool {
			return t.tellsOfKeptLimit(reason) || t.tellsOfWorseMetric(reason)
		}))
	}
	tests := display.Table{
		Title:  fmt.Sprintf("tests: p_worse is corrected for %d tests (Holm); level of each analysis %.3g", t.Tests, t.Level),
		Header: testHeader("p_less"),
	}
	for i := range t.Metrics {
		m := &t.Metrics[i]
		s.Table.Rows = append(s.Table.Rows, estimateRow(names.Of(m.Cell), m, resultOf(m)))
		tests.Rows = append(tests.Rows, testRow(names.Of(m.Cell), m, m.PLess))
	}
	shown := display.Table{Title: "shown, but not judged", Header: estimateHeader("sd")}
	for i := range t.Shown {
		m := &t.Shown[i]
		shown.Rows = append(shown.Rows, estimateRow(names.Of(m.Cell), m, percentText(m.SD)))
	}
	s.Details = []display.Table{tests, shown}
	s.Remarks = slices.Concat(seenRemarks("", t.Verdict, names), coveredRemarks(t.Verdict), marginRemarks(t.Metrics, failLabel, passLabel),
		keptLimits(t.Limits), retiredRemarks(t.Retired, names), remarks(t.Verdict, names), names.Remarks())
	for i := range t.Limits {
		s.Remarks = append(s.Remarks, display.Remark{Label: "limit", Text: t.Limits[i].String(), Detail: true})
	}
	return t.Sides.RenameScreen(s)
}

// tellsOfWorseMetric reports whether the reason only repeats a failed row of the table.
func (t TwoArms) tellsOfWorseMetric(reason string) bool {
	return slices.ContainsFunc(t.Metrics, func(m verdict.MetricResult) bool {
		return m.Outcome == verdict.Fail && strings.Contains(reason, m.String())
	})
}

// tellsOfKeptLimit reports whether the reason is one that keptLimits sums up.
func (t TwoArms) tellsOfKeptLimit(reason string) bool {
	return slices.ContainsFunc(t.Limits, func(l verdict.LimitResult) bool {
		return l.Outcome == verdict.Pass && strings.HasSuffix(reason, l.String())
	})
}

// WriteComment writes the outcome, its reasons and a chart.
func (t TwoArms) WriteComment(w io.Writer) error {
	names := NamesOf(t.Verdict)
	chart := textChart(t.Verdict, names)
	if t.Sides.Named() && chart != "" {
		chart = strings.Join(t.sidesChart(names), "\n") + "\n"
	}
	return markdownSummary(w, t.Headline(), t.Sides.RenameAll(names.Shorten(slices.Concat(t.Reasons, t.Seen))), chart)
}

// ManyArms is the Result of comparing each of three or more arms with every other. The first arm is
// the reference: the gate fails if another arm is worse than it.
type ManyArms struct{ *verdict.ArmsVerdict }

// Headline implements Result.
func (a ManyArms) Headline() string {
	reference := "the first"
	if len(a.Arms) > 0 {
		reference = a.Arms[0]
	}
	if a.Faults.InHead() {
		return faultHeadline(a, "other arms", reference) + runrecord.UnequalWarning(a.Unequal)
	}
	outcome := outcomeText(a.Outcome, "an arm is worse than "+reference)
	look := lookText(a.Look, a.Looks, a.Pairs, "rounds of "+strings.Join(a.Arms, ", "))
	return outcome + look + runrecord.UnequalWarning(a.Unequal)
}

// Why implements Result.
func (a ManyArms) Why() (verdict.Outcome, []string) { return a.Outcome, a.Reasons }

// Evidence implements Result.
func (a ManyArms) Evidence() verdict.Faults { return a.Faults }

// Progress implements Result.
func (a ManyArms) Progress() (look, looks, pairs int) { return a.Look, a.Looks, a.Pairs }

// Screen has one row per comparison and metric. The first arm of a comparison has the role of base, and the second of head.
func (a ManyArms) Screen() display.Screen {
	var verdicts []*verdict.Verdict
	for i := range a.Comparisons {
		verdicts = append(verdicts, &a.Comparisons[i].Verdict)
	}
	names := NamesOf(verdicts...)
	s := newScreen(a, names)
	s.Table.Header = estimateHeader("finding")
	s.Table.Header[1] = "first -> second"
	tests := display.Table{
		Title: fmt.Sprintf("tests: p_worse and p_better are corrected for %d tests (Holm); level of each analysis %.3g",
			a.Tests, a.Level),
		Header: testHeader("p_better"),
	}
	var metrics []verdict.MetricResult
	var seen, footnotes []display.Remark
	for i := range a.Comparisons {
		c := &a.Comparisons[i]
		arms := c.A + " -> " + c.B + ": "
		for k := range c.Metrics {
			m := &c.Metrics[k]
			name := arms + names.Of(m.Result.Cell)
			metrics = append(metrics, m.Result)
			s.Table.Rows = append(s.Table.Rows, estimateRow(name, &m.Result, m.Finding.String()))
			tests.Rows = append(tests.Rows, testRow(name, &m.Result, m.PBetter))
		}
		seen = append(seen, seenRemarks(arms, &c.Verdict, names)...)
		for _, r := range remarks(&c.Verdict, names) {
			r.Text = arms + r.Text
			footnotes = append(footnotes, r)
		}
	}
	s.Details = []display.Table{tests}
	s.Remarks = slices.Concat(seen, marginRemarks(metrics, "worse if", "alike if"), footnotes, names.Remarks())
	return s
}

// WriteComment writes only the outcome and its reasons.
func (a ManyArms) WriteComment(w io.Writer) error {
	return markdownSummary(w, a.Headline(), a.Screen().Reasons, "")
}
