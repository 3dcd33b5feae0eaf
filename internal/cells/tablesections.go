package cells

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/workload"
)

// section is one part of a results Table, such as all throughput results or all latency results.
// Each row shows one Cell, which holds the repeated trials of one benchmark:
//
//	payload  fanout  p50 [95 %]         ...
//	    256       1  182 us [170, 195]  ...
//
// The left columns show factors: the properties in which the cells differ, such as the payload. A
// factor's value, such as 256, is called its level. The right columns show the measured figures.
type section struct {
	kind  sectionKind
	cells []Cell

	// The same in every section of a Table.
	nameFactors   []factor           // factors in Table.Names; nil if any cell is unnamed
	commonCaveats []Mark             // warnings that apply to every cell, and are omitted from the rows
	ceilings      map[string]Ceiling // comparison with the best possible result, by cell ID; may be nil
}

type sectionKind int

// The sections are printed in this order.
const (
	throughputSection sectionKind = iota
	latencySection
	queueingSection
	overloadSection
	capacitySection
)

var sectionTitles = [...]string{
	throughputSection: "throughput: payload delivered, all subscribers together",
	latencySection:    "latency: end to end",
	queueingSection:   "queueing delay, end to end (NOT per-message latency: the generator keeps the queues full)",
	overloadSection:   "overload: what became of the messages",
	capacitySection:   "capacity: the highest rate that the system followed, of all publishers together",
}

// sections divides the cells into sections by kind, omitting empty sections.
func sections(cells []Cell) []section {
	all := make([]section, len(sectionTitles))
	for i := range all {
		all[i].kind = sectionKind(i)
	}
	for i := range cells {
		kind := kindOf(&cells[i])
		all[kind].cells = append(all[kind].cells, cells[i])
	}
	return slices.DeleteFunc(all, func(s section) bool { return len(s.cells) == 0 })
}

func kindOf(c *Cell) sectionKind {
	switch {
	case c.Case.Overload:
		return overloadSection
	case c.Case.Ramp > 0: // the offered rate rises until the system can't follow
		return capacitySection
	case c.MainIsRate:
		return throughputSection
	case c.Case.LatencyKind() == workload.KindLatency:
		return latencySection
	}
	return queueingSection
}

// write writes the section's title, table and footnotes. The given factors are those that differ
// anywhere in the Table. One that also differs within this section becomes a column, and the others
// go into the title.
func (s *section) write(p *Page, factors []factor) {
	shared, varying := sharedAndVarying(s.cells, factors)
	p.Title(s.title(shared))
	if s.kind == overloadSection {
		s.writeOverload(p, varying)
		return
	}
	factorColumns, nameNotes := s.useGridNames(varying)
	table, fitNotes := s.fit(p.Format, factorColumns)
	p.Table(table)
	for _, note := range slices.Concat(nameNotes, fitNotes) {
		p.Paragraph("  ", note)
	}
}

// title returns the section's title, followed by the shared factors that have an unusual level.
func (s *section) title(shared []factor) string {
	anyCell := &s.cells[0]
	var unusual []factor
	for _, f := range shared {
		if f.levelOf(anyCell) != f.usual {
			unusual = append(unusual, f)
		}
	}
	if len(unusual) == 0 {
		return sectionTitles[s.kind]
	}
	return sectionTitles[s.kind] + " (" + levelsOf(anyCell, unusual) + ")"
}

// promiseFactor names the factor for a system's delivery guarantee. Its levels are full sentences.
const promiseFactor = "promise"

// useGridNames replaces the workload factors with the factors in the names that the benchmark plan,
// or grid, gave to the cells. One such factor can stand for several workload factors. The notes
// spell these out, as in "preset P1_hash: publishers=1 streams=1".
func (s *section) useGridNames(varying []factor) (columns []factor, notes []string) {
	if s.nameFactors == nil {
		return varying, nil
	}
	var replaced, kept []factor
	for _, f := range varying {
		if f.describesCase {
			replaced = append(replaced, f)
		} else {
			kept = append(kept, f)
		}
	}
	_, named := sharedAndVarying(s.cells, s.nameFactors)
	columns = slices.Concat(named, kept)
	for _, f := range columns {
		notes = append(notes, s.explainLevels(f, replaced)...)
	}
	return columns, notes
}

// explainLevels returns one note per level of f, with the levels of the replaced factors that it
// stands for. It returns nil if f needs no explanation.
func (s *section) explainLevels(f factor, replaced []factor) (notes []string) {
	isWorkloadFactor := slices.ContainsFunc(replaced, func(r factor) bool { return r.name == f.name })
	if isWorkloadFactor || f.name == promiseFactor {
		return nil
	}
	var standsFor []factor
	for _, r := range replaced {
		if _, ok := determines(s.cells, f, r); ok {
			standsFor = append(standsFor, r)
		}
	}
	if len(standsFor) == 0 {
		return nil
	}
	for _, c := range s.firstCellPerLevel(f) {
		notes = append(notes, fmt.Sprintf("%s %s: %s", f.name, f.levelOf(c), levelsOf(c, standsFor)))
	}
	return notes
}

// firstCellPerLevel returns one cell for each distinct level of f, in order of appearance.
func (s *section) firstCellPerLevel(f factor) []*Cell {
	var firsts []*Cell
	seen := map[string]bool{}
	for i := range s.cells {
		c := &s.cells[i]
		if level := f.levelOf(c); !seen[level] {
			seen[level] = true
			firsts = append(firsts, c)
		}
	}
	return firsts
}

// levelsOf describes a cell by some of its factors, as "publishers=1 streams=1".
func levelsOf(c *Cell, factors []factor) string {
	var words []string
	for _, f := range factors {
		words = append(words, f.name+"="+f.levelOf(c))
	}
	return strings.Join(words, " ")
}
