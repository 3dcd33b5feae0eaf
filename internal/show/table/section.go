package table

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/show/display"
	"felix/internal/show/runkind"
	"felix/internal/small/phrase"
)

// section is one part of a results Table, such as all throughput results or all latency results:
//
//	payload  fanout  p50 [95 %]         ...
//	    256       1  182 us [170, 195]  ...
type section struct {
	runkind.Section
	cases []bycase.MeasuredCase

	// The same in every section of a Table.
	nameFactors   []factor                  // factors in Table.Names; nil if any case is unnamed
	commonCaveats []bycase.Mark             // warnings that apply to every case, and are omitted from the rows
	ceilings      map[string]bycase.Ceiling // comparison with the best possible result, by case ID; may be nil
	unexplained   map[string]bool           // see bycase.Unvaried
}

// sections divides the cases into sections by their kind of run.
func sections(list []bycase.MeasuredCase) []section {
	var all []section
	for i := range list {
		own := sectionOf(&list[i])
		at := slices.IndexFunc(all, func(s section) bool { return s.Section == own })
		if at < 0 {
			at, all = len(all), append(all, section{Section: own})
		}
		all[at].cases = append(all[at].cases, list[i])
	}
	slices.SortStableFunc(all, func(a, b section) int { return cmp.Compare(a.Place, b.Place) })
	return all
}

func sectionOf(c *bycase.MeasuredCase) runkind.Section {
	if own := runkind.Of(&c.Case).Section; !own.Overload {
		return own
	}
	return runkind.OverloadSection
}

// write writes the section's title, table and footnotes. The given factors are those that differ
// anywhere in the Table. One that also differs within this section becomes a column, and the others
// go into the title.
func (s *section) write(p *display.Document, factors []factor) {
	shared, varying := sharedAndVarying(s.cases, factors)
	p.Title(s.title(shared))
	if s.Overload {
		s.writeOverload(p, varying)
		return
	}
	factorColumns, nameNotes := s.useGridNames(varying)
	table, fitNotes := s.fit(p.Format, factorColumns)
	p.Table(table)
	for _, note := range slices.Concat(nameNotes, fitNotes, s.bottleneckNotes()) {
		p.Paragraph("  ", note)
	}
}

// title returns the section's title, followed by the shared factors that have an unusual level.
func (s *section) title(shared []factor) string {
	if unusual := bycase.WithoutDerived(s.cases[0].Case.Case, unusualLevels(&s.cases[0], shared)); len(unusual) > 0 {
		return s.Title + " (" + unusual.String() + ")"
	}
	return s.Title
}

// promiseFactor names the factor for a system's delivery guarantee. Its levels are full sentences.
const promiseFactor = "guarantee"

// useGridNames replaces the workload factors with the factors in the names that the benchmark plan,
// or grid, gave to the cases. One such factor can stand for several workload factors. The notes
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
	_, named := sharedAndVarying(s.cases, s.nameFactors)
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
		if determines(s.cases, f, r) {
			standsFor = append(standsFor, r)
		}
	}
	if len(standsFor) == 0 {
		return nil
	}
	for _, group := range alike(s.cases, f) {
		notes = append(notes, fmt.Sprintf("%s %s: %s", f.name, f.levelOf(&group[0]), levelsOf(&group[0], standsFor...)))
	}
	return notes
}

const lastColumnWidth = 22 // the last column may wrap beyond this width

// fit builds the section's table, with a column for each factor followed by the measured figures.
//
// A plain-text table that exceeds Width is narrowed step by step until it fits. The notes hold the
// information that was moved out of the table.
func (s *section) fit(format display.Format, factors []factor) (t display.TextTable, notes []string) {
	figures := s.figureColumns()
	t = s.factorTable(factors, figures)
	if format == display.Markdown {
		return t, nil
	}
	for fewer := figures; len(fewer) > 0 && t.Fits(lastColumnWidth); fewer = withoutLastDroppable(fewer) {
		if unwrapped := s.factorTable(factors, fewer); unwrapped.Fits(display.Width()) {
			return unwrapped, nil
		}
	}
	if t.Fits(lastColumnWidth) {
		return t, nil
	}

	independent, notes := s.moveRedundantToNotes(factors)
	t = s.factorTable(independent, figures)
	if t.Fits(lastColumnWidth) {
		return t, notes
	}

	lettered, letterNotes := s.useLetters(independent)
	notes = append(notes, letterNotes...)
	for fewer := figures; len(fewer) > 0; {
		if t = s.factorTable(lettered, fewer); t.Fits(lastColumnWidth) {
			return t, notes
		}
		fewer = withoutLastDroppable(fewer)
	}
	nameOf := func(c *bycase.MeasuredCase) string {
		return cmp.Or(unusualLevels(c, lettered).String(), bycase.AllDefaults)
	}
	return s.captionedTable(nameOf, figures), notes
}

// withoutLastDroppable returns nil if no column is droppable.
func withoutLastDroppable(columns []column) []column {
	for i, c := range slices.Backward(columns) {
		if c.droppable {
			return slices.Delete(slices.Clone(columns), i, i+1)
		}
	}
	return nil
}

// moveRedundantToNotes removes each factor whose level follows from an earlier column, and
// describes it in notes instead.
func (s *section) moveRedundantToNotes(factors []factor) (kept []factor, notes []string) {
	for _, f := range factors {
		if i := slices.IndexFunc(kept, func(source factor) bool { return determines(s.cases, source, f) }); i >= 0 {
			notes = append(notes, s.mappingNotes(kept[i], f)...)
		} else {
			kept = append(kept, f)
		}
	}
	return kept, notes
}

// mappingNotes says how f follows from source: "streams: 1 at publishers=1, 4 at publishers=8".
func (s *section) mappingNotes(source, f factor) []string {
	var parts, promises []string
	for _, group := range alike(s.cases, source) {
		at, level := levelsOf(&group[0], source), f.levelOf(&group[0])
		parts = append(parts, fmt.Sprintf("%s at %s", level, at))
		promises = append(promises, fmt.Sprintf("guarantee of %s: %s", at, level))
	}
	if f.name == promiseFactor { // a promise is a full sentence, so each level gets its own note
		return promises
	}
	return []string{f.name + ": " + strings.Join(parts, ", ")}
}

// useLetters abbreviates the levels of a factor to A, B, C and so on if any level is long. The notes
// explain the letters.
func (s *section) useLetters(factors []factor) (out []factor, notes []string) {
	const maxLevelLen, alphabetSize = 24, 26
	isLong := func(level string) bool { return len(level) > maxLevelLen }
	for _, f := range factors {
		levels := phrase.Each(alike(s.cases, f), func(group []bycase.MeasuredCase) string { return f.levelOf(&group[0]) })
		if !slices.ContainsFunc(levels, isLong) || len(levels) > alphabetSize {
			out = append(out, f)
			continue
		}
		letterOf := map[string]string{}
		for i, level := range levels {
			letterOf[level] = string(rune('A' + i))
			notes = append(notes, fmt.Sprintf("%s %s: %s", f.name, letterOf[level], level))
		}
		lettered := f
		lettered.levelOf = func(c *bycase.MeasuredCase) string { return letterOf[f.levelOf(c)] }
		out = append(out, lettered)
	}
	return out, notes
}

// captionedTable is the last resort. It names each row on a line of its own. Figures that still do not fit
// are dropped if they may be, and otherwise move into the last column, which wraps.
func (s *section) captionedTable(nameOf func(*bycase.MeasuredCase) string, figures []column) display.TextTable {
	figures = slices.Insert(slices.Clone(figures), 0, column{text: func(*bycase.MeasuredCase) string { return "" }}) // indents
	t := s.table(figures)
	for ; !t.Fits(lastColumnWidth); t = s.table(figures) {
		if fewer := withoutLastDroppable(figures); fewer != nil {
			figures = fewer
			continue
		}
		n := len(figures)
		moved, last := figures[n-2], figures[n-1]
		figures = append(figures[:n-2], column{head: last.head, left: true, text: func(c *bycase.MeasuredCase) string {
			return last.text(c) + "; " + moved.head + ": " + moved.text(c)
		}})
	}
	for i := range s.cases {
		t.Captions = append(t.Captions, nameOf(&s.cases[i]))
	}
	return t
}
