package cells

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/workload"
)

// section is one part of a results Table, such as all throughput results or all latency results. It has one row per cell
// (the trials of one benchmark case). The left columns show factors: the properties in which the cells differ, such as the
// payload size. A factor's value, such as 256, is called its level. The right columns show the measured figures.
type section struct {
	kind  sectionKind
	cells []Cell

	nameFactors   []factor           // factors in the cells' names (see Table.Names); nil if any cell is unnamed
	commonCaveats []Mark             // warnings that apply to the whole Table, and are omitted from the rows
	ceilings      map[string]Ceiling // comparison with the best possible result, by cell ID; nil if not measured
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
		s := &all[kindOf(&cells[i])]
		s.cells = append(s.cells, cells[i])
	}
	return slices.DeleteFunc(all, func(s section) bool { return len(s.cells) == 0 })
}

func kindOf(c *Cell) sectionKind {
	switch {
	case c.Case.Overload:
		return overloadSection
	case c.Case.Ramp > 0: // the offered rate rises until the system can't follow
		return capacitySection
	case c.Throughput:
		return throughputSection
	case c.Case.LatencyKind() == workload.KindLatency:
		return latencySection
	}
	return queueingSection
}

// write writes the section's title, table and footnotes. The varying factors are those that differ anywhere in the Table. A
// factor that also differs within this section becomes a column. Any other goes into the title, unless it has its usual
// level.
func (s *section) write(p *Page, varying []factor) {
	shared, columns := sharedAndVarying(s.cells, varying)
	title := sectionTitles[s.kind]
	first := &s.cells[0]
	shared = slices.DeleteFunc(shared, func(f factor) bool { return f.levelOf(first) == f.usual })
	if len(shared) > 0 {
		title += " (" + levelsOf(first, shared) + ")"
	}
	p.Title(title)
	if s.kind == overloadSection {
		s.writeOverload(p, columns)
		return
	}
	var notes []string
	if s.nameFactors != nil {
		columns, notes = s.useGridNames(columns)
	}
	table, fitNotes := s.fit(p.Format, columns)
	p.Table(table)
	for _, note := range append(notes, fitNotes...) {
		p.Paragraph("  ", note)
	}
}

// useGridNames replaces the workload factors with the factors in the cells' names, which come from the grid (the session's
// plan). One such factor can stand for several workload factors. The notes spell these out, as in "preset P1_hash:
// publishers=1 streams=1".
func (s *section) useGridNames(varying []factor) (columns []factor, notes []string) {
	var replaced, others []factor
	for _, f := range varying {
		if f.describesCase {
			replaced = append(replaced, f)
		} else {
			others = append(others, f)
		}
	}
	_, named := sharedAndVarying(s.cells, s.nameFactors)
	columns = slices.Concat(named, others)
	for _, column := range columns {
		explainsItself := slices.ContainsFunc(replaced, func(f factor) bool { return f.name == column.name })
		if explainsItself || column.name == "promise" { // a promise (delivery guarantee) is already a full sentence
			continue
		}
		var standsFor []factor
		for _, f := range replaced {
			if _, ok := determines(s.cells, column, f); ok {
				standsFor = append(standsFor, f)
			}
		}
		if len(standsFor) == 0 {
			continue
		}
		explained := map[string]bool{}
		for i := range s.cells {
			level := column.levelOf(&s.cells[i])
			if !explained[level] {
				explained[level] = true
				notes = append(notes, column.name+" "+level+": "+levelsOf(&s.cells[i], standsFor))
			}
		}
	}
	return columns, notes
}

// fit builds the section's table. A text table that exceeds Width is narrowed step by step until it fits. The notes hold
// information that was moved out of the table.
func (s *section) fit(format Format, factors []factor) (t TextTable, notes []string) {
	const lastColumnWidth = 24 // the last column may wrap beyond this width
	figures := s.figures()
	t = s.table(factors, figures)
	if format == Markdown || t.Fits(lastColumnWidth) {
		return t, nil
	}
	narrow, notes := s.moveRedundantToNotes(factors)
	if t = s.table(narrow, figures); t.Fits(lastColumnWidth) {
		return t, notes
	}
	narrow, letterNotes := s.useLetters(narrow)
	notes = append(notes, letterNotes...)
	if t = s.table(narrow, figures); t.Fits(lastColumnWidth) {
		return t, notes
	}
	figures = slices.DeleteFunc(figures, func(c column) bool { return c.droppable })
	if t = s.table(narrow, figures); t.Fits(lastColumnWidth) {
		return t, notes
	}
	// As a last resort, number the rows and list each row's factors in a note. These notes replace all earlier ones.
	t = s.table(nil, figures)
	t.Heads = slices.Insert(t.Heads, 0, "cell")
	t.Left = slices.Insert(t.Left, 0, false)
	notes = nil
	for i := range t.Rows {
		t.Rows[i] = slices.Insert(t.Rows[i], 0, strconv.Itoa(i+1))
		notes = append(notes, fmt.Sprintf("%d: %s", i+1, levelsOf(&s.cells[i], factors)))
	}
	return t, notes
}

// moveRedundantToNotes removes each factor whose level follows from an earlier column, and describes it in a note instead:
// "streams: 1 at publishers=1, 4 at publishers=8".
func (s *section) moveRedundantToNotes(factors []factor) (kept []factor, notes []string) {
	for _, f := range factors {
		i := slices.IndexFunc(kept, func(source factor) bool {
			_, ok := determines(s.cells, source, f)
			return ok
		})
		if i < 0 {
			kept = append(kept, f)
			continue
		}
		source := kept[i]
		pairs, _ := determines(s.cells, source, f)
		var words []string
		for _, pair := range pairs {
			sourceLevel, level := pair[0], pair[1]
			if f.name == "promise" { // a promise is a full sentence, so each level gets its own note
				notes = append(notes, fmt.Sprintf("promise of %s=%s: %s", source.name, sourceLevel, level))
			} else {
				words = append(words, fmt.Sprintf("%s at %s=%s", level, source.name, sourceLevel))
			}
		}
		if len(words) > 0 {
			notes = append(notes, f.name+": "+strings.Join(words, ", "))
		}
	}
	return kept, notes
}

// useLetters abbreviates the levels of a factor to A, B, C and so on if any level is long. The notes explain the letters.
func (s *section) useLetters(factors []factor) (out []factor, notes []string) {
	const maxLevelLen, alphabetSize = 24, 26
	for _, f := range factors {
		letters := map[string]string{} // by level
		var meanings []string
		hasLongLevel := false
		for i := range s.cells {
			level := f.levelOf(&s.cells[i])
			if letters[level] == "" {
				letter := string(rune('A' + len(letters)))
				letters[level] = letter
				meanings = append(meanings, fmt.Sprintf("%s %s: %s", f.name, letter, level))
				hasLongLevel = hasLongLevel || len(level) > maxLevelLen
			}
		}
		if hasLongLevel && len(letters) <= alphabetSize {
			levelOf := f.levelOf
			f.levelOf = func(c *Cell) string { return letters[levelOf(c)] }
			notes = append(notes, meanings...)
		}
		out = append(out, f)
	}
	return out, notes
}

// column shows a factor or a figure of the cells.
type column struct {
	head      string
	left      bool // aligned left
	droppable bool // may be left out if the table is too wide
	text      func(*Cell) string
}

// figures returns the columns of measured results, which follow the factor columns.
func (s *section) figures() []column {
	mainHead := "p50 [95 %]"
	switch s.kind {
	case throughputSection:
		mainHead = "delivered [95 %]"
	case capacitySection:
		mainHead = "capacity [95 %]"
	}
	columns := []column{{head: mainHead, left: true, text: func(c *Cell) string { return c.Main.String() }}}
	if s.ceilings != nil {
		columns = append(columns, column{head: "of relay", text: func(c *Cell) string { return s.ceilings[c.ID].Text }})
	}
	// A comparison with other brokers needs extra columns, so more of the usual columns become droppable.
	otherSystems := MeasuresOtherSystems(s.cells)
	columns = append(columns,
		column{head: "slowest", droppable: otherSystems, text: func(c *Cell) string {
			return unitOfFigure(c.Main).Number(c.Main.Worst)
		}},
		column{head: "spread", text: func(c *Cell) string { return spreadText(c.Main.Spread) }},
		column{head: "n", text: func(c *Cell) string { return trialsText(c.Main, c.N) }},
		column{head: "inv", text: func(c *Cell) string { return strconv.Itoa(c.Invalid + c.Failed) }},
		column{head: "noisy", droppable: otherSystems, text: func(c *Cell) string { return strconv.Itoa(c.Noisy) }},
		column{head: "slow modes", left: true, droppable: otherSystems, text: func(c *Cell) string {
			return shareText(c.SlowModes)
		}})
	if s.kind == latencySection || s.kind == queueingSection {
		columns = append(columns, column{head: "p99", text: func(c *Cell) string { return medianWithUnit(c.P99, c.N) }})
	}
	if s.kind != capacitySection {
		columns = append(columns, column{head: "msg/s", droppable: true, text: func(c *Cell) string {
			return medianText(c.Rate, c.N)
		}})
	}
	if s.kind == throughputSection || otherSystems {
		columns = append(columns, column{head: "CPU s/GB", text: func(c *Cell) string { return medianText(c.CPUPerGB, c.N) }})
	}
	if otherSystems {
		columns = append(columns, column{head: "broker MB", text: (*Cell).BrokerMB}, column{head: "lost", text: (*Cell).Lost})
	}
	return append(columns, column{head: "publishable", left: true, text: func(c *Cell) string {
		return c.verdictText(s.commonCaveats)
	}})
}

// table returns a table with one row for each cell.
func (s *section) table(factors []factor, figures []column) TextTable {
	var columns []column
	for _, f := range factors {
		columns = append(columns, column{head: cmp.Or(f.head, f.name), left: !s.isNumeric(f), text: f.levelOf})
	}
	columns = append(columns, figures...)
	var t TextTable
	for _, c := range columns {
		t.Heads = append(t.Heads, c.head)
		t.Left = append(t.Left, c.left)
	}
	for i := range s.cells {
		var row []string
		for _, c := range columns {
			row = append(row, c.text(&s.cells[i]))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// isNumeric reports whether every level of f is either a number or "-" (not set).
func (s *section) isNumeric(f factor) bool {
	for i := range s.cells {
		level := f.levelOf(&s.cells[i])
		if _, err := strconv.ParseFloat(level, 64); err != nil && level != "-" {
			return false
		}
	}
	return true
}

// levelsOf describes a cell by some of its factors, as "publishers=1 streams=1".
func levelsOf(c *Cell, factors []factor) string {
	var words []string
	for _, f := range factors {
		words = append(words, f.name+"="+f.levelOf(c))
	}
	return strings.Join(words, " ")
}
