package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/export"
	"felix/analysis/internal/flat"
	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/phrase"
)

// exportPaths holds the path for each format. It is "" if the format is not wanted.
type exportPaths struct {
	bench, hgrm, hlog, tracker string
}

// runExport runs "analysis export". It writes the results of benchmark sessions in the formats of other tools.
func runExport(args []string, stdout io.Writer, say func(string, ...any)) error {
	var src source // which sessions to read
	var to exportPaths
	f := pflag.NewFlagSet("export", pflag.ContinueOnError)
	f.StringVar(&to.bench, "bench", "", "write a Go benchmark file for benchstat to this `FILE`; - means stdout")
	f.StringVar(&to.hgrm, "hgrm", "", "write the percentiles of each cell, as .hgrm in us, to this `DIR`")
	f.StringVar(&to.hlog, "hlog", "", "write a HdrHistogram log of all trials to this `FILE`; - means stdout")
	f.StringVar(&to.tracker, "tracker", "", "write JSON files for github-action-benchmark to this `DIR`")
	src.addFlags(f)
	const about = "analysis export writes the results for other tools. It exports only valid trials. analysis table\n" +
		"shows what else limits their use."
	if done, err := parseFlagsOnly(f, args, about, stdout); done || err != nil {
		return err
	}
	const hint = "give one or more of --bench FILE, --hgrm DIR, --hlog FILE and --tracker DIR"
	switch {
	case to == exportPaths{}:
		return cli.Usagef(hint, "nothing to write: --bench, --hgrm, --hlog and --tracker are missing")
	case to.bench != "" && sameFile(to.bench, to.hlog):
		return cli.Usagef(hint, "--bench and --hlog name the same file")
	}
	return to.write(src, stdout, say)
}

// write reads the records once, and writes all formats that are wanted. The files bench and hlog get their names only when all
// formats are complete.
func (to *exportPaths) write(src source, stdout io.Writer, say load.Say) error {
	bench, hlog, err := openBoth(to.bench, to.hlog, stdout)
	if err != nil {
		return err
	}
	defer bench.discard()
	defer hlog.discard()
	set, err := to.readSet(src, say)
	if err != nil {
		return err
	}
	written := 0 // adds up trials, histograms, files and figures, because only 0 matters
	if bench != nil {
		n, err := set.WriteBench(bench)
		if err != nil {
			return err
		}
		written += n
		say("%s: %s", bench.path, phrase.Count(n, "trial"))
	}
	if hlog != nil {
		n, damaged, err := set.WriteHLog(hlog)
		if err != nil {
			return err
		}
		for _, d := range damaged {
			say("left out of %s: %s", hlog.path, d)
		}
		written += n
		say("%s: %s", hlog.path, phrase.Count(n, "histogram"))
	}
	if to.hgrm != "" {
		n, err := writeHGRMs(to.hgrm, set, say)
		if err != nil {
			return err
		}
		written += n
	}
	if to.tracker != "" {
		n, err := writeTrackers(to.tracker, set, say)
		if err != nil {
			return err
		}
		written += n
	}
	if written == 0 {
		return errors.New("nothing to export: no valid trial has a result")
	}
	return errors.Join(bench.keep(), hlog.keep())
}

// readSet reads the results, and groups the trials into cells: one for each case, build and machine. Histograms need much memory,
// so it keeps only those that a wanted format shows.
func (to *exportPaths) readSet(src source, say load.Say) (*export.Set, error) {
	g := cells.NewGrouper()
	g.KeepHistograms = to.hgrm != "" // of cells
	set := &export.Set{Runs: map[string]export.Run{}}
	sessions, err := src.read(func(r *load.Record) error {
		g.Add(r.Record)
		keepHistogram := to.hlog != "" && r.Valid
		set.Runs[r.RunID] = export.RunOf(r.Record, keepHistogram)
		return nil
	}, say)
	if err != nil {
		return nil, err
	}
	set.Cells = compare.Fold(g.Cells()) // a trial that crashed goes to the cell of its case
	sortCells(set.Cells, sessions)
	sayFigures(set.Cells, say)
	set.Names = gridNames(sessions)
	return set, nil
}

// writeHGRMs writes one file per cell, and returns the number of files. It leaves out cells without a readable histogram.
func writeHGRMs(dir string, set *export.Set, say load.Say) (written int, err error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return 0, err
	}
	for i, name := range set.FileNames() { // one for each cell
		err := writeOutput(filepath.Join(dir, name+".hgrm"), nil, func(w io.Writer) error { return set.WriteHGRM(w, i) })
		switch {
		case err == nil:
			written++
		case errors.As(err, new(*fs.PathError)):
			return written, err
		default: // the histogram is missing or damaged
			say("left out: %s: %v", name, err)
		}
	}
	say("%s: %s", dir, phrase.Count(written, ".hgrm file"))
	return written, nil
}

// writeTrackers writes the files for github-action-benchmark, and returns the number of figures. In each file, either higher or
// lower figures must be better.
func writeTrackers(dir string, set *export.Set, say load.Say) (figures int, err error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return 0, err
	}
	bigger, smaller := set.Tracker()
	if err := writeTracker(filepath.Join(dir, "bigger-is-better.json"), bigger, say); err != nil {
		return 0, err
	}
	if err := writeTracker(filepath.Join(dir, "smaller-is-better.json"), smaller, say); err != nil {
		return 0, err
	}
	return len(bigger) + len(smaller), nil
}

// writeTracker writes one file. Without figures, it removes the file of an earlier export instead, because the tool treats an
// empty list as a failure.
func writeTracker(path string, figures []export.TrackerEntry, say load.Say) error {
	if len(figures) == 0 {
		say("%s: not written, because no figure belongs there", path)
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	if err := writeOutput(path, nil, func(w io.Writer) error { return flat.WriteJSON(w, figures) }); err != nil {
		return err
	}
	say("%s: %s", path, phrase.Count(len(figures), "figure"))
	return nil
}
