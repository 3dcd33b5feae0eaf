package display

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"felix/internal/show/markup"
	"felix/internal/small/phrase"
)

// A verdict takes at most Width columns. Unless it is verbose, it also keeps within these limits.
const (
	maxPassLines = 25
	maxReasons   = 8
	maxRows      = 32
	maxRemarks   = 12
)

// Screen is a verdict for a terminal. Its fields are in the order of printing, and its lists most important first.
type Screen struct {
	Lead     []string // optional; answers that come before the verdict, and are never cut
	Headline string
	Passed   bool
	Answer   []Remark // optional; the cause and the next step. It is never cut, and Chart then follows Findings
	Chart    []string // optional; lines that must not be wrapped, so it is left out if they are too wide
	Reasons  []string
	Findings []Remark // optional; what is better and what is worse. It is never cut
	Table    Table
	Second   Table   // optional; never cut
	Details  []Table // only if verbose
	Remarks  []Remark
	Evidence []string // optional; lines that are wrapped already
	Closing  []Remark // optional; never cut
}

// Remark is a labelled line below the tables.
type Remark struct {
	Label, Text string
	Detail      bool // only if verbose
	Command     bool // Text is for a shell, and must stay so when it is wrapped
}

// Table has one row per case and metric.
type Table struct {
	Title  string   // optional
	Key    string   // heading of the first column; "" means "case"
	Header []string // of the columns after the case
	Rows   []Row
}

// Row is one line of a Table.
type Row struct {
	Case    string
	Columns []string
	Weight  float64 // if not all rows fit, the heaviest stay
	Detail  bool    // only if verbose
}

// portion says how many items of each list are printed.
type portion struct{ reasons, rows, remarks int }

// Text returns the lines of the verdict. Unless it is verbose, it counts what it leaves out.
func (s Screen) Text(verbose bool) string {
	if verbose {
		return joinLines(s.lines(portion{len(s.Reasons), len(s.Table.Rows), len(s.Remarks)}, len(s.Table.Rows)))
	}
	s.Details = nil
	s.Remarks, s.Closing = WithoutDetails(s.Remarks), WithoutDetails(s.Closing)
	rows := len(s.Table.Rows)
	s.Table.Rows = slices.DeleteFunc(slices.Clone(s.Table.Rows), func(r Row) bool { return r.Detail })
	p := portion{min(len(s.Reasons), maxReasons), min(len(s.Table.Rows), maxRows), min(len(s.Remarks), maxRemarks)}
	for {
		lines := s.lines(p, rows)
		if !s.Passed || len(lines) <= maxPassLines+len(s.Lead)+len(s.Chart)+len(linesOf(s.Answer))+len(s.Evidence) || !p.shrink() {
			return joinLines(lines)
		}
	}
}

// WithoutDetails returns the remarks that a screen shows unless it is verbose.
func WithoutDetails(remarks []Remark) []Remark {
	return slices.DeleteFunc(slices.Clone(remarks), func(r Remark) bool { return r.Detail })
}

// shrink gives up the item that a reader misses least, and reports whether there was one.
func (p *portion) shrink() bool {
	steps := []struct {
		count *int
		keep  int
	}{
		{&p.rows, 16},   // four metrics of four cases
		{&p.reasons, 2}, // the second says what a pass can miss
		{&p.remarks, 6}, // and these what it speaks for
		{&p.rows, 1},
		{&p.remarks, 0},
		{&p.reasons, 0},
		{&p.rows, 0},
	}
	for _, step := range steps {
		if *step.count > step.keep {
			*step.count--
			return true
		}
	}
	return false
}

func (s Screen) lines(p portion, allRows int) []string {
	var lines []string
	for _, answer := range s.Lead {
		lines = append(lines, wrap("", answer)...)
	}
	lines = append(lines, wrap("", s.Headline)...)
	var chart, reasons []string
	if len(s.Chart) > 0 && !slices.ContainsFunc(s.Chart, tooWide) {
		chart = slices.Concat([]string{""}, s.Chart, []string{""})
	}
	for _, reason := range s.Reasons[:p.reasons] {
		reasons = append(reasons, wrap("  - ", reason)...)
	}
	if len(s.Answer) > 0 {
		lines = slices.Concat(lines, linesOf(s.Answer), []string{""}, reasons, linesOf(s.Findings), chart)
	} else {
		lines = slices.Concat(lines, chart, reasons, linesOf(s.Findings))
	}
	for _, t := range slices.Concat([]Table{s.Table.heaviest(p.rows), s.Second}, s.Details) {
		if len(t.Rows) > 0 {
			if lines[len(lines)-1] != "" {
				lines = append(lines, "")
			}
			lines = append(lines, t.lines()...)
		}
	}
	lines = append(lines, linesOf(s.Remarks[:p.remarks])...)
	var missing []string
	count := func(n int, noun string) {
		if n > 0 {
			missing = append(missing, phrase.Count(n, noun))
		}
	}
	count(len(s.Reasons)-p.reasons, "more reason")
	count(allRows-p.rows, phrase.Either(p.rows > 0, "more row", "row"))
	count(len(s.Remarks)-p.remarks, "more remark")
	if len(missing) > 0 {
		lines = append(lines, Remark{Label: "-v shows", Text: strings.Join(missing, ", ")}.lines()...)
	}
	for _, block := range [][]string{s.Evidence, linesOf(s.Closing)} {
		if len(block) > 0 {
			lines = slices.Concat(lines, []string{""}, block)
		}
	}
	return lines
}

func linesOf(remarks []Remark) (lines []string) {
	for _, r := range remarks {
		lines = append(lines, r.lines()...)
	}
	return lines
}

func (r Remark) lines() []string {
	label := fmt.Sprintf("%-10s ", r.Label)
	if !r.Command {
		return wrap(label, r.Text)
	}
	lines := WrapCommand(markup.Clean(r.Text), len(label))
	lines[0] = label + lines[0]
	return lines
}

// wrap returns the lines of text, which hang beside the prefix.
func wrap(prefix, text string) []string {
	return Wrap(prefix+markup.Clean(text), Width(), strings.Repeat(" ", max(2, len(prefix))))
}

func joinLines(lines []string) string { return strings.Join(lines, "\n") + "\n" }

// heaviest returns the table with only its n heaviest rows, in their order.
func (t Table) heaviest(n int) Table {
	indexes := make([]int, len(t.Rows))
	for i := range indexes {
		indexes[i] = i
	}
	slices.SortStableFunc(indexes, func(a, b int) int { return cmp.Compare(t.Rows[b].Weight, t.Rows[a].Weight) })
	slices.Sort(indexes[:n])
	kept := Table{Title: t.Title, Key: t.Key, Header: t.Header}
	for _, i := range indexes[:n] {
		kept.Rows = append(kept.Rows, t.Rows[i])
	}
	return kept
}

// Fits reports whether each row fits into one line, with its case beside it.
func (t Table) Fits() bool { return !slices.ContainsFunc(t.aligned(), tooWide) }

// lines names each case once: beside its first row or, if that would be too wide, above it.
func (t Table) lines() []string {
	var lines []string
	if t.Title != "" {
		lines = wrap("", t.Title)
	}
	if t.Fits() {
		return append(lines, t.aligned()...)
	}
	rows := [][]string{slices.Concat([]string{""}, t.Header)}
	for _, r := range t.Rows {
		rows = append(rows, slices.Concat([]string{""}, r.Columns))
	}
	for i, parts := range fold(rows) {
		if i > 0 && t.beginsCase(i-1) {
			lines = append(lines, wrap("", t.Rows[i-1].Case)...)
		}
		for _, line := range parts {
			lines = append(lines, wrap("", line)...) // only absurd figures are too wide
		}
	}
	return lines
}

// fold aligns the rows, and returns the lines of each. The columns that do not fit into the first line form a second,
// which is indented further.
func fold(rows [][]string) [][]string {
	const leastKept = 2 // the indent and one column
	var first, second []string
	for kept := len(rows[0]); ; kept-- {
		var left, right [][]string
		for _, row := range rows {
			at := min(kept, len(row))
			left, right = append(left, row[:at]), append(right, slices.Concat([]string{"", ""}, row[at:]))
		}
		first, second = align(left), align(right)
		if kept <= leastKept || !slices.ContainsFunc(first, tooWide) {
			break
		}
	}
	lines := make([][]string, len(rows))
	for i := range rows {
		lines[i] = []string{first[i]}
		if second[i] != "" {
			lines[i] = append(lines[i], second[i])
		}
	}
	return lines
}

func (t Table) aligned() []string {
	rows := t.cells()
	for i := range t.Rows {
		if !t.beginsCase(i) {
			rows[i+1][0] = ""
		}
	}
	return align(rows)
}

func (t Table) beginsCase(row int) bool { return row == 0 || t.Rows[row].Case != t.Rows[row-1].Case }

// cells returns the header and the rows, each with its case.
func (t Table) cells() [][]string {
	rows := [][]string{slices.Concat([]string{cmp.Or(t.Key, "case")}, t.Header)}
	for _, r := range t.Rows {
		rows = append(rows, slices.Concat([]string{markup.Clean(r.Case)}, r.Columns))
	}
	return rows
}

func tooWide(line string) bool { return utf8.RuneCountInString(line) > Width() }

// align pads the columns to equal widths. Those of percentages are aligned to the right, but a finding such as "within 6 %" is a word.
func align(rows [][]string) (lines []string) {
	widths := ColumnWidths(rows)
	alignLeft := make([]bool, len(widths))
	for k := range alignLeft {
		alignLeft[k] = !slices.ContainsFunc(rows, func(row []string) bool {
			return k < len(row) && strings.HasSuffix(row[k], " %") && !strings.HasPrefix(row[k], "within ")
		})
	}
	for _, row := range rows {
		lines = append(lines, strings.TrimRight(padded(row, widths, alignLeft), " "))
	}
	return lines
}
