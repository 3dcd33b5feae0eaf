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

const gateHint = "name a session of matrix ab: analysis gate SESSION"

// runGate implements "analysis gate", which decides from recorded trials whether a change caused a performance regression.
//
// The input is an A/B session, in which "matrix ab" measured two or more arms (builds or settings) alternately. The gate is
// the set of metrics and limits that the arms are judged by.
func runGate(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newFormatFlag("text", "md", "comment", "json", "junit", "github")
	var resultsDir, gateFile string
	var bisect bool
	f := pflag.NewFlagSet("gate", pflag.ContinueOnError)
	f.Var(format, "format", "verdict format; comment is a short md, and github means annotations")
	f.StringVar(&gateFile, "gate", "", "YAML file of the gate (default: the gate of the session)")
	f.StringVar(&resultsDir, "results", "results", "directory that holds the sessions")
	f.BoolVar(&bisect, "bisect-exit", false, "exit with 125 instead of 2 or 3, for git bisect run")
	const about = "analysis gate [SESSION] judges the records of matrix ab again, by default those of the newest\n" +
		"session. It repeats every look that has enough pairs.\n" +
		"Exit codes: 0 pass; 1 a regression; 2 cannot judge; 3 inconclusive, unless the gate's file says\n" +
		"otherwise."
	if done, err := parseFlags(f, args, about, stdout); done || err != nil {
		return err
	}
	if f.NArg() > 1 {
		return cli.Usagef(gateHint, "%d sessions: want one", f.NArg())
	}
	result, err := judge(resultsDir, f.Arg(0), gateFile, say)
	if err != nil && bisect {
		say("%v", err)
		return exitCodeError(bisectSkip)
	}
	if err != nil {
		return err
	}
	err = writeResult(stdout, result, format)
	if err != nil && !errors.Is(err, syscall.EPIPE) { // the exit code must carry the verdict even if the pipe was closed
		return err
	}
	code := result.ExitCode()
	switch {
	case code == 0:
		return nil
	case bisect && code > 1: // 2 (cannot judge) or 3 (inconclusive)
		return exitCodeError(bisectSkip)
	}
	return exitCodeError(code)
}

// judge evaluates the named A/B session against the gate in gateFile. If gateFile is empty, it uses the gate saved with the
// session.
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
	for _, a := range experiment.Arms { // log each arm's origin and its own settings
		say("%s: %s", a.Name, strings.Join(append([]string{a.From}, a.Set...), " "))
	}
	records, err := gate.ReadRecords(s, say)
	if err != nil {
		return nil, err
	}
	return gate.Judge(experiment, spec, records), nil
}

// findABSession returns the named session and its experiment, which describes the arms and the gate.
//
// An empty name selects the newest session of "matrix ab". The search skips sessions of "matrix aa" and "matrix reproduce",
// which have the same session kind but do not judge a change.
func findABSession(resultsDir, name string) (*runrecord.Session, *gate.Experiment, error) {
	if name != "" {
		s, _, err := runrecord.FindSession(resultsDir, name)
		if err != nil {
			return nil, nil, err
		}
		experiment, err := gate.ReadExperiment(s.Dir)
		return s, experiment, err
	}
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
		reproduced := experiment.Gate == "claim" // the name that matrix reproduce gives its gate
		if experiment.Kind == gate.KindAB && !reproduced {
			return s, experiment, nil
		}
	}
	return nil, nil, fmt.Errorf("no session of matrix ab in %s", resultsDir)
}
