// Package control steers a running load. Its watches decide when a phase is over, and what a kind of run excuses meanwhile.
package control

import (
	"time"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/runplan"
)

// Watched holds what the hooks of the kinds of run have seen. A field is zero until the measurement of its kind begins.
type Watched struct {
	FellBehind bool // a ramp ended because the system could no longer follow it
	Backlog    *BacklogWatch
	Fill       Fill
	Fault      *FaultWatch
	Outages    *OutageWatch // nil unless the plan Reconnects, or its fault has passed
}

// kindExcuses has a row for each of workload.RunKinds. It is nil unless the kind disturbs the system on purpose.
var kindExcuses = map[*workload.RunKind]func(*runplan.Plan, *Watched, *Excuses){
	workload.RampRun:       excuseRamp,
	workload.BacklogRun:    excuseBacklog,
	workload.ConsumeRun:    excuseConsuming,
	workload.FaultRun:      excuseFault,
	workload.LatencyRun:    nil,
	workload.ThroughputRun: nil,
	workload.ConnectRun:    nil,
	workload.IdleRun:       nil,
	workload.ChurnRun:      nil,
	workload.AloneRun:      nil,
	workload.StepsRun:      nil,
	workload.ReplyRun:      nil,
}

// Excuses lists what a trial has brought about on purpose, so that the usual rules do not hold it against the system.
type Excuses struct {
	Refusals bool // refused and unconfirmed messages are a result
	InDoubt  bool // unconfirmed ones are
	Resends  bool // a subscriber that has come back may get messages again, and a group out of order
	Lag      bool // a missed rate and growing queues are only warnings
	Growth   bool // growing queues are not even that
	Missing  bool // missing messages are a result, which the kind lists itself, so they need no warning
	Losses   bool // the guarantee allows that they are lost
	Counters bool // the server may have reset its counters, and have dropped messages without counting them

	Standstill bool          // for now, nothing needs to move
	NoServer   bool          // for now, there is no server to ask
	SlowAnswer time.Duration // how long the server may need until it can be read
	SlowDrain  time.Duration // how much longer than usual the last deliveries may take
}

// Excuses returns what a trial of p excuses, by what has happened so far.
func (w *Watched) Excuses(p *runplan.Plan) Excuses {
	e := Excuses{Refusals: p.Case.Overload, Lag: p.Case.Overload}
	for _, kind := range workload.KindsOf(&p.Case) {
		if excuse := kindExcuses[kind]; excuse != nil {
			excuse(p, w, &e)
		}
	}
	excuseOutages(p, w, &e)
	return e
}
