package main

import (
	"slices"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// decide sets result if the pairs measured so far are enough for a verdict. A pair is one trial of each arm, usually of base
// and head. pair is the number of the last one.
//
// The gate, which makes the verdict, has a file that lists after how many pairs it judges. These moments are called looks.
// Between two looks, decide ends the experiment only if more pairs cannot help, for example because too many trials were
// invalid.
func (x *experiment) decide(pair int) {
	look := slices.Index(x.spec.Looks, pair) // -1: between looks
	if x.manyArms() {
		x.decideArms(look)
		return
	}
	cells, err := verdict.Pairs(x.records(), x.armFactors()...)
	if err != nil {
		x.result = x.description.WithNotes(verdict.Broken(x.spec, err))
		return
	}
	if look >= 0 {
		if v := verdict.Judge(x.spec, cells, look); v.Outcome != verdict.Continue {
			x.result = x.description.WithNotes(v)
		}
	} else if v, decided := verdict.Early(x.spec, cells); decided {
		x.result = x.description.WithNotes(v)
	}
}

// decideArms is decide for three or more arms. Every two of them are compared.
func (x *experiment) decideArms(look int) {
	names := x.description.ArmNames()
	cells, err := verdict.Rounds(x.records(), names, x.armFactors()...)
	if err != nil {
		x.result = x.description.ArmsWithNotes(verdict.BrokenArms(x.spec, names, err.Error()))
		return
	}
	if look >= 0 {
		if v := verdict.JudgeArms(x.spec, names, cells, look); v.Outcome != verdict.Continue {
			x.result = x.description.ArmsWithNotes(v)
		}
	} else if v, decided := verdict.EarlyArms(x.spec, names, cells); decided {
		x.result = x.description.ArmsWithNotes(v)
	}
}

// records returns what the verdict is based on: the trials, and the speed checks of the machine beside them (Sentinels).
func (x *experiment) records() []*runrecord.Record {
	var out []*runrecord.Record
	for _, d := range x.Done {
		out = append(out, d.Record)
	}
	return append(out, x.Sentinels...)
}

// checkMetrics returns an error if the gate needs a metric that no valid trial of a cell has. It is called after the first
// pair, because all further pairs would be a waste of time.
func (x *experiment) checkMetrics() error {
	const hint = "send more messages in a trial (a percentile needs 10 samples beyond it), " +
		"or change metrics or allow_missing in the gate's file"
	cells := x.arms[0].Grid.Cells // the benchmark cases
	for i := range cells {
		c := &cells[i]
		for _, m := range verdict.GatedMetrics(x.spec.Metrics, &runrecord.Case{Key: c.Key(), Case: c.Case}) {
			if !slices.Contains(x.spec.AllowMissing, string(m)) && x.lacksMetric(i, m) {
				return cli.Usagef(hint, "%s: no valid trial has a value of %s", c.Name, m)
			}
		}
	}
	return nil
}

// lacksMetric reports whether the cell has valid trials, but none with a value of the metric.
func (x *experiment) lacksMetric(cell int, m runrecord.Metric) bool {
	anyValid := false
	for _, d := range x.Done {
		if d.Cell != cell || !d.Record.Valid {
			continue
		}
		if m.Value(d.Record) > 0 {
			return false
		}
		anyValid = true
	}
	return anyValid
}
