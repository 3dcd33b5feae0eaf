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

// Experiment describes a session of matrix ab, which measures two or more versions or settings of a program: the arms. It is
// stored as ab.json in the session's directory, so that the records there can be judged again.
type Experiment struct {
	Schema string `json:"schema"`
	Kind   string `json:"kind"` // KindAB or KindAA
	Arms   []Arm  `json:"arms"` // base and head, or three or more
	// ArmFactors are the parameters of the workload in which the arms differ on purpose, such as "batch".
	ArmFactors []string     `json:"arm_factors"`
	Canary     float64      `json:"canary"` // 0.2: head was slowed by 20 % to test the gate; 0 = not slowed
	Bench      string       `json:"bench"`  // BenchOwn or BenchHead; "" means BenchOwn
	Gate       string       `json:"gate"`   // name of the gate's file
	Spec       verdict.Spec `json:"spec"`   // how the gate judges
	Seed       uint64       `json:"seed"`   // decides which arm runs first in each pair of trials
	Plan       *Plan        `json:"plan"`   // settings needed to resume the session; null in sessions of older versions
	// Superseded are trials that no longer count: the process was killed in the middle of their pair, and the whole pair
	// was run again.
	Superseded []string `json:"superseded"` // run ids
	// Unequal says how the arms differ in what they promise for a message, such as that it is on disk; "" if they do not.
	Unequal string `json:"unequal,omitempty"`
}

// Values of Experiment.Kind.
const (
	KindAB = "ab" // compares different arms
	KindAA = "aa" // compares an arm with itself, to see how much the machine varies
)

// Values of Experiment.Bench. Each arm has a latencydemo, the program that puts load on a broker and measures it.
const (
	BenchOwn  = "own"  // each arm is measured by its own latencydemo
	BenchHead = "head" // head's latencydemo measures all arms
)

// Plan holds the remaining settings that decide how a session runs.
type Plan struct {
	Pairs      int    `json:"pairs"`       // pairs per workload, without the discarded first one
	CooldownNs int64  `json:"cooldown_ns"` // pause between trials
	SentinelNs int64  `json:"sentinel_ns"` // duration of each probe of the machine's speed; 0 = no probes
	Why        string `json:"why"`         // purpose of the gate, from its file
}

// Arm is one of the compared sides. Its paths are relative to the session's directory.
type Arm struct {
	Name   string          `json:"name"`
	From   string          `json:"from"` // what the user typed, and what it resolved to
	Set    []string        `json:"set"`  // settings of this arm only: factor=level or env.NAME=value
	Build  runrecord.Build `json:"build"`
	Binary string          `json:"binary"` // path of the latencydemo
	Grid   *workload.Grid  `json:"grid"`   // the gate's grid with the settings of this arm

	// These are set with BenchHead.
	Broker     string           `json:"broker,omitempty"`      // path of the brokerd
	BenchBuild *runrecord.Build `json:"bench_build,omitempty"` // build of the latencydemo; Build is then the broker's
	Without    []string         `json:"without,omitempty"`     // settings that this broker does not know, and runs without

	// These are set if the arm is a server from another repository. BenchBuild is then set too, and Build is the server's.
	Serve    string `json:"serve,omitempty"`     // the command that starts it
	ServeDir string `json:"serve_dir,omitempty"` // the directory in which it starts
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

// Judge judges the session's records as its gate did: at each number of pairs in spec.Looks, until the verdict is certain.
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

// judgeArms compares three or more arms, each with each.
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

// Counted returns the records without the superseded ones.
func (x *Experiment) Counted(records []*runrecord.Record) []*runrecord.Record {
	superseded := func(r *runrecord.Record) bool { return slices.Contains(x.Superseded, r.RunID) }
	return slices.DeleteFunc(slices.Clone(records), superseded)
}

// SameCode reports whether head certainly runs the same code as base, with the same settings. Then nothing has to be
// measured, except by a session that tests the gate itself.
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

// WithNotes adds to a verdict what its reader must know about how base and head were measured.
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

// ArmsWithNotes adds to a verdict on three or more arms how their promises differ.
func (x *Experiment) ArmsWithNotes(v verdict.ArmsVerdict) ManyArms {
	v.Unequal = x.Unequal
	return ManyArms{&v}
}
