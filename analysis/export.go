package main

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/export"
	"felix/analysis/internal/flat"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/judge/bycase"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

const exportHelp = `analysis export writes the results for other tools. It exports only valid trials. analysis table
shows what else limits their use. --tracker and --bencher give a session of matrix ab as the ratios
of head to base.`

// exportPaths holds the destinations of "analysis export", one per output format. An empty path
// disables its format.
type exportPaths struct {
	bench   string // file in the Go benchmark format, for benchstat
	hgrm    string // directory for HdrHistogram percentile files
	hlog    string // HdrHistogram log file
	tracker string // directory for the JSON files of github-action-benchmark
	bencher string // file in the Bencher Metric Format
}

// runExport implements "analysis export". It converts recorded benchmark results to the formats of other tools.
func runExport(args []string, stdout io.Writer, say func(string, ...any)) error {
	var src input.Source // which sessions to read
	var paths exportPaths
	f := cli.NewFlagSet("export")
	f.StringVar(&paths.bench, "bench", "", "write a Go benchmark file for benchstat to this `FILE`; - means stdout")
	f.StringVar(&paths.hgrm, "hgrm", "", "write the percentiles of each case, as .hgrm in us, to this `DIR`")
	f.StringVar(&paths.hlog, "hlog", "", "write a HdrHistogram log of all trials to this `FILE`; - means stdout")
	f.StringVar(&paths.tracker, "tracker", "", "write JSON files for github-action-benchmark to this `DIR`")
	f.StringVar(&paths.bencher, "bencher", "", "write the Bencher Metric Format to this `FILE`; - means stdout")
	addSourceFlags(f, &src)
	if done, err := parseSourceFlags(f, args, exportHelp, stdout); done || err != nil {
		return err
	}
	const hint = "give one or more of --bench FILE, --hgrm DIR, --hlog FILE, --tracker DIR, --bencher FILE"
	switch {
	case paths == exportPaths{}:
		return cli.Usagef(hint, "nothing to write: --bench, --hgrm, --hlog, --tracker and --bencher are missing")
	case paths.bench != "" && sameFile(paths.bench, paths.hlog):
		return cli.Usagef(hint, "--bench and --hlog name the same file")
	case paths.bencher != "" && (sameFile(paths.bencher, paths.bench) || sameFile(paths.bencher, paths.hlog)):
		return cli.Usagef(hint, "--bencher names the same file as --bench or --hlog")
	}
	return paths.write(src, stdout, say)
}

// write reads the records once and writes every requested format. The bench and hlog files keep
// temporary names until all formats have succeeded.
func (paths *exportPaths) write(src input.Source, stdout io.Writer, say load.Say) error {
	bench, hlog, err := openBoth(paths.bench, paths.hlog, stdout)
	if err != nil {
		return err
	}
	defer bench.discard()
	defer hlog.discard()
	set, err := paths.readSet(src, say)
	if err != nil {
		return err
	}

	benchTrials, err := writeBenchFile(bench, set, say)
	if err != nil {
		return err
	}
	histograms, err := writeHLogFile(hlog, set, say)
	if err != nil {
		return err
	}
	hgrmFiles, err := writeHGRMs(paths.hgrm, set, say)
	if err != nil {
		return err
	}
	trackerEntries, err := writeTrackers(paths.tracker, set, say)
	if err != nil {
		return err
	}
	bencherCases, err := writeBencher(paths.bencher, set, stdout, say)
	if err != nil {
		return err
	}
	if benchTrials+histograms+hgrmFiles+trackerEntries+bencherCases == 0 {
		return errors.New("nothing to export: no valid trial has a result")
	}
	return errors.Join(bench.keep(), hlog.keep())
}

// readSet reads the records and groups the trials into cells, one per benchmark case, label, build and
// machine. Histograms take a lot of memory, so they are kept only if a requested format needs them.
func (paths *exportPaths) readSet(src input.Source, say load.Say) (*export.Set, error) {
	set := &export.Set{Runs: map[string]export.Run{}, Labels: map[string]string{}}
	var labels []string
	ofLabel := map[string]*bycase.Grouper{}
	sessions, err := src.Find(say)
	if err != nil {
		return nil, err
	}
	// The trials of a common base fall into one cell, so the pairs of each session need a grouper of their own.
	ofSession := map[*store.Session]*bycase.Grouper{}
	for _, s := range sessions {
		if input.BesideBase(s) != nil {
			ofSession[s] = bycase.NewGrouper()
		}
	}
	err = input.ReadSessions(sessions, func(r *load.Record) error {
		if own := ofSession[r.Session]; own != nil {
			own.Add(r.Record)
		}
		label := r.Session.Label
		if set.Labels[r.Session.SessionID] = label; ofLabel[label] == nil {
			labels, ofLabel[label] = append(labels, label), bycase.NewGrouper()
			ofLabel[label].KeepHistograms = paths.hgrm != "" // .hgrm files need the merged histogram of each cell
		}
		ofLabel[label].Add(r.Record)
		keepHistogram := paths.hlog != "" && r.Valid
		set.Runs[r.RunID] = export.RunOf(r.Record, keepHistogram)
		return nil
	}, say)
	if err != nil {
		return nil, err
	}
	for _, label := range labels {
		set.Cells = append(set.Cells, compare.MergeCrashedTrials(ofLabel[label].Cases())...)
	}
	input.SortCells(set.Cells, sessions)
	input.SayTrialCounts(set.Cells, say)
	set.Names = input.GridNames(sessions)
	set.OnlyRatios = true
	for _, s := range sessions {
		x := input.BesideBase(s)
		set.OnlyRatios = set.OnlyRatios && x != nil && input.IsForHistory(x)
		if x != nil {
			cells := compare.MergeCrashedTrials(ofSession[s].Cases())
			input.SortCells(cells, []*store.Session{s})
			set.Beside = append(set.Beside, compare.CasesBeside(s, x, cells)...)
		}
	}
	return set, nil
}

// writeBenchFile writes the Go benchmark file, if requested, and returns the number of trials in it.
func writeBenchFile(out *output, set *export.Set, say load.Say) (int, error) {
	if out == nil {
		return 0, nil
	}
	trials, err := set.WriteBench(out)
	if err != nil {
		return 0, err
	}
	say("%s: %s", out.path, phrase.Count(trials, "trial"))
	if few := set.TooFewForBenchstat(); few > 0 {
		say("benchstat shows no interval for %s: it needs %d valid trials of each; measure with --trials %[2]d",
			phrase.Count(few, "case"), export.BenchstatTrials)
	}
	return trials, nil
}

// writeHLogFile writes the HdrHistogram log, if requested, and returns the number of histograms in it.
func writeHLogFile(out *output, set *export.Set, say load.Say) (int, error) {
	if out == nil {
		return 0, nil
	}
	histograms, damaged, err := set.WriteHLog(out)
	if err != nil {
		return 0, err
	}
	for _, message := range damaged {
		say("left out of %s: %s", out.path, message)
	}
	say("%s: %s", out.path, phrase.Count(histograms, "histogram"))
	return histograms, nil
}

// writeHGRMs writes one .hgrm file per cell, if requested, and returns the number of files. It skips
// cells without a readable histogram.
func writeHGRMs(dir string, set *export.Set, say load.Say) (written int, err error) {
	if dir == "" {
		return 0, nil
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return 0, err
	}
	for i, name := range set.FileNames() {
		path := filepath.Join(dir, name+".hgrm")
		err := writeOutput(path, nil, func(w io.Writer) error { return set.WriteHGRM(w, i) })
		switch {
		case err == nil:
			written++
		case errors.As(err, new(*fs.PathError)): // the file could not be written
			return written, err
		default: // the histogram is missing or damaged
			say("left out: %s: %v", name, err)
		}
	}
	say("%s: %s", dir, phrase.Count(written, ".hgrm file"))
	return written, nil
}

// writeBencher writes the file for Bencher, if it is requested and there are figures, and returns the number of cases.
func writeBencher(path string, set *export.Set, stdout io.Writer, say load.Say) (int, error) {
	cases := set.Bencher()
	if path == "" || len(cases) == 0 {
		return 0, nil
	}
	if err := writeOutput(path, stdout, func(w io.Writer) error { return flat.WriteJSON(w, cases) }); err != nil {
		return 0, err
	}
	say("--bencher %s: %s", path, phrase.Count(len(cases), "case"))
	return len(cases), nil
}

// writeTrackers writes the files for github-action-benchmark, if requested, and returns the total number
// of entries. The tool supports one direction per file, so metrics where bigger is better are separated
// from metrics where smaller is better.
func writeTrackers(dir string, set *export.Set, say load.Say) (entries int, err error) {
	if dir == "" {
		return 0, nil
	}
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

// writeTracker writes one JSON file for github-action-benchmark. The tool treats an empty list as a
// failure, so without entries it writes nothing and removes any file left by an earlier export.
func writeTracker(path string, entries []export.TrackerEntry, say load.Say) error {
	if len(entries) == 0 {
		say("%s: not written, because no figure belongs there", path)
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	writeEntries := func(w io.Writer) error { return flat.WriteJSON(w, entries) }
	if err := writeOutput(path, nil, writeEntries); err != nil {
		return err
	}
	say("%s: %s", path, phrase.Count(len(entries), "figure"))
	return nil
}
