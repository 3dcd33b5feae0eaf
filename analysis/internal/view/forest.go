package view

import (
	"path/filepath"
	"slices"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/internal/cells"
	"felix/internal/phrase"
)

// ForestOf builds the forest plot of a comparison.
func ForestOf(c *compare.Comparison) *chart.Forest {
	base, head := c.Names()
	plot := &chart.Forest{
		About: chart.About{
			Title:   c.Headline(c.Conclusion()),
			Caption: timingCaption(c),
			Notes:   comparisonNotes(c),
			Shape:   loadShape(c),
			Source:  sideSource(&c.Head),
		},
		Base:       base,
		BaseSource: sideSource(&c.Base),
		Head:       head,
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

// sideSource describes the session, build and machine that a side was measured with.
func sideSource(s *compare.Side) string {
	// When arms are compared, each side holds the cells of all arms, and their builds may differ.
	inOwnArm := func(c cells.Cell) bool { return compare.ArmFactor+"="+c.Arm == s.Label }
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
