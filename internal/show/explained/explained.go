// Package explained puts an explanation into words, and lays them out for a terminal and as Markdown.
package explained

import (
	"fmt"
	"io"
	"strings"

	"felix/internal/judge/explain"
	"felix/internal/show/display"
	"felix/internal/show/markup"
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

// labelWidth is the width of the left column of the text for a terminal.
const labelWidth = 11

// WriteText writes the explanation of a benchmark slowdown for a terminal, with labels on the left
// and wrapped sentences on the right:
//
//	effect     p50 is 11.4 % higher [9.6, 13.4]: 202.8 -> 226.2 us
//	           p99 is 15.5 % higher [11.3, 20.5]: 455.6 -> 542.5 us
//	where      broker ingress takes 20.3 us longer [20.2, 20.3], of 23.1 us in all: 1.06 -> 21.3 us at p50
func (r Report) WriteText(w io.Writer) error {
	_, err := io.WriteString(w, strings.Join(r.Lines(), "\n")+"\n")
	return err
}

// Lines returns the lines of WriteText.
func (r Report) Lines() (lines []string) {
	for _, p := range r.shown {
		lines = append(lines, terminalLines(p)...)
	}
	return lines
}

// terminalLines returns the paragraph's text, wrapped to fit beside the label. A wrapped command can be pasted whole.
func terminalLines(p Paragraph) []string {
	textWidth := display.Width() - labelWidth
	var lines []string
	label := p.Label
	beside := func(text string) {
		lines = append(lines, fmt.Sprintf("%-*s%s", labelWidth, label, text))
		label = "" // only the first line of a paragraph is labelled
	}
	for _, sentence := range p.Lines {
		if p.HoldsCommands() {
			command := display.WrapCommand(markup.Clean(sentence), labelWidth)
			beside(command[0])
			lines = append(lines, command[1:]...)
			continue
		}
		for _, line := range display.Wrap(markup.Clean(sentence), textWidth, "  ") {
			beside(line)
		}
	}
	return lines
}

// WriteMarkdown writes the explanation for the summary of a CI step. Each paragraph is a list item,
// with its further sentences nested under the first.
func (r Report) WriteMarkdown(w io.Writer) error {
	var b strings.Builder
	b.WriteString("\n### Why\n\n")
	for _, p := range r.shown {
		for i, sentence := range p.Lines {
			line := markup.Block(markup.Escape(sentence))
			if p.HoldsCommands() {
				line = markup.Code(sentence)
			}
			if i == 0 {
				fmt.Fprintf(&b, "- **%s** %s\n", p.Label, line)
			} else {
				fmt.Fprintf(&b, "  - %s\n", line)
			}
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}
