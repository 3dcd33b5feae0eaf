package doc

import (
	"fmt"
	"html"
	"strings"

	"felix/internal/show/markup"
)

// maxMarkdownBytes is the size beyond which tables and lists are cut short, because CI systems reject very long summaries.
const maxMarkdownBytes = 800 << 10

// Markdown renders d in GitHub's dialect. The output stays below 900 KiB.
func (d Document) Markdown() string {
	var b strings.Builder
	d.markdown(&b)
	return strings.TrimPrefix(b.String(), "\n")
}

func (d Document) markdown(b *strings.Builder) {
	items := func(n int, line func(i int) string) {
		for i := range n {
			if b.Len() > maxMarkdownBytes {
				fmt.Fprintf(b, "\nleft out: %d more\n", n-i)
				return
			}
			b.WriteString(line(i))
		}
	}
	for _, block := range d.filled() {
		b.WriteString("\n")
		switch block := block.(type) {
		case Headline:
			b.WriteString("### " + escapeBlock(block.Text) + "\n")
		case Paragraph:
			b.WriteString(escapeBlock(string(block)) + "\n")
		case List:
			items(len(block), func(i int) string { return "- " + escapeBlock(block[i]) + "\n" })
		case Facts:
			items(len(block), func(i int) string { return block[i].markdown() })
		case Table:
			if block.Title != "" {
				b.WriteString(escapeBlock(block.Title) + "\n\n")
			}
			lines := markup.Table{Escape: markup.EscapeSparingly, Right: func(k int) bool { return block.Columns[k].Right }}
			b.WriteString(lines.Head(block.headings()...))
			items(len(block.Rows), func(i int) string { return lines.Row(block.Rows[i]...) })
		case Figure:
			b.WriteString(markup.CodeBlock(strings.Join(cleaned(block), "\n") + "\n"))
		case Details:
			b.WriteString("<details><summary>" + html.EscapeString(markup.Clean(block.Title)) + "</summary>\n")
			block.Blocks.markdown(b)
			b.WriteString("\n</details>\n")
		}
	}
}

// markdown nests a fact without a label under the one before.
func (f Fact) markdown() string {
	text := escapeBlock(f.Text)
	if f.Command {
		text = markup.Code(f.Text)
	}
	if f.Label == "" {
		return "  - " + text + "\n"
	}
	return "- **" + markup.EscapeSparingly(f.Label) + "** " + text + "\n"
}

func escapeBlock(text string) string { return markup.Block(markup.EscapeSparingly(text)) }
