package verdicts

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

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
func faultHeadline(r gate.Result, head, base string) string {
	outcome, _ := r.Why()
	return strings.TrimSuffix(outcomeText(outcome, ""), ": ") + ": " + faultSummary(r.Evidence(), head, base)
}

// afterText says how much the gate has measured, for example " after 20 pairs". If the cases differ, that is the most.
func afterText(pairs int, cases []verdict.CaseDrops, noun string) string {
	switch {
	case pairs < 1:
		return ""
	case slices.ContainsFunc(cases, func(c verdict.CaseDrops) bool { return c.Pairs != pairs }):
		return " after up to " + phrase.Count(pairs, noun)
	}
	return " after " + phrase.Count(pairs, noun)
}

// twoArmsReport has the outcome, its reasons and a chart in its comment.
func twoArmsReport(t gate.TwoArms) Report {
	headline, names := twoArmsHeadline(t, afterText(t.Pairs, t.Dropped, "pair")), NamesOf(t.Verdict)
	s := twoArmsScreen(t, headline)
	chart := textChart(briefOf(t).metrics(), t.FailMargin, names)
	if len(s.Chart) > 0 {
		chart = strings.Join(s.Chart, "\n") + "\n"
	}
	return Report{Headline: headline, Screen: s, chart: chart}
}

// faultsLead reports whether the headline is about faults. Those that do not blame head are not why a gate has failed.
func faultsLead(r gate.Result) bool {
	outcome, _ := r.Why()
	return r.Evidence().BlameHead() || r.Evidence().InHead() && outcome != verdict.Fail
}

func twoArmsHeadline(t gate.TwoArms, after string) string {
	warning := runrecord.UnequalWarning(t.Unequal)
	if t.Sides.Named() {
		if after != "" {
			after = "," + after
		}
		return Standing(t) + after + warning
	}
	if faultsLead(t) {
		return faultHeadline(t, pairing.Head, pairing.Base) + warning
	}
	failure := phrase.Either(t.FailsOnlyLimits(), "a broken limit", "a regression")
	text := outcomeText(t.Outcome, failure) + after + unjudgedCosts(t.Outcome, t.Verdict)
	if n := len(slices.DeleteFunc(t.Figures(), func(m verdict.MetricResult) bool { return !m.Improved })); n > 0 {
		text += "; better by more than the margin in " + phrase.Count(n, "metric")
	}
	return text + warning
}

// twoArmsScreen has the metrics that decide the outcome in its table. The tests, and the metrics that are only shown, are details.
func twoArmsScreen(t gate.TwoArms, headline string) display.Screen {
	names := NamesOf(t.Verdict)
	words := names.Wording(t.Sides)
	b := briefOf(t)
	s := newScreen(t, headline, append(words.All(t.Unvaried), b.sentences(words)...))
	s.Findings = b.findings(words)
	s.Table.Header = estimateHeader(words, "result")
	resultOf, failLabel, passLabel := resultText, "fails if", "passes if"
	if t.Sides.Named() {
		s.Chart = sidesChart(t, b.metrics(), names)
	}
	if t.SystemsDiffer {
		resultOf, failLabel, passLabel = serverResultText, "worse if", "not worse"
	}
	tests := display.Table{
		Title:  fmt.Sprintf("tests: p_worse is corrected for %d tests (Holm), which share the level %.3g", t.Tests, t.Level),
		Header: testHeader("p_less"),
	}
	for _, m := range failuresFirst(t.Metrics) {
		row := estimateRow(names.Of(m.Case), m, resultOf(m))
		row.Detail = !b.shows(m)
		s.Table.Rows = append(s.Table.Rows, row)
		tests.Rows = append(tests.Rows, testRow(names.Of(m.Case), m, m.PLess))
	}
	shown := display.Table{Title: "shown, but not judged", Header: estimateHeader(words, "sd")}
	for i := range t.Shown {
		m := &t.Shown[i]
		shown.Rows = append(shown.Rows, estimateRow(names.Of(m.Case), m, percentText(m.SD)))
	}
	s.Details = []display.Table{scoutTable(t.Verdict, words), tests, shown}
	s.Closing = waiverRemarks(t.Proposed)
	s.Remarks = slices.Concat(
		seenRemarks("", t.Verdict, words),
		restRemarks(t.Rest, t.ResumeCommand),
		Scope(t),
		detailsUnless(t.SystemsDiffer, marginRemarks(t.Metrics, failLabel, passLabel)),
		detailsUnless(t.Outcome != verdict.Fail, keptLimits(t.Limits)),
		remarks(t.Verdict, words), b.furtherRemarks(words), names.Remarks())
	for i := range t.Limits {
		s.Remarks = append(s.Remarks, display.Remark{Label: "limit", Text: verdict.Wording{Sides: t.Sides}.Of(t.Limits[i].Reason(verdict.CodeRemark, "")), Detail: true})
	}
	return s
}

// manyArmsReport has no chart in its comment.
func manyArmsReport(a gate.ManyArms) Report {
	headline := manyArmsHeadline(a)
	s := manyArmsScreen(a, headline)
	return Report{Headline: headline, Screen: s}
}

func manyArmsHeadline(a gate.ManyArms) string {
	reference := "the first"
	if len(a.Arms) > 0 {
		reference = a.Arms[0]
	}
	if faultsLead(a) {
		return faultHeadline(a, "other arms", reference) + runrecord.UnequalWarning(a.Unequal)
	}
	outcome := outcomeText(a.Outcome, "an arm is worse than "+reference)
	if a.Pairs > 0 {
		outcome += afterText(a.Pairs, a.Comparisons[0].Verdict.Dropped, "round") + " of " + strings.Join(a.Arms, ", ")
	}
	var all []*verdict.Verdict
	for i := range a.Comparisons {
		all = append(all, &a.Comparisons[i].Verdict)
	}
	return outcome + unjudgedCosts(a.Outcome, all...) + runrecord.UnequalWarning(a.Unequal)
}

// manyArmsScreen has one row per comparison and metric. The first arm of a comparison has the role of base, and the second of head.
func manyArmsScreen(a gate.ManyArms, headline string) display.Screen {
	var verdicts []*verdict.Verdict
	for i := range a.Comparisons {
		verdicts = append(verdicts, &a.Comparisons[i].Verdict)
	}
	names := NamesOf(verdicts...)
	words := names.Wording(contrast.Sides{})
	var differing []verdict.Reason
	for i := range a.Comparisons {
		c := &a.Comparisons[i]
		for _, r := range c.Verdict.Unvaried {
			r.Arms = contrast.Sides{Base: c.A, Head: c.B}
			differing = append(differing, r)
		}
	}
	s := newScreen(a, headline, words.All(append(differing, a.Reasons...)))
	s.Table.Header = estimateHeader(words, "result")
	s.Table.Header[1] = "first -> second"
	tests := display.Table{
		Title: fmt.Sprintf("tests: p_worse and p_better are corrected for %d tests, which share the level %.3g",
			a.Tests, a.Level),
		Header: testHeader("p_better"),
	}
	var metrics []verdict.MetricResult
	var seen, footnotes []display.Remark
	for i := range a.Comparisons {
		c := &a.Comparisons[i]
		arms := c.A + " -> " + c.B + ": "
		metrics = append(metrics, c.Verdict.Metrics...)
		for _, m := range c.Verdict.Metrics {
			name, result := arms+names.Of(m.Case), m.BeyondMargin()
			if m.Outcome == verdict.Pass && !m.Improved { // between arms, a pass bounds the change in both directions
				result = contrast.Same
			}
			s.Table.Rows = append(s.Table.Rows, estimateRow(name, &m, string(result)))
			tests.Rows = append(tests.Rows, testRow(name, &m, m.PBetter))
		}
		seen = append(seen, seenRemarks(arms, &c.Verdict, words)...)
		for _, r := range remarks(&c.Verdict, words) {
			r.Text = arms + r.Text
			footnotes = append(footnotes, r)
		}
	}
	s.Details = []display.Table{tests}
	s.Remarks = slices.Concat(seen, repeatRemarks(a.RepeatCommand), restRemarks(a.Rest, a.ResumeCommand),
		marginRemarks(metrics, "worse if", "same if"), footnotes, names.Remarks())
	return s
}
