package view

import (
	"path/filepath"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/history"
	"felix/internal/judge/contrast"
	"felix/internal/small/phrase"
)

// TrendOf converts a series to a chart with one point per session and a mark at each significant change.
func TrendOf(s *history.Series) *chart.Trend {
	newest := &s.Points[len(s.Points)-1]
	unit, measure := trendAxis(s)
	trend := &chart.Trend{
		About: chart.About{
			Title:   s.Label() + " through " + phrase.Count(len(s.Points), "session"),
			Caption: s.Cell,
			Source:  chart.SourceOf(filepath.Base(newest.Session.Dir), &newest.Build, newest.HostName),
			Shape:   chart.ShapeOf(&newest.Case.Case),
			Notes:   []string{s.Caveat()},
		},
		Measure: measure,
		Unit:    unit,
	}
	if s.Base() != "" {
		trend.OfRatios, trend.Measure = true, s.Label()+" / base"
	}
	if text := s.Break(); text != "" {
		trend.Caption += "; " + text
	}
	for i := range s.Points {
		trend.Points = append(trend.Points, trendPointOf(&s.Points[i]))
	}
	for _, change := range s.Changes {
		trend.Changes = append(trend.Changes, chart.TrendChange{
			At:     change.At,
			Way:    change.At - change.From - 1,
			Before: change.Base,
			After:  change.Head,
			Text:   change.Percent(),
			Worse:  change.Finding() == contrast.Worse,
		})
	}
	return trend
}

// trendAxis returns the unit and the label of the value axis.
func trendAxis(s *history.Series) (chart.Unit, string) {
	switch unit := s.Metric.Unit(); unit {
	case "ns":
		return chart.Nanoseconds, s.Label()
	case "B/s":
		return chart.BytesPerSec, s.Label()
	case "msg/s":
		return chart.MsgsPerSec, s.Label()
	case "B":
		return chart.Bytes, s.Label()
	default: // plot a plain number, and name the unit in the label
		return chart.Count, s.Label() + " " + unit
	}
}

// trendPointOf converts the result of one session. Its label is month, day and what was measured.
func trendPointOf(p *history.Point) chart.TrendPoint {
	const maxName = 12
	label := p.Session.StartedAt.UTC().Format("01-02 ") + phrase.Cut(p.Name(), maxName)
	value := chart.Value{Figure: p.Figure, Invalid: p.Invalid + p.Failed, Doubtful: len(p.Marks) > 0 || p.Figure.Obscured}
	return chart.TrendPoint{Label: label, Value: value}
}
