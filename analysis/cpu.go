package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/machine/cputime"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/table"
	"felix/internal/small/phrase"
)

const cpuHint = "run analysis cpu results/SESSION/runs/RUN_ID; latencydemo --pprof cpu --session DIR records profiles"

const cpuHelp = `analysis cpu FILE|DIR|SESSION… names the top functions of each process in CPU profiles, and shows
what the time was spent on. A function's time includes the libraries and system calls that it calls.
Of heap profiles it names the functions that allocate most, in CSV only if there is no CPU profile.
A directory means all its *.cpu.pprof and *.heap.pprof files, and a session those of all its runs.
Profiles of several runs are added up, so these runs should have done the same work. The arms of a
comparison are kept apart. Each sample counts in one group: allocation and GC; memory copies;
scheduling, with timers and polling; a kind of system call; a part of quic-go; or the package of the
innermost function outside the runtime and the helpers of the standard library.`

var profileSuffixes = []string{cputime.Suffix, cputime.HeapSuffix}

// profileFile is a stored profile.
type profileFile struct {
	path string
	arm  string // "" unless it was found in the session of a comparison
}

// runCPU implements "analysis cpu". It adds up the profiles of benchmark runs and breaks the time
// down by process and by category, such as garbage collection or memory copies. It expects this layout:
//
//	SESSION/                 holds the records, which only --per-gb needs
//	SESSION/runs/RUN_ID/     holds PROCESS.cpu.pprof or PROCESS.heap.pprof for each process of the run
func runCPU(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newReportFormat()
	var perGB bool
	var resultsDir string
	f := cli.NewFlagSet("cpu")
	f.Var(format, "format", "format of the report")
	f.BoolVar(&perGB, "per-gb", false, "show CPU seconds per GB published; this needs the records of the runs")
	f.StringVar(&resultsDir, "results", "results", "directory that holds the sessions")
	if done, err := parseFlags(f, args, cpuHelp, stdout); done || err != nil {
		return err
	}
	if f.NArg() == 0 {
		return cli.Usagef(cpuHint, "nothing to read: want profiles, or the directory of a run")
	}
	files, err := profileFiles(resultsDir, f.Args(), say)
	if err != nil {
		return err
	}

	report := &cputime.Report{}
	armOfRun := map[string]string{} // by directory, for the runs with a CPU profile
	for _, file := range files {
		isCPU, err := addProfile(report, file)
		if err != nil {
			return cli.Usagef(cpuHint, "%s: %w", file.path, err)
		}
		if isCPU {
			armOfRun[filepath.Dir(file.path)] = file.arm
		}
	}
	report.Runs = len(armOfRun)
	runDirs := phrase.Distinct(phrase.Each(files, func(file profileFile) string { return filepath.Dir(file.path) }))
	say("read %s of %s", phrase.Count(len(files), "profile"), phrase.Count(len(runDirs), "run"))
	if perGB {
		if report.RunBytes, err = publishedByArm(armOfRun); err != nil {
			const hint = "give the directory runs/RUN_ID of a session that has its records, or leave --per-gb out"
			return cli.Usagef(hint, "--per-gb: %w", err)
		}
	}
	return writeReport(stdout, format, table.OfCPU(report))
}

// profileFiles expands the names of files, directories, runs and sessions to profiles with absolute paths, without duplicates.
func profileFiles(resultsDir string, names []string, say load.Say) ([]profileFile, error) {
	var files []profileFile
	for _, name := range names {
		profiles, err := profilesNamed(resultsDir, name, say)
		if err != nil {
			return nil, err
		}
		for _, profile := range profiles {
			if profile.path, err = filepath.Abs(profile.path); err != nil {
				return nil, err
			}
			if !slices.ContainsFunc(files, func(other profileFile) bool { return other.path == profile.path }) {
				files = append(files, profile)
			}
		}
	}
	return files, nil
}

// profilesNamed returns the profiles in the directory of this name, or else those of the session or run, or else the
// file itself. It is an error if there are none.
func profilesNamed(resultsDir, name string, say load.Say) ([]profileFile, error) {
	info, statErr := os.Stat(name)
	isFile := statErr == nil && !info.IsDir()
	if isFile && strings.HasSuffix(name, ".pprof") {
		return []profileFile{{path: name}}, nil
	}
	profiles := profilesIn(name, "")
	if len(profiles) > 0 {
		return profiles, nil
	}
	s, err := load.Profiled(resultsDir, name, say)
	switch {
	case err == nil:
		if profiles, err = profilesOfRuns(s, say); err != nil {
			return nil, err
		}
	case isFile:
		return []profileFile{{path: name}}, nil
	case statErr != nil:
		return nil, cli.Usagef(cpuHint, "%w, and %w", statErr, err)
	}
	if len(profiles) > 0 {
		return profiles, nil
	}
	hint := cpuHint
	if s != nil && s.Kind == store.SessionKindAB {
		hint = "matrix ab --explain --resume " + phrase.Shell(s.Dir) + " takes them, if the sides differ"
	}
	return nil, cli.Usagef(hint, "%s has no CPU profile (*%s) and no heap profile (*%s)", name, cputime.Suffix, cputime.HeapSuffix)
}

// profilesOfRuns returns the profiles of the runs of s, including the extra trials of a comparison.
func profilesOfRuns(s *store.Session, say load.Say) (profiles []profileFile, err error) {
	reader := store.NewSessionReader(load.SayNothing)
	_, _ = reader.Summaries(s, s.RecordsPath(), func(_ int, r *runrecord.Record) error { // no records, no profiles
		profiles = append(profiles, profilesIn(s.RunDir(r.RunID), pairing.ArmOf(r))...)
		return nil
	})
	if s.Kind != store.SessionKindAB || s.OnlyRun != "" {
		return profiles, nil
	}
	extra, err := reader.All(s, store.ProfiledFile)
	if err != nil || len(extra) == 0 {
		return profiles, err
	}
	experiment, err := gate.ReadExperiment(s.Dir)
	if err != nil {
		return nil, err
	}
	// A session that was resumed may have profiled another case before. Its work is another, and must not be added.
	latest := pairing.CaseName(extra[len(extra)-1], experiment.ArmFactors...)
	say("the profiled case is %s", cmp.Or(latest, "the default one"))
	for _, arm := range experiment.ArmNames() {
		for _, r := range extra {
			if pairing.ArmOf(r) == arm && pairing.CaseName(r, experiment.ArmFactors...) == latest {
				profiles = append(profiles, profilesIn(s.RunDir(r.RunID), arm)...)
			}
		}
	}
	slices.SortStableFunc(profiles, func(a, b profileFile) int { // puts the arms of a process side by side
		return cmp.Compare(filepath.Base(a.path), filepath.Base(b.path))
	})
	return profiles, nil
}

// profilesIn returns the profiles in dir, which need not exist.
func profilesIn(dir, arm string) (profiles []profileFile) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if processOf(e.Name()) != e.Name() {
			profiles = append(profiles, profileFile{filepath.Join(dir, e.Name()), arm})
		}
	}
	return profiles
}

// processOf returns the process that the name of a file identifies: broker.cpu.pprof belongs to "broker".
func processOf(file string) string {
	for _, suffix := range profileSuffixes {
		file = strings.TrimSuffix(file, suffix)
	}
	return file
}

// addProfile adds a profile to the report.
func addProfile(report *cputime.Report, file profileFile) (isCPU bool, err error) {
	f, err := os.Open(file.path)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return report.Add(cputime.Source{Name: processOf(filepath.Base(file.path)), Arm: file.arm}, f)
}

func publishedByArm(armOfRun map[string]string) (map[string]int64, error) {
	if len(armOfRun) == 0 {
		return nil, errors.New("there is no CPU profile, and a heap profile includes the warm-up")
	}
	total := map[string]int64{}
	for _, dir := range slices.Sorted(maps.Keys(armOfRun)) {
		published, err := publishedBytes(dir)
		if err != nil {
			return nil, err
		}
		total[armOfRun[dir]] += published
	}
	return total, nil
}

// publishedBytes looks up in the session's records how many bytes a run published.
func publishedBytes(runDir string) (n int64, err error) {
	runID, sessionDir := filepath.Base(runDir), filepath.Join(runDir, "..", "..")
	for _, name := range []string{store.ProfiledFile, store.RecordsFile} {
		f, err := os.Open(filepath.Join(sessionDir, name))
		if name == store.ProfiledFile && errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return 0, err
		}
		err = store.Read(f, f.Name(), func(r *runrecord.Record) error {
			if r.RunID == runID {
				n = r.Rates.RunBytes
			}
			return nil
		}, nil)
		if err = errors.Join(err, f.Close()); n > 0 || err != nil {
			return n, err
		}
	}
	return 0, fmt.Errorf("%s has no record of run %s that published anything", sessionDir, runID)
}
