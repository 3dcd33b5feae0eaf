package series

import (
	"fmt"
	"io"
	"math"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/causes"
	"felix/internal/judge/stat"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/runkind"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/summary"
)

// This file prints the statistics at the end of --trials, which measures one workload in several
// trials. Each workload has one main metric, such as its throughput or its median latency.

// printStatistics prints the median of the valid trials, followed by anything unusual or, if verbose,
// by every statistic.
func printStatistics(w io.Writer, trials []*runrecord.Record, verbose bool) {
	valid := slices.DeleteFunc(slices.Clone(trials), func(r *runrecord.Record) bool { return !r.Valid })
	// A group holds trials with identical workload and build. There are several groups only if the
	// conditions changed between trials, for example because latencydemo was rebuilt.
	groups := bycase.Group(valid)

	p := display.NewPage(w)
	p.Wide = verbose
	summary.PrintHeavyNoise(p, valid...)
	for i := range groups {
		addMedianHeadline(p, &groups[i], len(trials)-len(valid))
	}
	summary.PrintOthers(p, valid...)
	addInvalidTrials(p, len(trials)-len(valid), len(trials))
	if len(valid) == 0 {
		summary.PrintBottleneck(p, causes.OfAll(trials).Lines())
	}
	for i := range groups {
		if verbose {
			addAllStatistics(p, &groups[i])
		} else {
			addBriefStatistics(p, &groups[i])
		}
	}
	if len(valid) > 0 {
		summary.PrintSize(p, valid...)
		summary.PrintNetwork(p, valid...)
		summary.PrintFileWrites(p, valid...)
		summary.PrintThreads(p, valid...)
		summary.PrintSettings(p, &valid[0].Case.Case, valid[0].Config)
	}
	summary.PrintWarnings(p, countWarnings(trials, verbose), nil, verbose)
	fmt.Fprint(w, p.String())
}

// addMedianHeadline adds the median of the main metric with its interval, if any trial measured it.
func addMedianHeadline(p *display.Page, c *bycase.MeasuredCase, invalid int) {
	f := c.Main
	if f.N == 0 {
		return
	}
	unit := phrase.UnitOf(f.Metric.Unit(), f.Median)
	median := unit.Number(f.Median) + " " + unit.Name
	text := c.Case.Label(f.Metric) + ", " + medianIntervalText(f)
	if f.Obscured {
		text = "may be the bench's own delay; " + text
	} else if c.P99.Obscured {
		text += "; p99 may be the bench's"
	}
	p.Verdict(display.Good, "valid", median, "%s", c.Provisos.Before(leftOut(invalid, "trial")+text))
	summary.PrintBottleneck(p, c.Bottleneck().Lines())
	summary.PrintPromise(p, c.Case.System, c.Promise.String())
}

// leftOut begins the text of a figure that is not of all trials or pairs.
func leftOut(invalid int, what string) string {
	if invalid == 0 {
		return ""
	}
	return "without " + phrase.Count(invalid, "invalid "+what) + "; "
}

// medianIntervalText gives the number of trials and the confidence interval of their median.
func medianIntervalText(f bycase.Figure) string {
	if f.N == 1 {
		return "n=1: one trial has no interval"
	}
	unit := phrase.UnitOf(f.Metric.Unit(), f.Median)
	low, high := unit.Number(f.Low), unit.Number(f.High)
	if f.Coverage < stat.Confidence { // too few trials for a 95 % interval
		return fmt.Sprintf("median of %d trials, all within [%s, %s]", f.N, low, high)
	}
	return fmt.Sprintf("median of %d trials, 95 %% interval [%s, %s]", f.N, low, high)
}

func addInvalidTrials(p *display.Page, invalid, total int) {
	if invalid == 0 {
		return
	}
	if total == 1 {
		p.Toned(display.Bad, "INVALID", "the only trial is not valid")
		return
	}
	if invalid == total {
		p.Toned(display.Bad, "INVALID", "none of %d trials is valid", total)
		return
	}
	p.Toned(display.Doubtful, "INVALID", "%d of %d trials, which are left out of the figures", invalid, total)
}

// addBriefStatistics adds a sparkline of the main metric, the p99 of a latency workload, and warnings
// about slow trials and drift.
func addBriefStatistics(p *display.Page, c *bycase.MeasuredCase) {
	if c.Main.N > 1 {
		values := c.Values(c.Main.Metric)
		sparkline := display.Blocks(summary.Downsample(values, summary.MaxSparklineWidth))
		unit := phrase.UnitOf(c.Main.Metric.Unit(), c.Main.Median)
		lowest := unit.Number(slices.Min(values))
		highest := unit.Number(slices.Max(values))
		p.Line("trials", "%s   from %s to %s %s, in their order", sparkline, lowest, highest, unit.Name)
	}
	if c.Case.RunKind().Has(runrecord.P99) && c.P99.N > 0 {
		p.Line("p99", "%s", figureText(c.P99))
	}
	for _, h := range runkind.Of(&c.Case).Highlights {
		if h.Metric != c.Main.Metric {
			p.Line(h.Label, "%s", figureText(c.Figure(h.Metric)))
		}
	}
	if hasSlowTrials := c.SlowModes.K > 0; hasSlowTrials {
		p.Toned(display.Doubtful, "slow modes", "%s", slowText(c))
	}
	if text := bycase.MachineSummary([]bycase.MeasuredCase{*c}); text != "" {
		p.Line("machine", "%s", text)
	}
	if text, significant := driftText(c); significant {
		p.Toned(display.Doubtful, "drift", "%s", text)
	}
}

// addAllStatistics adds every statistic, whether unusual or not.
func addAllStatistics(p *display.Page, c *bycase.MeasuredCase) {
	if c.Main.Metric != runrecord.P50 {
		p.Line(c.Main.Metric.Label(), "%s", figureText(c.Main))
	} else {
		p.Line("p50", "%s", figureText(c.P50))
		p.Line("p99", "%s", figureText(c.P99))
	}
	if c.Main.N == 0 {
		return
	}
	if !math.IsNaN(c.Main.Spread) {
		p.Line("spread", "p90/p10 = %.2f  n=%d", c.Main.Spread, c.Main.N)
	}
	p.Line("slow modes", "%s", slowText(c))
	drift, _ := driftText(c)
	p.Line("drift", "%s", drift)
}

// slowText describes the "slow modes": the K out of N trials that were much slower than the fastest.
func slowText(c *bycase.MeasuredCase) string {
	slow := c.SlowModes
	share := fmt.Sprintf("%.0f %%  [%.0f, %.0f] at 95 %%", 100*slow.Share, 100*slow.Low, 100*slow.High)
	return fmt.Sprintf("%d of %d trials: %s (slow: more than %.1f x slower than the fastest tenth)",
		slow.K, slow.N, share, stat.SlowFactor)
}

// figureText formats a metric's median, confidence interval and worst value.
func figureText(f bycase.Figure) string {
	if f.N == 0 {
		return "n/a: not measured in any valid trial"
	}
	unit := phrase.UnitOf(f.Metric.Unit(), f.Median)
	median := unit.Number(f.Median) + " " + unit.Name
	if f.N == 1 {
		return f.Marked(median + " n=1: one trial has no interval")
	}
	intervalKind := phrase.Either(f.Coverage < stat.Confidence, "range, because trials are too few for 95 %", "interval")
	interval := fmt.Sprintf("[%s, %s] n=%d (%s; confidence %.1f %%)",
		unit.Number(f.Low), unit.Number(f.High), f.N, intervalKind, 100*f.Coverage)
	return f.Marked(fmt.Sprintf("median %s  %s   slowest %s", median, interval, unit.Number(f.Worst)))
}

// minTrialsForDrift is the smallest sample in which drift can be significant at the 5 % level. The
// smallest possible p-value of the exact test is 2/5! = 0.017 for 5 trials, but 2/4! = 0.083 for 4.
const minTrialsForDrift = 5

// driftText describes whether the main metric trends up or down over the series, as when each trial
// leaves the machine hotter for the next.
func driftText(c *bycase.MeasuredCase) (text string, significant bool) {
	const significanceLevel = 1 - stat.Confidence
	correlation, pValue := stat.SpearmanPosition(c.Values(c.Main.Metric))
	n := c.Main.N
	if math.IsNaN(pValue) {
		return fmt.Sprintf("unknown: fewer than two different values (n=%d)", n), false
	}
	evidence := fmt.Sprintf("(Spearman's rho %+.2f, p=%s, n=%d)", correlation, phrase.PValue(pValue), n)
	if n < minTrialsForDrift {
		return fmt.Sprintf("unknown: fewer than %d trials %s", minTrialsForDrift, evidence), false
	}
	if pValue >= significanceLevel {
		return "none found " + evidence, false
	}
	falling := correlation < 0
	rateFalls := c.MainIsRate && falling
	latencyRises := !c.MainIsRate && !falling
	if rateFalls || latencyRises {
		return "later trials were SLOWER " + evidence, true
	}
	return "later trials were FASTER " + evidence, true
}

// countWarnings returns, for each code, the warnings of the first trial that has it, with the number of trials that have it.
func countWarnings(trials []*runrecord.Record, verbose bool) finding.Findings {
	var first finding.Findings
	affected := map[finding.Code]int{}
	for _, r := range trials {
		codes := map[finding.Code]bool{}
		warnings := summary.NotableWarnings(r)
		if verbose {
			warnings = r.AllFindings().Warnings()
		}
		for _, warning := range warnings {
			if affected[warning.Code] == 0 {
				first = append(first, warning)
			}
			codes[warning.Code] = true
		}
		for code := range codes {
			affected[code]++
		}
	}
	for i, warning := range first {
		first[i].Text += fmt.Sprintf(" (%d of %d trials)", affected[warning.Code], len(trials))
	}
	return first
}
