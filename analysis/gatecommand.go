package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/runrecord"
)

// Exit codes that "analysis gate --bisect-exit" returns for git bisect run.
const (
	bisectSkip  = 125 // skip the commit, because it cannot be judged
	bisectAbort = 128 // stop bisecting: a wrong flag or a full disk would make every commit look bad
)

// errNoABSession means that nothing was measured, for example because the commit does not build.
var errNoABSession = errors.New("no session of matrix ab")

const gateHint = "name a session of matrix ab: analysis gate SESSION"

const gateHelp = `analysis gate [SESSION] judges the records of matrix ab again, by default those of the newest
session. It repeats every look (interim analysis) for which there are enough pairs of trials.
Exit codes: 0 pass; 1 a regression; 2 cannot judge; 3 inconclusive, unless the gate's file says
otherwise. With --bisect-exit, a wrong flag, session name or gate file gives 128, which stops
git bisect.`

// runGate implements "analysis gate", which decides from recorded trials whether a change caused a
// performance regression.
//
// The input is an A/B session, in which "matrix ab" measured two or more builds or settings alternately.
// These are called arms. The gate is the set of metrics and limits that the arms are judged by.
func runGate(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newFormatFlag("text", "md", "comment", "json", "junit", "github")
	var resultsDir, gateFile string
	var bisect bool
	f := pflag.NewFlagSet("gate", pflag.ContinueOnError)
	f.Var(format, "format", "verdict format; comment is a short md, and github means annotations")
	f.StringVar(&gateFile, "gate", "", "YAML file of the gate (default: the gate of the session)")
	f.StringVar(&resultsDir, "results", "results", "directory that holds the sessions")
	f.BoolVar(&bisect, "bisect-exit", false, "exit with 125 instead of 2 or 3, for git bisect run")
	if done, err := parseFlags(f, args, gateHelp, stdout); done || err != nil {
		return err
	}
	if f.NArg() > 1 {
		return cli.Usagef(gateHint, "%d sessions: want one", f.NArg())
	}

	result, err := judge(resultsDir, f.Arg(0), gateFile, say)
	if err != nil && bisect {
		say("%v", err)
		return exitCodeError(bisectCodeOf(err))
	}
	if err != nil {
		return err
	}
	// The exit code must carry the verdict even if the reader has closed the pipe.
	if err := writeResult(stdout, result, format); err != nil && !errors.Is(err, syscall.EPIPE) {
		return err
	}
	return verdictExitError(result.ExitCode(), bisect)
}

// bisectCodeOf returns the exit code for git bisect after judge has failed. A wrong session name or gate
// file aborts the bisection, because it would fail at every commit. Other errors skip the commit.
func bisectCodeOf(err error) int {
	var usageErr *cli.UsageError
	if errors.As(err, &usageErr) && !errors.Is(err, errNoABSession) {
		return bisectAbort
	}
	return bisectSkip
}

// verdictExitError returns the error that makes the command exit with the verdict's code. With bisect
// set, "cannot judge" and "inconclusive" make git bisect skip the commit.
func verdictExitError(code int, bisect bool) error {
	switch {
	case code == exitOK:
		return nil
	case bisect && code > exitRegression:
		return exitCodeError(bisectSkip)
	default:
		return exitCodeError(code)
	}
}

// judge evaluates the named A/B session against the gate in gateFile. If gateFile is empty, it uses the
// gate saved with the session.
func judge(resultsDir, name, gateFile string, say func(string, ...any)) (gate.Result, error) {
	s, experiment, err := findABSession(resultsDir, name)
	if err != nil {
		return nil, &cli.UsageError{Err: err, Hint: gateHint}
	}
	spec := experiment.Spec
	if gateFile != "" {
		g, err := gate.Load(gateFile, time.Now())
		if err != nil {
			return nil, &cli.UsageError{Err: err, Hint: "see the example presets/gate.yml"}
		}
		spec = g.Spec
	} else if len(spec.Waivers) > 0 {
		// A waiver tolerates a regression until a given date, which may have passed since the session ran.
		spec.Now = time.Now()
	}
	say("session %s in %s", s.SessionID, s.Dir)
	for _, arm := range experiment.Arms {
		originAndSettings := append([]string{arm.From}, arm.MaskedSet()...)
		say("%s: %s", arm.Name, strings.Join(originAndSettings, " "))
	}
	records, err := gate.ReadRecords(s, say)
	if err != nil {
		return nil, err
	}
	return gate.Judge(experiment, spec, records), nil
}

// findABSession returns the named session and its experiment, which describes the arms and the gate.
// An empty name selects the newest session of "matrix ab".
func findABSession(resultsDir, name string) (*runrecord.Session, *gate.Experiment, error) {
	if name == "" {
		return newestABSession(resultsDir)
	}
	s, _, err := runrecord.FindSession(resultsDir, name)
	if err != nil {
		return nil, nil, err
	}
	experiment, err := gate.ReadExperiment(s.Dir)
	return s, experiment, err
}

func newestABSession(resultsDir string) (*runrecord.Session, *gate.Experiment, error) {
	sessions, _, err := runrecord.Sessions(resultsDir)
	if err != nil {
		return nil, nil, err
	}
	for _, s := range sessions { // newest first
		if s.Kind != runrecord.SessionKindAB {
			continue
		}
		experiment, err := gate.ReadExperiment(s.Dir)
		if err != nil {
			return nil, nil, err
		}
		if judgesAChange(experiment) {
			return s, experiment, nil
		}
	}
	return nil, nil, fmt.Errorf("%w in %s", errNoABSession, resultsDir)
}

// judgesAChange reports whether an experiment comes from "matrix ab". The commands "matrix aa" and
// "matrix reproduce" record sessions of the same kind, but do not judge a change.
func judgesAChange(e *gate.Experiment) bool {
	const reproduceGateName = "claim" // the name that matrix reproduce gives its gate
	return e.Kind == gate.KindAB && e.Gate != reproduceGateName
}
