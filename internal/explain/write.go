package explain

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"felix/internal/cells"
)

// WriteText writes the explanation of a benchmark slowdown for a terminal, with labels on the left and wrapped sentences on
// the right:
//
//	effect     p50 is 11.4 % higher [9.58, 13.4]: 202.8 -> 226.2 us
//	           p99 is 15.5 % higher [11.3, 20.5]: 455.6 -> 542.5 us
//	where      broker ingress takes 20.3 us longer [20.2, 20.3], of 23.1 us in all: 1.06 -> 21.3 us
func (x *Explanation) WriteText(w io.Writer) error {
	const labelWidth, lineWidth = 11, 118
	var b strings.Builder
	for _, paragraph := range x.Words() {
		label := paragraph.Label
		for _, sentence := range paragraph.Lines {
			sentence = cells.Clean(sentence)
			lines := []string{sentence}
			if paragraph.Label != nextLabel { // commands are not wrapped, so that they can be copied
				lines = wrap(sentence, lineWidth-labelWidth)
			}
			for _, line := range lines {
				fmt.Fprintf(&b, "%-*s%s\n", labelWidth, label, line)
				label = "" // only the first line of a paragraph is labelled
			}
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// wrap breaks text at spaces into lines of at most width runes, and indents all lines but the first. It never splits a
// word.
func wrap(text string, width int) []string {
	var lines []string
	line := ""
	for _, word := range strings.Fields(text) {
		switch {
		case line == "":
			line = word
		case utf8.RuneCountInString(line+" "+word) > width:
			lines = append(lines, line)
			line = "  " + word
		default:
			line += " " + word
		}
	}
	return append(lines, line)
}

// WriteMarkdown writes the explanation as a Markdown list, for the summary of a CI step.
func (x *Explanation) WriteMarkdown(w io.Writer) error {
	var b strings.Builder
	b.WriteString("\n### Why\n\n")
	for _, paragraph := range x.Words() {
		for i, sentence := range paragraph.Lines {
			text := cells.Clean(sentence)
			if paragraph.Label == nextLabel { // format commands as code
				text = "`" + text + "`"
			} else {
				text = cells.Escape(text)
			}
			if i == 0 {
				fmt.Fprintf(&b, "- **%s** %s\n", paragraph.Label, text)
			} else {
				fmt.Fprintf(&b, "  - %s\n", text)
			}
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// WriteJSON writes the explanation as one JSON document, including the details that the text omits.
func (x *Explanation) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(x)
}
