package compare

import (
	"fmt"

	"felix/internal/cells"
)

// page builds a comparison report as either terminal text or Markdown. It extends cells.Page with paragraphs and labelled
// list items.
type page struct{ cells.Page }

// prose writes a paragraph. In Markdown, a blank line follows it.
func (p *page) prose(text string) {
	text = cells.Clean(text)
	if p.Format == cells.Markdown {
		p.WriteString(cells.Escape(text) + "\n\n")
		return
	}
	p.Paragraph("", text)
}

// item writes a labelled list entry. In Markdown it is a bullet, "- label: text". In terminal text the label is padded, so
// that consecutive entries line up.
func (p *page) item(label, text string) {
	text = cells.Clean(text)
	if p.Format == cells.Markdown {
		p.WriteString("- " + label + ": " + cells.Escape(text) + "\n")
		return
	}
	p.Paragraph(fmt.Sprintf("%-8s ", label), text)
}
