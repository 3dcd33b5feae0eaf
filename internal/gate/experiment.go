package gate

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// Schema is the format version of the ab.json files that this code writes.
const Schema = "felix.ab/1"

// Experiment describes an A/B benchmark, so that it can be resumed or judged again later. The benchmark (matrix ab) compares
// two or more arms, which are versions or configurations of a program, usually base (old) and head (new). It measures them in
// pairs of one trial each. The gate is the set of rules that decides whether head is worse.
//
// An Experiment is stored as ab.json in the session directory, next to the records of the trials.
type Experiment struct {
	Schema string `json:"schema"`
	Kind   string `json:"kind"` // KindAB or KindAA
	Arms   []Arm  `json:"arms"` // base and head, or three or more
	// ArmFactors names the workload parameters in which the arms differ on purpose, such as "batch".
	ArmFactors []string     `json:"arm_factors"`
	Canary     float64      `json:"canary"` // deliberate slowdown of head to test the gate, 0.2 for 20 %; 0 if none
	Bench      string       `json:"bench"`  // BenchOwn or BenchHead; "" means BenchOwn
	Gate       string       `json:"gate"`   // name of the gate file
	Spec       verdict.Spec `json:"spec"`   // the gate's rules
	Seed       uint64       `json:"seed"`   // decides which arm runs first in each pair of trials
	Plan       *Plan        `json:"plan"`   // settings needed to resume; nil in sessions from older versions
	// Superseded lists the run ids of trials that no longer count, because the process was killed in the middle of their pair
	// and the whole pair was run again.
	Superseded []string `json:"superseded"`
	// Unequal describes how the arms' delivery guarantees differ, for example if only one arm writes messages to disk. It is ""
	// if the guarantees are equal.
	Unequal string `json:"unequal,omitempty"`
}

// Values of Experiment.Kind.
const (
	KindAB = "ab" // compares different arms
	KindAA = "aa" // compares an arm with itself, to measure the machine's noise
)

// Values of Experiment.Bench, which selects the build of latencydemo (the load generator and measuring program) to use.
const (
	BenchOwn  = "own"  // each arm is measured by its own latencydemo
	BenchHead = "head" // head's latencydemo measures all arms
)

// Plan holds the scheduling parameters that are needed to resume a session.
type Plan struct {
	Pairs      int    `json:"pairs"`       // pairs per workload, not counting the discarded warm-up pair
	CooldownNs int64  `json:"cooldown_ns"` // pause between trials
	SentinelNs int64  `json:"sentinel_ns"` // duration of each speed check of the machine; 0 disables the checks
	Why        string `json:"why"`         // purpose of the gate, from its file
}

// Arm is one side of the comparison. Its paths are relative to the session directory.
type Arm struct {
	Name   string          `json:"name"`
	From   string          `json:"from"` // origin of the build: the user's argument and what it resolved to
	Set    []string        `json:"set"`  // settings of this arm only: factor=level or env.NAME=value
	Build  runrecord.Build `json:"build"`
	Binary string          `json:"binary"` // path of the latencydemo
	Grid   *workload.Grid  `json:"grid"`   // the workloads, with this arm's settings applied

	// The following fields are set with BenchHead.
	Broker     string           `json:"broker,omitempty"`      // path of the standalone broker binary
	BenchBuild *runrecord.Build `json:"bench_build,omitempty"` // build of latencydemo; Build then describes the broker
	Without    []string         `json:"without,omitempty"`     // settings omitted because this broker does not support them

	// The following fields are set if the arm is a server from another repository. BenchBuild is then set too, and Build
	// describes the server.
	Serve    string `json:"serve,omitempty"`     // command that starts the server
	ServeDir string `json:"serve_dir,omitempty"` // working directory of the server
}

// Write sets Schema, and writes the experiment to ab.json in the session's directory.
func (x *Experiment) Write(dir string) error {
	x.Schema = Schema
	text, err := json.MarshalIndent(x, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", runrecord.ExperimentFile, err)
	}
	if err := os.WriteFile(filepath.Join(dir, runrecord.ExperimentFile), append(text, '\n'), 0o644); err != nil {
		return fmt.Errorf("write %s: %w", runrecord.ExperimentFile, err)
	}
	return nil
}

// ReadExperiment reads ab.json from a session's directory. It fails if the session did not compare arms.
func ReadExperiment(dir string) (*Experiment, error) {
	name := filepath.Join(dir, runrecord.ExperimentFile)
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is not a session of matrix ab: it has no %s", dir, runrecord.ExperimentFile)
	}
	if err != nil {
		return nil, err
	}
	var x Experiment
	if err := json.Unmarshal(text, &x); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if x.Schema != Schema {
		return nil, fmt.Errorf("%s: schema %q: this build reads %q", name, x.Schema, Schema)
	}
	return &x, nil
}

// Judge returns the gate's verdict on the records. Like the original session, it tests at each pair count in spec.Looks and
// stops at the first conclusive result.
func Judge(x *Experiment, spec verdict.Spec, records []*runrecord.Record) Result {
	if len(records) == 0 && x.SameCode() {
		return x.WithNotes(verdict.SameCode(spec))
	}
	records = x.Counted(records)
	if len(x.Arms) > 2 {
		return x.judgeArms(spec, records)
	}
	cells, err := verdict.Pairs(records, x.ArmFactors...)
	if err != nil {
		return x.WithNotes(verdict.Broken(spec, err))
	}
	return x.WithNotes(verdict.Gate(spec, cells))
}

// judgeArms is Judge for three or more arms. It compares each arm with every other arm.
func (x *Experiment) judgeArms(spec verdict.Spec, records []*runrecord.Record) ManyArms {
	names := x.ArmNames()
	cells, err := verdict.Rounds(records, names, x.ArmFactors...)
	if err != nil {
		return x.ArmsWithNotes(verdict.BrokenArms(spec, names, err.Error()))
	}
	return x.ArmsWithNotes(verdict.GateArms(spec, names, cells))
}

// ArmNames returns the names of the arms, in their order.
func (x *Experiment) ArmNames() []string {
	names := make([]string, len(x.Arms))
	for i := range x.Arms {
		names[i] = x.Arms[i].Name
	}
	return names
}

// Counted returns a copy of records without the superseded trials.
func (x *Experiment) Counted(records []*runrecord.Record) []*runrecord.Record {
	superseded := func(r *runrecord.Record) bool { return slices.Contains(x.Superseded, r.RunID) }
	return slices.DeleteFunc(slices.Clone(records), superseded)
}

// SameCode reports whether base and head are known to run identical code with identical settings, so that measuring can be
// skipped. It is always false for experiments that test the gate itself (A/A and canary).
func (x *Experiment) SameCode() bool {
	testsGate := x.Kind != KindAB || x.Canary > 0
	if testsGate || len(x.Arms) != 2 || len(x.ArmFactors) > 0 {
		return false
	}
	base, head := &x.Arms[0], &x.Arms[1]
	if len(base.Set)+len(head.Set) > 0 {
		return false
	}
	baseCode, headCode := base.Build.CodeSHA256, head.Build.CodeSHA256
	return baseCode != nil && headCode != nil && *baseCode == *headCode
}

// WithNotes returns v as a Result, annotated with any caveats about how base and head were measured.
func (x *Experiment) WithNotes(v verdict.Verdict) TwoArms {
	v.Unequal = x.Unequal
	if x.Bench == BenchHead {
		v.Notes = append(v.Notes, "the latencydemo of head measured the broker of each arm")
	}
	for _, a := range x.Arms {
		for _, key := range a.Without {
			v.Notes = append(v.Notes, fmt.Sprintf("the broker of %s lacks the setting %s and ran without it", a.Name, key))
		}
	}
	return TwoArms{&v}
}

// ArmsWithNotes is like WithNotes for three or more arms. It adds only the differences in delivery guarantees.
func (x *Experiment) ArmsWithNotes(v verdict.ArmsVerdict) ManyArms {
	v.Unequal = x.Unequal
	return ManyArms{&v}
}
