package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/runrecord"
)

// Keywords for the --run flag of "analysis charts", which selects the benchmark runs to plot as timelines. The flag also
// accepts run ids.
const (
	runsNotable = "telling" // a typical run at the highest rate, plus runs that were slow or lost messages
	runsMedian  = "median"  // the run nearest the median in each cell (one combination of benchmark parameters)
	runsSlowest = "slowest" // the slowest run in each cell
	runsNone    = "none"
)

// maxTimelineRuns is the maximum number of runs that runsMedian or runsSlowest selects.
const maxTimelineRuns = 8

// runCharts implements "analysis charts". It draws the charts of each selected session (a recorded series of runs).
func runCharts(args []string, stdout io.Writer, say func(string, ...any)) error {
	var src source // which sessions to draw
	var outDir, formatList string
	var runSelectors []string
	f := pflag.NewFlagSet("charts", pflag.ContinueOnError)
	src.addFlags(f)
	f.StringVar(&outDir, "out", "", "write the pictures to this `DIR` (default: charts in the session's directory)")
	f.StringVar(&formatList, "format", "svg", "format of the pictures: svg, png or both, as svg,png")
	f.StringSliceVar(&runSelectors, "run", []string{runsNotable}, "runs over time: ids, telling, median, slowest or none")
	about := fmt.Sprintf("analysis charts draws a session: every trial in one picture, and then what tells more, such as\n"+
		"distributions and stages. The page %s shows all pictures.\n"+
		"\n"+
		"--run chooses the runs to draw over time. By default it is a typical run of the highest rate, and\n"+
		"runs that were slow or lost messages. --run %s draws the most typical trial of each of the first %d\n"+
		"cells, and --run %s the slowest. Part of an id is enough. Stdout lists the files. With\n"+
		"--session all, each session gets a directory of its own below --out.",
		chart.IndexFile, runsMedian, maxTimelineRuns, runsSlowest)
	if done, err := parseFlagsOnly(f, args, about, stdout); done || err != nil {
		return err
	}
	formats, err := parseFormats(formatList)
	if err != nil {
		return &cli.UsageError{Err: err, Hint: "write it as --format svg,png"}
	}
	sessions, err := src.find(say)
	if err != nil {
		return err
	}
	totalFiles := 0
	for _, s := range sessions {
		dir := filepath.Join(s.Dir, "charts")
		switch {
		case outDir != "" && src.session == load.All: // all sessions use the same file names, so each needs a subdirectory
			dir = filepath.Join(outDir, filepath.Base(s.Dir))
		case outDir != "":
			dir = outDir
		}
		n, err := drawSession(dir, s, runSelectors, formats, stdout, say)
		if errors.Is(err, errNoRecord) && len(sessions) > 1 { // the other sessions are still drawn
			say("%s: %v", filepath.Base(s.Dir), err)
			continue
		}
		if err != nil {
			return err
		}
		totalFiles += n
	}
	if totalFiles == 0 {
		return errors.New("nothing to draw: the records have no figures for any picture")
	}
	return nil
}

// parseFormats parses a comma-separated list of formats, such as "svg,png", and drops duplicates.
func parseFormats(list string) ([]chart.Format, error) {
	var formats []chart.Format
	for _, name := range strings.Split(list, ",") {
		format, err := chart.ParseFormat(strings.TrimSpace(name))
		if err != nil {
			return nil, err
		}
		if !slices.Contains(formats, format) {
			formats = append(formats, format)
		}
	}
	return formats, nil
}

// drawSession draws the charts of one session into dir and prints their paths to stdout. It returns the number of chart files.
func drawSession(
	dir string, s *runrecord.Session, runSelectors []string, formats []chart.Format, stdout io.Writer, say load.Say,
) (int, error) {
	loaded, err := loadSession(load.Found{Session: s}, say)
	if err != nil {
		return 0, err
	}
	data, err := loaded.chartData(runSelectors, say)
	if err != nil {
		return 0, err
	}
	files, skipped, err := chart.Session(dir, data, formats...) // on error, files lists the charts written so far
	for _, f := range files {
		if _, err := fmt.Fprintln(stdout, filepath.Join(dir, f.Name)); err != nil {
			return 0, err
		}
	}
	if len(files) > 0 {
		fmt.Fprintln(stdout, filepath.Join(dir, chart.IndexFile))
	}
	for _, picture := range skipped {
		say("not drawn: %s: %s", picture.Name, picture.Reason)
	}
	return len(files), err
}

// drawFiles draws SVG charts into dir for the --charts flag of other subcommands. Their stdout carries a report, so the paths
// are logged through say.
func drawFiles(dir string, data chart.SessionData, say load.Say) error {
	files, skipped, err := chart.Session(dir, data)
	if err != nil {
		return err
	}
	for _, picture := range skipped {
		say("not drawn: %s: %s", picture.Name, picture.Reason)
	}
	for _, f := range files {
		say("drew %s", filepath.Join(dir, f.Name))
	}
	return nil
}
