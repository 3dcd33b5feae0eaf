package engine

import (
	"errors"
	"math"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/small/phrase"
)

// This file has what the policies share in which the arms are builds or settings, and every one of them must run.

// Until returns the policy that gives every case up to x.Pairs pairs. stop reports whether to end after the given pair. The cases
// stay as they are given.
func (x *Engine) Until(stop func(pair int) bool) experiment.Policy {
	x.AsGiven = true
	return until{x, stop}
}

type until struct {
	x    *Engine
	stop func(pair int) bool
}

func (u until) Decide(e *experiment.Experiment) (experiment.Decision, error) {
	judgeable, err := u.x.checkPairs()
	if err != nil || judgeable && u.stop(u.x.latestPair()) {
		return experiment.Decision{}, err
	}
	return u.x.NextPairs(nil, u.x.Pairs), nil
}

func (u until) Rest(*experiment.Experiment) time.Duration { return u.x.timeUpTo(u.x.Pairs) }

// checkPairs looks at the pairs so far. They are judgeable once every case has trials, because a verdict knows only of those that
// have, and some count.
func (x *Engine) checkPairs() (judgeable bool, err error) {
	e := x.Experiment
	for _, trial := range e.Done() {
		if err := x.slowHead(trial); err != nil {
			return false, errors.Join(err, x.supersedePair(trial)) // so that --resume tries again
		}
	}
	if !e.Pairs.AllBegun(e.Done()) {
		return false, nil
	}
	return x.latestPair() > experiment.WarmUpPair, x.checkMetrics()
}

// supersedePair makes the pair of a trial no longer count.
func (x *Engine) supersedePair(of session.Done) error {
	pair := slices.DeleteFunc(slices.Clone(x.Experiment.Done()), func(d session.Done) bool { return d.Slot != of.Slot })
	return x.Supersede(phrase.Each(pair, func(d session.Done) string { return d.Record.RunID })...)
}

// latestPair returns the highest number of a complete pair.
func (x *Engine) latestPair() (latest int) {
	for caseIndex := range x.Arms[0].Grid.Cells {
		latest = max(latest, x.LatestPair(caseIndex))
	}
	return latest
}

// LatestPair returns the number of the last pair that a case has completed.
func (x *Engine) LatestPair(caseIndex int) int {
	return x.Experiment.Pairs.Latest(x.Experiment.Done(), caseIndex)
}

// NextPairs is experiment.Experiment.NextPairs for a comparison that may have a canary.
func (x *Engine) NextPairs(chosen []int, last int) experiment.Decision {
	d := x.Experiment.NextPairs(chosen, last)
	if len(d.Next) > 0 && x.Canary > 0 && x.Arms.Head().Flags[d.Next[0][0].Case] == nil { // its size comes from a trial that runs alone
		d.KeepApart()
	}
	return d
}

// timeUpTo estimates how long it takes until every case has had so many pairs, and every scout its fewest.
func (x *Engine) timeUpTo(pairs int) (left time.Duration) {
	for caseIndex, c := range x.Arms[0].Grid.Cells {
		last := pairs
		if x.Experiment.Pairs.OnlyScouts(caseIndex) {
			last = verdict.FewestScoutPairs(&c.Case)
		}
		left += x.Experiment.TimeUpTo(caseIndex, last)
	}
	return left
}

// Forecast says what --within is likely to take: once the pairs tell something of their noise, and again whenever they have doubled.
// more and left are what the open cases are expected to need together.
func (x *Engine) Forecast(pair, openCases, more int, unit string, left time.Duration) {
	each := float64(more) / float64(max(1, openCases))
	least, most, known := gate.Forecast(pair/x.BlockPairs(), pair, each)
	done := x.Experiment.Done()
	if ranNow := done[len(done)-1].Took > 0; !ranNow || !known || pair < 2*x.forecastAt {
		return
	}
	x.forecastAt = pair
	inAll := func(pairs float64) int { return int(math.Round(pairs)) * openCases }
	timeOf := func(pairs float64) time.Duration { return time.Duration(float64(left) * pairs / each) }
	x.Logf("by the noise so far, a result within %s takes %d to %s, or %s to %s",
		x.Within, inAll(least), phrase.Count(inAll(most), "more "+unit), phrase.About(timeOf(least)), phrase.About(timeOf(most)))
}

// checkMetrics returns an error if a benchmark case does not produce a metric that the verdict requires.
// It is called from the first pair on, so that no time is wasted on pairs that could never be judged.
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
	for _, trial := range x.Experiment.Done() {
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
