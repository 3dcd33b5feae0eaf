package view

import (
	"felix/analysis/internal/chart"
	"felix/analysis/internal/input"
	"felix/internal/judge/contrast"
	"felix/internal/judge/effect"
	"felix/internal/show/table"
	"felix/internal/small/phrase"
)

// Investigation judges the suspects of the session. It returns nil if the session is no investigation, or its case has no figure.
func (s *Session) Investigation() *effect.Investigation {
	if s.Session.IsJoined() || s.Session.IsPart() { // it lacks rounds, or has those of others
		return nil
	}
	g, err := input.SavedGrid(s.Session.Dir)
	if err != nil || g.Investigation == nil { // ChartData tells of a grid that cannot be read
		return nil
	}
	r := effect.Investigate(g, s.Cells)
	if r.Base == nil || r.Base.N == 0 {
		return nil
	}
	return r
}

// suspectsPicture is the table of an investigation as a forest plot.
func (s *Session) suspectsPicture(r *effect.Investigation) chart.Picture {
	source := chart.SourceOf(s.Session.Name(), &r.Base.Build, r.Base.HostName)
	plot := &chart.Forest{
		About: chart.About{
			Title:   "What each suspect does to the " + table.SuspectsFigure(r),
			Caption: "Each change against the unchanged case, in rounds of a few seconds.",
			Notes:   []string{"The case: " + r.Base.Key + ".", "A lever has only its fresh trials, and an interval that allows for the number of suspects."},
			Shape:   chart.ShapeOf(&r.Base.Case.Case),
			Source:  source,
		},
		BaseSource: source, Base: "the case", Head: "the change",
		HasTimes: !r.Base.MainIsRate, HasRates: r.Base.MainIsRate,
	}
	const longestChange = 48
	metric := r.Base.Main.Metric
	for _, row := range r.Rows {
		c := row.Against
		c.Significant = row.Gains == contrast.Better || c.Finding() == contrast.Worse // only a lever is drawn as better
		c.HigherIsBetter = metric.HigherIsBetter()
		plot.Rows = append(plot.Rows, chart.ForestRow{
			Cell: row.Name, Medians: phrase.Cut(table.SuspectChange(row.Suspect), longestChange),
			Metric: r.Base.Case.Label(metric), Change: c.Change, N: c.Pairs, TooFewTrials: !c.Enough, Note: table.SuspectVerdict(row),
		})
	}
	return chart.Picture{Kind: chart.SuspectsKind, Figure: plot}
}
