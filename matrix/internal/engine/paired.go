package engine

import (
	"fmt"
	"io"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/small/phrase"
)

// This file has what the policies share in which the arms are builds or settings, and every one of them must run.

// Guided returns the policy of a command that prints its own plan and progress. stop reports whether to end after the given pair.
func (x *Engine) Guided(stop func(pair int) bool) Policy {
	x.watch(func() time.Duration { return x.timeUpTo(x.Pairs) }, func(string) {}, func(pair int) bool { return !stop(pair) })
	p := x.Paired(func(io.Writer) {})
	p.AsGiven = true
	return p
}

// Paired returns a policy that runs x.Design until its callbacks end it.
func (x *Engine) Paired(writePlan func(io.Writer)) Policy {
	return Policy{
		WritePlan: writePlan,
		Reopen:    func() error { return x.reopenPairs(func() bool { return false }) },
		Design:    func() session.Design { return x.Design },
	}
}

// watch follows the pairs. left estimates the rest of the session, and say gets the line of each pair. goOn is called when a case
// has completed a pair that counts, and reports whether more are needed.
func (x *Engine) watch(left func() time.Duration, say func(string), goOn func(pair int) bool) {
	x.Session.Started = func(t session.Trial) {
		if t.Arm.Grid.Cells[t.Case].Long && t.Arm.Name == x.Design.Order(t.Case, t.Pair)[0] { // or a log would be silent for minutes
			say(x.pairHeading(t.Case, t.Pair) + "takes about " + phrase.About(x.Estimate().PairTime(t.Case)) +
				", and shows stalls, rss-growth and p50-growth in a minute")
		}
		x.ShowTrial(t, left())
	}
	x.Session.Ended = func(trial session.Done) { x.TrialEnded(trial, say) }
	x.Design.Before = x.checkBudget
	warm := false // every case has had its first pair
	x.Design.After = func(pair int) bool {
		if x.Design.CompleteRounds() == 0 { // a verdict knows only of the cases that have trials
			return true
		}
		if !warm {
			warm = true
			x.Session.FailOn(x.checkMetrics()) // ends the session if there is an error
		}
		return pair == WarmUpPair || goOn(pair)
	}
}

// timeUpTo estimates how long it takes until every case has had so many pairs.
func (x *Engine) timeUpTo(pairs int) (left time.Duration) {
	for caseIndex := range x.Arms[0].Grid.Cells {
		last := pairs
		if x.onlyScouts(caseIndex) {
			last = verdict.FewestScoutPairs(&x.Arms[0].Grid.Cells[caseIndex].Case)
		}
		left += time.Duration(max(0, last+1-x.Design.OpenPair(caseIndex))) * x.Estimate().PairTime(caseIndex)
	}
	return left
}

// reopenPairs loads the trials so far. If isDecided says that they suffice, the servers need not be there.
func (x *Engine) reopenPairs(isDecided func() bool) error {
	if err := x.Session.Resume(x.Description.Superseded); err != nil {
		return err
	}
	if err := x.Arms.Each(x.LoadPlans); err != nil {
		return err
	}
	if complete := x.Design.CompletePairs(x.Session.Done) == len(x.Arms.Head().Grid.Cells)*(x.Pairs+1-x.FirstPair); !complete && !isDecided() {
		if err := x.Session.CheckSameCommit(); err != nil {
			return err
		}
		if err := x.checkServers(x.Arms); err != nil {
			return err
		}
	}
	x.policy.WritePlan(x.Stderr)
	if err := x.SupersedeIncompletePairs(); err != nil {
		return err
	}
	// The slowdown that --canary applies to head is not saved. Recompute it from the first pair.
	for _, trial := range x.Session.Done {
		if err := x.slowHead(trial); err != nil {
			return err
		}
	}
	return nil
}

// SupersedeIncompletePairs makes interrupted pairs run again in full. The trials of a pair must run back to
// back. The old trials stay on disk, but no longer count.
func (x *Engine) SupersedeIncompletePairs() error {
	incomplete := x.Design.OfIncompletePairs(x.Session.Done)
	if len(incomplete) == 0 {
		return nil
	}
	for _, trial := range incomplete {
		x.Description.Superseded = append(x.Description.Superseded, trial.Record.RunID)
		caseName := trial.Arm.Grid.Cells[trial.Case].Name
		x.Logf("pair %d of %s was interrupted and is run again: trial %s of %s no longer counts",
			trial.Pair, caseName, trial.Record.RunID, trial.Arm.Name)
	}
	x.Session.Done = slices.DeleteFunc(x.Session.Done, func(trial session.Done) bool {
		return slices.Contains(x.Description.Superseded, trial.Record.RunID)
	})
	return x.Description.Write(x.Dir())
}

// HasTimeFor reports whether one more unit fits into the budget, which is 0 for none. If not, it records why the session ends.
func (x *Engine) HasTimeFor(unit string, cost, budget time.Duration) bool {
	if x.fitsBudget(cost, budget) {
		return true
	}
	x.sayAndNote(fmt.Sprintf("budget %v: stopping, because %s are used and one more %s takes about %s",
		budget, phrase.About(time.Since(x.Began)), unit, phrase.About(cost)))
	return false
}

func (x *Engine) fitsBudget(cost, budget time.Duration) bool {
	return budget == 0 || time.Since(x.Began)+cost <= budget
}

// checkBudget is called before each pair, and reports whether --budget leaves time for it.
func (x *Engine) checkBudget(caseIndex, _ int) (more bool) {
	unit := "pair"
	if x.onlyScouts(caseIndex) {
		return x.HasTimeFor(unit, x.Estimate().PairTime(caseIndex), x.Budget)
	}
	if x.BlockPairs() > 1 {
		unit = "server process"
	}
	return x.HasTimeFor(unit, x.Estimate().PairTime(caseIndex)*time.Duration(x.BlockPairs()), x.Budget)
}

// checkMetrics returns an error if a benchmark case does not produce a metric that the verdict requires.
// It is called after the first pair, so that no time is wasted on pairs that could never be judged.
func (x *Engine) checkMetrics() error {
	const hint = "send more messages in a trial (a percentile needs 10 samples beyond it), " +
		"or change metrics or allow_missing in the gate's file"
	for i, planned := range x.Arms[0].Grid.Cells {
		if planned.Scout { // it does without what it lacks
			continue
		}
		benchCase := new(runrecord.CaseOfPlan(&planned))
		for _, metric := range x.Spec.Gated(benchCase) {
			if x.lacksMetric(i, metric, metric.Unobtainable) {
				return cli.Usagef(hint, "%s: no valid trial has a value of %s", planned.Name, metric)
			}
		}
		for _, l := range x.Spec.Limits {
			if l.AppliesTo(benchCase) && x.lacksMetric(i, l.Metric, func(*runrecord.Record) bool { return false }) {
				return cli.Usagef("remove the limit, or name "+string(l.Metric)+" in allow_missing",
					"%s: no valid trial has a value for the limit %s", planned.Name, l.Text)
			}
		}
	}
	return nil
}

// lacksMetric reports whether the case has valid trials, but none with a value of the metric. A metric that the gate
// allows to be missing is not lacking, nor is one that a trial is excused from: the verdict leaves it out.
func (x *Engine) lacksMetric(caseIndex int, metric runrecord.Metric, excused func(*runrecord.Record) bool) bool {
	if slices.Contains(x.Spec.AllowMissing, string(metric)) {
		return false
	}
	anyValid := false
	for _, trial := range x.Session.Done {
		if trial.Case != caseIndex || !trial.Record.Valid {
			continue
		}
		if metric.Value(trial.Record) > 0 || excused(trial.Record) { // a missing value is NaN
			return false
		}
		anyValid = true
	}
	return anyValid
}
