package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/phrase"
)

// drawComparisons draws each comparison in the report as a forest plot, in a file under dir. A comparison has two sides, base
// and head. The plot shows each head/base ratio with its confidence interval, one per row.
func drawComparisons(dir string, r *compare.Report, say load.Say) error {
	var data chart.SessionData
	for _, c := range r.Comparisons {
		data.Comparisons = append(data.Comparisons, forestOf(c))
	}
	return drawFiles(dir, data, say)
}

// forestOf builds the forest plot of a comparison, with one row per metric and cell (combination of benchmark parameters).
func forestOf(c *compare.Comparison) *chart.Forest {
	f := &chart.Forest{
		About: chart.About{
			Title: c.Headline(comparisonTitle(c)), Caption: timingCaption(c), Notes: comparisonNotes(c), Shape: loadShape(c),
			Source: sideSource(&c.Head),
		},
		Base: sideName(&c.Base), BaseSource: sideSource(&c.Base), Head: sideName(&c.Head),
	}
	for i := range c.Rows {
		r := &c.Rows[i]
		sampleSize := r.Pairs
		if !c.Paired() {
			sampleSize = min(r.Base.Figure.N, r.Head.Figure.N)
		}
		f.Rows = append(f.Rows, chart.ForestRow{
			Cell: r.Cell, Metric: r.Label, HigherIsBetter: r.Metric.HigherIsBetter(), Ratio: r.Ratio,
			Low: r.Interval.Low, High: r.Interval.High, Few: !r.Enough, N: sampleSize, Note: findingText(r),
			Worse: r.Finding == compare.Worse, Better: r.Finding == compare.Better,
		})
	}
	return f
}

// comparisonTitle summarises a comparison, for example "head is worse than base in 2 of 8 figures".
func comparisonTitle(c *compare.Comparison) string {
	worse, better, unclear := 0, 0, 0
	for i := range c.Rows {
		switch c.Rows[i].Finding {
		case compare.Unclear:
			unclear++
		case compare.Worse:
			worse++
		case compare.Better:
			better++
		}
	}
	head, base := sideName(&c.Head), sideName(&c.Base)
	figures := len(c.Rows)
	switch {
	case worse > 0 && better > 0:
		return fmt.Sprintf("Against %s, %s is worse in %d and better in %d of %d figures", base, head, worse, better, figures)
	case worse > 0:
		return fmt.Sprintf("%s is worse than %s in %d of %d figures", head, base, worse, figures)
	case better > 0:
		return fmt.Sprintf("%s is better than %s in %d of %d figures", head, base, better, figures)
	case unclear == 0 && figures > 0: // no row could be judged; quote the reason of the first row
		return fmt.Sprintf("%s and %s are not judged: %s", base, head, findingText(&c.Rows[0]))
	}
	return fmt.Sprintf("No difference found between %s and %s", base, head)
}

// findingText returns the row's finding, or the reason why the row was not judged.
func findingText(r *compare.Row) string {
	if r.Finding == compare.NotJudged || r.Finding == compare.NoRatio {
		return r.Why
	}
	return string(r.Finding)
}

// timingCaption says how far apart in time the compared trials ran, which matters because a machine's speed drifts.
func timingCaption(c *compare.Comparison) string {
	switch {
	case !c.Paired():
		return "Sessions of different times: the machine may have changed."
	case c.Factor == armFactor:
		return "Trials in pairs, back to back."
	}
	return "Trials in pairs, minutes apart."
}

// comparisonNotes returns the plot's footnotes: the parameters shared by all cells, other differences between the sides, and
// the cells that are missing on one side.
func comparisonNotes(c *compare.Comparison) []string {
	var notes []string
	if c.Shared != "" {
		notes = append(notes, "All cells: "+c.Shared+".")
	}
	for _, d := range c.Differences {
		notes = append(notes, d+".")
	}
	const maxMissingCells = 5
	for _, m := range c.Missing[:min(len(c.Missing), maxMissingCells)] {
		notes = append(notes, m.Cell+": "+m.Why+".")
	}
	if more := len(c.Missing) - maxMissingCells; more > 0 {
		notes = append(notes, phrase.Count(more, "more cell")+" on one side only.")
	}
	return notes
}

// sideName returns the label of a side. For an arm (one variant in an A/B session) it drops the prefix: "arm=head" becomes
// "head".
func sideName(s *compare.Side) string { return strings.TrimPrefix(s.Label, armFactor+"=") }

// sideSource describes the session, build and machine that a side was measured with.
func sideSource(s *compare.Side) string {
	// When arms are compared, each side holds the cells of all arms, and their builds may differ. Use the first cell of this
	// side's arm, or else the first cell.
	i := slices.IndexFunc(s.Cells, func(c cells.Cell) bool { return c.Arm == sideName(s) })
	first := &s.Cells[max(i, 0)]
	return chart.SourceOf(filepath.Base(s.Session.Dir), &first.Build, first.HostName)
}

// loadShape describes how the load was generated, which the reader needs to interpret the latencies. It uses the first latency
// cell of head, or the first cell if all cells measure throughput.
func loadShape(c *compare.Comparison) chart.Shape {
	i := slices.IndexFunc(c.Head.Cells, func(c cells.Cell) bool { return !c.Throughput })
	return chart.ShapeOf(&c.Head.Cells[max(i, 0)].Case.Case)
}
