// Package explained puts an explanation into words, and lays them out for a terminal and as Markdown.
package explained

import (
	"io"

	"felix/internal/judge/explain"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

// Report prints an explanation.
type Report struct {
	*explain.Explanation
	shown []Paragraph
}

// Of returns the report on all of x.
func Of(x *explain.Explanation) Report { return Report{x, Paragraphs(x)} }

// Only returns the report on some paragraphs of x.
func Only(x *explain.Explanation, paragraphs []Paragraph) Report {
	return Report{x, paragraphs}
}

// Facts returns a fact for each sentence. The first of a paragraph has its label.
func Facts(paragraphs []Paragraph) (facts doc.Facts) {
	for _, p := range paragraphs {
		for i, line := range p.Lines {
			facts = append(facts, doc.Fact{Label: phrase.Either(i == 0, p.Label, ""), Text: line, Command: p.HoldsCommands()})
		}
	}
	return facts
}

// WriteText writes the explanation for a terminal, with labels on the left and wrapped sentences on the right:
//
//	effect     p50 is 11.4 % higher [9.6, 13.4]: 202.8 -> 226.2 us
//	           p99 is 15.5 % higher [11.3, 20.5]: 455.6 -> 542.5 us
//	where      broker ingress takes 20.3 us longer [20.2, 20.3], of 23.1 us in all: 1.06 -> 21.3 us at p50
func (r Report) WriteText(w io.Writer) error {
	_, err := io.WriteString(w, doc.Document{Facts(r.shown)}.Text(true))
	return err
}

// WriteMarkdown writes the explanation for the summary of a CI step.
func (r Report) WriteMarkdown(w io.Writer) error {
	_, err := io.WriteString(w, "\n"+doc.Document{doc.Headline{Text: "Why"}, Facts(r.shown)}.Markdown())
	return err
}
