package cells

import (
	"fmt"
	"io"
	"slices"

	"felix/internal/phrase"
)

// Table prints benchmark results. Each row shows one Cell, which holds the repeated trials of one
// benchmark: the median with its confidence interval, the slowest trial, the spread, the trial
// counts and the share of slow trials.
//
// Throughput, latency and queueing delay get separate sections. Properties that all cells share are
// printed above the sections, and a legend below.
type Table struct {
	Cells  []Cell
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
	shared, varying := sharedAndVarying(t.Cells, t.allFactors())
	caveats := commonCaveats(t.Cells)
	ceilings := Ceilings(t.Cells) // comparison with the best possible result; nil if not measured
	nameFactors := gridFactors(t.Cells, t.Names)

	p.Paragraph("", QuotabilitySummary(t.Cells))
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

// allFactors returns the factors: the properties in which cells can differ, such as the payload or
// the commit. A cell's value of a factor is called its level.
func (t Table) allFactors() []factor {
	factors := slices.Concat(caseFactors(t.Cells), otherFactors(t.Cells))
	return append(factors, configFactors(t.Cells, factors)...)
}

// writeHeader writes what all cells share: their workload, how they were measured, and their
// caveats, which are warnings about data quality.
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
		hasCaveat := func(c Cell) bool { return slices.Contains(c.Caveats, m) }
		if allCells(cells, hasCaveat) {
			common = append(common, m)
		}
	}
	return common
}

func allCells(cells []Cell, satisfies func(Cell) bool) bool {
	for i := range cells {
		if !satisfies(cells[i]) {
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
	for _, reason := range mostFrequentFirst(trialsByReason) {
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
