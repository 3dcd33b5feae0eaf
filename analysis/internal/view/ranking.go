package view

import (
	"cmp"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/input"
	"felix/internal/judge/bycase"
	"felix/internal/judge/rank"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/ranks"
	"felix/internal/small/phrase"
)

// rankingPictures returns the pictures of a ranking.
func (s *Session) rankingPictures(r *rank.Ranking) []chart.Picture {
	if len(s.Cells) == 0 {
		return nil
	}
	first := &s.Cells[0]
	plot := &chart.Standings{
		About: chart.About{
			Title: ranks.Headline(r), Caption: phrase.Either(r.OfLevels(), "Settings", "Servers") + " that the trials cannot tell apart share a rank.",
			Source: chart.SourceOf(s.DirName(), &first.Build, first.HostName),
		},
		Metric: r.Metric, Label: ranks.MetricLabel(r),
	}
	for i := range r.Servers {
		server := &r.Servers[i]
		row := chart.Standing{
			Name:  ranks.RankText(server) + "  " + server.Name,
			Value: float64(server.Main.Median), Low: float64(server.Main.Low), High: float64(server.Main.High),
			N: server.Main.N, AtLeast: server.Main.AtLeast, Note: ranks.RatioText(server), Last: server.Standing != rank.Ranked,
		}
		if !row.Last {
			row.Best, row.Note = server.Rank == 1 && !server.Provisional, "ratio "+row.Note
		}
		plot.Rows = append(plot.Rows, row)
	}
	pictures := []chart.Picture{{Kind: "ranking", Figure: plot}}
	for _, factor := range r.VariedFactors() {
		pictures = append(pictures, settingPictures(r, factor, plot.Source)...)
	}
	return pictures
}

// settingPictures draws the main figure, and the rate of a closed loop, against a setting whose levels are numbers. Each
// combination of the other settings has a line.
func settingPictures(r *rank.Ranking, factor string, source string) (pictures []chart.Picture) {
	key := workload.KeyOfFactor(factor)
	others := slices.DeleteFunc(r.VariedFactors(), func(other string) bool { return other == factor })
	draw := func(kind string, m runrecord.Metric, figureOf func(*rank.Server) rank.Figure) {
		label := r.Case.Label(m)
		var points []chart.SettingPoint
		for _, s := range r.Servers {
			f := figureOf(&s)
			line := strings.Join(phrase.Each(others, func(other string) string { return workload.KeyOfFactor(other) + "=" + s.Level(other) }), " ")
			p := chart.SettingPoint{Line: cmp.Or(line, label), Level: s.Level(factor)}
			if s.Standing == rank.Ranked {
				p.Figure = bycase.Figure{Median: float64(f.Median), Low: float64(f.Low), High: float64(f.High), N: f.N, Obscured: f.Obscured}
				p.Doubtful = f.Obscured || f.Range
			}
			points = append(points, p)
		}
		about := chart.About{Title: "The " + m.Info().PlainName + " against " + key, Shape: chart.ShapeOf(&r.Case.Case), Source: source}
		if f := chart.AgainstSetting(about, key, m, label, points); f != nil {
			pictures = append(pictures, chart.Picture{Kind: kind + notInFileName.ReplaceAllString(strings.ToLower(factor), "-"), Figure: f})
		}
	}
	draw("ranking-", r.Metric, func(s *rank.Server) rank.Figure { return s.Main })
	if len(r.Servers) > 0 && r.Servers[0].Rate != nil {
		draw("ranking-rate-", r.Servers[0].Rate.Metric, func(s *rank.Server) rank.Figure { return *s.Rate })
	}
	return pictures
}

// Ranking returns the ranking of a session of matrix rank, and nil for any other session.
func (s *Session) Ranking() (*rank.Ranking, error) { return input.Ranking(s.Session) }
