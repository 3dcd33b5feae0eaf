package explain

import (
	"slices"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
)

// FellBehind reports whether a trial is invalid because the system did not keep up with the load. Its latencies mean nothing,
// but its costs and its profiles show why.
func FellBehind(r *runrecord.Record) bool {
	return !r.Valid && r.MainFinding().Cause() == finding.CauseBehind
}

// Overload says why head cannot keep a rate that base keeps. There is no valid result of head, and so no change to divide.
type Overload struct {
	cause        Part    // the largest time per message that is new in head
	PerMessageNs float64 // the inverse of the rate that head has reached
}

// findOverload returns the cause of head's invalid trials if most of them fell behind, or nil.
func (c *Case) findOverload() *Overload {
	t := c.Trials
	behind := slices.DeleteFunc(slices.Clone(t.HeadInvalid), func(r *runrecord.Record) bool { return !FellBehind(r) })
	if c.Invalid == nil || c.Invalid.Head <= c.Invalid.Base || 2*len(behind) <= len(t.HeadInvalid) {
		return nil
	}
	sides := *c
	sides.Trials = &Trials{Case: t.Case, Base: slices.Concat(t.Base, t.baseAlone), Head: behind}
	d := &divider{
		Case: &sides, effect: &Effect{Metric: runrecord.DeliveredMsgsPerSec}, sign: 1, slower: behind, faster: sides.Trials.Base,
		totalNs: positive(1e9 / medianOf(behind, messageRate)), delayed: 1,
	}
	if d.totalNs == 0 {
		return nil
	}
	sides.Parts = allot(d.totalNs, d.estimates())
	if cause := sides.Cause(); cause != nil {
		return &Overload{*cause, d.totalNs}
	}
	return nil
}
