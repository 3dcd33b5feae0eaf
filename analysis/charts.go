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
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/analysis/internal/view"
	"felix/internal/cli"
	"felix/internal/record/store"
)

// chartsDir is where a session keeps its charts.
const chartsDir = "charts"

// chartsOptions holds the flags of "analysis charts".
type chartsOptions struct {
	src          input.Source // which sessions to draw
	outDir       string
	formatList   string   // such as "svg,png"
	runSelectors []string // which runs to plot as timelines; see chooseRuns
}

// runCharts implements "analysis charts". It draws the charts of each selected session, and lists the
// files on stdout.
func runCharts(args []string, stdout io.Writer, say func(string, ...any)) error {
	var opts chartsOptions
	if done, err := parseSourceFlags(opts.flagSet(), args, chartsHelp(), stdout); done || err != nil {
		return err
	}
	formats, err := parseFormats(opts.formatList)
	if err != nil {
		return &cli.UsageError{Err: err, Hint: "write it as --format svg,png"}
	}
	sessions, err := opts.src.Find(say)
	if err != nil {
		return err
	}

	totalFiles := 0
	for _, s := range sessions {
		numFiles, err := opts.drawSession(s, formats, stdout, say)
		if errors.Is(err, input.ErrNoRecord) && len(sessions) > 1 { // the other sessions are still drawn
			say("%s: %v", filepath.Base(s.Dir), err)
			continue
		}
		if err != nil {
			return err
		}
		totalFiles += numFiles
	}
	if totalFiles == 0 {
		return errors.New("nothing to draw: the records have no figures for any picture")
	}
	return nil
}

func (o *chartsOptions) flagSet() *pflag.FlagSet {
	f := cli.NewFlagSet("charts")
	addSourceFlags(f, &o.src)
	f.StringVar(&o.outDir, "out", "",
		"write the pictures to this `DIR` (default: charts in the session's directory)")
	f.StringVar(&o.formatList, "format", "svg", "format of the pictures: svg, png or both, as svg,png")
	f.StringSliceVar(&o.runSelectors, "run", []string{view.RunsNotable},
		"runs over time: ids, telling, median, slowest or none")
	return f
}

func chartsHelp() string {
	const text = `analysis charts draws a session: an overview of all trials, and further charts where they add
information, such as distributions and stages. The page %s shows all pictures.

--run chooses the runs to draw over time. By default it is a typical run of the highest rate, and
runs that had episodes, a fault or a backlog, were slow or lost messages. --run %s draws the
most typical trial of each of the first %d cases, and --run %s the slowest. Part of an id is
enough. Stdout lists the files. With --session all, each session gets a directory below --out.`
	return fmt.Sprintf(text, chart.IndexFile, view.RunsMedian, view.MaxTimelineRuns, view.RunsSlowest)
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

// drawSession draws the charts of one session and prints their paths to stdout. It returns the number of
// chart files.
func (o *chartsOptions) drawSession(
	s *store.Session, formats []chart.Format, stdout io.Writer, say load.Say,
) (int, error) {
	dir := o.dirFor(s)
	if err := refuseSessionCharts(dir); err != nil && !sameFile(filepath.Clean(dir), s.OutputPath(chartsDir)) {
		return 0, err
	}
	loaded, err := view.LoadSession(load.Found{Session: s}, say)
	if err != nil {
		return 0, err
	}
	data, err := loaded.ChartData(o.runSelectors, say)
	if err != nil {
		return 0, err
	}

	// Even after an error, files lists the charts written so far. Print them before returning the error.
	files, skipped, drawErr := chart.WriteSession(dir, data, formats...)
	for _, f := range files {
		if _, err := fmt.Fprintln(stdout, filepath.Join(dir, f.Name)); err != nil {
			return 0, err
		}
	}
	if len(files) > 0 {
		fmt.Fprintln(stdout, filepath.Join(dir, chart.IndexFile))
	}
	saySkippedCharts(skipped, say)
	return len(files), drawErr
}

// dirFor returns the directory for the charts of s.
func (o *chartsOptions) dirFor(s *store.Session) string {
	switch {
	case o.outDir == "":
		return s.OutputPath(chartsDir)
	case o.src.Session == load.All: // all sessions use the same file names, so each needs a subdirectory
		return filepath.Join(o.outDir, filepath.Base(s.Dir))
	default:
		return o.outDir
	}
}

// drawFiles draws SVG charts into dir for the --charts flag of other subcommands. Their stdout carries a
// report, so the paths are logged through say.
func drawFiles(dir string, data chart.SessionData, say load.Say) error {
	if err := refuseSessionCharts(dir); err != nil {
		return err
	}
	files, skipped, err := chart.WriteSession(dir, data)
	if err != nil {
		return err
	}
	saySkippedCharts(skipped, say)
	for _, f := range files {
		say("drew %s", filepath.Join(dir, f.Name))
	}
	return nil
}

func saySkippedCharts(skipped []chart.Skipped, say load.Say) {
	for _, s := range skipped {
		say("not drawn: %s: %s", s.Name, s.Reason)
	}
}
