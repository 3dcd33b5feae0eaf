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

// maxFigures is the number of headline numbers that fit below the verdict at the top of the HTML report.
const maxFigures = 3

// addVerdict fills in the top of the page: a one-sentence result, a note on its reliability, and the headline numbers. The
// content depends on the number and kind of sessions (recorded series of benchmark trials).
func (sr *sessionReport) addVerdict(p *report.Page, pictures []chart.Picture, say load.Say) error {
	first := sr.sessions[0]
	switch {
	case len(sr.sessions) > 1:
		sr.addComparison(p)
		p.Trust = "The sessions ran at different times, so the machine may have changed between them. " +
			"matrix ab decides with pairs of trials."
	case first.Session.Kind == runrecord.SessionKindAB:
		return sr.addABVerdict(p, say)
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

// warnOfUnequalPromises adds a warning to the verdict if the compared systems give different delivery guarantees.
func (sr *sessionReport) warnOfUnequalPromises(p *report.Page) {
	differences := ""
	for _, c := range sr.comparisons {
		if c.Unequal != "" {
			differences += c.Unequal + ". "
		}
	}
	if differences != "" {
		p.Verdict += runrecord.UnequalSuffix
		p.Trust = differences + p.Trust
	}
}

// addABVerdict sets the verdict for an A/B session, which measured two or more versions alternately. The verdict comes from
// the session's gate (its regression limits). If the gate cannot be evaluated, for example because the session has none, the
// page falls back to a plain comparison.
func (sr *sessionReport) addABVerdict(p *report.Page, say load.Say) error {
	result, err := judge("", sr.sessions[0].Session.Dir, "", say) // a session path needs no results directory
	switch {
	case err == nil:
		addGateResult(p, result)
	case len(sr.comparisons) == 0:
		return err
	default:
		say("no verdict: %v", err)
		sr.addComparison(p)
		p.Trust = "Trials of one pair are compared. The session does not say how to judge them."
	}
	return nil
}

// addGateResult puts the gate's outcome and reasons on the page.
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

// addMetrics adds the metrics in which two versions, base and head, differ most, with failed metrics first. If the gate passed
// or a metric failed, it also rewrites the reliability note. The worst failed metric is named in the verdict.
func addMetrics(p *report.Page, v *verdict.Verdict) {
	failed := func(m verdict.MetricResult) bool { return m.Outcome == verdict.Fail }
	// On a logarithmic scale, halving and doubling are equally large changes.
	difference := func(m verdict.MetricResult) float64 { return math.Abs(math.Log(float64(m.Ratio))) }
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
	for i, m := range metrics[:min(maxFigures, len(metrics))] {
		f := report.Figure{
			What: metricName(m.Metric) + ", " + names[i], Value: changeText(float64(m.Ratio)),
			Interval: fmt.Sprintf("95 %% interval %s to %s, n=%d pairs",
				percentChange(float64(m.Low)), percentChange(float64(m.High)), m.N),
		}
		// A ratio of 1 means no change. An improvement is significant if the whole interval lies on the better side of 1.
		significantlyBetter := m.High < 1
		if m.Metric.HigherIsBetter() {
			significantlyBetter = m.Low > 1
		}
		switch {
		case failed(m):
			f.Tone = report.Bad
		case significantlyBetter:
			f.Tone = report.Good
		}
		p.Figures = append(p.Figures, f)
	}
	anyFailed := len(metrics) > 0 && failed(metrics[0])
	if anyFailed {
		worst := metrics[0]
		p.Verdict = fmt.Sprintf("Head is worse: the %s is %s", metricName(worst.Metric), changeText(float64(worst.Ratio)))
	}
	if v.Outcome != verdict.Pass && !anyFailed {
		p.Notes = append(slices.Clone(p.Notes), v.Notes...)
		return
	}
	// The gate's reasons would only repeat the verdict and the headline numbers, so show the gate's notes instead.
	p.Trust = fmt.Sprintf("Judged from %d pairs of trials, measured close together.", v.Pairs)
	for _, note := range v.Notes {
		p.Trust += " " + strings.ToUpper(note[:1]) + note[1:] + "."
	}
}

// addComparison sets the verdict and the headline numbers from the report's first comparison, without a pass or fail decision.
func (sr *sessionReport) addComparison(p *report.Page) {
	c := sr.comparisons[0]
	p.Verdict = comparisonTitle(c)
	for i := range c.Rows { // the clearest differences come first
		r := &c.Rows[i]
		if len(p.Figures) == maxFigures {
			break
		}
		if math.IsNaN(r.Ratio) { // no ratio, for example because one side lacks the metric
			continue
		}
		f := report.Figure{
			What: metricName(r.Metric) + ", " + r.Cell, Value: changeText(r.Ratio),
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

// metricName returns a plain-language name for a metric, such as "median latency".
func metricName(m runrecord.Metric) string {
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

// changeText formats a head/base ratio in words: 1.38 becomes "38 % higher".
func changeText(ratio float64) string {
	const negligibleChange = 0.0005 // 0.05 %
	switch {
	case math.IsNaN(ratio):
		return "unknown"
	case math.Abs(ratio-1) < negligibleChange:
		return "the same"
	case ratio > 1:
		return fmt.Sprintf("%.3g %% higher", 100*(ratio-1))
	}
	return fmt.Sprintf("%.3g %% lower", 100*(1-ratio))
}

// percentChange formats a ratio as a signed percentage: 1.38 becomes "+38 %".
func percentChange(ratio float64) string {
	if math.IsNaN(ratio) {
		return "?"
	}
	return fmt.Sprintf("%+.0f %%", 100*(ratio-1))
}
