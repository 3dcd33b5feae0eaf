package view

import (
	"felix/analysis/internal/chart"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/judge/suspect"
	"felix/internal/record/store"
	"felix/internal/show/table"
	"felix/internal/small/phrase"
)

// Investigation judges the suspects of the session. It returns nil if the session is no investigation, or its case has no figure.
func (s *Session) Investigation() *suspect.Investigation {
	if s.Session.IsJoined() || s.Session.IsPart() { // it lacks rounds, or has those of others
		return nil
	}
	g, err := input.SavedGrid(s.Session.Dir)
	if err != nil || g.Investigation == nil { // ChartData tells of a grid that cannot be read
		return nil
	}
	records, err := store.NewSessionReader(load.SayNothing).Lean(s.Session)
	if err != nil { // they have just been read, and any complaint was made then
		return nil
	}
	r := suspect.Investigate(g, records)
	if r.Base == nil || r.Base.N == 0 {
		return nil
	}
	return r
}

// suspectsPicture is the table of an investigation as a forest plot.
func (s *Session) suspectsPicture(r *suspect.Investigation) chart.Picture {
	source := chart.SourceOf(s.Session.Name(), &r.Base.Build, r.Base.HostName)
	plot := &chart.Forest{
		About: chart.About{
			Title:   "What each suspect does to the " + table.SuspectsFigure(r),
			Caption: "Each change against the unchanged case, in n pairs.",
			Notes:   []string{"The case: " + r.Base.Key + ".", "The intervals allow for the number of suspects, and for stopping after any pair."},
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
		c.Significant = row.Verdict == suspect.Lever || row.Verdict == suspect.Harms // only a lever is drawn as better
		plot.Rows = append(plot.Rows, chart.ForestRow{
			Cell: row.Name(), Medians: phrase.Cut(table.SuspectChange(row.Suspects...), longestChange),
			Metric: r.Base.Case.Label(metric), Change: c.Change, N: c.Pairs, TooFewTrials: !c.Enough, Note: table.SuspectVerdict(&row),
		})
	}
	return chart.Picture{Kind: chart.SuspectsKind, Figure: plot}
}
