package cells

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// writeLegend explains the columns and symbols of a results table. It omits the common caveats,
// which are already explained above the table.
func (t Table) writeLegend(p *Page, common []Mark, hasCeilings bool) {
	p.list("", columnLegend, " ")
	if hasCeilings {
		p.Paragraph("", ceilingLegend)
	}
	if MeasuresOtherSystems(t.Cells) {
		p.line(otherSystemsLegend)
	}
	t.explainStars(p)
	t.explainRowCaveats(p, common)
	t.explainSuperseded(p)
}

// columnLegend explains the usual columns. Lines are wrapped only between its entries.
var columnLegend = []string{
	"[ ]: 95 % interval of the median.",
	"slowest: the worst trial.",
	"spread: 90th / 10th percentile.",
	"n: valid trials; inv: invalid or failed trials; noisy: valid trials while other programs used the machine.",
	"slow modes: trials more than 1.5 x slower than the fastest tenth, with the exact 95 % interval of their share.",
	"MB/s: 10^6 bytes of payload; msg/s: delivered messages; CPU s/GB: all processes, per 10^9 delivered bytes.",
	"p99, msg/s and CPU s/GB are medians.",
	"publishable: yes if n >= 5, all trials are valid, none is noisy, and spread < 1.5; otherwise the reasons.",
}

// ceilingLegend explains the table column that shows Ceiling.Text.
const ceilingLegend = "of relay: the median divided by that of the relay probe with the same payload, batch, " +
	"fanout and topology in the same session; latencies are divided by half the round trip of the echo-relay. " +
	"one hop: only wire bytes are comparable."

const otherSystemsLegend = "broker MB: median peak memory of the broker process. " +
	"lost: deliveries lost in all trials, including invalid ones."

// explainStars writes the footnote for intervals marked with a star. A cell with too few trials for
// a 95 % confidence interval shows the range of all its trials instead, which contains the median
// with lower confidence.
func (t Table) explainStars(p *Page) {
	confidences := map[int]float64{} // by number of trials
	for i := range t.Cells {
		if f := t.Cells[i].Main; f.Coverage < Confidence {
			confidences[f.N] = f.Coverage
		}
	}
	if len(confidences) == 0 {
		return
	}
	var texts []string
	for _, n := range slices.Sorted(maps.Keys(confidences)) {
		texts = append(texts, fmt.Sprintf("%.1f %% at n=%d", 100*confidences[n], n))
	}
	p.list("", []string{
		"*: too few trials for 95 %: [ ] is the range of all trials, with a confidence of",
		strings.Join(texts, ", ") + ".",
	}, " ")
}

// explainRowCaveats explains the warnings that some rows show in parentheses.
func (t Table) explainRowCaveats(p *Page, common []Mark) {
	var caveats []Mark
	for i := range t.Cells {
		caveats = append(caveats, t.Cells[i].ownCaveats(common)...)
	}
	if len(caveats) > 0 {
		p.line("( ): %s.", strings.Join(explainCaveats(caveats), "; "))
	}
}

func (t Table) explainSuperseded(p *Page) {
	superseded := 0
	for i := range t.Cells {
		superseded += t.Cells[i].Superseded
	}
	if superseded > 0 {
		p.line("%d noisy trial(s) were repeated on a quiet machine, and are not in the figures.", superseded)
	}
}

var caveatTexts = []struct {
	caveat Mark
	text   string
}{
	{CaveatCapped, "capped: trials ended early, at the limit of --max-deliveries"},
	{CaveatDirty, "dirty: the source had uncommitted changes"},
	{CaveatNoBuild, "build?: it is unknown which source was measured"},
	{CaveatNoise, "noise?: it is unknown how much other programs used the machine"},
	{CaveatInterrupted, "interrupted: the user stopped some trials"},
	{CaveatSizes, "sizes: the trials differ in --total, --duration or another size"},
	{CaveatRange, "range: latency too low or rate too high for the bench, according to its calibration"},
	{CaveatLink, "link: the emulated link was overloaded, so it delayed or dropped more than --link says"},
}

// explainCaveats returns one explanation per distinct caveat, in the order of caveatTexts.
func explainCaveats(caveats []Mark) []string {
	var texts []string
	for _, c := range caveatTexts {
		if slices.Contains(caveats, c.caveat) {
			texts = append(texts, c.text)
		}
	}
	return texts
}
