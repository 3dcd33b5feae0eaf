package bisect

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// measureStep performs one step of matrix bisect: it classifies a commit as good or bad, and saves the
// result. A commit that does not build or cannot be judged is saved as unknown.
//
// The commit is measured against the good commit in pairs, on the one case that regressed. It is judged after
// each.
func (b *bisection) measureStep(commit string) error {
	step, err := b.classify(commit)
	if b.Stops.Soft.Err() != nil { // interrupted: do not save an incomplete step
		return nil
	}
	if _, unmeasurable := errors.AsType[engine.UnmeasurableError](err); unmeasurable {
		step.Why = err.Error()
	} else if err != nil {
		return err
	}
	step.Why = secret.Hide(step.Why)
	b.Steps = append(b.Steps, step)
	b.Log(step.line(b.repo()))
	return b.saveState()
}

// classify measures pairs until the commit's side is certain or the step has had its pairs. The step names the
// commit even if there is an error.
func (b *bisection) classify(commit string) (bisectStep, error) {
	step := bisectStep{Commit: commit}
	x, err := b.planCaseComparison(stepDirName(commit), b.Good, commit, verdict.StepPairs)
	if err != nil {
		return step, err
	}
	if err := x.OpenAndMeasure(x.Until(func(int) bool { return b.judgeStep(&step, x) })); err != nil {
		return step, err
	}
	if step.Side == verdict.SideUnknown && step.Why == "" {
		step.Why = fmt.Sprintf("undecided after %d pairs: %s", x.Pairs, step.Seen)
	}
	return step, nil
}

// judgeStep updates step from the pairs measured so far, and reports whether measuring can stop.
func (b *bisection) judgeStep(step *bisectStep, x *engine.Engine) (stop bool) {
	cases, err := pairing.Pairs(x.Records())
	if err != nil {
		step.Why = err.Error()
		return true
	}
	step.Side, step.Seen = b.Regression.SideOf(cases, verdict.StepLevel(b.suspectCount))
	// Give up early if too many trials are unusable. A regression without a metric is exempt: faulty or
	// slow trials are then the very symptom being searched for.
	if b.Regression.Metric != "" && step.Side == verdict.SideUnknown {
		if v := verdict.Next(x.Spec, cases); v.Outcome == verdict.CannotJudge || v.Faults.BlameHead() {
			step.Why = v.Reasons[0].String()
			return true
		}
	}
	return step.Side != verdict.SideUnknown
}

// stepDirName returns the name of the session directory in which a commit is measured: its abbreviated id.
func stepDirName(commit string) string {
	return phrase.ShortHash(commit)
}

// planComparison plans a comparison of two builds in the subdirectory dirName. If a session already exists
// there, it is resumed.
func (b *bisection) planComparison(dirName, base, head string) (*engine.Draft, error) {
	o := *b.opts
	o.Repo = b.Repo
	o.NoLimits = true
	if b.Repo == "" && b.Regression != nil && casekey.ParseKey(b.Regression.Case).Level("topology") == workload.TopologyExternal.String() {
		o.Bench = gate.BenchHead // the first comparison could measure only the brokers
	}
	o.Base = base
	o.Head = head
	o.Seed = cmd.NewSeed()
	o.SessionDir = filepath.Join(b.dir, dirName)
	o.Resume = "" // --resume refers to the bisection, not to this session
	if _, err := os.Stat(filepath.Join(o.SessionDir, store.ExperimentFile)); err == nil {
		o.Resume = o.SessionDir
	}
	return o.Configure(b.Console)
}

// planCaseComparison is like planComparison, but only for the case that regressed.
func (b *bisection) planCaseComparison(dirName, base, head string, maxPairs int) (*engine.Engine, error) {
	d, err := b.planComparison(dirName, base, head)
	if err != nil {
		return nil, err
	}
	err = d.KeepOnlyCase(b.Regression.Case, maxPairs)
	return b.opts.NewEngine(b.Console, d), err
}
