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

// printTrial prints one line about one of several trials: what it measured, and what is wrong with it. Each trial has a
// line, because a median would hide a few slow ones. If all is set, the line also says what is right.
func printTrial(w io.Writer, label string, r *runrecord.Record, all bool) {
	tone, words := cli.Plain, []string{trialFigures(r)}
	switch {
	case r.Interrupted:
		tone, words = cli.Doubtful, append(words, "INTERRUPTED")
	case !r.Valid:
		tone, words = cli.Bad, append(words, "INVALID")
	case all:
		words = append(words, "valid")
	}
	if all || r.SizeGrade == string(workload.GradeCapped) { // ended by --max-deliveries
		words = append(words, "size "+r.SizeGrade)
	}
	if noise := r.Host.Noise; all || noise != nil && noise.Grade != string(host.Quiet) {
		words = append(words, noiseText(noise))
	}
	if len(r.Perturbed) > 0 {
		words = append(words, "perturbed by "+strings.Join(r.Perturbed, ", "))
	}
	p := cli.NewPage(w)
	p.Wide = all // long lines stay whole
	p.Toned(tone, label, "%s", strings.Join(words, "   "))
	if !r.Interrupted {
		for _, reason := range r.Reasons {
			p.Line("", "INVALID RUN %s", reason)
		}
	}
	fmt.Fprint(w, p.String())
}

// trialFigures returns what the case is about: a rate or latencies.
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

// noiseText says how busy the processors were otherwise: with other programs, and (steal) with other virtual machines.
func noiseText(n *runrecord.Noise) string {
	if n == nil || n.Grade == "" {
		return "noise unknown"
	}
	text := n.Grade
	if n.Grade != string(host.Quiet) && n.OthersCPU != nil && n.Steal != nil {
		text += fmt.Sprintf(" (others %.0f %%, steal %.0f %%)", 100**n.OthersCPU, 100**n.Steal)
	}
	return text
}

// printStatistics prints the result of several trials of a case. The first line has the median of the valid ones. If all is
// set, every statistic follows, otherwise only what stands out.
func printStatistics(w io.Writer, trials []*runrecord.Record, all bool) {
	valid := slices.DeleteFunc(slices.Clone(trials), func(r *runrecord.Record) bool { return !r.Valid })
	// Trials of different builds are in different cells. So there are several if latencydemo was built anew between two trials.
	found := cells.Group(valid)
	p := cli.NewPage(w)
	p.Wide = all
	for i := range found {
		if c := &found[i]; c.Main.N > 0 {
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
	for i := range found {
		if all {
			everyStatistic(p, &found[i])
		} else {
			briefStatistics(p, &found[i])
		}
	}
	printWarnings(p, countWarnings(trials), nil, all)
	fmt.Fprint(w, p.String())
}

// medianText says what the median of the main figure is about, and how exact it is.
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

// briefStatistics draws the main figure of each trial, and adds what is wrong with the trials.
func briefStatistics(p *cli.Page, c *cells.Cell) {
	if c.Main.N > 1 {
		values := c.Values(c.Main.Metric)
		u := cells.UnitOf(c.Main.Metric.Unit(), c.Main.Median)
		p.Line("trials", "%s   from %s to %s %s, in their order", cli.Blocks(thinned(values, mostBlocks)),
			u.Number(slices.Min(values)), u.Number(slices.Max(values)), u.Name)
	}
	if !c.Throughput && c.P99.N > 0 {
		p.Line("p99", "%s", figureText(c.P99))
	}
	if c.SlowModes.K > 0 {
		p.Toned(cli.Doubtful, "slow modes", "%s", slowText(c))
	}
	if text, found := driftText(c); found {
		p.Toned(cli.Doubtful, "drift", "%s", text)
	}
}

func everyStatistic(p *cli.Page, c *cells.Cell) {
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

// slowText says how often a trial was much slower than the others.
func slowText(c *cells.Cell) string {
	s := c.SlowModes
	return fmt.Sprintf("%d of %d trials: %.0f %%  [%.0f, %.0f] at 95 %% (slow: more than %.1f x slower than the fastest tenth)",
		s.K, s.N, 100*s.Share, 100*s.Low, 100*s.High, stat.SlowFactor)
}

func figureText(f cells.Figure) string {
	u := cells.UnitOf(f.Metric.Unit(), f.Median)
	switch f.N {
	case 0:
		return "n/a: not measured in any valid trial"
	case 1:
		return fmt.Sprintf("%s %s n=1: one trial has no interval", u.Number(f.Median), u.Name)
	}
	how := "interval"
	if f.Coverage < cells.Confidence {
		how = "range, because trials are too few for 95 %"
	}
	return fmt.Sprintf("median %s %s  [%s, %s] n=%d (%s; confidence %.1f %%)   slowest %s",
		u.Number(f.Median), u.Name, u.Number(f.Low), u.Number(f.High), f.N, how, 100*f.Coverage, u.Number(f.Worst))
}

// fewestForDrift is the smallest number of trials with which the exact test can get below 5 %: its smallest p is 2/5! =
// 0.017 for 5 trials and 2/4! = 0.083 for 4.
const fewestForDrift = 5

// driftText says whether the main figure depends on when a trial ran. It does if each trial leaves the machine in a worse
// state for the next, for example hotter. found is false if there is no drift, or if it is unknown.
func driftText(c *cells.Cell) (text string, found bool) {
	rho, p := stat.SpearmanPosition(c.Values(c.Main.Metric)) // rank correlation and its p-value
	n := c.Main.N
	if math.IsNaN(p) {
		return fmt.Sprintf("unknown: fewer than two different values (n=%d)", n), false
	}
	figures := fmt.Sprintf("(Spearman's rho %+.2f, p=%s, n=%d)", rho, cells.PValue(p), n)
	slower := (rho < 0) == c.Throughput // a rate that falls, or a latency that rises
	switch {
	case n < fewestForDrift:
		return fmt.Sprintf("unknown: fewer than %d trials %s", fewestForDrift, figures), false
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
	var kinds, texts []string // warnings without their numbers, and the first warning of each kind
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
	for i, kind := range kinds { // min, because one trial may give several warnings of a kind
		texts[i] = fmt.Sprintf("%s (%d of %d trials)", texts[i], min(count[kind], len(trials)), len(trials))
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
