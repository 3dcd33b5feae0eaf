package verdicts

import (
	"bytes"
	"fmt"
	"slices"

	"felix/internal/show/display"
	"felix/internal/show/markup"
)

// markdownSummary returns the headline, what s shows without -v but for its tables and evidence, and an optional preformatted chart.
func markdownSummary(headline string, s display.Screen, chart string) string {
	const maxReasons, maxRemarks = 8, 12
	var b bytes.Buffer
	for _, sentence := range s.Lead {
		fmt.Fprintf(&b, "- **%s**\n", display.Escape(sentence))
	}
	if b.Len() > 0 {
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, "### %s\n\n", display.Escape(headline))
	b.WriteString(markdownList(s.Answer))
	for _, reason := range FirstReasons(s.Reasons, maxReasons) {
		fmt.Fprintf(&b, "- %s\n", display.Escape(reason))
	}
	remarks := display.WithoutDetails(s.Remarks)
	b.WriteString(markdownList(slices.Concat(s.Findings, remarks[:min(len(remarks), maxRemarks)])))
	if len(remarks) > maxRemarks {
		fmt.Fprintf(&b, "- and %d more\n", len(remarks)-maxRemarks)
	}
	if chart != "" {
		b.WriteString("\n" + markup.CodeBlock(chart))
	}
	return b.String()
}

// markdownClosing returns the list that ends a comment or a summary, or "".
func markdownClosing(s display.Screen) string {
	if list := markdownList(display.WithoutDetails(s.Closing)); list != "" {
		return "\n" + list
	}
	return ""
}

// markdownList nests a remark without a label under the one before.
func markdownList(remarks []display.Remark) string {
	var b bytes.Buffer
	for _, r := range remarks {
		text := display.Escape(r.Text)
		if r.Command {
			text = markup.Code(r.Text)
		}
		if r.Label == "" {
			fmt.Fprintf(&b, "  - %s\n", text)
		} else {
			fmt.Fprintf(&b, "- **%s** %s\n", r.Label, text)
		}
	}
	return b.String()
}

// FirstReasons returns at most so many lines. If the reasons are more, the last line counts those that are left out.
func FirstReasons(reasons []string, lines int) []string {
	if len(reasons) <= lines {
		return reasons
	}
	shown := slices.Clone(reasons[:lines-1])
	return append(shown, fmt.Sprintf("and %d more reasons", len(reasons)-len(shown)))
}
