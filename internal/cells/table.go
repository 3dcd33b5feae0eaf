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

// Table prints cells, one row each: the median with its interval, the slowest trial, the spread, the numbers of trials
// and the share of slow trials. A cell holds the trials that measured the same thing. Throughput, latency and queueing delay
// are separate sections. What all cells have in common stands above the sections, and explanations of the columns below.
type Table struct {
	Cells  []Cell
	Format Format
	// Names are the names of the planned cells, by case key, as "payload=256 preset=P1_hash". A grid is such a plan. If every
	// cell has a name, the rows use it. Otherwise the rows show the factors that differ. A name whose cell has no record is
	// listed as missing.
	Names map[string]string
}

// Write writes the table. Without cells it writes that nothing was measured.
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
	ceilings := Ceilings(t.Cells) // the best possible figures; nil if no probe measured them

	p.Paragraph("", Quotable(t.Cells))
	t.head(p, shared, caveats)
	inNames := gridFactors(t.Cells, t.Names)
	for _, s := range sections(t.Cells) {
		s.inNames, s.commonCaveats, s.ceilings = inNames, caveats, ceilings
		s.write(p, varying)
	}
	p.Blank()
	onlyOverloads := !slices.ContainsFunc(t.Cells, func(c Cell) bool { return !c.Case.Overload })
	if !onlyOverloads { // the section with overloads explains its own columns
		t.explainColumns(p, caveats, ceilings != nil)
	}
	t.listInvalidTrials(p)
	t.listMissingCells(p)
}

// head writes what all cells have in common. It leaves out usual levels.
func (t Table) head(p *Page, shared []factor, caveats []Mark) {
	var ofCase, others []string
	for _, f := range shared {
		level := f.levelOf(&t.Cells[0])
		switch {
		case level == f.usual:
		case f.ofCase:
			ofCase = append(ofCase, f.name+"="+level)
		default:
			others = append(others, f.name+" "+level)
		}
	}
	if len(ofCase) > 0 {
		p.list("all cells: ", ofCase, " ")
	}
	if len(others) > 0 {
		p.list("measured:  ", others, "   ")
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

// explainCaveats explains each of the caveats once, in the order of caveatTexts.
func explainCaveats(caveats []Mark) []string {
	var texts []string
	for _, c := range caveatTexts {
		if slices.Contains(caveats, c.caveat) {
			texts = append(texts, c.text)
		}
	}
	return texts
}

// explainColumns explains the columns, and the caveats that only some rows have. The common caveats stand above the table.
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
	var ofSome []Mark
	superseded := 0
	for i := range t.Cells {
		ofSome = append(ofSome, t.Cells[i].ownCaveats(common)...)
		superseded += t.Cells[i].Superseded
	}
	if len(ofSome) > 0 {
		p.line("( ): %s.", strings.Join(explainCaveats(ofSome), "; "))
	}
	if superseded > 0 {
		p.line("%d noisy trial(s) were repeated on a quiet machine, and are not in the figures.", superseded)
	}
}

// explainStars explains the star behind an interval. A cell with few trials has no 95 % interval. It shows the range of all its
// trials instead, which holds the median with a lower confidence.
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

// listInvalidTrials lists why trials are not part of the figures, the most frequent reason first.
func (t Table) listInvalidTrials(p *Page) {
	trials := map[string]int{} // by reason
	interrupted := 0
	for i := range t.Cells {
		for reason, n := range t.Cells[i].Reasons {
			trials[reason] += n
		}
		interrupted += t.Cells[i].Interrupted
	}
	reasons := slices.SortedFunc(maps.Keys(trials), func(a, b string) int {
		return cmp.Or(cmp.Compare(trials[b], trials[a]), cmp.Compare(a, b))
	})
	for i, reason := range reasons {
		reasons[i] = fmt.Sprintf("%d x %s", trials[reason], reason)
	}
	if len(reasons) > 0 {
		p.list("not valid: ", phrase.FirstFew(reasons, mostListed), "; ")
	}
	if interrupted > 0 {
		p.line("interrupted by the user: %d, not in the figures", interrupted)
	}
}

// listMissingCells lists the cells of the grid that have no trials, so that an incomplete matrix does not look complete.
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
		p.list(fmt.Sprintf("missing:   %d of the grid's cells have no trial: ", len(missing)), phrase.FirstFew(missing, mostListed), "; ")
	}
}

// mostListed limits the length of a list above a table.
const mostListed = 12
