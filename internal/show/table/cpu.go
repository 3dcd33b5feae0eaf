package table

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"felix/internal/machine/cputime"
	"felix/internal/show/display"
	"felix/internal/show/markup"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// CPU lays out where the CPU time of profiles went, with one column per process and one row per group, and lists the top
// functions of each process. For heap profiles, see cpu_heap.go.
type CPU struct{ *cputime.Report }

// OfCPU returns the report on sums.
func OfCPU(sums *cputime.Report) CPU { return CPU{sums} }

// WriteText writes the report as tables with aligned columns, for a terminal.
func (r CPU) WriteText(w io.Writer) error {
	var parts []string
	for _, p := range r.Processes {
		parts = append(parts, functionsText(p))
	}
	if len(r.Processes) > 0 {
		parts = append(parts, r.caption()+"\n")
		parts = append(parts, r.purposesText()...)
	}
	for _, h := range r.Heaps {
		parts = append(parts, heapText(h))
	}
	_, err := io.WriteString(w, strings.Join(parts, "\n"))
	return err
}

// purposesText returns as many tables as the columns need to fit the screen. The arms of a process stay together if they can.
func (r CPU) purposesText() (tables []string) {
	const screen, gap = 100, 3
	columns := r.Columns()
	widths := display.ColumnWidths(r.rows(columns))
	perTable := max(1, (screen-widths[0])/(gap+slices.Max(widths[1:])))
	if arms := len(phrase.Distinct(phrase.Each(columns, func(p *cputime.Process) string { return p.Arm }))); perTable > arms {
		perTable -= perTable % arms
	}
	for some := range slices.Chunk(columns, perTable) {
		var b strings.Builder
		rows := r.rows(some)
		widths := display.ColumnWidths(rows)
		for _, row := range rows {
			fmt.Fprintf(&b, "%-*s", widths[0], row[0]) // the label is left-aligned, the numbers are not
			for i := 1; i < len(row); i++ {
				fmt.Fprintf(&b, "%*s", gap+widths[i], row[i])
			}
			b.WriteByte('\n')
		}
		tables = append(tables, b.String())
	}
	return tables
}

// functionsText lists the top functions of a process, each with the group on which it spent most.
func functionsText(p *cputime.Process) string {
	const nameWidth = 63
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", functionsCaption(p))
	top := p.Top(cputime.ReportedFunctions)
	for _, f := range top {
		name := phrase.Cut(markup.Clean(phrase.Function(f.Function)), nameWidth)
		fmt.Fprintf(&b, "%6s   %-25s   %s\n", cputime.Percent(f.Share, p.Total.Samples), f.Group, name)
	}
	if len(top) == 0 {
		fmt.Fprintf(&b, "  %s\n", cputime.Unranked)
	}
	return b.String()
}

func functionsCaption(p *cputime.Process) string {
	return markup.Clean(fmt.Sprintf("Top functions of %s, %s", p.Label(), cputime.Size(p.Total.Samples)))
}

// WriteMarkdown writes the tables as Markdown.
func (r CPU) WriteMarkdown(w io.Writer) error {
	var parts []string
	if len(r.Processes) > 0 {
		parts = append(parts, "### CPU time\n\n"+r.caption()+"\n", markdownOf(r.rows(r.Columns()), func(column int) bool { return column > 0 }))
	}
	for _, p := range r.Processes {
		rows := [][]string{{"share", functionsCaption(p), "mostly"}}
		for _, f := range p.Top(cputime.ReportedFunctions) {
			rows = append(rows, []string{cputime.Percent(f.Share, p.Total.Samples), markup.Clean(f.Function), string(f.Group)})
		}
		if len(rows) == 1 {
			rows = append(rows, []string{"", cputime.Unranked, ""})
		}
		parts = append(parts, markdownOf(rows, func(column int) bool { return column == 0 }))
	}
	for _, h := range r.Heaps {
		parts = append(parts, heapMarkdown(h))
	}
	_, err := io.WriteString(w, strings.Join(parts, "\n"))
	return err
}

// markdownOf returns a table whose first row is its heading.
func markdownOf(rows [][]string, isNumber func(column int) bool) string {
	lines := markup.Table{Escape: markup.EscapeSparingly, Right: isNumber}
	var b strings.Builder
	b.WriteString(lines.Head(rows[0]...))
	for _, row := range rows[1:] {
		b.WriteString(lines.Row(row...))
	}
	return b.String()
}

// WriteCSV writes one line per process and group. Without CPU profiles, it writes one per allocation site.
func (r CPU) WriteCSV(w io.Writer) error {
	out := markup.NewCSV(w)
	if len(r.Processes) == 0 {
		_ = out.Head("process", "arm", "function", "line", "samples", "objects", "bytes", "in_use_bytes") // Flush returns the errors
		for _, s := range r.TopSites() {
			_ = out.Row(s.Name, s.Arm, s.Function, s.Line, s.Samples, s.Objects, s.Bytes, s.InUseBytes)
		}
		return out.Flush()
	}
	_ = out.Head("process", "group", "samples", "cpu_ns", "share", "cpu_s_per_gb", "arm")
	for _, f := range r.Figures() {
		_ = out.Row(f.Name, f.Group, f.Samples, f.CPUNs, f.Share, optional.Any(f.SecPerGB), f.Arm)
	}
	return out.Flush()
}

// caption describes the data behind the table.
func (r CPU) caption() string {
	all := r.Sum().Total
	text := fmt.Sprintf("CPU time by purpose, profiles of %s: %.2f s in n=%d samples",
		phrase.Count(r.Runs, "run"), all.CPU.Seconds(), all.Samples)
	switch {
	case len(r.RunBytes) > 1:
		text += ", per GB that the arm published"
	case r.Published() > 0:
		text += fmt.Sprintf(", divided by the %.3f GB published", float64(r.Published())/1e9)
	}
	return text
}

// rows returns the table of some columns: the heading, one line per group with samples in any process, then the sums.
func (r CPU) rows(columns []*cputime.Process) [][]string {
	row := func(label string, entryOf func(*cputime.Process) string) []string {
		texts := []string{label}
		for _, p := range columns {
			texts = append(texts, markup.Clean(entryOf(p))) // process names come from file names
		}
		return texts
	}

	rows := [][]string{row("group", (*cputime.Process).Label)}
	sum := r.Sum()
	for _, g := range r.Groups() {
		if sum.ByGroup[g].Samples == 0 {
			continue
		}
		groupRow := row(string(g), func(p *cputime.Process) string { return r.entry(p, *p.ByGroup[g]) })
		rows = append(rows, groupRow)
	}
	total := row("total", func(p *cputime.Process) string { return r.entry(p, p.Total) })
	samples := row("samples", func(p *cputime.Process) string { return fmt.Sprintf("n=%d", p.Total.Samples) })
	return append(rows, total, samples)
}

// entry formats a part of p's CPU time, with its share of p's total: for example "1.20 s   35 %".
func (r CPU) entry(p *cputime.Process, part cputime.Spent) string {
	width := len(cputime.Percent(1, p.Total.Samples))
	share := cputime.Percent(p.Share(part), p.Total.Samples)
	if perGB := r.PerGB(p, part); perGB != nil {
		return fmt.Sprintf("%.3f s/GB  %*s", *perGB, width, share)
	}
	return fmt.Sprintf("%.2f s  %*s", part.CPU.Seconds(), width, share)
}
