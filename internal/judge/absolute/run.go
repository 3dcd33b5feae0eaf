package absolute

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/evidence"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Run holds trials that are compared with no base: those of latencydemo, or of matrix run.
type Run struct {
	// Trials must all be valid.
	Trials []*runrecord.Record
	// Spare trials give no figures: they were tried again, or only warmed the machine up. Their faults still count.
	Spare []*runrecord.Record
	// Incomplete says that trials are missing.
	Incomplete bool

	Limits Limits
	Names  map[string]string // of the cases, by key, if there are several
}

// RunVerdict is the judgement of a Run.
type RunVerdict struct {
	Faults string // names them, and is "" if there are none
	Trials evidence.Trials
	Limits []HeldLimit

	weight  evidence.Weight
	figures evidence.Outcome
}

// HeldLimit is the result of one limit in one case.
type HeldLimit struct {
	Name   string
	Answer evidence.Outcome
	Shown  string // what shows it
	Moot   bool   // the case offers too little for the limit
}

// String says whether the limit holds, and what shows that.
func (l HeldLimit) String() string {
	outcome := "is not judged"
	switch {
	case l.Moot:
		outcome = "does not apply"
	case l.Answer == evidence.Pass:
		outcome = "holds"
	case l.Answer == evidence.Fail:
		outcome = "is broken"
	}
	return fmt.Sprintf("%s %s: %s", l.Name, outcome, l.Shown)
}

// Judge weighs all trials, and holds those of each case to the limits. No limit is judged unless the whole run is valid, or
// outages have spoilt only a part of it.
func (r Run) Judge() *RunVerdict {
	all := slices.Concat(r.Trials, r.Spare)
	trials := evidence.OfAll(all)
	v := &RunVerdict{weight: evidence.Alone(trials).Weight(), figures: evidence.Pass, Trials: trials}
	v.Faults = faultsText(where(all, (*runrecord.Record).HasFault), len(all))
	if r.Incomplete || len(r.Trials) == 0 || len(where(r.Trials, pairing.IsValid)) < len(r.Trials) {
		v.figures = evidence.CannotJudge
	}
	valid := evidence.Decide(v.weight, v.figures) == evidence.Pass
	rest, hasRest := r.withoutOutages()
	for i := range r.Limits {
		if l := &r.Limits[i]; valid {
			v.Limits = append(v.Limits, r.holdCases(l)...)
		} else if hasRest {
			v.Limits = append(v.Limits, r.holdAroundOutages(l, rest)...)
		} else {
			v.Limits = append(v.Limits, HeldLimit{Name: l.Text, Shown: "the run is not valid"})
		}
	}
	for _, l := range v.Limits {
		if l.Answer != evidence.Pass && v.figures != evidence.Fail {
			v.figures = l.Answer
		}
	}
	return v
}

// withoutOutages returns what outages have left of r, if they are why it is not valid.
func (r Run) withoutOutages() (_ Run, ok bool) {
	spoilsFigures := func(f finding.Finding) bool {
		return f.Invalidates && !f.IsFault() || f.Cause() == finding.CauseBehind
	}
	r.Trials = slices.Clone(r.Trials)
	for i, t := range r.Trials {
		if t.Outages != nil && t.HasFault() && !slices.ContainsFunc(t.AllFindings(), spoilsFigures) {
			r.Trials[i], ok = t.WithoutOutages(), true
		} else if !pairing.IsValid(t) {
			return r, false
		}
	}
	return r, ok
}

// holdAroundOutages holds the limit to the rest of r, unless its metric is known only for the whole.
func (r Run) holdAroundOutages(l *Limit, rest Run) []HeldLimit {
	note := "; with the outages"
	switch {
	case l.Metric.Info().Kind == runrecord.GrowthMetric: // which allows for restarts itself
		note = ""
	case l.Metric.LeavesOutOutages():
		r, note = rest, "; without the outages"
	}
	held := r.holdCases(l)
	for i := range held {
		held[i].Shown += note
	}
	return held
}

func where(records []*runrecord.Record, matches func(*runrecord.Record) bool) []*runrecord.Record {
	return slices.DeleteFunc(slices.Clone(records), func(r *runrecord.Record) bool { return !matches(r) })
}

// faultsText returns "crash in 2 of 7 trials; first: ...", or "" without a faulty trial.
func faultsText(faulty []*runrecord.Record, of int) string {
	if len(faulty) == 0 {
		return ""
	}
	_, reason := faulty[0].Why()
	return fmt.Sprintf("%s in %d of %s; first: %s", evidence.OfAll(faulty).Causes(), len(faulty), phrase.Count(of, "trial"), reason)
}

// holdCases judges the limit in each case that it fits.
func (r Run) holdCases(l *Limit) (held []HeldLimit) {
	var keys []string
	for _, t := range r.Trials {
		if l.misfit(&t.Case) == nil || l.RuledOut(&t.Case) != "" {
			keys = append(keys, t.Case.Key)
		}
	}
	if !slices.ContainsFunc(r.Trials, func(t *runrecord.Record) bool { return l.misfit(&t.Case) == nil }) {
		return []HeldLimit{{Name: l.Text, Shown: "it fits no case that was measured"}}
	}
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		trials := where(r.Trials, func(t *runrecord.Record) bool { return t.Case.Key == key })
		h := HeldLimit{Name: l.Text}
		if name := r.Names[key]; name != "" {
			h.Name = name + ": " + l.Text
		}
		h.Answer, h.Shown = l.Hold(trials)
		if why := l.RuledOut(&trials[0].Case); why != "" {
			h.Answer, h.Shown, h.Moot = evidence.Pass, why, true
		} else if allowed := evidence.OfAll(trials).Allowed(); allowed != "" {
			h.Shown += "; " + allowed
		}
		held = append(held, h)
	}
	return held
}

// Hold holds the median of the valid trials of one case to the limit.
func (l *Limit) Hold(trials []*runrecord.Record) (answer evidence.Outcome, shown string) {
	if l.Metric.Info().Kind == runrecord.GrowthMetric {
		return l.holdGrowth(trials)
	}
	var values []float64
	var samples int64
	for _, r := range trials {
		values, samples = append(values, l.Metric.Value(r)), samples+r.Completed()
	}
	switch {
	case slices.ContainsFunc(trials, l.LeavesOut):
		return evidence.Fail, "not every message arrived"
	case slices.ContainsFunc(trials, l.Metric.NeverRecovered):
		return evidence.Fail, "it had not recovered when the load ended"
	case slices.ContainsFunc(values, math.IsNaN):
		return evidence.CannotJudge, fmt.Sprintf("a run of %s has not measured the %s",
			trials[0].Case.Counted(samples/int64(len(trials))), l.Metric.Info().PlainName)
	}
	median := stat.Median(values)
	unit := phrase.UnitOf(l.Metric.Unit(), median)
	shown = fmt.Sprintf("%s %s, n=%s", unit.Number(median), unit.Name, trials[0].Case.Counted(samples))
	if l.Metric == runrecord.RecoveryTime || l.Metric == runrecord.WorstRecovery {
		shown = fmt.Sprintf("%s %s, n=%d bursts", unit.Number(median), unit.Name, trials[0].Steps.Recovery.Bursts)
	}
	if len(values) > 1 {
		shown = fmt.Sprintf("median %s %s of n=%d trials, from %s to %s", unit.Number(median), unit.Name, len(values),
			unit.Number(slices.Min(values)), unit.Number(slices.Max(values)))
	}
	if l.Metric.Speed(median) < l.Metric.Speed(l.Bound) {
		if share := l.excuse(trials); share != nil {
			return evidence.CannotJudge, shown + "; " + share.String()
		}
		return evidence.Fail, shown
	}
	return evidence.Pass, shown
}

// ExitCode returns the exit code of the command.
func (v *RunVerdict) ExitCode() int {
	return evidence.ExitCode(evidence.Measuring, v.weight, v.figures)
}

// OfAttempts sorts the attempts of a grid into a Run. One that failed is spare if its trial was measured all the
// same, and so is one that was interrupted.
func OfAttempts(attempts []*runrecord.Record) (run Run) {
	type slot struct {
		key   string
		trial int
	}
	slotOf := func(r *runrecord.Record) slot { return slot{r.Case.Key, optional.OrZero(r.Trial)} }
	measured := map[slot]bool{}
	for _, r := range attempts {
		if r.Error == nil && !r.Interrupted {
			measured[slotOf(r)] = true
		}
	}
	for _, r := range attempts {
		if r.Interrupted || r.Error != nil && measured[slotOf(r)] {
			run.Spare = append(run.Spare, r)
		} else {
			run.Trials = append(run.Trials, r)
		}
	}
	return run
}
