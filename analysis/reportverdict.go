package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/analysis/internal/report"
	"felix/internal/cells"
	"felix/internal/gate"
	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// mostFigures is how many figures the page shows below the verdict. So the most important ones must come first.
const mostFigures = 3

// addVerdict adds the result in a sentence, whether it can be trusted, and the most important figures.
func (x *sessionReport) addVerdict(p *report.Page, pictures []chart.Picture, say load.Say) error {
	first := x.sessions[0]
	switch {
	case len(x.sessions) > 1:
		x.addComparison(p)
		p.Trust = "The sessions ran at different times, so the machine may have changed between them. " +
			"matrix ab decides with pairs of trials."
	case first.Session.Kind == runrecord.SessionKindAB:
		return x.addABVerdict(p, say)
	case first.Session.Kind == runrecord.SessionKindCapacity:
		c, err := runrecord.ReadCapacity(first.Session)
		if err != nil {
			return err
		}
		addCapacity(p, c)
	default:
		if len(pictures) > 0 {
			p.Verdict = pictures[0].Title // the first picture sums up the session
		}
		p.Trust = cells.Quotable(first.Cells) + "."
		p.Figures = mainFigures(first)
	}
	return nil
}

// warnOfPromises adds a warning to the verdict if the compared systems promise different things for a message.
func (x *sessionReport) warnOfPromises(p *report.Page) {
	differences := ""
	for _, c := range x.comparisons {
		if c.Unequal != "" {
			differences += c.Unequal + ". "
		}
	}
	if differences != "" {
		p.Verdict += runrecord.BetweenUnequal
		p.Trust = differences + p.Trust
	}
}

// addABVerdict tells the result of a session that measured several versions in turns. The gate of the session judges them. If
// that fails, for example because the session has no gate, the page only compares the versions.
func (x *sessionReport) addABVerdict(p *report.Page, say load.Say) error {
	result, err := judge("", x.sessions[0].Session.Dir, "", say) // a path needs no directory of sessions
	switch {
	case err == nil:
		addGateResult(p, result)
	case len(x.comparisons) == 0:
		return err
	default:
		say("no verdict: %v", err)
		x.addComparison(p)
		p.Trust = "Trials of one pair are compared. The session does not say how to judge them."
	}
	return nil
}

// addGateResult tells what the gate has decided about the versions.
func addGateResult(p *report.Page, result gate.Result) {
	outcome, reasons := result.Why()
	switch outcome {
	case verdict.Pass:
		p.Verdict, p.Tone = "No regression", report.Good
	case verdict.Fail:
		p.Verdict, p.Tone = "Head is worse", report.Bad
	case verdict.Inconclusive:
		p.Verdict = "Not decided: the pairs vary too much"
	case verdict.Continue:
		p.Verdict = "Not decided yet"
	case verdict.CannotJudge:
		p.Verdict = "The records cannot be judged"
	}
	p.Trust = strings.Join(reasons, ". ") + "."
	switch r := result.(type) {
	case gate.TwoArms:
		addMetrics(p, r.Verdict)
	case gate.ManyArms: // three or more versions, so there is no head
		if outcome == verdict.Fail && len(r.Arms) > 0 {
			p.Verdict = "An arm is worse than " + r.Arms[0]
		}
	}
}

// addMetrics adds the metrics in which two versions, base and head, differ most. Failed metrics come first.
func addMetrics(p *report.Page, v *verdict.Verdict) {
	failed := func(m verdict.MetricResult) bool { return m.Outcome == verdict.Fail }
	difference := func(m verdict.MetricResult) float64 { return math.Abs(math.Log(float64(m.Ratio))) } // half is as far as double
	metrics := slices.Clone(v.Metrics)
	slices.SortStableFunc(metrics, func(a, b verdict.MetricResult) int {
		switch {
		case failed(a) && !failed(b):
			return -1
		case failed(b) && !failed(a):
			return 1
		}
		return cmp.Compare(difference(b), difference(a))
	})
	var names []string
	for _, m := range metrics {
		names = append(names, m.Cell)
	}
	names, _ = cells.ShortNames(names)
	for i, m := range metrics[:min(mostFigures, len(metrics))] {
		f := report.Figure{
			What: metricWords(m.Metric) + ", " + names[i], Value: changeText(float64(m.Ratio)),
			Interval: fmt.Sprintf("95 %% interval %s to %s, n=%d pairs",
				percentChange(float64(m.Low)), percentChange(float64(m.High)), m.N),
		}
		certainlyBetter := m.High < 1 // the whole interval is on the better side of 1, which means no change
		if m.Metric.HigherIsBetter() {
			certainlyBetter = m.Low > 1
		}
		switch {
		case failed(m):
			f.Tone = report.Bad
		case certainlyBetter:
			f.Tone = report.Good
		}
		p.Figures = append(p.Figures, f)
	}
	anyFailed := len(metrics) > 0 && failed(metrics[0])
	if anyFailed {
		p.Verdict = fmt.Sprintf("Head is worse: the %s is %s", metricWords(metrics[0].Metric), changeText(float64(metrics[0].Ratio)))
	}
	if v.Outcome != verdict.Pass && !anyFailed {
		p.Notes = append(slices.Clone(p.Notes), v.Notes...)
		return
	}
	// The gate's reasons would only repeat the verdict and the figures. Its notes take their place.
	p.Trust = fmt.Sprintf("Judged from %d pairs of trials, measured close together.", v.Pairs)
	for _, note := range v.Notes {
		p.Trust += " " + strings.ToUpper(note[:1]) + note[1:] + "."
	}
}

// addComparison tells how the first two sides of the report differ. Nothing has judged the difference.
func (x *sessionReport) addComparison(p *report.Page) {
	c := x.comparisons[0]
	p.Verdict = comparisonTitle(c)
	for i := range c.Rows { // the clearest differences come first
		r := &c.Rows[i]
		if len(p.Figures) == mostFigures {
			break
		}
		if math.IsNaN(r.Ratio) { // no ratio, for example because one side lacks the metric
			continue
		}
		f := report.Figure{
			What: metricWords(r.Metric) + ", " + r.Cell, Value: changeText(r.Ratio),
			Interval: fmt.Sprintf("95 %% interval %s to %s, n=%d and %d trials",
				percentChange(r.Interval.Low), percentChange(r.Interval.High), r.Base.Figure.N, r.Head.Figure.N),
		}
		if !r.Enough {
			f.Interval = fmt.Sprintf("too few trials for a 95 %% interval, n=%d and %d", r.Base.Figure.N, r.Head.Figure.N)
		}
		switch r.Finding {
		case compare.Worse:
			f.Tone = report.Bad
		case compare.Better:
			f.Tone = report.Good
		}
		p.Figures = append(p.Figures, f)
	}
}

// metricWords names a metric for people who do not know the records.
func metricWords(m runrecord.Metric) string {
	switch m {
	case runrecord.P50:
		return "median latency"
	case runrecord.DeliveredBytesPerSec, runrecord.DeliveredMsgsPerSec:
		return "delivered rate"
	case runrecord.CPUSecondsPerGB:
		return "CPU time per GB"
	case runrecord.CapacityMsgsPerSec:
		return "capacity"
	}
	return m.Label() + " latency"
}

// changeText returns a ratio of head and base as "38 % higher".
func changeText(ratio float64) string {
	switch {
	case math.IsNaN(ratio):
		return "unknown"
	case math.Abs(ratio-1) < 0.0005: // less than 0.05 %
		return "the same"
	case ratio > 1:
		return fmt.Sprintf("%.3g %% higher", 100*(ratio-1))
	}
	return fmt.Sprintf("%.3g %% lower", 100*(1-ratio))
}

// percentChange returns a ratio as "+38 %".
func percentChange(ratio float64) string {
	if math.IsNaN(ratio) {
		return "?"
	}
	return fmt.Sprintf("%+.0f %%", 100*(ratio-1))
}
