package cells

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Format is the output format of a table.
type Format int

const (
	Text     Format = iota // aligned columns, at most Width characters wide
	Markdown               // for a web page or a CI summary
)

// Width is the longest line of a text table, in characters.
const Width = 140

// Page collects headings, lines and tables in one of the two formats.
type Page struct {
	strings.Builder
	Format Format
}

// Blank ends a part of the page with one blank line. At the top of the page, or after a blank line, it does nothing.
func (p *Page) Blank() {
	if p.Len() > 0 && !strings.HasSuffix(p.String(), "\n\n") {
		p.WriteByte('\n')
	}
}

// Title starts a section.
func (p *Page) Title(text string) {
	p.Blank()
	if p.Format == Markdown {
		p.WriteString("### " + Escape(Clean(text)) + "\n\n")
		return
	}
	p.Paragraph("", text)
}

// line writes one line, however long it is.
func (p *Page) line(format string, args ...any) {
	text := Clean(fmt.Sprintf(format, args...))
	if p.Format == Markdown {
		text = Escape(text) + "  " // two spaces at the end break the line
	}
	p.WriteString(text + "\n")
}

// Paragraph writes a text that may be wrapped at each space.
func (p *Page) Paragraph(indent, text string) { p.list(indent, strings.Fields(text), " ") }

// list writes a label and then the items. In a text page, an item that would exceed Width begins a new line, below the first
// item. In Markdown, all items are on one line.
func (p *Page) list(label string, items []string, separator string) {
	if p.Format == Markdown {
		p.line("%s%s", strings.TrimLeft(label, " "), strings.Join(items, separator))
		return
	}
	line := label
	for i, item := range items {
		item = Clean(item)
		if i == 0 {
			line += item
			continue
		}
		if longer := line + separator + item; utf8.RuneCountInString(longer) <= Width {
			line = longer
			continue
		}
		p.WriteString(strings.TrimRight(line+separator, " ") + "\n")
		line = strings.Repeat(" ", utf8.RuneCountInString(label)) + item
	}
	p.WriteString(strings.TrimRight(line, " ") + "\n")
}

// TextTable holds the texts of a table.
type TextTable struct {
	Heads []string
	Left  []bool // which columns are aligned left; columns of numbers are aligned right
	Rows  [][]string
	Tight bool // in Markdown, the line below the headings has no spaces
}

const columnGap = "  "

// Table writes a table. In a text page, a long text in the last column continues on the next line.
func (p *Page) Table(t TextTable) {
	for _, row := range t.Rows {
		for i := range row {
			row[i] = Clean(row[i]) // before the widths are computed
		}
	}
	if p.Format == Markdown {
		p.markdownTable(t)
		return
	}
	widths := t.columnWidths()
	last := len(widths) - 1
	for _, row := range append([][]string{t.Heads}, t.Rows...) {
		var line strings.Builder
		for i, text := range row[:last] {
			padding := strings.Repeat(" ", widths[i]-utf8.RuneCountInString(text))
			if t.Left[i] {
				line.WriteString(text + padding + columnGap)
			} else {
				line.WriteString(padding + text + columnGap)
			}
		}
		p.Paragraph(line.String(), row[last]) // the last column may be wrapped
	}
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

// Fits reports whether the table can be printed as text in Width. The last column can be wrapped, so it needs at most
// roomForLast characters.
func (t TextTable) Fits(roomForLast int) bool {
	widths := t.columnWidths()
	last := len(widths) - 1
	width := min(widths[last], roomForLast)
	for _, w := range widths[:last] {
		width += w + len(columnGap)
	}
	return width <= Width
}

func (t TextTable) columnWidths() []int {
	widths := make([]int, len(t.Heads))
	for i, head := range t.Heads {
		widths[i] = utf8.RuneCountInString(head)
	}
	for _, row := range t.Rows {
		for i, text := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(text))
		}
	}
	return widths
}
