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

// runClaim runs "analysis claim". It computes one figure from the records of benchmark runs, and keeps it in a file: the claim.
func runClaim(args []string, stdout io.Writer, say func(string, ...any)) error {
	var choice claim.Choice // which figure of the session
	var results, out string
	var keep bool
	f := pflag.NewFlagSet("claim", pflag.ContinueOnError)
	f.StringVar(&out, "out", "", "write the claim to this `FILE` (default: stdout)")
	f.BoolVar(&keep, "keep", false, "copy the trials beside the claim, so that the session may be deleted")
	f.StringVar((*string)(&choice.Metric), "metric", "", "the metric, as p99_ns (default: the main one of the case)")
	f.StringArrayVar(&choice.Words, "only", nil, "the case with this `FACTOR=LEVEL`, or with this whole key; repeatable")
	f.StringVar(&choice.Arms, "arms", "", "of three or more arms, the two that are compared, as `FIX/BEFORE`")
	f.StringVar(&results, "results", "results", "directory that holds the sessions")
	const about = "analysis claim SESSION | RUN… keeps one figure in a file, with all that others need to check it.\n" +
		"The session is one of latencydemo --against or matrix ab. Then the figure is a ratio, and matrix\n" +
		"reproduce can measure it again. The median of single runs is an absolute figure, which nobody can\n" +
		"judge on another machine."
	if done, err := parseFlags(f, args, about, stdout); done || err != nil {
		return err
	}
	if keep && out == "" {
		return cli.Usagef("add --out FILE", "--keep needs --out")
	}
	if choice.Metric != "" && !slices.Contains(runrecord.Metrics(), choice.Metric) {
		return cli.Usagef("", "--metric %s: want one of %v", choice.Metric, runrecord.Metrics())
	}
	s, records, err := findRecords(results, f.Args(), say)
	if err != nil {
		return err
	}
	var experiment *gate.Experiment // tells what matrix ab compared; nil for other sessions and for single runs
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
	if out != "" {
		return writeClaim(c, s, out, keep, say)
	}
	c.Session = filepath.ToSlash(s.Dir)
	text, err := c.Encode()
	if err != nil {
		return err
	}
	_, err = stdout.Write(text)
	return err
}

// writeClaim writes the claim to the file out. The claim tells where the trials are, relative to that file. With keep, they are
// copied beside it.
func writeClaim(c *claim.Claim, s *runrecord.Session, out string, keep bool, say func(string, ...any)) error {
	dir := s.Dir
	if keep {
		dir = filepath.Join(filepath.Dir(out), filepath.Base(s.Dir))
		if err := copySession(s, dir, say); err != nil {
			return err
		}
	}
	var err error
	if c.Session, err = relativePath(filepath.Dir(out), dir); err != nil {
		return err
	}
	if err := c.Write(out); err != nil {
		return err
	}
	say("quote it as %s<!-- claim %s -->", c.Figure(), claim.Name(out))
	return nil
}

// findRecords returns the records that the user named, and their session. The names are one session, of which it returns all
// records, or the ids of runs that belong to one session.
func findRecords(results string, names []string, say func(string, ...any)) (*runrecord.Session, []*runrecord.Record, error) {
	const hint = "give a session of latencydemo --against or matrix ab, or the ids of runs"
	if len(names) == 0 {
		return nil, nil, cli.Usagef(hint, "no session and no run given")
	}
	s, _, err := runrecord.FindSession(results, names[0])
	switch {
	case err == nil && len(names) > 1:
		return nil, nil, cli.Usagef(hint, "%d sessions: want one", len(names))
	case err == nil:
		records, err := runrecord.NewSessionReader(say).All(s, runrecord.RecordsFile)
		return s, records, err
	case !errors.Is(err, runrecord.ErrNoSession):
		return nil, nil, &cli.UsageError{Err: err, Hint: hint}
	}
	sessions, _, err := runrecord.Sessions(results)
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
		strings.Join(names, " "), results)
}

// findRuns returns the records of those runs that belong to the session. Even if they ran in pairs, they count as single runs.
func findRuns(s *runrecord.Session, ids []string) ([]*runrecord.Record, error) {
	silent := func(string, ...any) {} // the session may have nothing to do with these runs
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

// relativePath returns the path that leads from one directory to another, with slashes.
func relativePath(from, to string) (string, error) {
	from, err := filepath.Abs(from)
	if err != nil {
		return "", err
	}
	if to, err = filepath.Abs(to); err != nil {
		return "", err
	}
	path, err := filepath.Rel(from, to)
	return filepath.ToSlash(path), err
}

// copySession copies a session into dir, without binaries, time lines and histograms, which make up most of its size.
func copySession(s *runrecord.Session, dir string, say func(string, ...any)) error {
	if target, err := os.Stat(dir); err == nil {
		if source, err := os.Stat(s.Dir); err == nil && os.SameFile(target, source) {
			return nil // it is there already
		}
	}
	records, err := runrecord.NewSessionReader(say).All(s, runrecord.RecordsFile)
	if err != nil {
		return err
	}
	copied := *s // WriteSession changes its Dir
	if err := runrecord.WriteSession(dir, &copied); err != nil {
		return fmt.Errorf("--keep: %w", err)
	}
	var lines []byte
	for _, r := range records {
		line, err := shortened(r).Encode()
		if err != nil {
			return err
		}
		lines = append(lines, line...)
	}
	if err := os.WriteFile(filepath.Join(dir, runrecord.RecordsFile), lines, 0o644); err != nil {
		return err
	}
	text, err := os.ReadFile(filepath.Join(s.Dir, runrecord.ExperimentFile))
	if errors.Is(err, fs.ErrNotExist) { // only sessions of matrix ab have one
		return nil
	}
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, runrecord.ExperimentFile), text, 0o644)
}

// shortened returns what a claim needs of a record, and what tells whether the trial can be trusted. Don't use r afterwards: it
// shares its settings with the result, and loses those at their default.
func shortened(r *runrecord.Record) *runrecord.Record {
	short := withoutHistograms(r.Summary()) // a summary has no time lines and connections
	for _, section := range []map[string]runrecord.Setting{short.Config.Broker, short.Config.Client, short.Config.Transport} {
		maps.DeleteFunc(section, func(_ string, s runrecord.Setting) bool { return s.From == "default" })
	}
	short.Files = []runrecord.File{} // they are not copied
	short.Trimmed = append(short.Trimmed,
		"time lines, connections, histograms and settings at their default: left out by analysis claim --keep")
	return short
}
