package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/analysis/internal/report"
	"felix/internal/cells"
	"felix/internal/gate"
	"felix/internal/verdict"
)

// addGateResult puts the outcome of a regression gate at the top of the HTML report. The gate judges
// pairs of trials of two versions, base and head, or rounds of three or more versions, called arms.
func addGateResult(p *report.Page, result gate.Result) {
	outcome, reasons := result.Why()
	p.Verdict, p.Tone = outcomeHeadline(outcome)
	p.Trust = strings.Join(reasons, ". ") + "."

	switch r := result.(type) {
	case gate.TwoArms:
		addTwoArmDetails(p, r.Verdict)
	case gate.ManyArms: // there is no head: every arm is compared with the first
		if outcome == verdict.Fail && len(r.Arms) > 0 {
			p.Verdict = "An arm is worse than " + r.Arms[0]
		}
	}
}

func outcomeHeadline(outcome verdict.Outcome) (string, report.Tone) {
	switch outcome {
	case verdict.Pass:
		return "No regression", report.Good
	case verdict.Fail:
		return "Head is worse", report.Bad
	case verdict.Inconclusive:
		return "Not decided: the pairs vary too much", report.Plain
	case verdict.Continue:
		return "Not decided yet", report.Plain
	case verdict.CannotJudge:
		return "The records cannot be judged", report.Plain
	}
	return "", report.Plain
}

// addTwoArmDetails adds the metrics in which base and head differ most, and the gate's notes. If a
// metric failed, the verdict names the worst one.
func addTwoArmDetails(p *report.Page, v *verdict.Verdict) {
	metrics := slices.Clone(v.Metrics)
	slices.SortStableFunc(metrics, failedThenLargestFirst)
	p.Figures = append(p.Figures, gateFigures(metrics)...)

	anyFailed := len(metrics) > 0 && metrics[0].Outcome == verdict.Fail
	if anyFailed {
		worst := metrics[0]
		change := changeText(float64(worst.Ratio))
		p.Verdict = fmt.Sprintf("Head is worse: the %s is %s", worst.Metric.Info().PlainName, change)
	}

	// In these two cases, the gate's reasons in p.Trust only repeat the verdict and the headline
	// numbers, so the notes take their place. Otherwise the notes join those of the page.
	if v.Outcome == verdict.Pass || anyFailed {
		p.Trust = fmt.Sprintf("Judged from %d pairs of trials, measured close together.", v.Pairs)
		for _, note := range v.Notes {
			p.Trust += " " + strings.ToUpper(note[:1]) + note[1:] + "."
		}
	} else {
		p.Notes = append(slices.Clone(p.Notes), v.Notes...)
	}
}

// failedThenLargestFirst orders failed metrics before the others, and each group by the size of the
// change. Size is measured on a logarithmic scale, where halving and doubling are equally large.
func failedThenLargestFirst(a, b verdict.MetricResult) int {
	aFailed := a.Outcome == verdict.Fail
	bFailed := b.Outcome == verdict.Fail
	switch {
	case aFailed && !bFailed:
		return -1
	case bFailed && !aFailed:
		return 1
	}
	aSize := math.Abs(math.Log(float64(a.Ratio)))
	bSize := math.Abs(math.Log(float64(b.Ratio)))
	return cmp.Compare(bSize, aSize)
}

// gateFigures formats the first maxFigures metrics as headline numbers.
func gateFigures(metrics []verdict.MetricResult) []report.Figure {
	var cellNames []string
	for _, m := range metrics {
		cellNames = append(cellNames, m.Cell)
	}
	shortNames, _ := cells.ShortNames(cellNames)

	var figures []report.Figure
	for i, m := range metrics[:min(maxFigures, len(metrics))] {
		low := percentChange(float64(m.Low))
		high := percentChange(float64(m.High))
		figures = append(figures, report.Figure{
			What:     m.Metric.Info().PlainName + ", " + shortNames[i],
			Value:    changeText(float64(m.Ratio)),
			Interval: fmt.Sprintf("95 %% interval %s to %s, n=%d pairs", low, high, m.N),
			Tone:     metricTone(m),
		})
	}
	return figures
}

// metricTone returns Bad for a failed metric and Good for a significant improvement, which means that
// the whole interval of the head/base ratio lies on the better side of 1.
func metricTone(m verdict.MetricResult) report.Tone {
	if m.Outcome == verdict.Fail {
		return report.Bad
	}
	improved := m.High < 1
	if m.Metric.HigherIsBetter() {
		improved = m.Low > 1
	}
	if improved {
		return report.Good
	}
	return report.Plain
}
