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

	"github.com/spf13/pflag"

	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/judge/claim"
	"felix/internal/judge/gate"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

const claimHelp = `analysis claim SESSION | RUN… saves one figure in a file, with everything needed to check it.
A session of latencydemo --against or matrix ab gives a ratio, which matrix reproduce can measure
again. Single runs give their median: an absolute figure, which another machine cannot check.`

// claimOptions holds the flags of "analysis claim".
type claimOptions struct {
	choice      claim.Choice // selects one of the session's results
	resultsDir  string
	outFile     string // "" means stdout
	keepRecords bool
}

// runClaim implements "analysis claim". A claim is a file that holds one benchmark result, such as a
// latency ratio, and the information needed to verify it. Documentation pages cite claims by name.
//
// The result is computed from individual benchmark runs, or from a session.
func runClaim(args []string, stdout io.Writer, say func(string, ...any)) error {
	var opts claimOptions
	f := opts.flagSet()
	if done, err := parseFlags(f, args, claimHelp, stdout); done || err != nil {
		return err
	}
	if err := opts.validate(); err != nil {
		return err
	}
	session, records, err := input.FindRecords(opts.resultsDir, f.Args(), say)
	if err != nil {
		return err
	}
	c, err := computeClaim(session, records, opts.choice)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(records, func(r *runrecord.Record) bool { return slices.Contains(c.Head.Runs, r.RunID) }); i >= 0 && session.IsJoined() {
		if session, err = store.ReadSession(session.MemberWith(records[i].Case.Key).Dir); err != nil {
			return err
		}
	}
	say("%s", c)
	if c.Vague() {
		say("the interval reaches beyond 10 %%: a difference of 10 %% could go unnoticed; measure more pairs")
	}
	if opts.outFile == "" {
		return printClaim(stdout, c, session)
	}
	return opts.saveClaim(c, session, say)
}

func (o *claimOptions) flagSet() *pflag.FlagSet {
	f := cli.NewFlagSet("claim")
	f.StringVar(&o.outFile, "out", "", "write the claim to this `FILE` (default: stdout)")
	f.BoolVar(&o.keepRecords, "keep", false,
		"copy the trials beside the claim, so that the session may be deleted")
	f.StringVar((*string)(&o.choice.Metric), "metric", "",
		"the metric, as p99_ns (default: the main one of the case)")
	f.StringArrayVar(&o.choice.Words, "only", nil,
		"the case with this `FACTOR=LEVELS`, or with this whole key; repeatable")
	f.StringVar(&o.choice.Arms, "arms", "",
		"of three or more arms, the two that are compared, as `FIX/BEFORE`")
	f.StringVar(&o.resultsDir, "results", "results", "directory that holds the sessions")
	return f
}

func (o *claimOptions) validate() error {
	if o.keepRecords && o.outFile == "" {
		return cli.Usagef("add --out FILE", "--keep needs --out")
	}
	if metric := o.choice.Metric; metric != "" && !slices.Contains(runrecord.Metrics(), metric) {
		return cli.Usagef("", "--metric %s: want one of %v", metric, runrecord.Metrics())
	}
	return nil
}

// computeClaim computes the chosen result from records, which belong to session s.
func computeClaim(s *store.Session, records []*runrecord.Record, choice claim.Choice) (*claim.Claim, error) {
	experiment, err := pairedExperiment(s, records)
	if err != nil {
		return nil, err
	}
	c, err := claim.New(records, experiment, choice)
	if errors.As(err, new(claim.ChoiceError)) {
		return nil, &cli.UsageError{Err: err, Hint: "choose one figure with --only, --metric or --arms"}
	}
	if err == nil && experiment != nil {
		if tested := input.GateOf(s).Tested(c.Base.Name, c.Head.Name, c.Base.Case.Key(), c.Metric); tested != nil {
			c.UseTest(*tested)
		}
	}
	return c, err
}

// pairedExperiment returns the description of the A/B comparison in which the records ran as pairs.
// It returns nil for all other records.
func pairedExperiment(s *store.Session, records []*runrecord.Record) (*gate.Experiment, error) {
	paired := slices.ContainsFunc(records, func(r *runrecord.Record) bool { return r.Pair != nil })
	if !paired || s.Kind != store.SessionKindAB {
		return nil, nil
	}
	return gate.ReadExperiment(s.Dir)
}

// printClaim writes c to stdout. The claim refers to the session's own directory.
func printClaim(stdout io.Writer, c *claim.Claim, s *store.Session) error {
	c.Session = filepath.ToSlash(s.Dir)
	text, err := c.Encode()
	if err != nil {
		return err
	}
	_, err = stdout.Write(text)
	return err
}

// saveClaim writes c to the --out file. The claim refers to its session by a path relative to that file.
// With --keep, the session is first copied next to the file, and the claim refers to the copy.
func (o *claimOptions) saveClaim(c *claim.Claim, s *store.Session, say load.Say) error {
	if err := refuseMeasurements(o.outFile); err != nil {
		return err
	}
	outDir := filepath.Dir(o.outFile)
	sessionDir := s.Dir
	if o.keepRecords {
		sessionDir = filepath.Join(outDir, filepath.Base(s.Dir))
		if err := copySession(s, sessionDir, say); err != nil {
			return err
		}
	}
	sessionPath, err := relativePath(outDir, sessionDir)
	if err != nil {
		return err
	}
	c.Session = sessionPath
	if err := c.Write(o.outFile); err != nil {
		return err
	}
	say("quote it as %s<!-- claim %s -->", c.Figure(), claim.Name(o.outFile))
	return nil
}

// relativePath returns the slash-separated path of toDir relative to fromDir.
func relativePath(fromDir, toDir string) (string, error) {
	absFrom, err := filepath.Abs(fromDir)
	if err != nil {
		return "", err
	}
	absTo, err := filepath.Abs(toDir)
	if err != nil {
		return "", err
	}
	path, err := filepath.Rel(absFrom, absTo)
	return filepath.ToSlash(path), err
}

// copySession implements "analysis claim --keep". It copies a session, the directory of benchmark records
// behind a claim, into dir, so that the claim can still be checked after the original is deleted. The copy
// omits binaries, timelines and histograms, which account for most of the size.
func copySession(s *store.Session, dir string, say load.Say) error {
	if load.SameFile(dir, s.Dir) {
		return nil // the session is already in place
	}
	copied := *s // WriteSession overwrites the Dir field
	if err := store.WriteSession(dir, &copied); err != nil {
		return fmt.Errorf("--keep: %w", err)
	}
	if err := copyTrimmedRecords(s, dir, say); err != nil {
		return err
	}
	return copyExperimentFile(s.Dir, dir)
}

// copyTrimmedRecords copies the records of s to dir.
func copyTrimmedRecords(s *store.Session, dir string, say load.Say) error {
	records, err := store.NewSessionReader(say).All(s, store.RecordsFile)
	if err != nil || len(records) == 0 {
		return err
	}
	var lines []byte
	for _, r := range records {
		line, err := trimForClaim(r).Encode()
		if err != nil {
			return err
		}
		lines = append(lines, line...)
	}
	return os.WriteFile(filepath.Join(dir, store.RecordsFile), lines, 0o644)
}

// trimForClaim reduces a record to the data needed to check a claim and the validity of the run.
// The caller must not use r afterwards, because default settings are deleted from its maps.
func trimForClaim(r *runrecord.Record) *runrecord.Record {
	short := input.WithoutHistograms(store.SummaryOf(r)) // a summary lacks timelines and connections
	deleteDefaultSettings(short.Config.Broker)
	deleteDefaultSettings(short.Config.Client)
	deleteDefaultSettings(short.Config.Transport)
	short.Files = []runrecord.File{} // copySession does not copy the run's files
	short.Trimmed = append(short.Trimmed,
		"time lines, connections, histograms and settings at their default: left out by analysis claim --keep")
	return short
}

func deleteDefaultSettings(settings map[string]runrecord.Setting) {
	maps.DeleteFunc(settings, func(_ string, s runrecord.Setting) bool { return s.From == "default" })
}

// copyExperimentFile copies the description of an A/B comparison, if the session has one.
func copyExperimentFile(fromDir, toDir string) error {
	data, err := os.ReadFile(filepath.Join(fromDir, store.ExperimentFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if x, err := gate.ReadExperiment(fromDir); err == nil { // an older matrix has left secrets in the file
		return x.Write(toDir)
	}
	return os.WriteFile(filepath.Join(toDir, store.ExperimentFile), data, 0o644)
}
