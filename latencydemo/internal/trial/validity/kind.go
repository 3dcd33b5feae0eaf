package validity

import (
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// turn is a place in the order of the rules at which a kind of run may have one of its own.
type turn int

const (
	ofRates    turn = iota // before the rules of the load
	ofMeasured             // after them
	always                 // even if nothing was measured
)

// kindRules has a row for each of workload.RunKinds. Kinds may share a rule, because a record keeps each finding once.
var kindRules = map[*workload.RunKind]map[turn]func(*judgement, *runrecord.Record){
	workload.LatencyRun:    nil,
	workload.ThroughputRun: nil, // a rate is judged by its size whichever kind leads
	workload.RampRun:       {ofRates: (*judgement).judgeRampSeries},
	workload.BacklogRun:    {ofMeasured: (*judgement).judgeBacklog},
	workload.ConsumeRun:    {ofMeasured: (*judgement).judgeConsuming},
	workload.FaultRun:      {ofMeasured: (*judgement).judgeFault},
	workload.ConnectRun:    {always: (*judgement).judgeCrowd},
	workload.IdleRun:       {always: (*judgement).judgeCrowd},
	workload.ChurnRun:      {always: (*judgement).judgeCrowd},
	workload.AloneRun:      nil,
	workload.StepsRun:      nil,
	workload.ReplyRun:      {always: (*judgement).judgeReplies},
}

// judgeKinds applies the rules that the kinds of the case have at this turn, that of the leading kind first.
func (j *judgement) judgeKinds(at turn, r *runrecord.Record) {
	for _, kind := range workload.KindsOf(&j.Case) {
		if rule := kindRules[kind][at]; rule != nil {
			rule(j, r)
		}
	}
}
