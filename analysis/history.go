package main

import (
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/analysis/internal/history"
	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

const historyHint = "run analysis history [SESSION…] [--grid NAME] [--last N]"

// runHistory runs "analysis history". It follows the results of a benchmark over many sessions, which are series of trials.
func runHistory(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newReportFormat()
	var results, grid, charts string
	var last int
	level := history.DefaultLevel
	f := pflag.NewFlagSet("history", pflag.ContinueOnError)
	f.Var(format, "format", "format of the report")
	f.StringVar(&grid, "grid", "", "read only the sessions of this `GRID`")
	f.IntVar(&last, "last", 0, "read only the newest `N` sessions")
	f.Float64Var(&level, "level", level, "significance level; smaller ones need more sessions")
	f.StringVar(&charts, "charts", "", "also draw each cell and metric, as SVG files, in this `DIR`")
	f.StringVar(&results, "results", "results", "directory that holds the sessions")
	const about = "analysis history [SESSION…] shows how the medians of every cell change from session to session,\n" +
		"oldest first. It finds changes with E-divisive and a permutation test. By default it reads all\n" +
		"sessions that measured a grid. The exit code does not depend on the changes that it finds."
	if done, err := parseFlags(f, args, about, stdout); done || err != nil {
		return err
	}
	switch {
	case last < 0 || f.Changed("last") && last == 0:
		return cli.Usagef(historyHint, "--last %d: want at least 1", last)
	case !(level > 0 && level < 1): // also refuses NaN
		return cli.Usagef("leave --level out for 0.01", "--level %v: want more than 0 and less than 1", level)
	}
	sessions, err := historySessions(results, f.Args(), grid, last, say)
	if err != nil {
		return err
	}
	var measured []compare.Side
	for _, s := range sessions {
		trials, err := readCells(cells.NewGrouper(), s, func(*load.Record) {}, say)
		if errors.Is(err, errNoRecord) { // the other sessions may have records
			say("left out %s: %v", filepath.Base(s.Dir), err)
			continue
		}
		if err != nil {
			return err
		}
		measured = append(measured, trials)
	}
	report := history.Build(measured, level)
	if len(report.Series) == 0 {
		return errNoRecord
	}
	if charts != "" {
		if err := drawHistory(charts, report, say); err != nil {
			return err
		}
	}
	return writeReport(stdout, format, report)
}

// historySessions returns the sessions to show, each once and the oldest first. If grid is not "", it takes only the sessions of
// this grid, which is a list of cases. If last is not 0, it takes only that many of the newest.
func historySessions(results string, names []string, grid string, last int, say load.Say) ([]*runrecord.Session, error) {
	var sessions []*runrecord.Session
	var err error
	if len(names) == 0 {
		sessions, err = allGridSessions(results, say)
	} else {
		sessions, err = namedSessions(results, names, say)
	}
	if err != nil {
		return nil, err
	}
	if grid != "" {
		if sessions, err = sessionsOfGrid(sessions, grid); err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(sessions, func(a, b *runrecord.Session) int { return a.StartedAt.Compare(b.StartedAt) })
	if last > 0 && len(sessions) > last {
		say("left out the oldest %s", phrase.Count(len(sessions)-last, "session"))
		sessions = sessions[len(sessions)-last:]
	}
	if len(sessions) == 0 {
		return nil, cli.Usagef(historyHint, "no session to read")
	}
	return sessions, nil
}

// allGridSessions returns all sessions that measured a grid. Others say little about time: single runs are too few to show a
// trend, and A/B sessions compare builds of the same day.
func allGridSessions(results string, say load.Say) ([]*runrecord.Session, error) {
	all, err := load.Select(results, load.All, say)
	if errors.Is(err, runrecord.ErrNoSession) {
		return nil, &cli.UsageError{Err: err, Hint: historyHint + "; --results DIR names another directory of sessions"}
	}
	if err != nil {
		return nil, err
	}
	var sessions []*runrecord.Session
	for _, s := range all {
		if s.Kind == runrecord.SessionKindGrid {
			sessions = append(sessions, s)
		}
	}
	if others := len(all) - len(sessions); others > 0 {
		say("left out %s that measured no grid", phrase.Count(others, "session"))
	}
	return sessions, nil
}

// namedSessions returns the sessions that the user named, each once.
func namedSessions(results string, names []string, say load.Say) ([]*runrecord.Session, error) {
	var sessions []*runrecord.Session
	for _, name := range names {
		found, err := findSession(results, name, say)
		if err != nil {
			return nil, err
		}
		if found.State != "" { // one of several builds that the session measured
			return nil, cli.Usagef(historyHint, "%s: want a whole session, without @STATE", name)
		}
		if found.Session.Kind == runrecord.SessionKindAB {
			return nil, cli.Usagef("analysis compare shows the difference between its arms",
				"%s: an A/B session compares arms, not dates", name)
		}
		if !slices.ContainsFunc(sessions, func(s *runrecord.Session) bool { return s.SessionID == found.Session.SessionID }) {
			sessions = append(sessions, found.Session)
		}
	}
	return sessions, nil
}

// sessionsOfGrid returns those of the sessions that measured the grid with this name. If only other grids were measured, the
// error lists them.
func sessionsOfGrid(sessions []*runrecord.Session, grid string) ([]*runrecord.Session, error) {
	var grids []string
	for _, s := range sessions {
		if s.Grid != nil && !slices.Contains(grids, s.Grid.Name) {
			grids = append(grids, s.Grid.Name)
		}
	}
	if len(grids) > 0 && !slices.Contains(grids, grid) {
		slices.Sort(grids)
		return nil, cli.Usagef(historyHint, "--grid %s: no session measured this grid: want one of %s", grid,
			strings.Join(grids, ", "))
	}
	return slices.DeleteFunc(sessions, func(s *runrecord.Session) bool { return s.Grid == nil || s.Grid.Name != grid }), nil
}

// drawHistory draws one chart for each series, which is one metric of one cell over time.
func drawHistory(dir string, r *history.Report, say load.Say) error {
	var data chart.SessionData
	for i := range r.Series {
		data.Trends = append(data.Trends, trendOf(&r.Series[i]))
	}
	return drawFiles(dir, data, say)
}

// trendOf returns the chart of a series.
func trendOf(s *history.Series) *chart.Trend {
	newest := &s.Points[len(s.Points)-1]
	t := &chart.Trend{
		About: chart.About{
			Title: s.Label() + " through " + phrase.Count(len(s.Points), "session"), Caption: s.Cell,
			Source: chart.SourceOf(filepath.Base(newest.Session.Dir), &newest.Build, newest.HostName),
			Shape:  chart.ShapeOf(&newest.Case.Case),
			Notes:  []string{"A change can come from the machine. To be sure, compare the builds with matrix ab."},
		},
		Measure: s.Label(),
	}
	switch unit := s.Metric.Unit(); unit {
	case "ns":
		t.Unit = chart.Nanoseconds
	case "B/s":
		t.Unit = chart.BytesPerSec
	case "msg/s":
		t.Unit = chart.MsgsPerSec
	default: // a plain number, whose unit is named only in the text
		t.Unit = chart.Count
		t.Measure += " " + unit
	}
	for i := range s.Points {
		p := &s.Points[i]
		label := p.Session.StartedAt.UTC().Format("01-02")
		if c := p.Build.Commit; c != nil {
			label += " " + (*c)[:min(7, len(*c))]
		}
		value := chart.Value{Figure: p.Figure, Invalid: p.Invalid + p.Failed, Doubtful: len(p.Marks) > 0}
		t.Points = append(t.Points, chart.TrendPoint{Label: label, Value: value})
	}
	for _, c := range s.Changes {
		text := "x" + cells.Ratio(c.Ratio)
		t.Changes = append(t.Changes, chart.TrendChange{At: c.At, Before: c.Before, After: c.After, Text: text, Worse: c.Worse})
	}
	return t
}
