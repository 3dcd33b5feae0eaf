package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// warmUpPair is the number of the first pair. It only warms up the machine, and is never judged.
const warmUpPair = 0

// measureAndJudge runs an A/B comparison from start to finish. It prints whether the new build, head, is
// worse than the old build, base, and returns the exit code.
//
// The builds are measured in pairs: one trial of each build on the same benchmark case, or cell. Measuring
// continues until the pass/fail rules, called the gate, reach a verdict. The embedded session runs and
// records the trials, and asks checkBudget and pairEnded whether to go on.
func (x *experiment) measureAndJudge() (code int, err error) {
	release, err := x.openSession()
	if err != nil {
		return 0, err
	}
	defer release()
	if err := writeSessionFile(x.opts.sessionFile, x.Dir); err != nil {
		return 0, err
	}
	fmt.Fprintf(x.stderr, "session    %s\n", x.Dir)
	if err := x.measure(); err != nil {
		return 0, err
	}
	if x.interrupted() {
		x.say(x.ResumeHint())
	}
	if x.opts.aa {
		return x.reportAA()
	}
	return x.reportVerdict(x.result)
}

// measure runs pairs until there is a verdict, the maximum number of pairs is reached, the time budget runs
// out or the user interrupts. On success x.result is set, except in matrix aa.
func (x *experiment) measure() error {
	var runErr error
	skipTrials := x.usesGate() && x.description.SameCode() // identical code cannot regress
	if !skipTrials {
		runErr = x.Run(x.design)
	}
	x.live.Show("") // clear the status line
	if x.interrupted() {
		x.Notes = append(x.Notes, "interrupted")
	}
	endErr := x.End()
	if err := x.WithDiskHint(errors.Join(runErr, endErr)); err != nil {
		return err
	}
	if x.result == nil && !x.opts.aa {
		x.result = x.finalVerdict()
	}
	return nil
}

// finalVerdict judges a session that ended before the gate reached a verdict. It never returns nil.
func (x *experiment) finalVerdict() gate.Result {
	result := gate.Judge(x.description, x.spec, x.records())
	twoArms, ok := result.(gate.TwoArms)
	if ok && twoArms.TooEarly && x.budgetSpent {
		// Nothing is wrong with the records. The budget just ran out before the gate could judge.
		twoArms.Outcome = verdict.Inconclusive
		return twoArms
	}
	return result
}

// checkBudget is called before each pair. It reports whether --budget leaves time for one more pair of every
// cell. If not, it records why the session ends.
func (x *experiment) checkBudget(pair int) (more bool) {
	if x.opts.budget == 0 || pair == warmUpPair { // a budget of 0 means no limit
		return true
	}
	cost := x.pairTime()
	used := time.Since(x.began)
	if used+cost <= x.opts.budget {
		return true
	}
	x.sayAndNote(fmt.Sprintf(
		"budget %v: stopping, because %s are used and one more pair of every cell takes about %s",
		x.opts.budget, about(used), about(cost)))
	x.budgetSpent = true
	return false
}

// pairEnded is called when every cell has completed the given pair. It reports whether more pairs are needed.
// If the gate reaches a verdict, pairEnded stores it in x.result.
func (x *experiment) pairEnded(pair int) (more bool) {
	switch {
	case pair == warmUpPair:
		x.FailOn(x.checkMetrics()) // ends the session if there is an error
		return true
	case x.opts.aa: // matrix aa judges only after all pairs have run
		return true
	case !x.usesGate():
		return !x.stopAfter(pair)
	}
	x.result = gate.Decide(x.description, x.spec, x.records(), pair)
	if x.result != nil {
		return false
	}
	if look := slices.Index(x.spec.Looks, pair); look >= 0 {
		x.sayf("look %d of %d, %d pairs: not decided yet", look+1, len(x.spec.Looks), pair)
	}
	return true
}

// reportVerdict stores the verdict, prints it and returns its exit code.
func (x *experiment) reportVerdict(v gate.Result) (int, error) {
	if err := writeJSON(x.Dir, "verdict.json", v); err != nil {
		return 0, err
	}
	if err := v.WriteText(x.stdout); err != nil {
		return 0, err
	}
	if x.opts.markdown != "" {
		if err := appendMarkdown(x.opts.markdown, v.WriteMarkdown); err != nil {
			return 0, err
		}
	}
	x.printVerdictRemarks()
	if x.shouldExplain(v) {
		if err := x.explainVerdict(v); err != nil {
			x.sayf("no explanation: %v", err) // not fatal: the verdict is still valid
		}
	}
	x.sayf("to judge the records again: analysis gate %s", x.Dir)
	return v.ExitCode(), nil
}

// printVerdictRemarks points out circumstances in which the verdict may surprise the user.
func (x *experiment) printVerdictRemarks() {
	if commit := x.sameCommit(); commit != "" { // the user probably committed the change to the base branch
		fmt.Fprintf(x.stdout,
			"base       is the same commit as head, %.12s: for the one before, use --base HEAD~1\n", commit)
	}
	if x.opts.slowBy > 0 {
		fmt.Fprintf(x.stdout,
			"canary     head was slowed by %.3g %% on purpose: the gate should fail\n", 100*x.opts.slowBy)
	}
}

// sameCommit returns the commit id if measuring was skipped because base and head are the same commit, and
// "" otherwise.
func (x *experiment) sameCommit() string {
	if len(x.Done) > 0 || !x.description.SameCode() {
		return ""
	}
	base, head := &x.arms[0].Build, &x.head().Build
	if base.Commit == nil || head.Commit == nil {
		return ""
	}
	headHasChanges := optional.OrZero(head.Dirty)
	if headHasChanges || *base.Commit != *head.Commit {
		return ""
	}
	return *base.Commit
}

// interrupted reports whether the user has pressed Ctrl-C.
func (x *experiment) interrupted() bool { return x.Stop.Soft.Err() != nil }

// usesGate reports whether the gate decides when to stop. Commands such as matrix reproduce set
// x.stopAfter instead, and print their own progress.
func (x *experiment) usesGate() bool { return x.stopAfter == nil }

// records returns the input of the verdict: the trials, followed by the checks of the machine's speed.
func (x *experiment) records() []*runrecord.Record {
	var records []*runrecord.Record
	for _, trial := range x.Done {
		records = append(records, trial.Record)
	}
	return append(records, x.Sentinels...)
}

// checkMetrics returns an error if a benchmark case does not produce a metric that the verdict requires.
// It is called after the first pair, so that no time is wasted on pairs that could never be judged.
func (x *experiment) checkMetrics() error {
	const hint = "send more messages in a trial (a percentile needs 10 samples beyond it), " +
		"or change metrics or allow_missing in the gate's file"
	for i, cell := range x.arms[0].Grid.Cells {
		benchCase := &runrecord.Case{Key: cell.Key(), Case: cell.Case}
		for _, metric := range verdict.GatedMetrics(x.spec.Metrics, benchCase) {
			required := !slices.Contains(x.spec.AllowMissing, string(metric))
			if required && x.lacksMetric(i, metric) {
				return cli.Usagef(hint, "%s: no valid trial has a value of %s", cell.Name, metric)
			}
		}
	}
	return nil
}

// lacksMetric reports whether the cell has valid trials, but none with a value of the metric.
func (x *experiment) lacksMetric(cell int, metric runrecord.Metric) bool {
	anyValid := false
	for _, trial := range x.Done {
		if trial.Cell != cell || !trial.Record.Valid {
			continue
		}
		if metric.Value(trial.Record) > 0 { // a missing value is NaN
			return false
		}
		anyValid = true
	}
	return anyValid
}
