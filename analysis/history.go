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

// runHistory implements "analysis history". It tracks benchmark results across sessions (recorded series of trials) and
// reports the sessions at which a metric changed significantly.
func runHistory(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newReportFormat()
	var resultsDir, grid, chartsDir string
	var lastN int
	significance := history.DefaultLevel
	f := pflag.NewFlagSet("history", pflag.ContinueOnError)
	f.Var(format, "format", "format of the report")
	f.StringVar(&grid, "grid", "", "read only the sessions of this `GRID`")
	f.IntVar(&lastN, "last", 0, "read only the newest `N` sessions")
	f.Float64Var(&significance, "level", significance, "significance level; smaller ones need more sessions")
	f.StringVar(&chartsDir, "charts", "", "also draw each cell and metric, as SVG files, in this `DIR`")
	f.StringVar(&resultsDir, "results", "results", "directory that holds the sessions")
	const about = "analysis history [SESSION…] shows how the medians of every cell change from session to session,\n" +
		"oldest first. It finds changes with E-divisive and a permutation test. By default it reads all\n" +
		"sessions that measured a grid. The exit code does not depend on the changes that it finds."
	if done, err := parseFlags(f, args, about, stdout); done || err != nil {
		return err
	}
	switch {
	case lastN < 0, f.Changed("last") && lastN == 0: // the default, 0, means all sessions
		return cli.Usagef(historyHint, "--last %d: want at least 1", lastN)
	case !(significance > 0 && significance < 1): // negated so that NaN is rejected too
		return cli.Usagef("leave --level out for 0.01", "--level %v: want more than 0 and less than 1", significance)
	}
	sessions, err := historySessions(resultsDir, f.Args(), grid, lastN, say)
	if err != nil {
		return err
	}
	var measured []compare.Side
	for _, s := range sessions {
		sessionCells, err := readCells(cells.NewGrouper(), s, func(*load.Record) {}, say)
		if errors.Is(err, errNoRecord) { // the other sessions may have records
			say("left out %s: %v", filepath.Base(s.Dir), err)
			continue
		}
		if err != nil {
			return err
		}
		measured = append(measured, sessionCells)
	}
	report := history.Build(measured, significance)
	if len(report.Series) == 0 {
		return errNoRecord
	}
	if chartsDir != "" {
		if err := drawHistory(chartsDir, report, say); err != nil {
			return err
		}
	}
	return writeReport(stdout, format, report)
}

// historySessions returns the sessions to analyse, oldest first and without duplicates. A non-empty grid keeps only the
// sessions that measured that grid (a named list of benchmark cases). A positive lastN keeps only the newest lastN sessions.
func historySessions(resultsDir string, names []string, grid string, lastN int, say load.Say) ([]*runrecord.Session, error) {
	var sessions []*runrecord.Session
	var err error
	if len(names) == 0 {
		sessions, err = allGridSessions(resultsDir, say)
	} else {
		sessions, err = namedSessions(resultsDir, names, say)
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
	if lastN > 0 && len(sessions) > lastN {
		say("left out the oldest %s", phrase.Count(len(sessions)-lastN, "session"))
		sessions = sessions[len(sessions)-lastN:]
	}
	if len(sessions) == 0 {
		return nil, cli.Usagef(historyHint, "no session to read")
	}
	return sessions, nil
}

// allGridSessions returns all sessions that measured a grid. Other kinds are of little use for a history: single runs are too
// few to show a trend, and A/B sessions compare builds on a single day.
func allGridSessions(resultsDir string, say load.Say) ([]*runrecord.Session, error) {
	all, err := load.Select(resultsDir, load.All, say)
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

// namedSessions resolves session names and drops duplicates. It rejects A/B sessions and names of the form SESSION@STATE.
func namedSessions(resultsDir string, names []string, say load.Say) ([]*runrecord.Session, error) {
	var sessions []*runrecord.Session
	for _, name := range names {
		found, err := findSession(resultsDir, name, say)
		if err != nil {
			return nil, err
		}
		if found.State != "" { // the name selects only one of the session's builds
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

// sessionsOfGrid returns the sessions that measured the named grid. If only other grids were measured, it returns an error
// that lists their names.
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

// drawHistory draws one chart per series. A series follows one metric of one benchmark case across the sessions.
func drawHistory(dir string, r *history.Report, say load.Say) error {
	var data chart.SessionData
	for i := range r.Series {
		data.Trends = append(data.Trends, trendOf(&r.Series[i]))
	}
	return drawFiles(dir, data, say)
}

// trendOf converts a series to a chart with one point per session, labelled with month, day and commit.
func trendOf(s *history.Series) *chart.Trend {
	const shortCommitLen = 7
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
	default: // plot a plain number, and append the unit to the label
		t.Unit = chart.Count
		t.Measure += " " + unit
	}
	for i := range s.Points {
		p := &s.Points[i]
		label := p.Session.StartedAt.UTC().Format("01-02")
		if commit := p.Build.Commit; commit != nil {
			label += " " + (*commit)[:min(shortCommitLen, len(*commit))]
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
