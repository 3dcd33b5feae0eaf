package series

import (
	"fmt"
	"io"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/pairing"
	"felix/internal/judge/proviso"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/summary"
)

// printPaired prints the result of --against, which compares the workload c on the real broker with
// probe, the same workload on a minimal stand-in such as a relay. Each pair is one run of both.
//
// Every figure is printed as a percentage of the probe's value, the most important figure first.
// Verbose output adds sample sizes and spreads.
func printPaired(w io.Writer, c, probe workload.Case, s *runrecord.Paired, provisos proviso.Set, verbose bool) {
	p := pairedPage{Page: display.NewPage(w), probe: probe.Probe, result: s, verbose: verbose}
	p.Wide = verbose
	if s.Pairs+p.invalidPairs() == 0 { // the comparison ended before the first pair finished
		p.Toned(display.Bad, "INVALID", "no pair is complete")
		fmt.Fprint(w, p.String())
		return
	}
	figures := comparedFigures(c, probe) // s.Metrics[i] is the result for figures[i]
	p.addHeadline(figures[0], &s.Metrics[0], provisos)
	p.addInvalidPairs()
	for i, f := range figures {
		isInHeadline := i == 0
		if !isInHeadline || verbose {
			p.addFigure(f, &s.Metrics[i])
		}
	}
	p.addFootnotes(c)
	fmt.Fprint(w, p.String())
}

// countedTrials returns the trials of the case and of the probe in the pairs that count.
func countedTrials(pairs []*pairing.Pair) (ofCase, ofProbe []*runrecord.Record) {
	for _, pair := range pairing.Valid(pairs) {
		ofCase, ofProbe = append(ofCase, pair.Head), append(ofProbe, pair.Base)
	}
	return ofCase, ofProbe
}

// printNoiseOfPairs says if there was heavy noise in the pairs that count.
func printNoiseOfPairs(w io.Writer, pairs []*pairing.Pair) {
	printLines(w, func(p *display.Page) { summary.PrintHeavyNoise(p, slices.Concat(countedTrials(pairs))...) })
}

// pairedPage collects the lines of printPaired.
type pairedPage struct {
	*display.Page
	probe   workload.Probe
	result  *runrecord.Paired
	verbose bool
}

func (p pairedPage) invalidPairs() int { return p.result.DroppedByCase + p.result.DroppedByProbe }

// addHeadline adds the most important figure, if any pair measured it.
func (p pairedPage) addHeadline(f figure, m *runrecord.PairedMetric, provisos proviso.Set) {
	if m.N == 0 {
		return
	}
	ratio := percent(m) + " of " + p.probe.String() + intervalText(m)
	text := fmt.Sprintf("%s: %s, n=%s", f.Label, p.mediansText(f, m), phrase.Count(m.N, "pair"))
	p.Verdict(display.Good, "valid", provisos.After(ratio), "%s", leftOut(p.invalidPairs(), "pair")+text)
}

// addInvalidPairs counts the invalid pairs. They only merit a warning, as the figures exclude them.
func (p pairedPage) addInvalidPairs() {
	invalid := p.invalidPairs()
	if invalid == 0 {
		return
	}
	p.Toned(display.Doubtful, "INVALID", "%d of %d pairs: the case was invalid in %d, only %s in %d",
		invalid, invalid+p.result.Pairs, p.result.DroppedByCase, p.probe, p.result.DroppedByProbe)
}

// addFigure adds the line of one figure: the ratio, its interval and the medians of both sides.
func (p pairedPage) addFigure(f figure, m *runrecord.PairedMetric) {
	if m.N == 0 {
		if p.verbose {
			p.Line(f.Label, "n/a: not measured in any valid pair")
		}
		return
	}
	text := fmt.Sprintf("%8s%-18s  %s", percent(m), intervalText(m), p.mediansText(f, m))
	if p.verbose || m.N != p.result.Pairs {
		text += fmt.Sprintf("   n=%d", m.N)
	}
	if p.verbose && m.CaseSpread != nil && m.ProbeSpread != nil {
		text += fmt.Sprintf("   spread %.2f and %.2f", *m.CaseSpread, *m.ProbeSpread)
	}
	p.Line(f.Label, "%s", text)
}

// addFootnotes warns of the figures that are easy to misread for the workload c.
func (p pairedPage) addFootnotes(c workload.Case) {
	if slices.ContainsFunc(p.result.Metrics, func(m runrecord.PairedMetric) bool { return m.N > 0 && m.Low == nil }) {
		p.Line("", "too few pairs for an interval: measure %d or more with --pairs", stat.FewestPairs)
	}
	if slices.ContainsFunc(p.result.Metrics, func(m runrecord.PairedMetric) bool { return m.Obscured }) {
		p.Line("", "%s: %s", bycase.ObscuredText, bycase.MarkObscured.Words())
	}
	switch {
	case p.probe.Hops() == 1:
		p.Line("one hop", "only wire bytes are comparable: through a broker every message crosses the wire twice")
	case c.MeasuresThroughput():
		p.Line("p50, p99", "queueing delay, NOT per-message latency: the generators keep the queues full")
	default:
		p.Line("", "payload and wire show how fast the load was, not how much the system can carry")
	}
}

// mediansText formats both sides, such as "case 178.0  relay 185.2 MB/s". That of the case is the probe's median times the
// paired ratio, since the ratio of two medians would be a second estimate, and contradict it.
func (p pairedPage) mediansText(f figure, m *runrecord.PairedMetric) string {
	number := phrase.Tenths
	if f.Kind == runrecord.CostMetric {
		number = phrase.Digits
	}
	ofProbe := *m.Probe / f.Export.Divisor
	text := fmt.Sprintf("case %s  %s %s %s", number(*m.Ratio*ofProbe), p.probe, number(ofProbe), f.Export.Unit)
	if f.roundTrip {
		text += " (half the round trip)"
	}
	if m.Obscured {
		text += " " + bycase.ObscuredText
	}
	return text
}

func percent(m *runrecord.PairedMetric) string {
	return fmt.Sprintf("%.1f %%", 100**m.Ratio)
}

// intervalText formats the ratio's confidence interval in percent, such as " [96.2, 104.2]".
// It returns "" if the pairs are too few.
func intervalText(m *runrecord.PairedMetric) string {
	if m.Low == nil {
		return ""
	}
	return fmt.Sprintf(" [%.1f, %.1f]", 100**m.Low, 100**m.High)
}
