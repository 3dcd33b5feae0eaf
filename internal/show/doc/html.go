package doc

import (
	"html"
	"strings"

	"felix/internal/show/markup"
)

// HTML renders d as a fragment of a page. Its classes are "right" and "minor" for cells, "scroll" around a table, and the tones.
func (d Document) HTML() string {
	var b strings.Builder
	for _, block := range d.filled() {
		switch block := block.(type) {
		case Headline:
			b.WriteString(element("h1", string(block.Tone), block.Text))
		case Paragraph:
			b.WriteString(element("p", "", string(block)))
		case List:
			b.WriteString("<ul>")
			for _, item := range block {
				b.WriteString(element("li", "", item))
			}
			b.WriteString("</ul>")
		case Facts:
			b.WriteString("<dl>")
			for _, f := range block {
				text := element("dd", "", f.Text)
				if f.Command {
					text = "<dd>" + element("pre", "", f.Text) + "</dd>"
				}
				b.WriteString(element("dt", "", f.Label) + text)
			}
			b.WriteString("</dl>")
		case Table:
			block.html(&b)
		case Figure:
			b.WriteString(`<pre class="figure">` + html.EscapeString(strings.Join(cleaned(block), "\n")) + "</pre>")
		case Details:
			b.WriteString("<details>" + element("summary", "", block.Title) + "\n" + block.Blocks.HTML() + "</details>")
		}
		b.WriteString("\n")
	}
	return b.String()
}

func (t Table) html(b *strings.Builder) {
	row := func(tag string, cells []string) {
		b.WriteString("<tr>")
		for k, cell := range cells {
			var classes []string
			if t.Columns[k].Right {
				classes = append(classes, "right")
			}
			if t.Columns[k].Minor {
				classes = append(classes, "minor")
			}
			b.WriteString(element(tag, strings.Join(classes, " "), cell))
		}
		b.WriteString("</tr>\n")
	}
	b.WriteString(`<div class="scroll"><table>`)
	if t.Title != "" {
		b.WriteString(element("caption", "", t.Title))
	}
	b.WriteString("<thead>")
	row("th", t.headings())
	b.WriteString("</thead><tbody>")
	for _, cells := range t.Rows {
		row("td", cells)
	}
	b.WriteString("</tbody></table></div>")
}

func element(tag, class, text string) string {
	if class != "" {
		class = ` class="` + class + `"`
	}
	return "<" + tag + class + ">" + html.EscapeString(markup.Clean(text)) + "</" + tag + ">"
}
