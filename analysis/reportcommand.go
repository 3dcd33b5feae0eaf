package main

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/spf13/pflag"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/runrecord"
)

const reportHint = "run analysis report [SESSION…] --out report.html"

const reportHelp = `analysis report [SESSION…] writes one HTML page about a session: the verdict, the most important
figures, charts, single runs over time, every cell and trial, and how it was measured. The page
needs no network. By default it is about the newest session. With several sessions, the page
compares each with the first one. Sessions are named as in analysis compare.`

// runReport implements "analysis report". It writes a self-contained HTML page about one or more
// recorded benchmark sessions, and prints the path of the page.
func runReport(args []string, stdout io.Writer, say func(string, ...any)) error {
	var resultsDir, outFile string
	f := pflag.NewFlagSet("report", pflag.ContinueOnError)
	f.StringVar(&outFile, "out", "",
		"write the page to this `FILE` (default: report.html in the session's directory)")
	f.StringVar(&resultsDir, "results", "results", "directory that holds the sessions")
	if done, err := parseFlags(f, args, reportHelp, stdout); done || err != nil {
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

	if outFile == "" {
		outFile = filepath.Join(sr.sessions[0].Session.Dir, "report.html")
	}
	writePage := func(w io.Writer) error { return page.Write(w, chartCSS) }
	if err := writeOutput(outFile, stdout, writePage); err != nil {
		return err
	}
	if outFile != "-" { // "-" sends the page itself to stdout
		fmt.Fprintln(stdout, outFile)
	}
	return nil
}

// sessionReport holds the data from which a report page is built. A session consists of cells, and
// a cell summarises the trials of one benchmark case.
type sessionReport struct {
	resultsDir string           // directory that holds the sessions
	sessions   []*loadedSession // never empty

	// comparisons compares each later session with the first. For a single A/B session, it compares
	// the versions that the session measured. For any other single session, it is empty.
	comparisons []*compare.Comparison
}

// loadReport reads and compares the named sessions. If names is empty, it reads the newest session.
func loadReport(resultsDir string, names []string, say load.Say) (*sessionReport, error) {
	found, err := findReportSessions(resultsDir, names, say)
	if err != nil {
		return nil, err
	}
	sr := &sessionReport{resultsDir: resultsDir}
	for _, f := range found {
		s, err := loadSession(f, say)
		if err != nil {
			return nil, err
		}
		sr.sessions = append(sr.sessions, s)
	}

	first := sr.sessions[0]
	switch {
	case len(sr.sessions) > 1:
		for i, s := range sr.sessions {
			s.Label = names[i]
		}
		if err := sr.compareWithFirst(); err != nil {
			return nil, err
		}
		sr.labelCellsAndRuns()
	case first.Session.Kind == runrecord.SessionKindAB:
		sr.comparisons = first.compareArms(say)
	}
	return sr, nil
}

// findReportSessions returns one session per name, or the newest session if there are no names.
func findReportSessions(resultsDir string, names []string, say load.Say) ([]load.Found, error) {
	if len(names) == 0 {
		newestFirst, _, err := runrecord.Sessions(resultsDir)
		if err != nil {
			return nil, err
		}
		if len(newestFirst) == 0 {
			return nil, cli.Usagef(reportHint, "no session in %s", resultsDir)
		}
		return []load.Found{{Session: newestFirst[0]}}, nil
	}
	var found []load.Found
	for _, name := range names {
		f, err := findSession(resultsDir, name, say)
		if err != nil {
			return nil, err
		}
		found = append(found, f)
	}
	return found, nil
}

// compareWithFirst adds a comparison of each later session with the first.
func (sr *sessionReport) compareWithFirst() error {
	base := sr.sessions[0]
	for _, s := range sr.sessions[1:] {
		c, err := compare.Sessions(base.Side, s.Side)
		if err != nil {
			return cli.Usagef(reportHint, "%w", err)
		}
		sr.comparisons = append(sr.comparisons, c)
	}
	return nil
}

// labelCellsAndRuns tags each cell and run with the label of its session, so that charts and tables
// can show all sessions together.
func (sr *sessionReport) labelCellsAndRuns() {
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

// cells returns the cells of all sessions.
func (sr *sessionReport) cells() []cells.Cell {
	var all []cells.Cell
	for _, s := range sr.sessions {
		all = append(all, s.Cells...)
	}
	return all
}
