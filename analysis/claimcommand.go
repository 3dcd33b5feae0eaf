package main

import (
	"errors"
	"io"
	"path/filepath"
	"slices"

	"github.com/spf13/pflag"

	"felix/analysis/internal/load"
	"felix/internal/claim"
	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/runrecord"
)

const claimHelp = `analysis claim SESSION | RUN… saves one figure in a file, with everything needed to check it.
A session of latencydemo --against or matrix ab gives a ratio, which matrix reproduce can measure
again. Single runs give their median: an absolute figure, which cannot be checked on another machine.`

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
// The result is computed from individual benchmark runs, or from a session: a recorded series of runs.
func runClaim(args []string, stdout io.Writer, say func(string, ...any)) error {
	var opts claimOptions
	f := opts.flagSet()
	if done, err := parseFlags(f, args, claimHelp, stdout); done || err != nil {
		return err
	}
	if err := opts.validate(); err != nil {
		return err
	}
	session, records, err := findRecords(opts.resultsDir, f.Args(), say)
	if err != nil {
		return err
	}
	c, err := computeClaim(session, records, opts.choice)
	if err != nil {
		return err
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
	f := pflag.NewFlagSet("claim", pflag.ContinueOnError)
	f.StringVar(&o.outFile, "out", "", "write the claim to this `FILE` (default: stdout)")
	f.BoolVar(&o.keepRecords, "keep", false,
		"copy the trials beside the claim, so that the session may be deleted")
	f.StringVar((*string)(&o.choice.Metric), "metric", "",
		"the metric, as p99_ns (default: the main one of the case)")
	f.StringArrayVar(&o.choice.Words, "only", nil,
		"the case with this `FACTOR=LEVEL`, or with this whole key; repeatable")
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
func computeClaim(s *runrecord.Session, records []*runrecord.Record, choice claim.Choice) (*claim.Claim, error) {
	experiment, err := pairedExperiment(s, records)
	if err != nil {
		return nil, err
	}
	c, err := claim.New(records, experiment, choice)
	if errors.As(err, new(claim.ChoiceError)) {
		return nil, &cli.UsageError{Err: err, Hint: "choose one figure with --only, --metric or --arms"}
	}
	return c, err
}

// pairedExperiment returns the description of the A/B comparison in which the records ran as pairs.
// It returns nil for all other records.
func pairedExperiment(s *runrecord.Session, records []*runrecord.Record) (*gate.Experiment, error) {
	paired := slices.ContainsFunc(records, func(r *runrecord.Record) bool { return r.Pair != nil })
	if !paired || s.Kind != runrecord.SessionKindAB {
		return nil, nil
	}
	return gate.ReadExperiment(s.Dir)
}

// printClaim writes c to stdout. The claim refers to the session's own directory.
func printClaim(stdout io.Writer, c *claim.Claim, s *runrecord.Session) error {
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
func (o *claimOptions) saveClaim(c *claim.Claim, s *runrecord.Session, say load.Say) error {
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
