package main

import (
	"slices"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// decide checks whether an A/B comparison can stop, and if so stores the verdict in x.result. The comparison measures its arms
// (usually the builds base and head) in pairs of one trial each. pair is the number of the pair just completed.
//
// The full statistical test runs only at fixed pair counts, called looks, for example after 12, 20 and 30 pairs. Between looks,
// decide stops only if more pairs cannot help, for example because too many trials were invalid.
func (x *experiment) decide(pair int) {
	look := slices.Index(x.spec.Looks, pair) // -1 between looks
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

// decideArms is like decide for three or more arms. Each arm is compared with every other arm.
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

// records returns the input of the verdict: the records of all trials, followed by the machine speed checks (sentinels).
func (x *experiment) records() []*runrecord.Record {
	var out []*runrecord.Record
	for _, d := range x.Done {
		out = append(out, d.Record)
	}
	return append(out, x.Sentinels...)
}

// checkMetrics returns an error if a cell (benchmark case) does not produce a metric that the verdict requires. It is called
// after the first pair, so that no time is wasted on pairs that could never be judged.
func (x *experiment) checkMetrics() error {
	const hint = "send more messages in a trial (a percentile needs 10 samples beyond it), " +
		"or change metrics or allow_missing in the gate's file"
	cells := x.arms[0].Grid.Cells
	for i := range cells {
		c := &cells[i]
		for _, m := range verdict.GatedMetrics(x.spec.Metrics, &runrecord.Case{Key: c.Key(), Case: c.Case}) {
			required := !slices.Contains(x.spec.AllowMissing, string(m))
			if required && x.lacksMetric(i, m) {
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
