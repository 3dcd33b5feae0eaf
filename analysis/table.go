package main

import (
	"io"

	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/show/display"
	"felix/internal/show/table"
)

// runTable implements "analysis table", which prints the results of a benchmark session. Each row summarises one cell.
// Diagnostics go to stderr through say.
func runTable(args []string, stdout io.Writer, say func(string, ...any)) error {
	var src input.Source
	format := newFormatFlag("text", "md")
	f := cli.NewFlagSet("table")
	addSourceFlags(f, &src)
	f.Var(format, "format", "format: text for a terminal, or Markdown")
	const about = "analysis table [SESSION] prints the cases of a session: medians with intervals, the slowest trial,\n" +
		"the spread, and whether the trials agree."
	if done, err := parseSourceFlags(f, args, about, stdout); done || err != nil {
		return err
	}
	sessions, err := src.Find(say)
	if err != nil {
		return err
	}
	grouper := bycase.NewGrouper()
	grouper.Percentiles = gate.Percentiles(sessions...)
	err = input.ReadSessions(sessions, func(r *load.Record) error {
		grouper.Add(r.Record)
		return nil
	}, say)
	if err != nil {
		return err
	}
	allCells := grouper.Cases()
	input.SortCells(allCells, sessions)
	input.SayTrialCounts(allCells, say)
	t := table.Table{Cases: allCells, Names: input.GridNames(sessions)}
	if format.name == "md" {
		t.Format = display.Markdown
	}
	return t.Write(stdout)
}
