package gate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/deployment"
	"felix/internal/plan/grid"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// Schema is the format version of the ab.json files that this code writes.
const Schema = "felix.ab/1"

// VerdictFile is the name of the file in which a session keeps its verdict.
const VerdictFile = "verdict.json"

// Experiment describes an A/B benchmark, so that it can be resumed or judged again later. It is
// stored as ab.json in the session directory, next to the records of the trials.
type Experiment struct {
	Schema string `json:"schema"`

	// What is compared.
	Kind string `json:"kind"` // KindAB, KindAA, KindSweep or KindRank
	Arms []Arm  `json:"arms"` // base and head, or three or more
	// Range is set with KindSweep.
	Range *Range `json:"range,omitempty"`
	// Settles is set if the arms repeat two earlier sessions.
	Settles *Settled `json:"settles,omitempty"`
	// ByCapacity is set if a KindRank searches the highest rate at which each server keeps Spec.Limits[0]. Each record is then
	// one step of its arm's search: it has a rate of its own, its Pair is its round, and no round is discarded. The result of
	// each search is in Arm.Capacity. Without ByCapacity, Spec.Limits are to be judged at the load of the case.
	ByCapacity bool `json:"by_capacity,omitempty"`
	// Set is given if a KindRank ranks the settings of one server. It has each FACTOR=LEVEL,LEVEL of --set, without secrets, and each
	// arm is one combination of levels.
	Set []string `json:"set,omitempty"`
	// ArmFactors names the workload parameters in which the arms differ on purpose, such as "batch".
	ArmFactors []string `json:"arm_factors"`
	// Canary is a deliberate slowdown of head that tests the gate: 0.2 for 20 %, or 0 for none.
	Canary float64 `json:"canary"`
	Bench  string  `json:"bench"` // BenchOwn or BenchHead; "" means BenchOwn

	// The gate: the rules that decide whether head is worse.
	Gate string       `json:"gate"` // name of the gate file
	Spec verdict.Spec `json:"spec"` // its rules

	// Within asks for more pairs until the main ratio of each case, or each ratio to the best server, is known that closely.
	Within Goal `json:"within,omitempty"`

	// How the trials are run.
	Seed uint64 `json:"seed"` // decides which arm runs first in each pair of trials
	Plan *Plan  `json:"plan"` // settings needed to resume; nil in sessions from older versions

	// Superseded lists the run ids of trials that no longer count, because the process was killed in
	// the middle of their pair and the whole pair was run again. In a ranking it also lists a first trial that
	// latencydemo has refused to begin.
	Superseded []string `json:"superseded"`

	// Unequal describes how the arms' delivery guarantees differ, for example if only one arm writes
	// messages to disk. It is "" if the guarantees are equal.
	Unequal string `json:"unequal,omitempty"`

	// Behind says that base has commits which head lacks, or is "".
	Behind string `json:"behind,omitempty"`
	// Uncommitted counts the files in which the working tree differed from head, if that was named and was the checked-out commit.
	Uncommitted int `json:"uncommitted,omitempty"`

	// Fitted says what was taken out of the cost cases, because the arms cannot run it.
	Fitted []string `json:"fitted,omitempty"`

	// RefusedScouts are those that were left out before the first trial.
	RefusedScouts []verdict.Scout `json:"refused_scouts,omitempty"`

	// Ablated names the case that was measured again without each of its ingredients. See AblationFile.
	Ablated string `json:"ablated,omitempty"`

	// BenchInBase is set if base was built with the measuring code of head.
	BenchInBase bool `json:"bench_in_base,omitempty"`
	// Unjudged says what part of the change the trials cannot see. If there is one, the gate does not pass.
	Unjudged string `json:"unjudged,omitempty"`

	// RepeatArgs are the arguments of matrix ab that say what is measured and how it is judged, with their secrets masked.
	RepeatArgs []string `json:"repeat_args,omitempty"`

	// ResumeCommand continues the session. An undecided verdict gives it.
	ResumeCommand string `json:"-"`
}

// Values of Experiment.Kind.
const (
	KindAB = "ab" // compares different arms
	KindAA = "aa" // compares an arm with itself, to measure the machine's noise

	KindSweep = "sweep" // follows a range of commits, and judges the last against the first
	KindRank  = "rank"  // ranks two or more servers in one case; each arm is a server, in the order of the arguments
)

// Values of Experiment.Bench. The program latencydemo generates the load and measures the result,
// and Bench selects which build of it to use.
const (
	BenchOwn  = "own"  // each arm is measured by its own latencydemo
	BenchHead = "head" // head's latencydemo measures all arms
)

// Plan holds the scheduling parameters that are needed to resume a session.
type Plan struct {
	Pairs      int    `json:"pairs"`                    // most pairs per workload, not counting the discarded warm-up pair
	FirstPair  int    `json:"first_pair,omitempty"`     // 1 if there is no warm-up pair
	AllPairs   bool   `json:"all_pairs,omitempty"`      // all Pairs are run, whatever they show
	CooldownNs int64  `json:"cooldown_ns"`              // pause between trials
	CoolAlone  bool   `json:"cooldown_alone,omitempty"` // no pause before trials that take turns
	FitsTimers bool   `json:"fits_timers,omitempty"`    // a ranking may lengthen its trials after the warm-up
	SentinelNs int64  `json:"sentinel_ns"`              // time between two readings of the machine's speed; 0 = none
	Why        string `json:"why"`                      // purpose of the gate, from its file
}

// Arm is one side of the comparison. Its paths are relative to the session directory.
//
// What an arm measures takes one of three forms:
//
//   - Its own latencydemo. Build describes Binary, and the optional fields are empty.
//   - With BenchHead, its own broker. Build describes Broker.
//   - A server from another repository. Build describes the server that Serve starts.
type Arm struct {
	Name   string          `json:"name"`
	From   string          `json:"from"` // origin of the build: the user's argument and what it resolved to
	Set    []string        `json:"set"`  // settings of this arm only: factor=level or env.NAME=value
	Build  runrecord.Build `json:"build"`
	Binary string          `json:"binary"` // path of the latencydemo
	Grid   *grid.Grid      `json:"grid"`   // the workloads, with this arm's settings applied

	// Optional fields.
	Title      string           `json:"title,omitempty"`       // what the user calls base or head
	Broker     string           `json:"broker,omitempty"`      // path of the standalone broker binary
	BenchBuild *runrecord.Build `json:"bench_build,omitempty"` // describes Binary if Build does not
	Without    []string         `json:"without,omitempty"`     // settings omitted because Broker lacks them
	Serve      string           `json:"serve,omitempty"`       // command that starts the server
	Identity   string           `json:"identity,omitempty"`    // tells commands apart in which Serve masks words; see secret.Identity
	ServeDir   string           `json:"serve_dir,omitempty"`   // working directory of the server, if it was built from a commit

	Target *deployment.Target `json:"target,omitempty"` // the server that the user has named, without secrets

	// The fields of a ranking.

	// Dropped says why the server left the ranking, in which it then comes last. Its records end there. If it left before the
	// first trial, because it is down or refuses the case, it has no records, and Grid is nil.
	Dropped string `json:"dropped,omitempty"`
	// PlacedAfter is the last round of a level whose rank needed no more, while the others went on. It is 0 for any other arm.
	PlacedAfter int `json:"placed_after,omitempty"`
	// OneProcess is set if all trials measure one process of the server: it runs already, or it starts so slowly that it
	// stays up for the session. The records of the latter share their ServerID, and n still counts trials.
	OneProcess bool `json:"one_process,omitempty"`
	// Capacity is what the search has found so far, with Experiment.ByCapacity. It is nil before the first trial.
	Capacity *store.Capacity `json:"capacity,omitempty"`
}

// runsAt returns the address of the running server that the arm measures, or "" if its trials start their own.
func (a *Arm) runsAt() string {
	if a.Target == nil {
		return ""
	}
	return a.Target.Broker
}

// GetsTrials reports whether the arm of a ranking still takes part in the rounds.
func (a *Arm) GetsTrials() bool { return a.Dropped == "" && a.PlacedAfter == 0 }

// MaskedSet returns a.Set with the secrets masked.
func (a *Arm) MaskedSet() []string {
	masked := slices.Clone(a.Set)
	for i, setting := range a.Set {
		masked[i] = secret.Variable(setting)
	}
	return masked
}

// Write sets Schema, and writes the experiment to ab.json in the session's directory. The file holds no secrets.
func (x *Experiment) Write(dir string) error {
	x.Schema = Schema
	stored := *x
	stored.Arms = slices.Clone(x.Arms)
	for i := range stored.Arms {
		a := &stored.Arms[i]
		serve := secret.Command(a.Serve, optional.OrZero(a.Target).Dir(), filepath.Join(dir, a.ServeDir))
		if secret.HidesSetting(serve) && !secret.HidesSetting(a.Serve) {
			a.Identity = secret.Identity(a.Serve)
		}
		a.Set, a.Serve = a.MaskedSet(), serve
		if a.Target != nil {
			a.Target = new(a.Target.WithoutSecrets())
		}
	}
	text, err := json.MarshalIndent(&stored, "", "  ")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, store.ExperimentFile), append(text, '\n'), 0o644)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", store.ExperimentFile, err)
	}
	return nil
}

// ReadExperiment reads ab.json from a session's directory. It fails if the session did not compare arms.
func ReadExperiment(dir string) (*Experiment, error) {
	name := filepath.Join(dir, store.ExperimentFile)
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is not a session of matrix ab: it has no %s", dir, store.ExperimentFile)
	}
	if err != nil {
		return nil, err
	}
	x := Experiment{Spec: verdict.Spec{OfOlderRelease: true}} // unless the file says otherwise
	if err = cmp.Or(runrecord.CheckSchema(text, Schema), json.Unmarshal(text, &x)); err == nil {
		err = x.check()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	x.Spec.SealCommands()
	x.Ablated, x.RepeatArgs = secret.Key(x.Ablated), secret.Args(x.RepeatArgs)
	x.ResumeCommand = phrase.Shell("matrix", cmp.Or(x.Kind, KindAB), "--resume", dir)
	return &x, nil
}

// ArmNames returns the names of the arms, in their order.
func (x *Experiment) ArmNames() []string {
	names := make([]string, len(x.Arms))
	for i := range x.Arms {
		names[i] = x.Arms[i].Name
	}
	return names
}

// SameCode reports whether base and head are known to run identical code with identical settings,
// so that measuring can be skipped. It is always false for experiments that test the gate itself, and for a
// gate with limits, which the same code may break, and for those that ask for figures.
func (x *Experiment) SameCode() bool {
	testsGate := x.Kind != KindAB || x.Canary > 0
	wantsFigures := x.Within > 0 || x.runsAllPairs() || x.Settles != nil
	if testsGate || wantsFigures || len(x.Spec.Limits) > 0 || len(x.Arms) != 2 || len(x.ArmFactors) > 0 {
		return false
	}
	base, head := &x.Arms[0], &x.Arms[1]
	if len(base.Set) > 0 || len(head.Set) > 0 || !reflect.DeepEqual(base.Target, head.Target) || base.Serve != "" {
		return false
	}
	baseCode, headCode := base.Build.CodeSHA256, head.Build.CodeSHA256
	return baseCode != nil && headCode != nil && *baseCode == *headCode
}

func (x *Experiment) runsAllPairs() bool { return x.Plan != nil && x.Plan.AllPairs }

// Judge decides from the records of an A/B benchmark whether the new version is worse than the old,
// by the rules in spec. Every pair counts.
func Judge(x *Experiment, spec verdict.Spec, records []*runrecord.Record) Result {
	if len(records) == 0 && len(spec.Limits) == 0 && x.SameCode() {
		return x.withNotes(verdict.SameCode(spec))
	}
	return x.judge(spec, records, verdict.Gate, verdict.GateArms)
}

// Decide is Judge for a session that can go on. If more pairs could change the verdict, wanted names the cases that should
// get the next ones, and rest what they are likely to need.
func Decide(x *Experiment, spec verdict.Spec, records []*runrecord.Record) (result Result, wanted []string, rest *verdict.Rest) {
	result = x.judge(spec, records, verdict.Next, verdict.NextArms)
	if v, ok := BaseAndHead(result); ok {
		return result, v.Wanted, v.Rest
	}
	many := result.(ManyArms)
	return result, many.Wanted, many.Rest
}

// BaseAndHead returns the verdict of a result that judges head against base, which that of a sweep does too.
func BaseAndHead(r Result) (TwoArms, bool) {
	if w, ok := r.(Sweep); ok {
		return w.TwoArms, true
	}
	t, ok := r.(TwoArms)
	return t, ok
}

// judge compares head with base by the function two, or each of three or more arms with every other by many.
func (x *Experiment) judge(
	spec verdict.Spec, records []*runrecord.Record,
	two func(verdict.Spec, []pairing.PairedCase) verdict.Verdict,
	many func(verdict.Spec, []string, []pairing.ArmCase) verdict.ArmsVerdict,
) Result {
	records = x.Counted(records)
	spec.ServerCPU = x.Spec.ServerCPU
	spec.Watch = spec.Watch && x.Spec.Watch             // or no suspicion has had its pairs
	spec.Cost, spec.Scouts = x.Spec.Cost, x.Spec.Scouts // which another gate file cannot know
	if len(spec.Scouts) > 0 {
		spec.Scouting = x.Spec.Scouting
	}
	if x.Range != nil {
		return x.judgeSweep(spec, records, two)
	}
	if names := x.ArmNames(); len(names) > 2 {
		cases, err := pairing.Rounds(records, names, x.ArmFactors...)
		var v verdict.ArmsVerdict
		if err == nil {
			v = many(spec, names, cases)
		} else {
			v = verdict.BrokenArms(spec, names, verdict.Unusable(err))
		}
		v.Unequal, v.Reasons = x.Unequal, x.afterUnreached(x.afterMutedSettings(v.Reasons), records)
		if x.Spec.OfOlderRelease {
			v.Reasons = append(v.Reasons, verdict.Reason{}.Saying(byTodaysRules))
		}
		return ManyArms{ArmsVerdict: &v, ResumeCommand: x.ResumeCommand, RepeatCommand: x.repeatCommand(v.Reasons, v.Faults)}
	}
	cases, err := pairing.Pairs(records, x.ArmFactors...)
	if err != nil {
		return x.withNotes(verdict.Broken(spec, err))
	}
	v := two(spec, cases)
	if x.runsAllPairs() && v.Pairs >= x.Plan.Pairs { // --resume would add none
		v.Rest = nil
	}
	x.noteUnmeasured(&v, cases)
	t := x.withAmounts(x.withNotes(v), spec, cases)
	t.Reasons = x.afterUnreached(t.Reasons, records)
	t.Proposed = x.proposeWaivers(spec, t, records)
	if len(cases) == 1 && !spec.IsLongCase(cases[0].Name) {
		t.Main = x.mainMetric(&cases[0], t.Metrics)
	}
	return t
}

// proposeWaivers returns none unless a change has failed. They date from the last trial, so that a session always gives the same.
func (x *Experiment) proposeWaivers(spec verdict.Spec, t TwoArms, records []*runrecord.Record) []verdict.Waiver {
	judgesChange := x.Kind == KindAB && x.Canary == 0 && !t.SystemsDiffer && x.Behind == ""
	if t.Outcome != verdict.Fail || !judgesChange || len(records) == 0 {
		return nil
	}
	resolved, err := spec.Resolve()
	if err != nil {
		return nil
	}
	last := slices.MaxFunc(records, func(a, b *runrecord.Record) int { return a.StartedAt.Compare(b.StartedAt) })
	if last.StartedAt.IsZero() { // they would have expired
		return nil
	}
	return resolved.WaiversFor(slices.Concat(t.Metrics, t.SideEffects), last.StartedAt)
}

// Counted returns a copy of records without the superseded trials.
func (x *Experiment) Counted(records []*runrecord.Record) []*runrecord.Record {
	superseded := func(r *runrecord.Record) bool { return slices.Contains(x.Superseded, r.RunID) }
	return slices.DeleteFunc(slices.Clone(records), superseded)
}

// byTodaysRules is said of a session whose release had other rules.
const byTodaysRules = "an older release measured this session; today's rules judge it, so its stored verdict may differ"

// withNotes returns v as a Result, annotated with any caveats about how base and head were measured.
func (x *Experiment) withNotes(v verdict.Verdict) TwoArms {
	v.Unequal, v.Scouts = x.Unequal, append(v.Scouts, x.RefusedScouts...)
	note := func(text string) { v.Notes = append(v.Notes, verdict.Reason{}.Saying("%s", text)) }
	if x.Spec.OfOlderRelease {
		note(byTodaysRules)
	}
	for _, text := range x.Fitted {
		note(text)
	}
	if x.Uncommitted > 0 {
		v.Seen = slices.Insert(v.Seen, 0, verdict.Reason{}.Saying(
			"head is a commit, without the uncommitted changes in %s: name no head to judge the working tree", phrase.Count(x.Uncommitted, "file")))
	}
	if x.Behind != "" {
		v.Seen = slices.Insert(v.Seen, 0, verdict.Reason{}.Saying("%s", x.Behind))
	}
	if x.Bench == BenchHead {
		note("the latencydemo of head measured the broker of each arm; clients were not compared")
	}
	if x.BenchInBase {
		v.Notes = append(v.Notes, verdict.Reason{Code: verdict.CodeMethod}.Saying("base was built with the benchmark harness of head"))
	}
	if x.Unjudged != "" && v.Outcome == verdict.Pass {
		v.Outcome, v.Reasons = verdict.Inconclusive, slices.Insert(v.Reasons, 0, verdict.Reason{}.Saying("%s", x.Unjudged))
	}
	v.Reasons = x.afterMutedSettings(v.Reasons)
	if len(x.Arms) == 2 && x.Arms[0].runsAt() != x.Arms[1].runsAt() {
		note("a running server is one process: the verdict is about these deployments, not their software")
	}
	for _, a := range x.Arms {
		for _, key := range a.Without {
			note(fmt.Sprintf("the broker of %s lacks the setting %s and ran without it", a.Name, key))
		}
	}
	return TwoArms{
		Verdict: &v, Sides: x.Sides(), SystemsDiffer: x.systems().Named(),
		ResumeCommand: x.ResumeCommand, RepeatCommand: x.repeatCommand(v.Reasons, v.Faults),
	}
}

// ReadRecords reads the records of the trials of s. Skipped input is reported through logf.
func ReadRecords(s *store.Session, logf func(format string, args ...any)) ([]*runrecord.Record, error) {
	return store.NewSessionReader(logf).Lean(s)
}

// Percentiles returns those that the limits of the sessions name.
func Percentiles(sessions ...*store.Session) (all []runrecord.Metric) {
	for _, s := range sessions {
		for _, m := range s.Percentiles {
			all = runrecord.WithPercentile(all, m)
		}
		if x, err := ReadExperiment(s.Dir); err == nil { // only a comparison has one
			for _, l := range x.Spec.Limits {
				all = runrecord.WithPercentile(all, l.Metric)
			}
		}
	}
	return all
}
