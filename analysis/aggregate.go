package main

import (
	"errors"
	"io"

	"github.com/spf13/pflag"

	"felix/analysis/internal/aggregate"
	"felix/analysis/internal/load"
	"felix/internal/cli"
)

// runAggregate runs "analysis aggregate". It writes two tables for other programs. One has a row for each run of the benchmark.
// The other has a row for each cell, which sums up the runs of one case with the same build, host and settings.
func runAggregate(args []string, stdout io.Writer, say func(string, ...any)) error {
	var src source // which sessions to read
	var runsPath, cellsPath string
	format := newFormatFlag("csv", "json")
	var describeColumns bool
	f := pflag.NewFlagSet("aggregate", pflag.ContinueOnError)
	f.StringVar(&runsPath, "runs", "", "write a table with one row per run to this `FILE`; - means stdout")
	f.StringVar(&cellsPath, "cells", "", "write a table with one row per cell to this `FILE`; - means stdout")
	f.Var(format, "format", "format of both files")
	src.addFlags(f)
	f.BoolVar(&describeColumns, "columns", false, "only print a description of every column, as Markdown")
	const about = "analysis aggregate writes tables of runs and cells for other programs. Later versions may add\n" +
		"columns, but rename none."
	if done, err := parseFlagsOnly(f, args, about, stdout); done || err != nil {
		return err
	}
	const hint = "give --runs FILE, --cells FILE or both"
	switch {
	case describeColumns:
		return aggregate.WriteColumns(stdout)
	case runsPath == "" && cellsPath == "":
		return cli.Usagef(hint, "nothing to write: --runs and --cells are missing")
	case sameFile(runsPath, cellsPath): // such as "-" for both
		return cli.Usagef(hint, "--runs and --cells name the same file")
	}
	return writeTables(src, runsPath, cellsPath, aggregate.Format(format.word), stdout, say)
}

// writeTables reads the records once, and writes the tables whose path is not "". A file gets its name only when it is complete.
func writeTables(src source, runsPath, cellsPath string, format aggregate.Format, stdout io.Writer, say load.Say) error {
	runsFile, cellsFile, err := openBoth(runsPath, cellsPath, stdout)
	if err != nil {
		return err
	}
	defer runsFile.discard() // does nothing after keep
	defer cellsFile.discard()
	w := aggregate.NewWriter(writerOrNil(runsFile), writerOrNil(cellsFile), format)
	sessions, err := src.read(w.Add, say)
	if err != nil {
		return err
	}
	all := w.Cells()
	sortCells(all, sessions)
	if err := w.Close(all, say); err != nil {
		return err
	}
	sayFigures(all, say)
	return errors.Join(runsFile.keep(), cellsFile.keep())
}

// writerOrNil converts o for NewWriter, which compares with nil. An io.Writer that holds a nil *output would not be nil.
func writerOrNil(o *output) io.Writer {
	if o == nil {
		return nil
	}
	return o
}
