package gate

import (
	"bytes"
	"fmt"
	"io"
	"strings"
)

// maxMarkdownBytes is the size beyond which tables and lists are cut short, because CI systems
// reject very long summaries.
const maxMarkdownBytes = 800 << 10

// markdownReport is the result of a performance gate as a CI summary or a pull request comment.
type markdownReport struct {
	result  Result // gives the headline and the reasons
	chart   string // optional preformatted text
	details string // optional Markdown, collapsed until the reader opens it
}

func (r markdownReport) write(w io.Writer) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "### %s\n\n", escape(r.result.Headline()))
	_, reasons := r.result.Why()
	markdownReasons(&b, reasons)
	if r.chart != "" {
		fmt.Fprintf(&b, "\n```text\n%s```\n", r.chart)
	}
	if r.details != "" {
		fmt.Fprintf(&b, "\n<details><summary>All figures</summary>\n%s\n</details>\n", r.details)
	}
	_, err := w.Write(b.Bytes())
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
		if i == 0 { // underline the header
			fmt.Fprintf(b, "|%s\n", strings.Repeat(" --- |", len(row)))
		}
	}
}

// markdownRemarks appends the footnotes of a report to b as a list.
func markdownRemarks(b *bytes.Buffer, lines []string) {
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

// escape makes s safe for a table cell or list item.
func escape(s string) string { return markdownEscaper.Replace(s) }

var markdownEscaper = strings.NewReplacer(
	"|", `\|`, // would end a table cell
	"\n", " ", // would end a row or item
	"<", "&lt;", // would start an HTML tag
	"*", `\*`, // would start emphasis
)
