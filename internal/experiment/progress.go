package experiment

import (
	"time"

	"felix/internal/judge/contrast"
	"felix/internal/record/runrecord"
	"felix/internal/session"
)

// Event says why Progress is reported.
type Event int

const (
	Running Event = iota // the trials of Step have started
	Ended                // the trials of Ran have ended
	Judged               // the policy has seen them
	Over                 // once, after the last trial
)

// Progress is the state of an experiment.
type Progress struct {
	Event Event
	Step  Step
	Takes time.Duration // the estimate for Step
	Ran   []session.Done
	Loads []Load

	Used, Left time.Duration // Left is 0 if it is unknown
	AtMost     bool          // Left is the rest of the budget, because the policy cannot tell or needs more
}

// Load is what the pairs of one case show so far, in the figure that matters most for the outcome.
type Load struct {
	Name    string
	Metric  runrecord.Metric
	Change  contrast.Change
	Pairs   int
	Decided bool // it needs no more pairs
	Sampled bool // it is only looked at, and gets more pairs if it looks worse
}

func (x *Experiment) report(p Policy, now Progress) {
	if x.Watch == nil {
		return
	}
	now.Used = x.Used()
	if now.Event != Over {
		now.Left = p.Rest(x)
	}
	if now.AtMost = x.Budget > 0 && (now.Left == 0 || !x.HasTimeFor(now.Left)); now.AtMost {
		now.Left = max(0, x.Budget-now.Used)
	}
	x.Watch(now)
}
