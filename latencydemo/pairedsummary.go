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

// printPaired prints how a broker (the case) compares with a probe: a minimal program in its place, such as a relay. They ran
// in pairs. The first line has the ratio of their most important figure. With all, there are more details.
func printPaired(w io.Writer, c, probe workload.Case, s *runrecord.Paired, all bool) {
	p := cli.NewPage(w)
	p.Wide = all
	invalid := s.DroppedByCase + s.DroppedByProbe
	if s.Pairs+invalid == 0 { // the run ended before that
		p.Toned(cli.Bad, "INVALID", "no pair is complete")
		fmt.Fprint(w, p.String())
		return
	}
	figures := comparedFigures(c, probe) // s.Metrics has their results, in the same order
	if first := &s.Metrics[0]; first.N > 0 {
		ratio := percent(*first.Ratio) + " of " + probe.Probe.String() + intervalText(first)
		p.Verdict(cli.Good, "valid", ratio, "%s: %s, n=%s",
			figures[0].name, figures[0].mediansText(probe, first), phrase.Count(first.N, "pair"))
	}
	if invalid > 0 { // the figures come from the other pairs, so they stay valid
		p.Toned(cli.Doubtful, "INVALID", "%d of %d pairs: the case was invalid in %d, only %s in %d",
			invalid, invalid+s.Pairs, s.DroppedByCase, probe.Probe, s.DroppedByProbe)
	}
	for i, f := range figures {
		m := &s.Metrics[i]
		if i == 0 && !all { // the first line has it
			continue
		}
		if m.N == 0 {
			if all {
				p.Line(f.name, "n/a: not measured in any valid pair")
			}
			continue
		}
		text := fmt.Sprintf("%8s%-18s  %s", percent(*m.Ratio), intervalText(m), f.mediansText(probe, m))
		if m.N != s.Pairs || all {
			text += fmt.Sprintf("   n=%d", m.N)
		}
		if all && m.CaseSpread != nil && m.ProbeSpread != nil {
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

// intervalText returns the interval of the ratio in %, or "" for a single pair.
func intervalText(m *runrecord.PairedMetric) string {
	if m.Coverage == nil {
		return ""
	}
	star := ""
	if tooFewPairs(*m) {
		star = "*"
	}
	return fmt.Sprintf(" [%.1f, %.1f]%s", 100**m.Low, 100**m.High, star)
}

// tooFewPairs reports whether the interval is only the range of all ratios. A narrower one would be too uncertain.
func tooFewPairs(m runrecord.PairedMetric) bool {
	return m.Coverage != nil && *m.Coverage < cells.Confidence
}

// mediansText returns the median of the case and that of the probe.
func (f figure) mediansText(probe workload.Case, m *runrecord.PairedMetric) string {
	half := ""
	if f.roundTrip {
		half = " (half the round trip)"
	}
	ofCase, ofProbe := fmt.Sprintf(f.format, *m.Case*f.scale), fmt.Sprintf(f.format, *m.Probe*f.scale)
	return fmt.Sprintf("case %s  %s %s %s%s", ofCase, probe.Probe, ofProbe, f.shown, half)
}
