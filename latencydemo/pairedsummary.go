package main

import (
	"fmt"
	"io"
	"slices"

	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// printPaired prints the result of --against, which compares the real broker (the "case") with a minimal stand-in such as a
// relay (the "probe"). Each pair is one benchmark run of both. Every figure is printed as a percentage of the probe's value,
// the most important figure first. Verbose output adds sample sizes and spreads.
func printPaired(w io.Writer, c, probe workload.Case, s *runrecord.Paired, verbose bool) {
	p := cli.NewPage(w)
	p.Wide = verbose
	invalid := s.DroppedByCase + s.DroppedByProbe
	if s.Pairs+invalid == 0 { // the comparison ended before the first pair finished
		p.Toned(cli.Bad, "INVALID", "no pair is complete")
		fmt.Fprint(w, p.String())
		return
	}
	figures := comparedFigures(c, probe) // s.Metrics[i] is the result for figures[i]
	if primary := &s.Metrics[0]; primary.N > 0 {
		ratio := percent(*primary.Ratio) + " of " + probe.Probe.String() + intervalText(primary)
		p.Verdict(cli.Good, "valid", ratio, "%s: %s, n=%s",
			figures[0].name, figures[0].mediansText(probe, primary), phrase.Count(primary.N, "pair"))
	}
	if invalid > 0 { // only a warning, because the figures exclude the invalid pairs
		p.Toned(cli.Doubtful, "INVALID", "%d of %d pairs: the case was invalid in %d, only %s in %d",
			invalid, invalid+s.Pairs, s.DroppedByCase, probe.Probe, s.DroppedByProbe)
	}
	for i, f := range figures {
		m := &s.Metrics[i]
		if i == 0 && !verbose { // already printed in the first line
			continue
		}
		if m.N == 0 {
			if verbose {
				p.Line(f.name, "n/a: not measured in any valid pair")
			}
			continue
		}
		text := fmt.Sprintf("%8s%-18s  %s", percent(*m.Ratio), intervalText(m), f.mediansText(probe, m))
		if m.N != s.Pairs || verbose {
			text += fmt.Sprintf("   n=%d", m.N)
		}
		if verbose && m.CaseSpread != nil && m.ProbeSpread != nil {
			text += fmt.Sprintf("   spread %.2f and %.2f", *m.CaseSpread, *m.ProbeSpread)
		}
		p.Line(f.name, "%s", text)
	}
	if slices.ContainsFunc(s.Metrics, tooFewPairs) {
		p.Line("", "*: too few pairs for a 95 %% interval: [ ] is the range of all ratios")
	}
	switch {
	case probe.Probe.Hops() == 1:
		p.Line("one hop", "only wire bytes are comparable: through a broker every message crosses the wire twice")
	case c.MeasuresThroughput():
		p.Line("p50, p99", "queueing delay, NOT per-message latency: the generators keep the queues full")
	default:
		p.Line("", "payload and wire show how fast the load was, not how much the system can carry")
	}
	fmt.Fprint(w, p.String())
}

func percent(ratio float64) string { return fmt.Sprintf("%.1f %%", 100*ratio) }

// intervalText formats the ratio's confidence interval in percent, such as " [96.2, 104.2]". It returns "" for a single pair.
func intervalText(m *runrecord.PairedMetric) string {
	if m.Coverage == nil {
		return ""
	}
	star := ""
	if tooFewPairs(*m) {
		star = "*"
	}
	return fmt.Sprintf(" [%.1f, %.1f]%s", *m.Low*100, *m.High*100, star)
}

// tooFewPairs reports whether there are too few pairs for a 95 % confidence interval. The interval in m is then simply the
// range of the observed ratios.
func tooFewPairs(m runrecord.PairedMetric) bool {
	return m.Coverage != nil && *m.Coverage < cells.Confidence
}

// mediansText formats the medians of both sides, such as "case 178.0  relay 185.2 MB/s".
func (f figure) mediansText(probe workload.Case, m *runrecord.PairedMetric) string {
	note := ""
	if f.roundTrip {
		note = " (half the round trip)"
	}
	caseMedian, probeMedian := fmt.Sprintf(f.format, *m.Case*f.scale), fmt.Sprintf(f.format, *m.Probe*f.scale)
	return fmt.Sprintf("case %s  %s %s %s%s", caseMedian, probe.Probe, probeMedian, f.printedUnit, note)
}
