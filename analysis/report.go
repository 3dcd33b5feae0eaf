package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"felix/analysis/internal/report"
	"felix/internal/cli"
)

const reportHelp = `analysis report [SESSION…] writes one HTML page about a session: the verdict, the most important
figures, charts, single runs over time, every case and trial, and how it was measured. The page
needs no network. By default it is about the newest session. With several sessions, the page
compares each with the first one, and is written into that one's directory as report-ID-vs-ID.html.
To stay below 1 MB, the page of a large session leaves out details, and says which.`

// runReport implements "analysis report". It writes a self-contained HTML page about one or more
// recorded benchmark sessions, and prints the path of the page.
func runReport(args []string, stdout io.Writer, say func(string, ...any)) error {
	var resultsDir, outFile string
	f := cli.NewFlagSet("report")
	f.StringVar(&outFile, "out", "",
		"write the page to this `FILE` (default: report.html in the session's directory)")
	f.StringVar(&resultsDir, "results", "results", "directory that holds the sessions")
	if done, err := parseFlags(f, args, reportHelp, stdout); done || err != nil {
		return err
	}

	sr, err := report.Load(resultsDir, f.Args(), say)
	if err != nil {
		return err
	}
	page, chartCSS, err := sr.Page(say)
	if err != nil {
		return err
	}

	if outFile == "" {
		outFile = sr.Path()
		if err := os.MkdirAll(filepath.Dir(outFile), 0o755); err != nil { // a run may have no directory yet
			return err
		}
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
