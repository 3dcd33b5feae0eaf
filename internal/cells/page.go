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

// Width is the maximum line length of text output, in characters.
const Width = 140

// Page builds a report from titles, paragraphs and tables, as either plain text or Markdown. The zero value is an empty text
// page. Call String to get the result.
type Page struct {
	strings.Builder
	Format Format
}

// Blank writes a blank line, unless the page is empty or already ends with a blank line.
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

// line writes one formatted line without wrapping it.
func (p *Page) line(format string, args ...any) {
	text := Clean(fmt.Sprintf(format, args...))
	if p.Format == Markdown {
		text = Escape(text) + "  " // two trailing spaces force a line break in Markdown
	}
	p.WriteString(text + "\n")
}

// Paragraph writes indent followed by text. Plain text is wrapped at spaces to fit Width.
func (p *Page) Paragraph(indent, text string) { p.list(indent, strings.Fields(text), " ") }

// list writes a label followed by the items. Plain text is wrapped between items to fit Width, and continuation lines are
// aligned with the first item. Markdown is not wrapped.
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
		if extended := line + separator + item; utf8.RuneCountInString(extended) <= Width {
			line = extended
			continue
		}
		p.WriteString(strings.TrimRight(line+separator, " ") + "\n")
		line = strings.Repeat(" ", utf8.RuneCountInString(label)) + item
	}
	p.WriteString(strings.TrimRight(line, " ") + "\n")
}

// TextTable is a table whose entries are already formatted as strings.
type TextTable struct {
	Heads []string
	Left  []bool // per column: true to align left, false to align right (for numbers)
	Rows  [][]string
	Tight bool // omit the spaces in the Markdown rule below the headings
}

const columnGap = "  "

// Table writes a table. In plain text, a long entry in the last column wraps onto the next line.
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

// Fits reports whether the table fits into Width as plain text. The last column can wrap, so it counts as at most
// lastColumnWidth characters.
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
		widths[i] = utf8.RuneCountInString(head)
	}
	for _, row := range t.Rows {
		for i, text := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(text))
		}
	}
	return widths
}
