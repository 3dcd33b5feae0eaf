package gate

import (
	"bytes"
	"fmt"
	"io"

	"felix/internal/display"
	"felix/internal/markup"
)

// markdownSummary writes the headline, the reasons and an optional preformatted chart.
func markdownSummary(w io.Writer, headline string, reasons []string, chart string) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "### %s\n\n", display.Escape(headline))
	markdownReasons(&b, reasons)
	if chart != "" {
		b.WriteString("\n" + markup.CodeBlock(chart))
	}
	_, err := w.Write(b.Bytes())
	return err
}

// markdownDetails writes all tables and remarks, collapsed until the reader opens them.
func markdownDetails(w io.Writer, s display.Screen) error {
	var b bytes.Buffer
	s.MarkdownBody(&b)
	if b.Len() == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, "\n<details><summary>All metrics</summary>\n%s\n</details>\n", &b)
	return err
}

// markdownReasons appends the first few reasons to b as a list, and counts the rest.
func markdownReasons(b *bytes.Buffer, reasons []string) {
	const maxLines = 4
	shown := reasons
	if len(reasons) > maxLines {
		shown = reasons[:maxLines-1] // leave one line for "and N more reasons"
	}
	for _, reason := range shown {
		fmt.Fprintf(b, "- %s\n", display.Escape(reason))
	}
	if omitted := len(reasons) - len(shown); omitted > 0 {
		fmt.Fprintf(b, "- and %d more reasons\n", omitted)
	}
}
