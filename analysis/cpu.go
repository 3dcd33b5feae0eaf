package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cputime"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

const cpuHint = "run analysis cpu results/SESSION/runs/RUN_ID; latencydemo --pprof cpu --session DIR records profiles"

// runCPU implements "analysis cpu". It adds up the CPU profiles of benchmark runs and breaks the time down by process and by
// category, such as garbage collection or memory copies.
func runCPU(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newReportFormat()
	var perGB bool
	f := pflag.NewFlagSet("cpu", pflag.ContinueOnError)
	f.Var(format, "format", "format of the report")
	f.BoolVar(&perGB, "per-gb", false, "show seconds per GB published; this needs the records of the runs")
	const about = "analysis cpu FILE|DIR… shows what the CPU time in profiles was spent on, with a column for each\n" +
		"process. A directory means all its *.cpu.pprof files. Profiles of several runs are added up, so\n" +
		"these runs should have done the same work. Each sample counts in one group: allocation and GC;\n" +
		"memory copies; scheduling, with timers and polling; or the package of the innermost function outside\n" +
		"the runtime and the helpers of the standard library."
	if done, err := parseFlags(f, args, about, stdout); done || err != nil {
		return err
	}
	if f.NArg() == 0 {
		return cli.Usagef(cpuHint, "nothing to read: want profiles, or the directory of a run")
	}
	files, err := cpuFiles(f.Args())
	if err != nil {
		return err
	}
	report := &cputime.Report{}
	var runDirs []string // each run has a directory with the profiles of its processes
	for _, path := range files {
		if err := addProfile(report, path); err != nil {
			return cli.Usagef(cpuHint, "%s: %w", path, err)
		}
		if dir := filepath.Dir(path); !slices.Contains(runDirs, dir) {
			runDirs = append(runDirs, dir)
		}
	}
	report.Runs = len(runDirs)
	say("read %s of %s", phrase.Count(len(files), "profile"), phrase.Count(len(runDirs), "run"))
	if perGB {
		for _, dir := range runDirs {
			published, err := publishedBytes(dir)
			if err != nil {
				return cli.Usagef("give the directory runs/RUN_ID of a session that has its records, or leave --per-gb out",
					"--per-gb: %w", err)
			}
			report.RunBytes += published
		}
	}
	return writeReport(stdout, format, report)
}

// cpuFiles expands file and directory names to the absolute paths of CPU profiles, without duplicates.
func cpuFiles(names []string) ([]string, error) {
	var files []string
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil {
			return nil, &cli.UsageError{Err: err, Hint: cpuHint}
		}
		profiles := []string{name}
		if info.IsDir() {
			if profiles, err = profilesIn(name); err != nil {
				return nil, err
			}
		}
		for _, path := range profiles {
			if path, err = filepath.Abs(path); err != nil {
				return nil, err
			}
			if !slices.Contains(files, path) {
				files = append(files, path)
			}
		}
	}
	return files, nil
}

// profilesIn returns the paths of the CPU profiles in dir. It fails if dir has no profile.
func profilesIn(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var profiles []string
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), cputime.Suffix) {
			profiles = append(profiles, filepath.Join(dir, e.Name()))
		}
	}
	if len(profiles) == 0 {
		return nil, cli.Usagef(cpuHint, "%s has no CPU profile (*%s)", dir, cputime.Suffix)
	}
	return profiles, nil
}

// addProfile adds a profile to the report. The file name identifies the process: broker.cpu.pprof belongs to "broker".
func addProfile(report *cputime.Report, path string) (err error) {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	process := strings.TrimSuffix(filepath.Base(path), cputime.Suffix)
	return report.Add(process, f)
}

// publishedBytes returns the number of bytes that a run published. runDir must have the form SESSION/runs/RUN_ID, because the
// count is read from the records file in the SESSION directory.
func publishedBytes(runDir string) (n int64, err error) {
	runID := filepath.Base(runDir)
	recordsPath := filepath.Join(runDir, "..", "..", runrecord.RecordsFile)
	f, err := os.Open(recordsPath)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	err = runrecord.Read(f, recordsPath, func(r *runrecord.Record) error {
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
