package verdicts

import (
	"bytes"
	"fmt"
	"slices"

	"felix/internal/show/display"
	"felix/internal/show/markup"
)

// markdownSummary returns the headline, the reasons and remarks that s shows without -v, and an optional preformatted chart.
func markdownSummary(headline string, s display.Screen, chart string) string {
	const maxReasons, maxRemarks = 8, 12
	remarks := slices.DeleteFunc(slices.Clone(s.Remarks), func(r display.Remark) bool { return r.Detail })
	var b bytes.Buffer
	fmt.Fprintf(&b, "### %s\n\n", display.Escape(headline))
	for _, reason := range FirstReasons(s.Reasons, maxReasons) {
		fmt.Fprintf(&b, "- %s\n", display.Escape(reason))
	}
	for i, r := range remarks {
		if i == maxRemarks {
			fmt.Fprintf(&b, "- and %d more\n", len(remarks)-i)
			break
		}
		text := display.Escape(r.Text)
		if r.Command {
			text = markup.Code(r.Text)
		}
		fmt.Fprintf(&b, "- **%s** %s\n", r.Label, text)
	}
	if chart != "" {
		b.WriteString("\n" + markup.CodeBlock(chart))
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
