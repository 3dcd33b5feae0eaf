package view

import (
	"regexp"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/verdicts"
	"felix/internal/small/phrase"
)

// isSweep reports whether the session is one of matrix sweep.
func (s *Session) isSweep() bool {
	x, err := gate.ReadExperiment(s.Session.Dir)
	return err == nil && x.Range != nil
}

var notInFileName = regexp.MustCompile(`[^a-z0-9]+`)

// sweepPictures returns a plot for each judged metric of each case of a sweep: every commit against the first.
func (s *Session) sweepPictures() ([]chart.Picture, error) {
	result, err := input.Judge("", s.Session.Dir, "", load.SayNothing)
	w, ok := result.(gate.Sweep)
	if err != nil || !ok || len(s.Cells) == 0 {
		return nil, err
	}
	var pictures []chart.Picture
	for _, course := range w.Ranked() {
		total := course.Total()
		metric := total.Result.Metric
		head := preferredCell(s.Cells, func(c bycase.MeasuredCase) bool { return c.Arm == total.To && c.Key == total.Result.Case })
		source := chart.SourceOf(s.DirName(), &head.Build, head.HostName)
		plot := &chart.Forest{
			About: chart.About{
				Title:   verdicts.Story(w, &course),
				Caption: verdicts.SweepNames(w).Of(total.Result.Case) + ": each commit against " + w.Range.Title(total.From) + ", in rounds of all.",
				Shape:   chart.ShapeOf(&head.Case.Case),
				Source:  source,
			},
			Base: total.From, BaseSource: source, Head: "commit", Interval: "interval", HasTimes: metric.Info().Kind == runrecord.LatencyMetric,
		}
		for _, p := range course.Points {
			const titleWidth = 44
			change := p.Result.Change
			change.Significant = p.Result.Outcome == verdict.Fail || p.Result.Improved
			plot.Rows = append(plot.Rows, chart.ForestRow{
				Cell: phrase.Cut(w.Range.Title(p.To), titleWidth), Metric: metric.Label(), Change: change, N: p.Result.Pairs, TooFewTrials: !p.Result.HasInterval(),
			})
		}
		kind := "sweep-" + strings.Trim(notInFileName.ReplaceAllString(strings.ToLower(metric.Label()), "-"), "-")
		pictures = append(pictures, chart.Picture{Kind: kind, Figure: plot})
	}
	return pictures, nil
}
