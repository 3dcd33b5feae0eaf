package main

import (
	"fmt"
	"math"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/analysis/internal/report"
	"felix/internal/cells"
	"felix/internal/runrecord"
)

// maxFigures is the number of headline numbers that fit below the verdict.
const maxFigures = 3

// addVerdict fills in the top of the HTML report:
//
//   - p.Verdict, the result in one sentence;
//   - p.Trust, a note on how reliable the result is;
//   - p.Figures, the headline numbers.
//
// Their content depends on the number and kind of the benchmark sessions in the report.
func (sr *sessionReport) addVerdict(p *report.Page, pictures []chart.Picture, say load.Say) error {
	first := sr.sessions[0]
	switch {
	case len(sr.sessions) > 1:
		addComparison(p, sr.comparisons[0])
		p.Trust = "The sessions ran at different times, so the machine may have changed between them. " +
			"matrix ab decides with pairs of trials."
	case first.Session.Kind == runrecord.SessionKindAB:
		return sr.addABVerdict(p, say)
	case first.Session.Kind == runrecord.SessionKindCapacity:
		search, err := runrecord.ReadCapacity(first.Session)
		if err != nil {
			return err
		}
		addCapacityVerdict(p, search)
	default:
		if len(pictures) > 0 {
			p.Verdict = pictures[0].Title // the first picture sums up the session
		}
		p.Trust = cells.QuotabilitySummary(first.Cells) + "."
		p.Figures = mainFigures(first)
	}
	return nil
}

// addABVerdict sets the verdict for an A/B session, which measured two or more versions alternately.
// The verdict comes from the regression gate saved with the session. If the gate cannot be evaluated,
// for example because the session has none, the page falls back to a plain comparison.
func (sr *sessionReport) addABVerdict(p *report.Page, say load.Say) error {
	const (
		noResultsDir = "" // not needed for a session that is named by its path
		savedGate    = ""
	)
	result, err := judge(noResultsDir, sr.sessions[0].Session.Dir, savedGate, say)
	if err == nil {
		addGateResult(p, result)
		return nil
	}
	if len(sr.comparisons) == 0 { // nothing to fall back to
		return err
	}
	say("no verdict: %v", err)
	addComparison(p, sr.comparisons[0])
	p.Trust = "Trials of one pair are compared. The session does not say how to judge them."
	return nil
}

// addComparison sets the verdict and the headline numbers from c, without deciding on pass or fail.
func addComparison(p *report.Page, c *compare.Comparison) {
	p.Verdict = comparisonTitle(c)
	for i := range c.Rows { // the clearest differences come first
		if len(p.Figures) == maxFigures {
			break
		}
		row := &c.Rows[i]
		if math.IsNaN(row.Ratio) { // for example because one side lacks the metric
			continue
		}
		p.Figures = append(p.Figures, comparisonFigure(row))
	}
}

// comparisonFigure formats the change in one metric as a headline number, such as "38 % higher".
func comparisonFigure(row *compare.Row) report.Figure {
	figure := report.Figure{
		What:  row.Metric.Info().PlainName + ", " + row.Cell,
		Value: changeText(row.Ratio),
	}
	sampleSizes := fmt.Sprintf("n=%d and %d", row.Base.Figure.N, row.Head.Figure.N)
	if row.HasEnoughTrials {
		low := percentChange(row.Interval.Low)
		high := percentChange(row.Interval.High)
		figure.Interval = fmt.Sprintf("95 %% interval %s to %s, %s trials", low, high, sampleSizes)
	} else {
		figure.Interval = "too few trials for a 95 % interval, " + sampleSizes
	}
	switch row.Finding {
	case compare.Worse:
		figure.Tone = report.Bad
	case compare.Better:
		figure.Tone = report.Good
	}
	return figure
}

// warnOfUnequalPromises extends the verdict with a warning if the compared systems give different
// delivery guarantees.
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
