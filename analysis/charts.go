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

// The flag --run selects single runs, which are then drawn over time. Its values are ids of runs, or these words.
const (
	runsTelling = "telling" // a typical run of the highest rate, and runs that were slow or lost messages
	runsMedian  = "median"  // the most typical run of each cell, which holds the runs of one case
	runsSlowest = "slowest" // the slowest run of each cell
	runsNone    = "none"
)

// mostRunsOverTime is the most runs that runsMedian and runsSlowest select.
const mostRunsOverTime = 8

// runCharts runs "analysis charts". It draws the results of one or more sessions, which are series of benchmark runs.
func runCharts(args []string, stdout io.Writer, say func(string, ...any)) error {
	var src source // which sessions to draw
	var out, formatList string
	var runs []string
	f := pflag.NewFlagSet("charts", pflag.ContinueOnError)
	src.addFlags(f)
	f.StringVar(&out, "out", "", "write the pictures to this `DIR` (default: charts in the session's directory)")
	f.StringVar(&formatList, "format", "svg", "format of the pictures: svg, png or both, as svg,png")
	f.StringSliceVar(&runs, "run", []string{runsTelling}, "runs over time: ids, telling, median, slowest or none")
	about := fmt.Sprintf("analysis charts draws a session: every trial in one picture, and then what tells more, such as\n"+
		"distributions and stages. The page %s shows all pictures.\n"+
		"\n"+
		"--run chooses the runs to draw over time. By default it is a typical run of the highest rate, and\n"+
		"runs that were slow or lost messages. --run %s draws the most typical trial of each of the first %d\n"+
		"cells, and --run %s the slowest. Part of an id is enough. Stdout lists the files. With\n"+
		"--session all, each session gets a directory of its own below --out.",
		chart.IndexFile, runsMedian, mostRunsOverTime, runsSlowest)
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
	drawn := 0
	for _, s := range sessions {
		dir := filepath.Join(s.Dir, "charts")
		switch {
		case out != "" && src.session == load.All: // file names are the same in all sessions
			dir = filepath.Join(out, filepath.Base(s.Dir))
		case out != "":
			dir = out
		}
		n, err := drawSession(dir, s, runs, formats, stdout, say)
		if errors.Is(err, errNoRecord) && len(sessions) > 1 { // the other sessions are still drawn
			say("%s: %v", filepath.Base(s.Dir), err)
			continue
		}
		if err != nil {
			return err
		}
		drawn += n
	}
	if drawn == 0 {
		return errors.New("nothing to draw: the records have no figures for any picture")
	}
	return nil
}

// parseFormats parses a list of formats, such as "svg,png". Each is returned once.
func parseFormats(list string) ([]chart.Format, error) {
	var formats []chart.Format
	for _, word := range strings.Split(list, ",") {
		format, err := chart.ParseFormat(strings.TrimSpace(word))
		if err != nil {
			return nil, err
		}
		if !slices.Contains(formats, format) {
			formats = append(formats, format)
		}
	}
	return formats, nil
}

// drawSession draws one session into dir, and lists the files on stdout. It returns their number.
func drawSession(
	dir string, s *runrecord.Session, runs []string, formats []chart.Format, stdout io.Writer, say load.Say,
) (int, error) {
	loaded, err := loadSession(load.Found{Session: s}, say)
	if err != nil {
		return 0, err
	}
	data, err := loaded.chartData(runs, say)
	if err != nil {
		return 0, err
	}
	files, skipped, err := chart.Session(dir, data, formats...) // if a picture fails, files holds those before it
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

// drawFiles draws SVG files for another command, whose stdout has a report. So it lists them through say.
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
