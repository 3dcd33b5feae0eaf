package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/gate"
	"felix/internal/runrecord"
	"felix/internal/secret"
	"felix/internal/session/builds"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// measureStep performs one step of matrix bisect: it classifies a commit as good or bad, and saves the
// result. A commit that does not build or cannot be judged is saved as unknown.
//
// The commit is measured against the good commit in pairs of one trial each, on the one benchmark case, or
// cell, that regressed. It is judged at fixed pair counts, called looks.
func (b *bisection) measureStep(commit string) error {
	step, err := b.classify(commit)
	if b.stop.Soft.Err() != nil { // interrupted: do not save an incomplete step
		return nil
	}
	if _, unmeasurable := errors.AsType[unmeasurableError](err); unmeasurable {
		step.Why = err.Error()
	} else if err != nil {
		return err
	}
	step.Why = secret.Hide(step.Why)
	b.Steps = append(b.Steps, step)
	b.say(step.String())
	return b.saveState()
}

// classify measures pairs until the commit's side is certain or the last look has passed. The step names the
// commit even if there is an error.
func (b *bisection) classify(commit string) (bisectStep, error) {
	step := bisectStep{Commit: commit}
	looks, _ := verdict.StepLooks(b.suspectCount)
	x, err := b.planCellComparison(stepDirName(commit), b.goodBuild(), commit, looks)
	if err != nil {
		return step, err
	}
	x.stopAfter = func(pair int) bool { return b.judgeStep(&step, x, pair) }
	if err := x.openAndMeasure(); err != nil {
		return step, err
	}
	if step.Side == verdict.SideUnknown && step.Why == "" {
		step.Why = fmt.Sprintf("not certain after %d pairs: %s", x.pairs, step.Seen)
	}
	return step, nil
}

// judgeStep updates step from the pairs measured so far, and reports whether measuring can stop.
func (b *bisection) judgeStep(step *bisectStep, x *experiment, pair int) (stop bool) {
	cells, err := verdict.Pairs(x.records())
	if err != nil {
		step.Why = err.Error()
		return true
	}
	looks, significance := verdict.StepLooks(b.suspectCount)
	if slices.Contains(looks, pair) {
		step.Side, step.Seen = b.Regression.SideOf(cells, significance)
	}
	// Give up early if too many trials are unusable. A regression without a metric is exempt: invalid or
	// slow trials are then the very symptom being searched for.
	if b.Regression.Metric != "" {
		if v, decided := verdict.DecideEarly(x.spec, cells); decided && v.Outcome == verdict.CannotJudge {
			step.Why = v.Reasons[0]
			return true
		}
	}
	return step.Side != verdict.SideUnknown
}

// stepDirName returns the name of the session directory in which a commit is measured: its abbreviated id.
func stepDirName(commit string) string {
	const abbreviatedLength = 12
	return commit[:abbreviatedLength]
}

// goodBuild returns the baseline for the steps. Where possible this is the binary that findRegression has
// already built from the good commit. Otherwise it is the commit itself.
func (b *bisection) goodBuild() string {
	needsBrokerBinary := b.opts.bench == gate.BenchHead
	needsOtherClients := strings.Contains(b.Regression.Cell, "system=") // the cell measures another broker
	if needsBrokerBinary || needsOtherClients {
		return b.Good
	}
	return filepath.Join(b.dir, stepDirName(b.Bad), verdict.Base, builds.BenchFile)
}

// planComparison plans a comparison of two builds in the subdirectory dirName. If a session already exists
// there, it is resumed.
func (b *bisection) planComparison(dirName, base, head string) (*experiment, error) {
	o := *b.opts
	o.base = base
	o.head = head
	o.seed = newSeed()
	o.sessionDir = filepath.Join(b.dir, dirName)
	o.resume = "" // --resume refers to the bisection, not to this session
	if _, err := os.Stat(filepath.Join(o.sessionDir, runrecord.ExperimentFile)); err == nil {
		o.resume = o.sessionDir
	}
	return prepareAB(b.console, &o)
}

// planCellComparison is like planComparison, but only for the cell that regressed. The last of the looks is
// the maximum number of pairs.
func (b *bisection) planCellComparison(dirName, base, head string, looks []int) (*experiment, error) {
	x, err := b.planComparison(dirName, base, head)
	if err != nil {
		return nil, err
	}
	x.spec.Looks = looks
	x.pairs = looks[len(looks)-1]
	for _, a := range x.arms {
		if err := a.keepOnlyCell(b.Regression.Cell, x.opts.bench); err != nil {
			return nil, err
		}
	}
	return x, nil
}

// keepOnlyCell reduces the arm's grid to the cell with the given key. bench is the value of --bench.
func (a *arm) keepOnlyCell(key, bench string) error {
	i := a.findCell(key)
	if i < 0 {
		// The key has awake=off if it was recorded with a build too old to keep processors awake.
		i = slices.IndexFunc(a.Grid.Cells, func(c workload.Cell) bool {
			c.Case.Awake = workload.AwakeOff
			return c.Key() == key
		})
	}
	if i < 0 {
		return fmt.Errorf("%s: its grid has no cell %s", a.Name, key)
	}
	reduced := *a.fullGrid
	reduced.Cells = reduced.Cells[i : i+1]
	reduced.Digest = workload.Digest(reduced.Cells)
	a.fullGrid = &reduced
	return a.setGrid(bench)
}

// openAndMeasure runs a planned comparison, and holds the session's locks while it does so.
func (x *experiment) openAndMeasure() error {
	release, err := x.openSession()
	if err != nil {
		return err
	}
	defer release()
	return x.measure()
}
