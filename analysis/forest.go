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

// drawComparisons draws each comparison of the report as a forest plot, in a file below dir.
func drawComparisons(dir string, r *compare.Report, say load.Say) error {
	var data chart.SessionData
	for _, c := range r.Comparisons {
		data.Comparisons = append(data.Comparisons, forestOf(c))
	}
	return drawFiles(dir, data, say)
}

// forestOf returns the forest plot of a comparison. It has a line for each metric of each cell, with the ratio of head to base
// and the interval of the ratio. A cell holds the trials of one case.
func forestOf(c *compare.Comparison) *chart.Forest {
	f := &chart.Forest{
		About: chart.About{
			Title: c.Headline(comparisonTitle(c)), Caption: howCompared(c), Notes: comparisonNotes(c), Shape: loadShape(c),
			Source: sideSource(&c.Head),
		},
		Base: sideName(&c.Base), BaseSource: sideSource(&c.Base), Head: sideName(&c.Head),
	}
	for i := range c.Rows {
		r := &c.Rows[i]
		n := r.Pairs
		if !c.Paired() {
			n = min(r.Base.Figure.N, r.Head.Figure.N)
		}
		f.Rows = append(f.Rows, chart.ForestRow{
			Cell: r.Cell, Metric: r.Label, HigherIsBetter: r.Metric.HigherIsBetter(), Ratio: r.Ratio,
			Low: r.Interval.Low, High: r.Interval.High, Few: !r.Enough, N: n, Note: findingText(r),
			Worse: r.Finding == compare.Worse, Better: r.Finding == compare.Better,
		})
	}
	return f
}

// comparisonTitle tells in how many figures head is worse or better.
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
	case unclear == 0 && figures > 0: // no figure could be judged, and the first one tells why
		return fmt.Sprintf("%s and %s are not judged: %s", base, head, findingText(&c.Rows[0]))
	}
	return fmt.Sprintf("No difference found between %s and %s", base, head)
}

// findingText returns what was found in a row, or why nothing could be found.
func findingText(r *compare.Row) string {
	if r.Finding == compare.NotJudged || r.Finding == compare.NoRatio {
		return r.Why
	}
	return string(r.Finding)
}

// howCompared says how far apart the compared trials ran. The speed of a machine changes with time.
func howCompared(c *compare.Comparison) string {
	switch {
	case !c.Paired():
		return "Sessions of different times: the machine may have changed."
	case c.Factor == armFactor:
		return "Trials in pairs, back to back."
	}
	return "Trials in pairs, minutes apart."
}

// comparisonNotes returns what all cells have in common, what else differs between the sides, and which cells one side lacks.
func comparisonNotes(c *compare.Comparison) []string {
	var notes []string
	if c.Shared != "" {
		notes = append(notes, "All cells: "+c.Shared+".")
	}
	for _, d := range c.Differences {
		notes = append(notes, d+".")
	}
	const mostMissing = 5
	for _, m := range c.Missing[:min(len(c.Missing), mostMissing)] {
		notes = append(notes, m.Cell+": "+m.Why+".")
	}
	if more := len(c.Missing) - mostMissing; more > 0 {
		notes = append(notes, phrase.Count(more, "more cell")+" on one side only.")
	}
	return notes
}

// sideName returns the label of a side. An arm, which is a side of an A/B session, needs only its name: "head", not "arm=head".
func sideName(s *compare.Side) string { return strings.TrimPrefix(s.Label, armFactor+"=") }

// sideSource names the session of a side, with the build and the machine of its first cell. If arms are compared, both sides
// hold the cells of all arms, but each arm has its own build.
func sideSource(s *compare.Side) string {
	i := slices.IndexFunc(s.Cells, func(c cells.Cell) bool { return c.Arm == sideName(s) })
	first := &s.Cells[max(i, 0)]
	return chart.SourceOf(filepath.Base(s.Session.Dir), &first.Build, first.HostName)
}

// loadShape returns how the messages were generated, which explains the latencies in the picture. It describes the first cell
// that measures latencies, or else the first cell.
func loadShape(c *compare.Comparison) chart.Shape {
	i := slices.IndexFunc(c.Head.Cells, func(c cells.Cell) bool { return !c.Throughput })
	return chart.ShapeOf(&c.Head.Cells[max(i, 0)].Case.Case)
}
