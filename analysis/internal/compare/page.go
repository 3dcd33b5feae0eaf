package compare

import (
	"fmt"

	"felix/internal/cells"
)

// page collects a report, either as text for a terminal or as Markdown.
type page struct{ cells.Page }

// prose writes a text. In Markdown, a blank line follows it.
func (p *page) prose(text string) {
	text = cells.Clean(text)
	if p.Format == cells.Markdown {
		p.WriteString(cells.Escape(text) + "\n\n")
		return
	}
	p.Paragraph("", text)
}

// item writes a label and its text, as an entry of a list.
func (p *page) item(label, text string) {
	text = cells.Clean(text)
	if p.Format == cells.Markdown {
		p.WriteString("- " + label + ": " + cells.Escape(text) + "\n")
		return
	}
	p.Paragraph(fmt.Sprintf("%-8s ", label), text)
}
