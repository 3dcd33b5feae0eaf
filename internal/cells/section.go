package cells

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"cmp"

	"felix/internal/workload"
)

// section is the part of a Table with the cells of one kind. Their rows have the same columns.
type section struct {
	kind  sectionKind
	cells []Cell

	inNames       []factor           // factors in the names that a grid gives its cells; nil if a cell has no such name
	commonCaveats []Mark             // caveats that all cells of the Table have; the rows leave them out
	ceilings      map[string]Ceiling // how near each cell is to the possible best, by its ID; nil if no probe measured that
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

// sections divides the cells by kind. It leaves out kinds without cells.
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

// write writes the title, the table and its notes. Varying are the factors in which the cells of the whole Table differ, such
// as payload. The value of a factor is its level. Factors that the cells of this section share go into its title, unless they
// have their usual level. The others become columns.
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
	if s.inNames != nil {
		columns, notes = s.useNames(columns)
	}
	table, more := s.fit(p.Format, columns)
	p.Table(table)
	for _, note := range append(notes, more...) {
		p.Paragraph("  ", note)
	}
}

// useNames replaces the factors of the case by those in the grid's names. One of these can stand for several factors, and notes
// tell for which: "preset P1_hash: publishers=1 streams=1".
func (s *section) useNames(varying []factor) (columns []factor, notes []string) {
	var replaced, others []factor
	for _, f := range varying {
		if f.ofCase {
			replaced = append(replaced, f)
		} else {
			others = append(others, f)
		}
	}
	_, named := sharedAndVarying(s.cells, s.inNames)
	columns = slices.Concat(named, others)
	for _, column := range columns {
		explainsItself := slices.ContainsFunc(replaced, func(f factor) bool { return f.name == column.name })
		if explainsItself || column.name == "promise" { // the levels of promise are whole sentences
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

// fit returns the table of the section. It shrinks a text table in steps, until its lines fit into Width. Notes tell what the
// steps removed from the table.
func (s *section) fit(format Format, factors []factor) (t TextTable, notes []string) {
	const roomForLast = 24
	figures := s.figures()
	t = s.table(factors, figures)
	if format == Markdown || t.Fits(roomForLast) {
		return t, nil
	}
	narrow, notes := s.moveDetermined(factors)
	if t = s.table(narrow, figures); t.Fits(roomForLast) {
		return t, notes
	}
	narrow, letters := s.useLetters(narrow)
	notes = append(notes, letters...)
	if t = s.table(narrow, figures); t.Fits(roomForLast) {
		return t, notes
	}
	figures = slices.DeleteFunc(figures, func(c column) bool { return c.spare })
	if t = s.table(narrow, figures); t.Fits(roomForLast) {
		return t, notes
	}
	// The last step numbers the rows. One note for each row has all its factors, and replaces the other notes.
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

// moveDetermined moves factors that follow from another column to notes, as "streams: 1 at publishers=1, 4 at publishers=8".
func (s *section) moveDetermined(factors []factor) (kept []factor, notes []string) {
	for _, f := range factors {
		i := slices.IndexFunc(kept, func(by factor) bool {
			_, ok := determines(s.cells, by, f)
			return ok
		})
		if i < 0 {
			kept = append(kept, f)
			continue
		}
		by := kept[i]
		pairs, _ := determines(s.cells, by, f)
		var words []string
		for _, pair := range pairs {
			levelOfBy, level := pair[0], pair[1]
			if f.name == "promise" { // a whole sentence, so each level gets its own note
				notes = append(notes, fmt.Sprintf("promise of %s=%s: %s", by.name, levelOfBy, level))
			} else {
				words = append(words, fmt.Sprintf("%s at %s=%s", level, by.name, levelOfBy))
			}
		}
		if len(words) > 0 {
			notes = append(notes, f.name+": "+strings.Join(words, ", "))
		}
	}
	return kept, notes
}

// useLetters replaces the levels of a factor by letters if one of them is long. Notes tell what the letters mean.
func (s *section) useLetters(factors []factor) (out []factor, notes []string) {
	const long = 24
	for _, f := range factors {
		letters := map[string]string{} // by level
		var meanings []string
		isLong := false
		for i := range s.cells {
			level := f.levelOf(&s.cells[i])
			if letters[level] == "" {
				letter := string(rune('A' + len(letters)))
				letters[level] = letter
				meanings = append(meanings, fmt.Sprintf("%s %s: %s", f.name, letter, level))
				isLong = isLong || len(level) > long
			}
		}
		if isLong && len(letters) <= 26 {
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
	head  string
	left  bool // aligned left
	spare bool // may be left out if the table is too wide
	text  func(*Cell) string
}

// figures returns the columns that follow those of the factors.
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
	// A comparison with other brokers has more columns, so it spares more of them.
	otherSystems := MeasuresOtherSystems(s.cells)
	columns = append(columns,
		column{head: "slowest", spare: otherSystems, text: func(c *Cell) string {
			return unitOfFigure(c.Main).Number(c.Main.Worst)
		}},
		column{head: "spread", text: func(c *Cell) string { return spreadText(c.Main.Spread) }},
		column{head: "n", text: func(c *Cell) string { return trialsText(c.Main, c.N) }},
		column{head: "inv", text: func(c *Cell) string { return strconv.Itoa(c.Invalid + c.Failed) }},
		column{head: "noisy", spare: otherSystems, text: func(c *Cell) string { return strconv.Itoa(c.Noisy) }},
		column{head: "slow modes", left: true, spare: otherSystems, text: func(c *Cell) string {
			return shareText(c.SlowModes)
		}})
	if s.kind == latencySection || s.kind == queueingSection {
		columns = append(columns, column{head: "p99", text: func(c *Cell) string { return medianWithUnit(c.P99, c.N) }})
	}
	if s.kind != capacitySection {
		columns = append(columns, column{head: "msg/s", spare: true, text: func(c *Cell) string {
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

// isNumeric reports whether all levels of a factor are numbers, or "-" for none.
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
