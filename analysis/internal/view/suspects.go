package view

import (
	"felix/analysis/internal/chart"
	"felix/analysis/internal/input"
	"felix/internal/judge/contrast"
	"felix/internal/judge/suspect"
	"felix/internal/show/suspects"
	"felix/internal/small/phrase"
)

// Investigation judges the suspects of the session. It returns nil if the session is no investigation, or its case has no figure.
func (s *Session) Investigation() *suspect.Result {
	if s.Session.IsJoined() || s.Session.IsPart() { // it lacks rounds, or has those of others
		return nil
	}
	g, err := input.SavedGrid(s.Session.Dir)
	if err != nil || g.Investigation == nil { // ChartData tells of a grid that cannot be read
		return nil
	}
	r := suspect.Judge(g, s.Cells)
	if r.Base == nil || r.Base.N == 0 {
		return nil
	}
	return r
}

// suspectsPicture is the table of an investigation as a forest plot.
func (s *Session) suspectsPicture(r *suspect.Result) chart.Picture {
	source := chart.SourceOf(s.Session.Name(), &r.Base.Build, r.Base.HostName)
	plot := &chart.Forest{
		About: chart.About{
			Title:   "What each suspect does to the " + suspects.Figure(r),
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
		plot.Rows = append(plot.Rows, chart.ForestRow{
			Cell: row.Name, Medians: phrase.Cut(suspects.Change(row.Suspect), longestChange),
			Metric: r.Base.Case.Label(metric), HigherIsBetter: metric.HigherIsBetter(),
			Ratio: c.Ratio, Low: c.Low, High: c.High, N: c.Pairs, TooFewTrials: !c.Enough,
			Better: row.Verdict == suspect.Lever, Worse: c.Finding() == contrast.Worse, Note: string(row.Verdict),
		})
	}
	return chart.Picture{Kind: chart.SuspectsKind, Figure: plot}
}
