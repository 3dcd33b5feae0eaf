package cells

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// fit builds the section's table, with a column for each factor followed by the measured figures. A
// factor is a property in which the rows differ, such as the payload. Its values are called levels.
//
// A plain-text table that exceeds Width is narrowed step by step until it fits. The notes hold the
// information that was moved out of the table.
func (s *section) fit(format Format, factors []factor) (t TextTable, notes []string) {
	const lastColumnWidth = 24 // the last column may wrap beyond this width
	figures := s.figureColumns()
	t = s.factorTable(factors, figures)
	if format == Markdown || t.Fits(lastColumnWidth) {
		return t, nil
	}

	independent, notes := s.moveRedundantToNotes(factors)
	t = s.factorTable(independent, figures)
	if t.Fits(lastColumnWidth) {
		return t, notes
	}

	lettered, letterNotes := s.useLetters(independent)
	notes = append(notes, letterNotes...)
	t = s.factorTable(lettered, figures)
	if t.Fits(lastColumnWidth) {
		return t, notes
	}

	essentialFigures := slices.DeleteFunc(figures, func(c column) bool { return c.droppable })
	t = s.factorTable(lettered, essentialFigures)
	if t.Fits(lastColumnWidth) {
		return t, notes
	}

	return s.numberedTable(factors, essentialFigures)
}

// moveRedundantToNotes removes each factor whose level follows from an earlier column, and
// describes it in notes instead.
func (s *section) moveRedundantToNotes(factors []factor) (kept []factor, notes []string) {
	for _, f := range factors {
		if explanation, ok := s.explainBy(kept, f); ok {
			notes = append(notes, explanation...)
		} else {
			kept = append(kept, f)
		}
	}
	return kept, notes
}

// explainBy describes f in terms of the first source that determines its level. It reports false if
// no source does.
func (s *section) explainBy(sources []factor, f factor) (notes []string, ok bool) {
	for _, source := range sources {
		if mapping, ok := determines(s.cells, source, f); ok {
			return mappingNotes(source, f, mapping), true
		}
	}
	return nil, false
}

// mappingNotes says how f follows from source: "streams: 1 at publishers=1, 4 at publishers=8".
func mappingNotes(source, f factor, mapping []impliedLevel) (notes []string) {
	if f.name == promiseFactor { // a promise is a full sentence, so each level gets its own note
		for _, m := range mapping {
			notes = append(notes, fmt.Sprintf("promise of %s=%s: %s", source.name, m.sourceLevel, m.level))
		}
		return notes
	}
	var parts []string
	for _, m := range mapping {
		parts = append(parts, fmt.Sprintf("%s at %s=%s", m.level, source.name, m.sourceLevel))
	}
	return []string{f.name + ": " + strings.Join(parts, ", ")}
}

// useLetters abbreviates the levels of a factor to A, B, C and so on if any level is long. The notes
// explain the letters.
func (s *section) useLetters(factors []factor) (out []factor, notes []string) {
	const maxLevelLen, alphabetSize = 24, 26
	isLong := func(level string) bool { return len(level) > maxLevelLen }
	for _, f := range factors {
		var levels []string
		for _, c := range s.firstCellPerLevel(f) {
			levels = append(levels, f.levelOf(c))
		}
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
		lettered.levelOf = func(c *Cell) string { return letterOf[f.levelOf(c)] }
		out = append(out, lettered)
	}
	return out, notes
}

// numberedTable is the last resort. It replaces all factor columns with a row number, and lists each
// row's factors in a note.
func (s *section) numberedTable(factors []factor, figures []column) (t TextTable, notes []string) {
	t = s.table(figures)
	t.Heads = slices.Insert(t.Heads, 0, "cell")
	t.Left = slices.Insert(t.Left, 0, false)
	for i := range t.Rows {
		number := strconv.Itoa(i + 1)
		t.Rows[i] = slices.Insert(t.Rows[i], 0, number)
		notes = append(notes, number+": "+levelsOf(&s.cells[i], factors))
	}
	return t, notes
}
