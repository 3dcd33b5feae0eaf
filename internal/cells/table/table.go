package table

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/phrase"
)

// Table prints benchmark results. Each row shows one Cell: the median with its confidence interval,
// the slowest trial, the spread, the trial counts and the share of slow trials.
//
// Throughput, latency and queueing delay get separate sections. Properties that all cells share are
// printed above the sections, and a legend below.
type Table struct {
	Cells  []cells.Cell
	Format Format
	// Names optionally maps Cell.Key to the name that the benchmark plan gave to the cell, such as
	// "payload=256 preset=P1_hash". If every cell has a name, the rows show the names. Otherwise they
	// show the properties that differ. A name without a cell is listed as missing.
	Names map[string]string
}

// maxListed is the maximum number of reasons or missing cells that are listed below the table.
const maxListed = 12

// Write writes the table to w. If there are no cells, it writes a line that says so.
func (t Table) Write(w io.Writer) error {
	p := Page{Format: t.Format}
	if len(t.Cells) == 0 {
		p.line("no cells: nothing was measured")
	} else {
		t.writeCells(&p)
	}
	_, err := io.WriteString(w, p.String())
	return err
}

func (t Table) writeCells(p *Page) {
	shared, varying := sharedAndVarying(t.Cells, allFactors(t.Cells))
	caveats := commonCaveats(t.Cells)
	ceilings := cells.Ceilings(t.Cells) // comparison with the best possible result; nil if not measured
	nameFactors := gridFactors(t.Cells, t.Names)

	p.Paragraph("", cells.QuotabilitySummary(t.Cells))
	t.writeHeader(p, shared, caveats)
	for _, s := range sections(t.Cells) {
		s.nameFactors = nameFactors
		s.commonCaveats = caveats
		s.ceilings = ceilings
		s.write(p, varying)
	}
	p.Blank()
	if !allCells(t.Cells, isOverload) { // the overload section has its own legend
		t.writeLegend(p, caveats, ceilings != nil)
	}
	t.listInvalidTrials(p)
	t.listMissingCells(p)
}

// writeHeader writes what all cells share: their workload, how they were measured, and their
// caveats, which are warnings about data quality.
func (t Table) writeHeader(p *Page, shared []factor, caveats []cells.Mark) {
	var caseItems, otherItems []string
	for _, f := range shared {
		level := f.levelOf(&t.Cells[0])
		switch {
		case level == f.usual: // not worth mentioning
		case f.describesCase:
			caseItems = append(caseItems, f.name+"="+level)
		default:
			otherItems = append(otherItems, f.name+" "+level)
		}
	}
	if len(caseItems) > 0 {
		p.list("all cells: ", caseItems, " ")
	}
	if len(otherItems) > 0 {
		p.list("measured:  ", otherItems, "   ")
	}
	if len(caveats) > 0 {
		p.list("note:      ", explainCaveats(caveats), "; ")
	}
}

// commonCaveats returns the caveats that every cell has.
func commonCaveats(list []cells.Cell) []cells.Mark {
	var common []cells.Mark
	for _, m := range list[0].Caveats {
		hasCaveat := func(c cells.Cell) bool { return slices.Contains(c.Caveats, m) }
		if allCells(list, hasCaveat) {
			common = append(common, m)
		}
	}
	return common
}

func allCells(list []cells.Cell, satisfies func(cells.Cell) bool) bool {
	for i := range list {
		if !satisfies(list[i]) {
			return false
		}
	}
	return true
}

// listInvalidTrials lists the reasons why trials were excluded from the statistics, most frequent first.
func (t Table) listInvalidTrials(p *Page) {
	trialsByReason := map[string]int{}
	interrupted := 0
	for i := range t.Cells {
		for reason, n := range t.Cells[i].Reasons {
			trialsByReason[reason] += n
		}
		interrupted += t.Cells[i].Interrupted
	}
	var reasons []string
	for _, reason := range phrase.MostFrequentFirst(trialsByReason) {
		reasons = append(reasons, fmt.Sprintf("%d x %s", trialsByReason[reason], reason))
	}
	if len(reasons) > 0 {
		p.list("not valid: ", phrase.FirstFew(reasons, maxListed), "; ")
	}
	if interrupted > 0 {
		p.line("interrupted by the user: %d, not in the figures", interrupted)
	}
}

// listMissingCells lists the planned cells that have no trials, so that an incomplete session does
// not look complete.
func (t Table) listMissingCells(p *Page) {
	present := map[string]bool{}
	for i := range t.Cells {
		present[t.Cells[i].Key] = true
	}
	var missing []string
	for key, name := range t.Names {
		if !present[key] {
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		slices.Sort(missing)
		label := fmt.Sprintf("missing:   %d of the grid's cells have no trial: ", len(missing))
		p.list(label, phrase.FirstFew(missing, maxListed), "; ")
	}
}

func isOverload(c cells.Cell) bool { return c.Case.Overload }

// writeLegend explains the columns and symbols of a results table. It omits the common caveats,
// which are already explained above the table.
func (t Table) writeLegend(p *Page, common []cells.Mark, hasCeilings bool) {
	p.list("", columnLegend, " ")
	if hasCeilings {
		p.Paragraph("", ceilingLegend)
	}
	if cells.MeasuresOtherSystems(t.Cells) {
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
		if f := t.Cells[i].Main; f.Coverage < cells.Confidence {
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
func (t Table) explainRowCaveats(p *Page, common []cells.Mark) {
	var caveats []cells.Mark
	for i := range t.Cells {
		caveats = append(caveats, ownCaveats(&t.Cells[i], common)...)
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
	caveat cells.Mark
	text   string
}{
	{cells.CaveatCapped, "capped: trials ended early, at the limit of --max-deliveries"},
	{cells.CaveatDirty, "dirty: the source had uncommitted changes"},
	{cells.CaveatNoBuild, "build?: it is unknown which source was measured"},
	{cells.CaveatNoise, "noise?: it is unknown how much other programs used the machine"},
	{cells.CaveatInterrupted, "interrupted: the user stopped some trials"},
	{cells.CaveatSizes, "sizes: the trials differ in --total, --duration or another size"},
	{cells.CaveatRange, "range: latency too low or rate too high for the bench, according to its calibration"},
	{cells.CaveatBlocks, "blocks: trials that shared a server process count as one, in medians and intervals"},
	{cells.CaveatLink, "link: the emulated link was overloaded, so it delayed or dropped more than --link says"},
}

// explainCaveats returns one explanation per distinct caveat, in the order of caveatTexts.
func explainCaveats(caveats []cells.Mark) []string {
	var texts []string
	for _, c := range caveatTexts {
		if slices.Contains(caveats, c.caveat) {
			texts = append(texts, c.text)
		}
	}
	return texts
}
