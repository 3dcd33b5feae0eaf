package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/claim"
	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/runrecord"
)

// runClaim implements "analysis claim". A claim is a file that holds one benchmark result, such as a latency ratio, and the
// information needed to verify it. Documentation pages cite claims by name.
//
// The result is computed from a session (a recorded series of benchmark runs) or from individual runs.
func runClaim(args []string, stdout io.Writer, say func(string, ...any)) error {
	var choice claim.Choice // selects one of the session's results
	var resultsDir, outFile string
	var keepRecords bool
	f := pflag.NewFlagSet("claim", pflag.ContinueOnError)
	f.StringVar(&outFile, "out", "", "write the claim to this `FILE` (default: stdout)")
	f.BoolVar(&keepRecords, "keep", false, "copy the trials beside the claim, so that the session may be deleted")
	f.StringVar((*string)(&choice.Metric), "metric", "", "the metric, as p99_ns (default: the main one of the case)")
	f.StringArrayVar(&choice.Words, "only", nil, "the case with this `FACTOR=LEVEL`, or with this whole key; repeatable")
	f.StringVar(&choice.Arms, "arms", "", "of three or more arms, the two that are compared, as `FIX/BEFORE`")
	f.StringVar(&resultsDir, "results", "results", "directory that holds the sessions")
	const about = "analysis claim SESSION | RUN… keeps one figure in a file, with all that others need to check it.\n" +
		"The session is one of latencydemo --against or matrix ab. Then the figure is a ratio, and matrix\n" +
		"reproduce can measure it again. The median of single runs is an absolute figure, which nobody can\n" +
		"judge on another machine."
	if done, err := parseFlags(f, args, about, stdout); done || err != nil {
		return err
	}
	if keepRecords && outFile == "" {
		return cli.Usagef("add --out FILE", "--keep needs --out")
	}
	if choice.Metric != "" && !slices.Contains(runrecord.Metrics(), choice.Metric) {
		return cli.Usagef("", "--metric %s: want one of %v", choice.Metric, runrecord.Metrics())
	}
	s, records, err := findRecords(resultsDir, f.Args(), say)
	if err != nil {
		return err
	}
	var experiment *gate.Experiment // set only for the paired runs of an A/B comparison (matrix ab)
	paired := slices.ContainsFunc(records, func(r *runrecord.Record) bool { return r.Pair != nil })
	if paired && s.Kind == runrecord.SessionKindAB {
		if experiment, err = gate.ReadExperiment(s.Dir); err != nil {
			return err
		}
	}
	c, err := claim.New(records, experiment, choice)
	if errors.As(err, new(claim.ChoiceError)) {
		return &cli.UsageError{Err: err, Hint: "choose one figure with --only, --metric or --arms"}
	}
	if err != nil {
		return err
	}
	say("%s", c)
	if c.Vague() {
		say("the interval reaches beyond 10 %%: a difference of 10 %% could go unnoticed; measure more pairs")
	}
	if outFile != "" {
		return writeClaim(c, s, outFile, keepRecords, say)
	}
	c.Session = filepath.ToSlash(s.Dir)
	text, err := c.Encode()
	if err != nil {
		return err
	}
	_, err = stdout.Write(text)
	return err
}

// writeClaim writes c to outFile. The claim refers to its session by a path relative to outFile. If keepRecords is set, the
// session is first copied next to outFile, and the claim refers to the copy.
func writeClaim(c *claim.Claim, s *runrecord.Session, outFile string, keepRecords bool, say func(string, ...any)) error {
	sessionDir := s.Dir
	if keepRecords {
		sessionDir = filepath.Join(filepath.Dir(outFile), filepath.Base(s.Dir))
		if err := copySession(s, sessionDir, say); err != nil {
			return err
		}
	}
	var err error
	if c.Session, err = relativePath(filepath.Dir(outFile), sessionDir); err != nil {
		return err
	}
	if err := c.Write(outFile); err != nil {
		return err
	}
	say("quote it as %s<!-- claim %s -->", c.Figure(), claim.Name(outFile))
	return nil
}

// findRecords resolves command-line names to a session and its records. A single session name selects all records of that
// session. Otherwise the names must be run ids from one session.
func findRecords(resultsDir string, names []string, say func(string, ...any)) (*runrecord.Session, []*runrecord.Record, error) {
	const hint = "give a session of latencydemo --against or matrix ab, or the ids of runs"
	if len(names) == 0 {
		return nil, nil, cli.Usagef(hint, "no session and no run given")
	}
	s, _, err := runrecord.FindSession(resultsDir, names[0])
	switch {
	case err == nil && len(names) > 1:
		return nil, nil, cli.Usagef(hint, "%d sessions: want one", len(names))
	case err == nil:
		records, err := runrecord.NewSessionReader(say).All(s, runrecord.RecordsFile)
		return s, records, err
	case !errors.Is(err, runrecord.ErrNoSession):
		return nil, nil, &cli.UsageError{Err: err, Hint: hint}
	}
	// No session has this name, so treat the names as run ids.
	sessions, _, err := runrecord.Sessions(resultsDir)
	if err != nil {
		return nil, nil, err
	}
	for _, s := range sessions {
		runs, err := findRuns(s, names)
		if err != nil {
			return nil, nil, err
		}
		if len(runs) == len(names) {
			return s, runs, nil
		}
	}
	return nil, nil, cli.Usagef(hint, "%s: no session in %s has this name, and none has runs with these ids",
		strings.Join(names, " "), resultsDir)
}

// findRuns returns the records of s whose run id is in ids. It clears their pair numbers, so that runs from an A/B comparison
// count as individual runs.
func findRuns(s *runrecord.Session, ids []string) ([]*runrecord.Record, error) {
	silent := func(string, ...any) {} // s may be unrelated to the ids, so its warnings would only confuse
	records, err := runrecord.NewSessionReader(silent).All(s, runrecord.RecordsFile)
	if err != nil {
		return nil, err
	}
	runs := slices.DeleteFunc(records, func(r *runrecord.Record) bool { return !slices.Contains(ids, r.RunID) })
	for _, r := range runs {
		r.Pair = nil
	}
	return runs, nil
}

// relativePath returns the slash-separated path of toDir relative to fromDir.
func relativePath(fromDir, toDir string) (string, error) {
	fromDir, err := filepath.Abs(fromDir)
	if err != nil {
		return "", err
	}
	if toDir, err = filepath.Abs(toDir); err != nil {
		return "", err
	}
	path, err := filepath.Rel(fromDir, toDir)
	return filepath.ToSlash(path), err
}

// copySession copies a session into dir. It omits binaries, timelines and histograms, which account for most of the size.
func copySession(s *runrecord.Session, dir string, say func(string, ...any)) error {
	if target, err := os.Stat(dir); err == nil {
		if source, err := os.Stat(s.Dir); err == nil && os.SameFile(target, source) {
			return nil // dir is the session's own directory
		}
	}
	records, err := runrecord.NewSessionReader(say).All(s, runrecord.RecordsFile)
	if err != nil {
		return err
	}
	copied := *s // WriteSession overwrites the Dir field
	if err := runrecord.WriteSession(dir, &copied); err != nil {
		return fmt.Errorf("--keep: %w", err)
	}
	var lines []byte
	for _, r := range records {
		line, err := trimForClaim(r).Encode()
		if err != nil {
			return err
		}
		lines = append(lines, line...)
	}
	if err := os.WriteFile(filepath.Join(dir, runrecord.RecordsFile), lines, 0o644); err != nil {
		return err
	}
	text, err := os.ReadFile(filepath.Join(s.Dir, runrecord.ExperimentFile))
	if errors.Is(err, fs.ErrNotExist) { // only A/B sessions have an experiment file
		return nil
	}
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, runrecord.ExperimentFile), text, 0o644)
}

// trimForClaim reduces a record to the data needed to check a claim and the validity of the run.
//
// The caller must not use r afterwards: r shares its settings maps with the result, and default settings are deleted from
// them.
func trimForClaim(r *runrecord.Record) *runrecord.Record {
	short := withoutHistograms(r.Summary()) // Summary drops timelines and connections
	for _, section := range []map[string]runrecord.Setting{short.Config.Broker, short.Config.Client, short.Config.Transport} {
		maps.DeleteFunc(section, func(_ string, s runrecord.Setting) bool { return s.From == "default" })
	}
	short.Files = []runrecord.File{} // copySession does not copy the run's files
	short.Trimmed = append(short.Trimmed,
		"time lines, connections, histograms and settings at their default: left out by analysis claim --keep")
	return short
}
