package main

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/spf13/pflag"

	"maps"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/runrecord"
)

const reportHint = "run analysis report [SESSION…] --out report.html"

func runReport(args []string, stdout io.Writer, say func(string, ...any)) error {
	var results, out string
	f := pflag.NewFlagSet("report", pflag.ContinueOnError)
	f.StringVar(&out, "out", "", "write the page to this `FILE` (default: report.html in the session's directory)")
	f.StringVar(&results, "results", "results", "directory that holds the sessions")
	const about = "analysis report [SESSION…] writes one HTML page about a session: the verdict, the most important\n" +
		"figures, charts, single runs over time, every cell and trial, and how it was measured. The page\n" +
		"needs no network. By default it is about the newest session. With several sessions, the page\n" +
		"compares each with the first one. Sessions are named as in analysis compare."
	if done, err := parseFlags(f, args, about, stdout); done || err != nil {
		return err
	}
	x, err := loadReport(results, f.Args(), say)
	if err != nil {
		return err
	}
	page, colors, err := x.page(say)
	if err != nil {
		return err
	}
	path := cmp.Or(out, filepath.Join(x.sessions[0].Session.Dir, "report.html"))
	if err := writeOutput(path, stdout, func(w io.Writer) error { return page.Write(w, colors) }); err != nil {
		return err
	}
	if path != "-" {
		fmt.Fprintln(stdout, path)
	}
	return nil
}

// sessionReport holds the sessions of a report. The first one is the base, with which the others are compared.
type sessionReport struct {
	results     string // directory that holds the sessions
	sessions    []*loadedSession
	comparisons []*compare.Comparison
}

// loadReport reads the sessions that the words name, or the newest one, and compares them.
func loadReport(results string, words []string, say load.Say) (*sessionReport, error) {
	var found []load.Found
	for _, word := range words {
		f, err := findSession(results, word, say)
		if err != nil {
			return nil, err
		}
		found = append(found, f)
	}
	if len(words) == 0 {
		all, _, err := runrecord.Sessions(results) // newest first
		if err != nil {
			return nil, err
		}
		if len(all) == 0 {
			return nil, cli.Usagef(reportHint, "no session in %s", results)
		}
		found = []load.Found{{Session: all[0]}}
	}
	x := &sessionReport{results: results}
	for i, f := range found {
		s, err := loadSession(f, say)
		if err != nil {
			return nil, err
		}
		if len(found) > 1 {
			s.Label = words[i]
		}
		x.sessions = append(x.sessions, s)
	}
	base := x.sessions[0]
	if len(x.sessions) == 1 {
		if base.Session.Kind == runrecord.SessionKindAB { // it measured two or more builds or settings in turns
			x.comparisons = base.compareArms(say)
		}
		return x, nil
	}
	for _, s := range x.sessions[1:] {
		c, err := compare.Sessions(base.Side, s.Side)
		if err != nil {
			return nil, cli.Usagef(reportHint, "%w", err)
		}
		x.comparisons = append(x.comparisons, c)
	}
	x.labelCells()
	return x, nil
}

// labelCells puts the name of its session on each cell and run, so that charts and tables can show all sessions together.
func (x *sessionReport) labelCells() {
	for _, s := range x.sessions {
		s.Cells = slices.Clone(s.Cells) // the comparisons still use the old ones
		for i := range s.Cells {
			s.Cells[i].Arm = s.Label // charts tell cells apart by their arm
		}
		for i := range s.runs {
			s.runs[i].name += " " + s.Label
		}
	}
}

// chartData returns what to draw of all sessions. It has no runs over time, because the page draws those itself.
func (x *sessionReport) chartData(say load.Say) (chart.SessionData, error) {
	all := chart.SessionData{Names: map[string]string{}}
	for _, s := range x.sessions {
		data, err := s.chartData([]string{runsNone}, say)
		if err != nil {
			return all, err
		}
		all.Cells = append(all.Cells, data.Cells...)
		all.Stages = append(all.Stages, data.Stages...)
		maps.Copy(all.Names, data.Names)
	}
	for _, c := range x.comparisons {
		all.Comparisons = append(all.Comparisons, forestOf(c))
	}
	return all, nil
}

// cells returns the cells of all sessions.
func (x *sessionReport) cells() (all []cells.Cell) {
	for _, s := range x.sessions {
		all = append(all, s.Cells...)
	}
	return all
}
