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

// Page builds a report from titles, paragraphs and tables, as either plain text or Markdown. The
// zero value is an empty text page. Call String to get the result.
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
func (p *Page) Paragraph(indent, text string) {
	p.list(indent, strings.Fields(text), " ")
}

// list writes a label followed by the items. Markdown is not wrapped. Plain text is wrapped between
// items to fit Width, and continuation lines are aligned with the first item:
//
//	label: first item; second item;
//	       third item
func (p *Page) list(label string, items []string, separator string) {
	if p.Format == Markdown {
		p.line("%s%s", strings.TrimLeft(label, " "), strings.Join(items, separator))
		return
	}
	indent := strings.Repeat(" ", textWidth(label))
	line := label
	for i, rawItem := range items {
		item := Clean(rawItem)
		switch {
		case i == 0:
			line += item
		case textWidth(line+separator+item) <= Width:
			line += separator + item
		default:
			p.writeTrimmedLine(line + separator)
			line = indent + item
		}
	}
	p.writeTrimmedLine(line)
}

func (p *Page) writeTrimmedLine(line string) {
	p.WriteString(strings.TrimRight(line, " ") + "\n")
}

// textWidth returns the length of text in characters, as opposed to bytes.
func textWidth(text string) int { return utf8.RuneCountInString(text) }
