package cells

import (
	"strings"
)

// TextTable is a table whose entries are already formatted as strings.
type TextTable struct {
	Heads []string
	Left  []bool // per column: true to align left, false to align right (for numbers)
	Rows  [][]string
	Tight bool // omit the spaces in the Markdown rule below the headings
}

const columnGap = "  "

// Table writes t in the page's format. It applies Clean to the entries of t in place, before it
// measures their widths.
func (p *Page) Table(t TextTable) {
	for _, row := range t.Rows {
		for i := range row {
			row[i] = Clean(row[i])
		}
	}
	if p.Format == Markdown {
		p.markdownTable(t)
	} else {
		p.plainTable(t)
	}
}

func (p *Page) plainTable(t TextTable) {
	widths := t.columnWidths()
	p.plainRow(t.Heads, widths, t.Left)
	for _, row := range t.Rows {
		p.plainRow(row, widths, t.Left)
	}
}

// plainRow pads every entry but the last to the width of its column. The last entry is written as a
// paragraph with the others as its indent, so that a long text wraps within its column.
func (p *Page) plainRow(row []string, widths []int, alignLeft []bool) {
	last := len(widths) - 1
	var padded strings.Builder
	for i, text := range row[:last] {
		padding := strings.Repeat(" ", widths[i]-textWidth(text))
		if alignLeft[i] {
			padded.WriteString(text + padding + columnGap)
		} else {
			padded.WriteString(padding + text + columnGap)
		}
	}
	p.Paragraph(padded.String(), row[last])
}

func (p *Page) markdownTable(t TextTable) {
	rule := "|"
	for _, left := range t.Left {
		if left {
			rule += " --- |"
		} else {
			rule += " ---: |"
		}
	}
	if t.Tight {
		rule = strings.ReplaceAll(rule, " ", "")
	}
	p.markdownRow(t.Heads)
	p.WriteString(rule + "\n")
	for _, row := range t.Rows {
		p.markdownRow(row)
	}
	p.WriteString("\n")
}

func (p *Page) markdownRow(texts []string) {
	p.WriteString("|")
	for _, text := range texts {
		p.WriteString(" " + Escape(text) + " |")
	}
	p.WriteString("\n")
}

// Fits reports whether the table fits into Width as plain text. The last column can wrap, so it
// counts as at most lastColumnWidth characters.
func (t TextTable) Fits(lastColumnWidth int) bool {
	widths := t.columnWidths()
	last := len(widths) - 1
	width := min(widths[last], lastColumnWidth)
	for _, w := range widths[:last] {
		width += w + len(columnGap)
	}
	return width <= Width
}

func (t TextTable) columnWidths() []int {
	widths := make([]int, len(t.Heads))
	for i, head := range t.Heads {
		widths[i] = textWidth(head)
	}
	for _, row := range t.Rows {
		for i, text := range row {
			widths[i] = max(widths[i], textWidth(text))
		}
	}
	return widths
}
