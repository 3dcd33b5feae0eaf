package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/machine/cputime"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/table"
	"felix/internal/small/phrase"
)

const cpuHint = "run analysis cpu results/SESSION/runs/RUN_ID; latencydemo --pprof cpu --session DIR records profiles"

const cpuHelp = `analysis cpu FILE|DIR|SESSION… names the top functions of each process in CPU profiles, and shows
what the time was spent on. A function's time includes the libraries and system calls that it calls.
A directory means all its *.cpu.pprof files, and a session those of all its runs.
Profiles of several runs are added up, so these runs should have done the same work. Each sample
counts in one group: allocation and GC; memory copies; scheduling, with timers and polling; or the
package of the innermost function outside the runtime and the helpers of the standard library.`

// runCPU implements "analysis cpu". It adds up the CPU profiles of benchmark runs and breaks the time
// down by process and by category, such as garbage collection or memory copies. It expects this layout:
//
//	SESSION/                 holds the records file, which only --per-gb needs
//	SESSION/runs/RUN_ID/     holds one PROCESS.cpu.pprof per process of the run
func runCPU(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newReportFormat()
	var perGB bool
	var resultsDir string
	f := cli.NewFlagSet("cpu")
	f.Var(format, "format", "format of the report")
	f.BoolVar(&perGB, "per-gb", false, "show seconds per GB published; this needs the records of the runs")
	f.StringVar(&resultsDir, "results", "results", "directory that holds the sessions")
	if done, err := parseFlags(f, args, cpuHelp, stdout); done || err != nil {
		return err
	}
	if f.NArg() == 0 {
		return cli.Usagef(cpuHint, "nothing to read: want profiles, or the directory of a run")
	}
	files, err := cpuFiles(resultsDir, f.Args(), say)
	if err != nil {
		return err
	}

	runDirs := distinctParentDirs(files)
	report := &cputime.Report{Runs: len(runDirs)}
	for _, path := range files {
		if err := addProfile(report, path); err != nil {
			return cli.Usagef(cpuHint, "%s: %w", path, err)
		}
	}
	say("read %s of %s", phrase.Count(len(files), "profile"), phrase.Count(len(runDirs), "run"))
	if perGB {
		report.RunBytes, err = totalPublishedBytes(runDirs)
		if err != nil {
			const hint = "give the directory runs/RUN_ID of a session that has its records, or leave --per-gb out"
			return cli.Usagef(hint, "--per-gb: %w", err)
		}
	}
	return writeReport(stdout, format, table.OfCPU(report))
}

// cpuFiles expands the names of files, directories, runs and sessions to the absolute paths of CPU profiles, without duplicates.
func cpuFiles(resultsDir string, names []string, say load.Say) ([]string, error) {
	var files []string
	for _, name := range names {
		profiles, err := profilesNamed(resultsDir, name, say)
		if err != nil {
			return nil, err
		}
		for _, profile := range profiles {
			path, err := filepath.Abs(profile)
			if err != nil {
				return nil, err
			}
			if !slices.Contains(files, path) {
				files = append(files, path)
			}
		}
	}
	return files, nil
}

// profilesNamed returns the CPU profiles in the directory of this name, or else those of the session or run, or else the
// file itself. It is an error if there are none.
func profilesNamed(resultsDir, name string, say load.Say) ([]string, error) {
	info, statErr := os.Stat(name)
	isFile := statErr == nil && !info.IsDir()
	if isFile && strings.HasSuffix(name, cputime.Suffix) {
		return []string{name}, nil
	}
	profiles := profilesIn(name)
	if len(profiles) > 0 {
		return profiles, nil
	}
	s, err := load.Profiled(resultsDir, name, say)
	switch {
	case err == nil:
		profiles = profilesOfRuns(s)
	case isFile:
		return []string{name}, nil
	case statErr != nil:
		return nil, cli.Usagef(cpuHint, "%w, and %w", statErr, err)
	}
	if len(profiles) == 0 {
		return nil, cli.Usagef(cpuHint, "%s has no CPU profile (*%s)", name, cputime.Suffix)
	}
	return profiles, nil
}

// profilesOfRuns returns the CPU profiles of the runs that count as records of s. That leaves out the extra trials of a
// comparison, whose arms must not be added up.
func profilesOfRuns(s *store.Session) (profiles []string) {
	reader := store.NewSessionReader(load.SayNothing)
	_, _ = reader.Summaries(s, s.RecordsPath(), func(_ int, r *runrecord.Record) error { // no records, no profiles
		profiles = append(profiles, profilesIn(s.RunDir(r.RunID))...)
		return nil
	})
	return profiles
}

// profilesIn returns the CPU profiles in dir, which need not exist.
func profilesIn(dir string) (profiles []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), cputime.Suffix) {
			profiles = append(profiles, filepath.Join(dir, e.Name()))
		}
	}
	return profiles
}

// distinctParentDirs returns the directories that hold the files, without duplicates.
func distinctParentDirs(files []string) []string {
	return phrase.Distinct(phrase.Each(files, filepath.Dir))
}

// addProfile adds a profile to the report. The file name identifies the process:
// broker.cpu.pprof belongs to "broker".
func addProfile(report *cputime.Report, path string) (err error) {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	process := strings.TrimSuffix(filepath.Base(path), cputime.Suffix)
	return report.Add(process, f)
}

func totalPublishedBytes(runDirs []string) (int64, error) {
	var total int64
	for _, dir := range runDirs {
		published, err := publishedBytes(dir)
		if err != nil {
			return 0, err
		}
		total += published
	}
	return total, nil
}

// publishedBytes looks up in the session's records file how many bytes a run published.
func publishedBytes(runDir string) (n int64, err error) {
	runID := filepath.Base(runDir)
	sessionDir := filepath.Join(runDir, "..", "..")
	recordsPath := filepath.Join(sessionDir, store.RecordsFile)
	f, err := os.Open(recordsPath)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	err = store.Read(f, recordsPath, func(r *runrecord.Record) error {
		if r.RunID == runID {
			n = r.Rates.RunBytes
		}
		return nil
	}, nil)
	if err == nil && n == 0 {
		err = fmt.Errorf("%s has no record of run %s that published anything", recordsPath, runID)
	}
	return n, err
}
