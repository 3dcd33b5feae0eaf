package view

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/internal/cells"
	"felix/internal/phrase"
)

// ForestOf builds the forest plot of a comparison.
func ForestOf(c *compare.Comparison) *chart.Forest {
	plot := &chart.Forest{
		About: chart.About{
			Title:   c.Headline(ComparisonTitle(c)),
			Caption: timingCaption(c),
			Notes:   comparisonNotes(c),
			Shape:   loadShape(c),
			Source:  sideSource(&c.Head),
		},
		Base:       sideName(&c.Base),
		BaseSource: sideSource(&c.Base),
		Head:       sideName(&c.Head),
	}
	for i := range c.Rows {
		plot.Rows = append(plot.Rows, forestRowOf(&c.Rows[i], c.Paired()))
	}
	return plot
}

// forestRowOf converts one ratio. paired says whether the trials of base and head ran in pairs.
func forestRowOf(r *compare.Row, paired bool) chart.ForestRow {
	sampleSize := r.Pairs
	if !paired {
		sampleSize = min(r.Base.Figure.N, r.Head.Figure.N)
	}
	return chart.ForestRow{
		Cell:           r.Cell,
		Metric:         r.Label,
		HigherIsBetter: r.Metric.HigherIsBetter(),
		Ratio:          r.Ratio,
		Low:            r.Interval.Low,
		High:           r.Interval.High,
		TooFewTrials:   !r.HasEnoughTrials,
		N:              sampleSize,
		Note:           findingText(r),
		Worse:          r.Finding == compare.Worse,
		Better:         r.Finding == compare.Better,
	}
}

// ComparisonTitle summarises a comparison, for example "head is worse than base in 2 of 8 figures".
func ComparisonTitle(c *compare.Comparison) string {
	var worse, better, unclear int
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
		return fmt.Sprintf("Against %s, %s is worse in %d and better in %d of %d figures",
			base, head, worse, better, figures)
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

// timingCaption says how far apart in time the compared trials ran, which matters because a machine's
// speed drifts.
func timingCaption(c *compare.Comparison) string {
	switch {
	case !c.Paired():
		return "Sessions of different times: the machine may have changed."
	case c.Factor == compare.ArmFactor:
		return "Trials in pairs, back to back."
	}
	return "Trials in pairs, minutes apart."
}

// comparisonNotes returns the plot's footnotes: the parameters shared by all cells, other differences
// between the sides, and the cells that are missing on one side.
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

// sideName returns the label of a side. If the side is an arm, one variant in an A/B session, the prefix
// is dropped: "arm=head" becomes "head".
func sideName(s *compare.Side) string { return strings.TrimPrefix(s.Label, compare.ArmFactor+"=") }

// sideSource describes the session, build and machine that a side was measured with.
func sideSource(s *compare.Side) string {
	// When arms are compared, each side holds the cells of all arms, and their builds may differ.
	inOwnArm := func(c cells.Cell) bool { return c.Arm == sideName(s) }
	cell := preferredCell(s.Cells, inOwnArm)
	return chart.SourceOf(filepath.Base(s.Session.Dir), &cell.Build, cell.HostName)
}

// loadShape describes how the load was generated, which the reader needs to interpret the latencies.
func loadShape(c *compare.Comparison) chart.Shape {
	measuresLatency := func(cell cells.Cell) bool { return !cell.MainIsRate }
	cell := preferredCell(c.Head.Cells, measuresLatency)
	return chart.ShapeOf(&cell.Case.Case)
}

// preferredCell returns the first cell that satisfies prefer, or the first cell if none does.
func preferredCell(all []cells.Cell, prefer func(cells.Cell) bool) *cells.Cell {
	if i := slices.IndexFunc(all, prefer); i >= 0 {
		return &all[i]
	}
	return &all[0]
}
