package doc

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"felix/internal/show/display"
	"felix/internal/show/markup"
)

// MaxLines is the height of a screen.
const MaxLines = 24

// Text renders d for a terminal or a log, within display.Width. Unless it is verbose, it leaves out the details, and cuts what
// it may until it has MaxLines lines. It then says how much it has cut.
func (d Document) Text(verbose bool) string {
	lines := d.lines(verbose)
	if !verbose {
		lines = d.screen()
	}
	if len(lines) == 0 {
		return ""
	}
	return strings.Join(lines, "\n") + "\n"
}

// Fits reports whether a screen has room for all of d but its details.
func (d Document) Fits() bool { return len(d.lines(false)) <= d.room() }

// room returns the lines that the screen of d may have.
func (d Document) room() int {
	room := MaxLines
	for _, b := range d {
		if t, ok := b.(Table); ok && t.Whole {
			room += len(t.Rows)
		}
	}
	return room
}

// screen shortens the longest block by one item at a time, so that each block keeps its first items. Figures go first.
func (d Document) screen() []string {
	d = d.Brief()
	lines, room := d.lines(false), d.room()
	if len(lines) > room {
		d = slices.DeleteFunc(d, func(b Block) bool { _, is := b.(Figure); return is })
		lines = d.lines(false)
	}
	for cut := 1; len(lines) > room; cut++ {
		longest, most := -1, 0
		for i, b := range d {
			if _, items := shortened(b); items > 0 && items >= most {
				longest, most = i, items
			}
		}
		if longest < 0 {
			break
		}
		d[longest], _ = shortened(d[longest])
		lines = append(d.lines(false), fmt.Sprintf("… and %d more: -v shows all", cut))
	}
	return lines
}

// shortened returns b without the last item that may be cut, and the number of such items in b.
func shortened(b Block) (shorter Block, items int) {
	switch b := b.(type) {
	case List:
		if len(b) > 0 {
			return b[:len(b)-1], len(b)
		}
	case Table:
		if n := len(b.Rows); n > 0 && !b.Whole {
			b.Rows = b.Rows[:n-1]
			return b, n
		}
	case Facts:
		for i, f := range b {
			if f.Minor {
				shorter, items = slices.Concat(b[:i], b[i+1:]), items+1
			}
		}
	}
	return shorter, items
}

// lines sets tables, figures and details off by blank lines. A paragraph right below a table is its footnote.
func (d Document) lines(verbose bool) (lines []string) {
	gap := false
	for _, b := range d.filled() {
		var own []string
		before, after := gap, false
		switch b := b.(type) {
		case Headline:
			own, before = wrap("", b.Text), true
		case Paragraph:
			own, before, after = wrap("", string(b)), false, gap
		case List:
			for _, item := range b {
				own = append(own, wrap("  - ", item)...)
			}
		case Facts:
			own = b.lines(verbose)
		case Table:
			own, before, after = b.lines(verbose), true, true
		case Figure:
			if !slices.ContainsFunc(b, tooWide) {
				own, before, after = cleaned(b), true, true
			}
		case Details:
			if verbose {
				own, before, after = append(wrap("", b.Title+":"), b.Blocks.lines(verbose)...), true, true
			}
		}
		if len(own) == 0 {
			continue
		}
		if before && len(lines) > 0 {
			lines = append(lines, "")
		}
		lines, gap = append(lines, own...), after
	}
	return lines
}

func (facts Facts) lines(verbose bool) (lines []string) {
	for _, f := range facts {
		if f.OnScreen != nil && !verbose {
			if f.Text = *f.OnScreen; f.Text == "" {
				continue
			}
		}
		label := fmt.Sprintf("%-10s ", markup.Clean(f.Label))
		if !f.Command {
			lines = append(lines, wrap(label, f.Text)...)
			continue
		}
		command := display.WrapCommand(markup.Clean(f.Text), width(label))
		lines = append(append(lines, label+command[0]), command[1:]...)
	}
	return lines
}

// lines has the first cell of a row beside the others or, if that would be too wide, above them.
func (t Table) lines(verbose bool) (lines []string) {
	if t.Title != "" {
		lines = wrap("", t.Title)
	}
	rows := [][]string{cleaned(t.headings())}
	for i, row := range t.Rows {
		if row = cleaned(row); i > 0 && t.Rows[i][0] == t.Rows[i-1][0] {
			row[0] = ""
		}
		rows = append(rows, row)
	}
	kept, columns := slices.Clone(rows), slices.Clone(t.Columns)
	for k := len(columns) - 1; k > 0 && !verbose; k-- {
		if columns[k].Minor && slices.ContainsFunc(align(kept, columns), tooWide) {
			columns = slices.Delete(columns, k, k+1)
			for i, row := range kept {
				kept[i] = slices.Concat(row[:k], row[k+1:])
			}
		}
	}
	if aligned := align(kept, columns); !slices.ContainsFunc(aligned, tooWide) {
		return append(lines, aligned...)
	}
	if wrapped := wrapLast(kept, columns); wrapped != nil {
		return append(lines, wrapped...)
	}
	for i, parts := range fold(rows, t.Columns) {
		if rows[i][0] != "" {
			lines = append(lines, wrap("", rows[i][0])...)
		}
		for _, part := range parts {
			lines = append(lines, display.Wrap(part, display.Width(), "      ")...)
		}
	}
	return lines
}

// wrapLast returns the rows with their last cells wrapped, or nil if the last column may not wrap or has too little room.
func wrapLast(rows [][]string, columns []Column) (lines []string) {
	const leastRoom, gap = 20, 2
	last, indent := len(columns)-1, 0
	for _, w := range display.ColumnWidths(rows)[:last] {
		indent += w + gap
	}
	if !columns[last].Wraps || display.Width()-indent < leastRoom {
		return nil
	}
	for _, line := range align(rows, columns) {
		lines = append(lines, display.Wrap(line, display.Width(), strings.Repeat(" ", indent))...)
	}
	return lines
}

// fold aligns all cells but the first of each row, and returns the lines of each row. The columns that do not fit into one
// line form a second, which is indented further.
func fold(rows [][]string, columns []Column) [][]string {
	part := func(from, to int, indent string) []string {
		var cells [][]string
		for _, row := range rows {
			cells = append(cells, slices.Concat([]string{indent}, row[from:to]))
		}
		return align(cells, slices.Concat([]Column{{}}, columns[from:to]))
	}
	split := len(columns)
	for split > 2 && slices.ContainsFunc(part(1, split, ""), tooWide) {
		split--
	}
	first, second := part(1, split, ""), part(split, len(columns), "  ")
	lines := make([][]string, len(rows))
	for i := range rows {
		lines[i] = slices.DeleteFunc([]string{first[i], second[i]}, func(line string) bool { return line == "" })
	}
	return lines
}

// align pads the cells of each column to one width.
func align(rows [][]string, columns []Column) (lines []string) {
	widths := display.ColumnWidths(rows)
	for _, row := range rows {
		var line strings.Builder
		for k, cell := range row {
			if columns[k].Right {
				fmt.Fprintf(&line, "%*s  ", widths[k], cell)
			} else {
				fmt.Fprintf(&line, "%-*s  ", widths[k], cell)
			}
		}
		lines = append(lines, strings.TrimRight(line.String(), " "))
	}
	return lines
}

// wrap returns the lines of text, which hang beside the prefix.
func wrap(prefix, text string) []string {
	indent := min(max(2, width(prefix)), display.Width()/2)
	return display.Wrap(prefix+markup.Clean(text), display.Width(), strings.Repeat(" ", indent))
}

func cleaned(texts []string) []string {
	clean := make([]string, len(texts))
	for i, text := range texts {
		clean[i] = markup.Clean(text)
	}
	return clean
}

func width(text string) int    { return utf8.RuneCountInString(text) }
func tooWide(line string) bool { return width(line) > display.Width() }
