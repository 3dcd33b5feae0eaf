package cells

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"felix/internal/phrase"
)

// Table prints benchmark results with one row per cell (the repeated trials that measured the same thing). A row shows the
// median with its confidence interval, the slowest trial, the spread, the trial counts and the share of slow trials.
//
// Throughput, latency and queueing delay get separate sections. Properties that all cells share are printed above the
// sections, and a legend below.
type Table struct {
	Cells  []Cell
	Format Format
	// Names optionally maps Cell.Key to the cell's name in the grid (the session's plan), such as "payload=256
	// preset=P1_hash". If every cell has a name, the rows show the names. Otherwise they show the properties that differ. A
	// name without a cell is listed as missing.
	Names map[string]string
}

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
	// A factor is a property in which cells can differ, such as the payload or the commit. Its value is its level.
	factors := slices.Concat(caseFactors(t.Cells), otherFactors(t.Cells))
	factors = append(factors, configFactors(t.Cells, factors)...)
	shared, varying := sharedAndVarying(t.Cells, factors)
	caveats := commonCaveats(t.Cells)
	ceilings := Ceilings(t.Cells) // comparison with the best possible result; nil if not measured

	p.Paragraph("", Quotable(t.Cells))
	t.writeHeader(p, shared, caveats)
	nameFactors := gridFactors(t.Cells, t.Names)
	for _, s := range sections(t.Cells) {
		s.nameFactors, s.commonCaveats, s.ceilings = nameFactors, caveats, ceilings
		s.write(p, varying)
	}
	p.Blank()
	onlyOverloads := !slices.ContainsFunc(t.Cells, func(c Cell) bool { return !c.Case.Overload })
	if !onlyOverloads { // the overload section has its own legend
		t.explainColumns(p, caveats, ceilings != nil)
	}
	t.listInvalidTrials(p)
	t.listMissingCells(p)
}

// writeHeader writes the factors and caveats (warnings about data quality) that all cells share.
func (t Table) writeHeader(p *Page, shared []factor, caveats []Mark) {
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
func commonCaveats(cells []Cell) []Mark {
	var common []Mark
	for _, m := range cells[0].Caveats {
		if !slices.ContainsFunc(cells, func(c Cell) bool { return !slices.Contains(c.Caveats, m) }) {
			common = append(common, m)
		}
	}
	return common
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

// explainColumns writes the legend. It omits the common caveats, which writeHeader has already explained.
func (t Table) explainColumns(p *Page, common []Mark, hasCeilings bool) {
	p.list("", []string{
		"[ ]: 95 % interval of the median.", "slowest: the worst trial.", "spread: 90th / 10th percentile.",
		"n: valid trials; inv: invalid or failed trials; noisy: valid trials while other programs used the machine.",
		"slow modes: trials more than 1.5 x slower than the fastest tenth, with the exact 95 % interval of their share.",
		"MB/s: 10^6 bytes of payload; msg/s: delivered messages; CPU s/GB: all processes, per 10^9 delivered bytes.",
		"p99, msg/s and CPU s/GB are medians.",
		"publishable: yes if n >= 5, all trials are valid, none is noisy, and spread < 1.5; otherwise the reasons.",
	}, " ")
	if hasCeilings {
		p.Paragraph("", ceilingLegend)
	}
	if MeasuresOtherSystems(t.Cells) {
		p.line("broker MB: most memory of the broker's process, a median. " +
			"lost: deliveries of all trials, also of invalid ones.")
	}
	t.explainStars(p)
	var rowCaveats []Mark
	superseded := 0
	for i := range t.Cells {
		rowCaveats = append(rowCaveats, t.Cells[i].ownCaveats(common)...)
		superseded += t.Cells[i].Superseded
	}
	if len(rowCaveats) > 0 {
		p.line("( ): %s.", strings.Join(explainCaveats(rowCaveats), "; "))
	}
	if superseded > 0 {
		p.line("%d noisy trial(s) were repeated on a quiet machine, and are not in the figures.", superseded)
	}
}

// explainStars writes the footnote for intervals marked with a star. A cell with too few trials for a 95 % confidence
// interval shows the range of all its trials instead, which contains the median with lower confidence.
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
	reasons := slices.SortedFunc(maps.Keys(trialsByReason), func(a, b string) int {
		return cmp.Or(cmp.Compare(trialsByReason[b], trialsByReason[a]), cmp.Compare(a, b))
	})
	for i, reason := range reasons {
		reasons[i] = fmt.Sprintf("%d x %s", trialsByReason[reason], reason)
	}
	if len(reasons) > 0 {
		p.list("not valid: ", phrase.FirstFew(reasons, maxListed), "; ")
	}
	if interrupted > 0 {
		p.line("interrupted by the user: %d, not in the figures", interrupted)
	}
}

// listMissingCells lists the planned cells that have no trials, so that an incomplete session does not look complete.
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

// maxListed is the maximum number of reasons or missing cells that are listed below the table.
const maxListed = 12
