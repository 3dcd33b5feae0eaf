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

// With --bisect-exit, these exit codes tell git bisect run what to do.
const (
	bisectSkip  = 125 // skip the commit, because it cannot be judged
	bisectAbort = 128 // end, because a wrong flag or a full disk would make every commit look bad
)

const gateHint = "name a session of matrix ab: analysis gate SESSION"

// runGate runs "analysis gate". It decides again whether a change made something slower, from the trials of an A/B session. Such
// a session measures builds or settings, the arms, in turns. The gate holds the metrics and limits that decide.
func runGate(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newFormatFlag("text", "md", "comment", "json", "junit", "github")
	var results, gateFile string
	var bisect bool
	f := pflag.NewFlagSet("gate", pflag.ContinueOnError)
	f.Var(format, "format", "verdict format; comment is a short md, and github means annotations")
	f.StringVar(&gateFile, "gate", "", "YAML file of the gate (default: the gate of the session)")
	f.StringVar(&results, "results", "results", "directory that holds the sessions")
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
	result, err := judge(results, f.Arg(0), gateFile, say)
	if err != nil && bisect {
		say("%v", err)
		return exitCodeError(bisectSkip)
	}
	if err != nil {
		return err
	}
	err = writeResult(stdout, result, format)
	if err != nil && !errors.Is(err, syscall.EPIPE) { // even if the reader stops early, the exit code tells the verdict
		return err
	}
	code := result.ExitCode()
	switch {
	case code == 0:
		return nil
	case bisect && code > 1: // neither good nor bad
		return exitCodeError(bisectSkip)
	}
	return exitCodeError(code)
}

// judge judges a session by the gate in gateFile, or by the gate with which it was measured if gateFile is "".
func judge(results, name, gateFile string, say func(string, ...any)) (gate.Result, error) {
	s, experiment, err := findABSession(results, name)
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
	} else if len(spec.Waivers) > 0 { // they allow a metric to get worse, until a date
		spec.Now = time.Now() // a waiver that was valid on the day of the session can have expired
	}
	say("session %s in %s", s.SessionID, s.Dir)
	for _, a := range experiment.Arms { // where each comes from, and the settings in which it differs
		say("%s: %s", a.Name, strings.Join(append([]string{a.From}, a.Set...), " "))
	}
	records, err := gate.ReadRecords(s, say)
	if err != nil {
		return nil, err
	}
	return gate.Judge(experiment, spec, records), nil
}

// findABSession returns the session that the user named, and its experiment, which describes the arms and the gate. If name is
// "", it takes the newest session of matrix ab. The commands matrix aa and matrix reproduce write sessions of the same kind, but
// these judge no change.
func findABSession(results, name string) (*runrecord.Session, *gate.Experiment, error) {
	if name != "" {
		s, _, err := runrecord.FindSession(results, name)
		if err != nil {
			return nil, nil, err
		}
		experiment, err := gate.ReadExperiment(s.Dir)
		return s, experiment, err
	}
	all, _, err := runrecord.Sessions(results)
	if err != nil {
		return nil, nil, err
	}
	for _, s := range all { // newest first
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
	return nil, nil, fmt.Errorf("no session of matrix ab in %s", results)
}
