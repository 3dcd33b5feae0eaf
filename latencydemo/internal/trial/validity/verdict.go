package validity

import (
	"cmp"

	"felix/internal/plan/runsize"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
)

// Verdict is what the rules say about a record: its findings, and the figures that only a rule can tell.
type Verdict struct {
	Findings     finding.Findings
	Error        *string       // what has ended the trial early; nil if nothing has
	SizeGrade    runsize.Grade // "" if no rule of size applies
	Capacity     *float64      // of a ramp, in messages/s; nil if it has found none
	Bottleneck   *runrecord.Bottleneck
	LeadLimited  bool   // the lead of the publishers has set the rate
	ServerOutput string // the end of what the server has printed, if the trial has a fault
}

// Onto returns a copy of r that has the verdict, in the fields that the recorder leaves empty.
func (v Verdict) Onto(r *runrecord.Record) *runrecord.Record {
	judged := *r
	judged.SizeGrade, judged.Rates.CapacityMsgsPerSec = string(cmp.Or(v.SizeGrade, runsize.GradeNone)), v.Capacity
	judged.Error, judged.Bottleneck, judged.ServerOutput = v.Error, v.Bottleneck, v.ServerOutput
	if r.Rates.Lead != nil {
		judged.Rates.Lead = new(*r.Rates.Lead)
		judged.Rates.Lead.Limited = v.LeadLimited
	}
	judged.SetFindings(v.Findings)
	return &judged
}
