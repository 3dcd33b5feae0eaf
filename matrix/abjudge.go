package main

import (
	"slices"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// decide returns the verdict of an A/B comparison after the given pair, or nil if measuring should go on.
//
// The compared builds, usually base and head, are called arms. A pair is one trial of each arm. The full
// statistical test runs only at fixed pair counts, called looks: for example after 12, 20 and 30 pairs.
// Between looks there is a verdict only if more pairs cannot help, as when too many trials were invalid.
func (x *experiment) decide(pair int) gate.Result {
	if x.manyArms() {
		return x.decideManyArms(pair)
	}
	return x.decideTwoArms(pair)
}

// decideTwoArms compares head with base.
func (x *experiment) decideTwoArms(pair int) gate.Result {
	cells, err := verdict.Pairs(x.records(), x.armFactors()...)
	if err != nil {
		return x.description.WithNotes(verdict.Broken(x.spec, err))
	}
	look, isLook := x.lookAfter(pair)
	if !isLook {
		v, decided := verdict.DecideEarly(x.spec, cells)
		if !decided {
			return nil
		}
		return x.description.WithNotes(v)
	}
	v := verdict.Judge(x.spec, cells, look)
	if v.Outcome == verdict.Continue {
		return nil
	}
	return x.description.WithNotes(v)
}

// decideManyArms compares each of three or more arms with every other arm.
func (x *experiment) decideManyArms(pair int) gate.Result {
	names := x.description.ArmNames()
	cells, err := verdict.Rounds(x.records(), names, x.armFactors()...)
	if err != nil {
		return x.description.ArmsWithNotes(verdict.BrokenArms(x.spec, names, err.Error()))
	}
	look, isLook := x.lookAfter(pair)
	if !isLook {
		v, decided := verdict.EarlyArms(x.spec, names, cells)
		if !decided {
			return nil
		}
		return x.description.ArmsWithNotes(v)
	}
	v := verdict.JudgeArms(x.spec, names, cells, look)
	if v.Outcome == verdict.Continue {
		return nil
	}
	return x.description.ArmsWithNotes(v)
}

// lookAfter returns the index of the look that is due after the given pair, if there is one.
func (x *experiment) lookAfter(pair int) (look int, isLook bool) {
	look = slices.Index(x.spec.Looks, pair)
	return look, look >= 0
}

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
