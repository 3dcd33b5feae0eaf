package gate

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"felix/internal/markup"
)

// maxMarkdownBytes is the size beyond which tables and lists are cut short, because CI systems
// reject very long summaries.
const maxMarkdownBytes = 800 << 10

// Markdown returns the whole screen, with nothing collapsed.
func (s Screen) Markdown() string {
	var b bytes.Buffer
	fmt.Fprintf(&b, "### %s\n", escape(s.Headline))
	if len(s.Reasons) > 0 {
		b.WriteString("\n")
	}
	for _, reason := range s.Reasons {
		fmt.Fprintf(&b, "- %s\n", escape(reason))
	}
	s.markdownBody(&b)
	return b.String()
}

// markdownBody appends all tables and remarks to b.
func (s Screen) markdownBody(b *bytes.Buffer) {
	for _, t := range slices.Concat([]Table{s.Table, s.Second}, s.Details) {
		if len(t.Rows) > 0 {
			markdownTable(b, t)
		}
	}
	markdownRemarks(b, s.Remarks)
}

// markdownSummary writes the headline, the reasons and an optional preformatted chart.
func markdownSummary(w io.Writer, headline string, reasons []string, chart string) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "### %s\n\n", escape(headline))
	markdownReasons(&b, reasons)
	if chart != "" {
		b.WriteString("\n" + markup.CodeBlock(chart))
	}
	_, err := w.Write(b.Bytes())
	return err
}

// markdownDetails writes all tables and remarks, collapsed until the reader opens them.
func markdownDetails(w io.Writer, s Screen) error {
	var b bytes.Buffer
	s.markdownBody(&b)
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
		fmt.Fprintf(b, "- %s\n", escape(reason))
	}
	if omitted := len(reasons) - len(shown); omitted > 0 {
		fmt.Fprintf(b, "- and %d more reasons\n", omitted)
	}
}

// markdownTable appends a table and its title to b.
func markdownTable(b *bytes.Buffer, t Table) {
	if t.Title != "" {
		fmt.Fprintf(b, "\n%s\n", escape(t.Title))
	}
	b.WriteString("\n")
	rows := t.cells()
	lines := markup.Table{Escape: markup.EscapeSparingly}
	for i, row := range rows {
		if b.Len() > maxMarkdownBytes {
			fmt.Fprintf(b, "\nleft out: %d more rows\n", len(rows)-i)
			return
		}
		if i == 0 {
			b.WriteString(lines.Head(row...))
		} else {
			b.WriteString(lines.Row(row...))
		}
	}
}

// markdownRemarks appends the footnotes of a report to b as a list.
func markdownRemarks(b *bytes.Buffer, remarks []Remark) {
	if len(remarks) > 0 {
		b.WriteString("\n")
	}
	for _, r := range remarks {
		if b.Len() > maxMarkdownBytes {
			b.WriteString("\nleft out: further remarks\n")
			return
		}
		fmt.Fprintf(b, "- **%s** %s\n", r.Label, markup.EscapeSparingly(r.Text))
	}
}

// escape makes s safe for a heading, paragraph or list item.
func escape(s string) string { return markup.Block(markup.EscapeSparingly(s)) }
