package main

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"unicode"

	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/workload"
)

// This file prints the results of --repeat, which measures one case (workload) in several trials: a line per trial, followed by
// statistics over all trials.

// printTrial prints the main figures of one trial and any problems. Every trial gets a line, because the median would hide a
// few slow trials. Verbose output also shows the checks that found no problem.
func printTrial(w io.Writer, label string, r *runrecord.Record, verbose bool) {
	tone, words := cli.Plain, []string{trialFigures(r)}
	switch {
	case r.Interrupted:
		tone, words = cli.Doubtful, append(words, "INTERRUPTED")
	case !r.Valid:
		tone, words = cli.Bad, append(words, "INVALID")
	case verbose:
		words = append(words, "valid")
	}
	if verbose || r.SizeGrade == string(workload.GradeCapped) { // ended by --max-deliveries
		words = append(words, "size "+r.SizeGrade)
	}
	noise := r.Host.Noise
	isNoisy := noise != nil && noise.Grade != string(host.Quiet)
	if verbose || isNoisy {
		words = append(words, noiseText(noise))
	}
	if len(r.Perturbed) > 0 {
		words = append(words, "perturbed by "+strings.Join(r.Perturbed, ", "))
	}
	p := cli.NewPage(w)
	p.Wide = verbose
	p.Toned(tone, label, "%s", strings.Join(words, "   "))
	if !r.Interrupted {
		for _, reason := range r.Reasons {
			p.Line("", "INVALID RUN %s", reason)
		}
	}
	fmt.Fprint(w, p.String())
}

// trialFigures formats the main result of a trial: throughput, capacity or latency percentiles, depending on the case.
func trialFigures(r *runrecord.Record) string {
	if r.Case.MeasuresThroughput() {
		if r.Rates.DeliveredMsgsPerSec == nil || r.Rates.DeliveredBytesPerSec == nil {
			return "delivered n/a"
		}
		return fmt.Sprintf("%7s MB/s  %8s msg/s", inMB(*r.Rates.DeliveredBytesPerSec), thousands(*r.Rates.DeliveredMsgsPerSec))
	}
	if r.Case.Ramp > 0 { // the rate rises until the system cannot follow
		if r.Rates.CapacityMsgsPerSec == nil {
			return "capacity n/a"
		}
		return fmt.Sprintf("capacity %8s msg/s", thousands(*r.Rates.CapacityMsgsPerSec))
	}
	d := r.Latency.EndToEnd
	if d == nil {
		return "p50 n/a"
	}
	text := fmt.Sprintf("p50 %s  p99 %s  n=%d", quantile(d.P50Ns, d.N), quantile(d.P99Ns, d.N), d.N)
	if r.Latency.Kind == workload.KindQueueingDelay {
		text = "queueing delay " + text
	}
	return text
}

// noiseText describes the competing CPU load during a trial, from other programs and from other virtual machines (steal).
func noiseText(n *runrecord.Noise) string {
	if n == nil || n.Grade == "" {
		return "noise unknown"
	}
	text := n.Grade
	if n.Grade != string(host.Quiet) && n.OthersCPU != nil && n.Steal != nil {
		text += fmt.Sprintf(" (others %.0f %%, steal %.0f %%)", *n.OthersCPU*100, *n.Steal*100)
	}
	return text
}

// printStatistics prints the median of the valid trials, followed by anything unusual or, if verbose, by every statistic.
func printStatistics(w io.Writer, trials []*runrecord.Record, verbose bool) {
	valid := slices.DeleteFunc(slices.Clone(trials), func(r *runrecord.Record) bool { return !r.Valid })
	// A cell groups trials with identical case and build. There are several cells only if the conditions changed between trials,
	// for example because latencydemo was rebuilt.
	groups := cells.Group(valid)
	p := cli.NewPage(w)
	p.Wide = verbose
	for i := range groups {
		if c := &groups[i]; c.Main.N > 0 {
			u := cells.UnitOf(c.Main.Metric.Unit(), c.Main.Median)
			p.Verdict(cli.Good, "valid", u.Number(c.Main.Median)+" "+u.Name, "%s", medianText(c))
			printPromise(p, c.Case.System, c.Promise)
		}
	}
	switch invalid := len(trials) - len(valid); {
	case invalid == 0:
	case len(valid) == 0:
		p.Toned(cli.Bad, "INVALID", "none of %d trials is valid", len(trials))
	default:
		p.Toned(cli.Doubtful, "INVALID", "%d of %d trials, which are left out of the figures", invalid, len(trials))
	}
	for i := range groups {
		if verbose {
			verboseStatistics(p, &groups[i])
		} else {
			briefStatistics(p, &groups[i])
		}
	}
	printWarnings(p, countWarnings(trials), nil, verbose)
	fmt.Fprint(w, p.String())
}

// medianText names the main metric and gives the confidence interval of its median.
func medianText(c *cells.Cell) string {
	f := c.Main
	u := cells.UnitOf(f.Metric.Unit(), f.Median)
	text := c.Case.Label(f.Metric)
	switch {
	case f.N == 1:
		return text + ", n=1: one trial has no interval"
	case f.Coverage < cells.Confidence: // too few trials for a 95 % interval
		return fmt.Sprintf("%s, median of %d trials, all within [%s, %s]", text, f.N, u.Number(f.Low), u.Number(f.High))
	}
	return fmt.Sprintf("%s, median of %d trials, 95 %% interval [%s, %s]", text, f.N, u.Number(f.Low), u.Number(f.High))
}

// briefStatistics adds a sparkline of the main metric, the p99 for latency cases, and warnings about slow trials and drift.
func briefStatistics(p *cli.Page, c *cells.Cell) {
	if c.Main.N > 1 {
		values := c.Values(c.Main.Metric)
		u := cells.UnitOf(c.Main.Metric.Unit(), c.Main.Median)
		p.Line("trials", "%s   from %s to %s %s, in their order", cli.Blocks(downsample(values, maxSparklineWidth)),
			u.Number(slices.Min(values)), u.Number(slices.Max(values)), u.Name)
	}
	if !c.Throughput && c.P99.N > 0 {
		p.Line("p99", "%s", figureText(c.P99))
	}
	if c.SlowModes.K > 0 {
		p.Toned(cli.Doubtful, "slow modes", "%s", slowText(c))
	}
	if text, significant := driftText(c); significant {
		p.Toned(cli.Doubtful, "drift", "%s", text)
	}
}

// verboseStatistics adds every statistic, whether unusual or not.
func verboseStatistics(p *cli.Page, c *cells.Cell) {
	if c.Throughput {
		p.Line("delivered", "%s", figureText(c.Main))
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

// slowText describes the "slow modes": the K out of N trials that were much slower than the fastest trials.
func slowText(c *cells.Cell) string {
	s := c.SlowModes
	return fmt.Sprintf("%d of %d trials: %.0f %%  [%.0f, %.0f] at 95 %% (slow: more than %.1f x slower than the fastest tenth)",
		s.K, s.N, 100*s.Share, 100*s.Low, 100*s.High, stat.SlowFactor)
}

// figureText formats a metric's median, confidence interval and worst value.
func figureText(f cells.Figure) string {
	u := cells.UnitOf(f.Metric.Unit(), f.Median)
	switch f.N {
	case 0:
		return "n/a: not measured in any valid trial"
	case 1:
		return fmt.Sprintf("%s %s n=1: one trial has no interval", u.Number(f.Median), u.Name)
	}
	intervalKind := "interval"
	if f.Coverage < cells.Confidence {
		intervalKind = "range, because trials are too few for 95 %"
	}
	return fmt.Sprintf("median %s %s  [%s, %s] n=%d (%s; confidence %.1f %%)   slowest %s",
		u.Number(f.Median), u.Name, u.Number(f.Low), u.Number(f.High), f.N, intervalKind, 100*f.Coverage, u.Number(f.Worst))
}

// minTrialsForDrift is the smallest sample in which drift can be significant at the 5 % level. The smallest possible p-value of
// the exact test is 2/5! = 0.017 for 5 trials, but 2/4! = 0.083 for 4.
const minTrialsForDrift = 5

// driftText describes whether the main metric trends up or down over the series, as when each trial leaves the machine hotter
// for the next. The boolean reports whether the trend is statistically significant.
func driftText(c *cells.Cell) (text string, significant bool) {
	rho, p := stat.SpearmanPosition(c.Values(c.Main.Metric)) // rank correlation and its p-value
	n := c.Main.N
	if math.IsNaN(p) {
		return fmt.Sprintf("unknown: fewer than two different values (n=%d)", n), false
	}
	figures := fmt.Sprintf("(Spearman's rho %+.2f, p=%s, n=%d)", rho, cells.PValue(p), n)
	slower := (rho < 0) == c.Throughput // a rate that falls, or a latency that rises
	switch {
	case n < minTrialsForDrift:
		return fmt.Sprintf("unknown: fewer than %d trials %s", minTrialsForDrift, figures), false
	case p >= 1-cells.Confidence:
		return "none found " + figures, false
	case slower:
		return "later trials were SLOWER " + figures, true
	}
	return "later trials were FASTER " + figures, true
}

// countWarnings returns each warning once, with the number of trials that gave it. Warnings that differ only in their
// numbers count as one.
func countWarnings(trials []*runrecord.Record) []string {
	var kinds []string // warnings with their numbers removed
	var texts []string // texts[i] is the first warning of kinds[i]
	count := map[string]int{}
	for _, r := range trials {
		for _, text := range r.Warnings {
			kind := withoutNumbers(text)
			if count[kind] == 0 {
				kinds, texts = append(kinds, kind), append(texts, text)
			}
			count[kind]++
		}
	}
	for i, kind := range kinds {
		affected := min(count[kind], len(trials)) // one trial may give several warnings of a kind
		texts[i] = fmt.Sprintf("%s (%d of %d trials)", texts[i], affected, len(trials))
	}
	return texts
}

func withoutNumbers(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsDigit(c) || c == '.' {
			return -1
		}
		return c
	}, text)
}
