package display

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"felix/internal/show/markup"
	"felix/internal/small/phrase"
)

// Format is the output format of a table.
type Format int

const (
	Text     Format = iota // aligned columns, at most Width characters wide
	Markdown               // for a web page or a CI summary
)

// Document builds a report from titles, paragraphs and tables, as either plain text or Markdown. The
// zero value is an empty text page. Call String to get the result.
type Document struct {
	strings.Builder
	Format Format
}

// Blank writes a blank line, unless the page is empty or already ends with a blank line.
func (p *Document) Blank() {
	if p.Len() > 0 && !strings.HasSuffix(p.String(), "\n\n") {
		p.WriteByte('\n')
	}
}

// Title starts a section.
func (p *Document) Title(text string) {
	p.Blank()
	if p.Format == Markdown {
		p.WriteString("### " + markup.Block(markup.Escape(text)) + "\n\n")
		return
	}
	p.Paragraph("", text)
}

// Line writes one formatted line without wrapping it.
func (p *Document) Line(format string, args ...any) {
	text := markup.Clean(fmt.Sprintf(format, args...))
	if p.Format == Markdown {
		text = markup.Block(markup.Escape(text)) + "  " // two trailing spaces force a line break in Markdown
	}
	p.WriteString(text + "\n")
}

// Paragraph writes indent followed by text. Plain text is wrapped at spaces to fit Width.
func (p *Document) Paragraph(indent, text string) {
	p.List(indent, []string{strings.Join(strings.Fields(text), " ")}, "")
}

// List writes a label followed by the items. Markdown is not wrapped. Plain text is wrapped between
// items to fit Width, and continuation lines are aligned with the first item:
//
//	label: first item; second item;
//	       third item
func (p *Document) List(label string, items []string, separator string) {
	if p.Format == Markdown {
		p.Line("%s%s", strings.TrimLeft(label, " "), strings.Join(items, separator))
		return
	}
	const leastText = 10 // a line must have room for something besides its indent
	indent := strings.Repeat(" ", min(textWidth(label), Width()-leastText))
	line := label
	for i, rawItem := range items {
		item := markup.Clean(rawItem)
		switch {
		case i == 0:
			line += item
		case textWidth(line+separator+item+phrase.Either(i < len(items)-1, strings.TrimSpace(separator), "")) <= Width():
			line += separator + item
		default:
			p.writeWrapped(line+separator, indent)
			line = indent + item
		}
	}
	p.writeWrapped(line, indent)
}

func (p *Document) writeWrapped(line, indent string) {
	p.WriteString(strings.Join(Wrap(strings.TrimRight(line, " "), Width(), indent), "\n") + "\n")
}

// textWidth returns the length of text in characters, as opposed to bytes.
func textWidth(text string) int { return utf8.RuneCountInString(text) }

// TextTable is a table whose entries are already formatted as strings.
type TextTable struct {
	Heads    []string
	Left     []bool // per column: true to align left, false to align right (for numbers)
	Rows     [][]string
	Captions []string // optional: a line above each row of plain text
}

const columnGap = "  "

// Table writes t in the page's format. It applies markup.Clean to the entries of t in place, before it
// measures their widths.
func (p *Document) Table(t TextTable) {
	for _, row := range t.Rows {
		for i := range row {
			row[i] = markup.Clean(row[i])
		}
	}
	if p.Format == Markdown {
		p.markdownTable(t)
	} else {
		p.plainTable(t)
	}
}

func (p *Document) plainTable(t TextTable) {
	widths := t.columnWidths()
	p.plainRow(t.Heads, widths, t.Left)
	for i, row := range t.Rows {
		if t.Captions != nil {
			p.Paragraph("", t.Captions[i])
		}
		p.plainRow(row, widths, t.Left)
	}
}

// plainRow pads every entry but the last to the width of its column. The last entry is written as a
// List with the others as its indent, so that a long text wraps within its column.
func (p *Document) plainRow(row []string, widths []int, alignLeft []bool) {
	last := len(widths) - 1
	p.List(padded(row[:last], widths, alignLeft), strings.Split(row[last], ", "), ", ")
}

func (p *Document) markdownTable(t TextTable) {
	lines := markup.Table{Escape: markup.Escape, Right: func(column int) bool { return !t.Left[column] }}
	p.WriteString(lines.Head(t.Heads...))
	for _, row := range t.Rows {
		p.WriteString(lines.Row(row...))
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
	return width <= Width()
}

func (t TextTable) columnWidths() []int { return ColumnWidths(append([][]string{t.Heads}, t.Rows...)) }

// ColumnWidths returns the width of the longest entry of each column.
func ColumnWidths(rows [][]string) []int {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, text := range row {
			widths[i] = max(widths[i], textWidth(text))
		}
	}
	return widths
}

// padded joins the entries of a row, each padded to the width of its column and followed by a gap.
func padded(row []string, widths []int, alignLeft []bool) (line string) {
	for i, text := range row {
		width := widths[i]
		if alignLeft[i] {
			width = -width
		}
		line += fmt.Sprintf("%*s", width, text) + columnGap
	}
	return line
}
