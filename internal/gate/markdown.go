package gate

import (
	"bytes"
	"fmt"
	"io"
	"strings"
)

// writeMarkdown writes the result of a performance gate for a CI summary or a pull request comment. The output is a headline,
// the main reasons, an optional text chart (picture) and an optional collapsed section with the full tables (figures). An empty
// picture or figures is omitted.
func writeMarkdown(w io.Writer, r Result, picture, figures string) error {
	const maxReasonLines = 4
	var b bytes.Buffer
	fmt.Fprintf(&b, "### %s\n\n", escape(r.Headline()))
	_, reasons := r.Why()
	shown := reasons
	if len(reasons) > maxReasonLines {
		shown = reasons[:maxReasonLines-1] // leave one line for "and N more reasons"
	}
	for _, reason := range shown {
		fmt.Fprintf(&b, "- %s\n", escape(reason))
	}
	if omitted := len(reasons) - len(shown); omitted > 0 {
		fmt.Fprintf(&b, "- and %d more reasons\n", omitted)
	}
	if picture != "" {
		fmt.Fprintf(&b, "\n```text\n%s```\n", picture)
	}
	if figures != "" {
		fmt.Fprintf(&b, "\n<details><summary>All figures</summary>\n%s\n</details>\n", figures)
	}
	_, err := w.Write(b.Bytes())
	return err
}

// maxMarkdownBytes is the buffer size beyond which markdownTable and markdownList truncate their output, because CI systems
// reject very long summaries.
const maxMarkdownBytes = 800 << 10

// markdownTable appends title and a table to b. The first row is the header.
func markdownTable(b *bytes.Buffer, title string, rows [][]string) {
	fmt.Fprintf(b, "\n%s\n\n", escape(title))
	for i, row := range rows {
		if b.Len() > maxMarkdownBytes {
			fmt.Fprintf(b, "\nleft out: %d more rows\n", len(rows)-i)
			return
		}
		b.WriteString("|")
		for _, text := range row {
			fmt.Fprintf(b, " %s |", escape(text))
		}
		b.WriteString("\n")
		if i == 0 {
			fmt.Fprintf(b, "|%s\n", strings.Repeat(" --- |", len(row)))
		}
	}
}

// markdownList appends lines to b as a bulleted list.
func markdownList(b *bytes.Buffer, lines []string) {
	if len(lines) > 0 {
		b.WriteString("\n")
	}
	for _, line := range lines {
		if b.Len() > maxMarkdownBytes {
			b.WriteString("\nleft out: further remarks\n")
			return
		}
		fmt.Fprintf(b, "- %s\n", escape(line))
	}
}

// escape makes s safe for a table cell or list item: it replaces newlines with spaces and escapes Markdown syntax.
func escape(s string) string {
	return strings.NewReplacer("|", "\\|", "<", "&lt;", "\n", " ", "*", "\\*").Replace(s)
}
