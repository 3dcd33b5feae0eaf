package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"

	"github.com/spf13/pflag"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/runrecord"
)

const reportHint = "run analysis report [SESSION…] --out report.html"

// runReport implements "analysis report". It writes a self-contained HTML page about one or more sessions (recorded series of
// benchmark trials), and prints the path of the page.
func runReport(args []string, stdout io.Writer, say func(string, ...any)) error {
	var resultsDir, outFile string
	f := pflag.NewFlagSet("report", pflag.ContinueOnError)
	f.StringVar(&outFile, "out", "", "write the page to this `FILE` (default: report.html in the session's directory)")
	f.StringVar(&resultsDir, "results", "results", "directory that holds the sessions")
	const about = "analysis report [SESSION…] writes one HTML page about a session: the verdict, the most important\n" +
		"figures, charts, single runs over time, every cell and trial, and how it was measured. The page\n" +
		"needs no network. By default it is about the newest session. With several sessions, the page\n" +
		"compares each with the first one. Sessions are named as in analysis compare."
	if done, err := parseFlags(f, args, about, stdout); done || err != nil {
		return err
	}
	sr, err := loadReport(resultsDir, f.Args(), say)
	if err != nil {
		return err
	}
	page, chartCSS, err := sr.page(say)
	if err != nil {
		return err
	}
	path := cmp.Or(outFile, filepath.Join(sr.sessions[0].Session.Dir, "report.html"))
	if err := writeOutput(path, stdout, func(w io.Writer) error { return page.Write(w, chartCSS) }); err != nil {
		return err
	}
	if path != "-" {
		fmt.Fprintln(stdout, path)
	}
	return nil
}

// sessionReport holds the data from which a report page is built.
type sessionReport struct {
	resultsDir  string                // directory that holds the sessions
	sessions    []*loadedSession      // never empty; the first session is the base for comparisons
	comparisons []*compare.Comparison // between the sessions, or between the variants of a single A/B session
}

// loadReport reads and compares the named sessions. If names is empty, it reads the newest session.
func loadReport(resultsDir string, names []string, say load.Say) (*sessionReport, error) {
	var found []load.Found
	for _, name := range names {
		f, err := findSession(resultsDir, name, say)
		if err != nil {
			return nil, err
		}
		found = append(found, f)
	}
	if len(names) == 0 {
		all, _, err := runrecord.Sessions(resultsDir) // newest first
		if err != nil {
			return nil, err
		}
		if len(all) == 0 {
			return nil, cli.Usagef(reportHint, "no session in %s", resultsDir)
		}
		found = []load.Found{{Session: all[0]}}
	}
	sr := &sessionReport{resultsDir: resultsDir}
	for i, f := range found {
		s, err := loadSession(f, say)
		if err != nil {
			return nil, err
		}
		if len(found) > 1 {
			s.Label = names[i]
		}
		sr.sessions = append(sr.sessions, s)
	}
	base := sr.sessions[0]
	if len(sr.sessions) == 1 {
		if base.Session.Kind == runrecord.SessionKindAB {
			sr.comparisons = base.compareArms(say)
		}
		return sr, nil
	}
	for _, s := range sr.sessions[1:] {
		c, err := compare.Sessions(base.Side, s.Side)
		if err != nil {
			return nil, cli.Usagef(reportHint, "%w", err)
		}
		sr.comparisons = append(sr.comparisons, c)
	}
	sr.labelCells()
	return sr, nil
}

// labelCells tags each run and each cell (the trials of one benchmark case) with the label of its session, so that charts and
// tables can show all sessions together.
func (sr *sessionReport) labelCells() {
	for _, s := range sr.sessions {
		s.Cells = slices.Clone(s.Cells) // sr.comparisons still refers to the original cells
		for i := range s.Cells {
			s.Cells[i].Arm = s.Label // charts distinguish otherwise equal cells by Arm
		}
		for i := range s.runs {
			s.runs[i].name += " " + s.Label
		}
	}
}

// chartData merges the chart data of all sessions. It omits run timelines, which the page's script draws.
func (sr *sessionReport) chartData(say load.Say) (chart.SessionData, error) {
	all := chart.SessionData{Names: map[string]string{}}
	for _, s := range sr.sessions {
		data, err := s.chartData([]string{runsNone}, say)
		if err != nil {
			return all, err
		}
		all.Cells = append(all.Cells, data.Cells...)
		all.Stages = append(all.Stages, data.Stages...)
		maps.Copy(all.Names, data.Names)
	}
	for _, c := range sr.comparisons {
		all.Comparisons = append(all.Comparisons, forestOf(c))
	}
	return all, nil
}

// cells returns the cells of all sessions.
func (sr *sessionReport) cells() (all []cells.Cell) {
	for _, s := range sr.sessions {
		all = append(all, s.Cells...)
	}
	return all
}
