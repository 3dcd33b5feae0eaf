package trial

import (
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// hook is what a kind of run does during the measurement. Any of its functions may be nil.
type hook struct {
	// follow takes each poll, and reports whether the measurement is over.
	follow func(*polled) (over bool)
	// share estimates how much is done of a measurement that has no limits.
	share func(*polled) float64
	// stop is called when the publishers have stopped, for whatever reason.
	stop func()
}

// polled is the state of the measurement at one moment.
type polled struct {
	pub      role.Progress
	subs     []role.SubscriberProgress
	reached  runsize.RunProgress
	finished int64 // messages that all their subscribers are done with
}

// behaviour is what a kind of run adds to a trial. Any field may be nil.
type behaviour struct {
	hook      func(*trial) hook // called when the measurement begins
	companion *companion        // kinds may share one, which then acts once
	leg       func(*trial) leg  // for the final read of a kind whose messages go on from the subscribers
	// ended returns the messages that have reached their end, for a kind whose messages go on from the subscribers.
	ended func(t *trial, subs []role.SubscriberProgress) []role.SubscriberProgress
}

// kinds has a row for each of workload.RunKinds.
var kinds = map[*workload.RunKind]behaviour{
	workload.LatencyRun:    {}, // the publishers stop at their limits
	workload.ThroughputRun: {hook: throughputHook},
	workload.RampRun:       {hook: rampHook},
	workload.BacklogRun:    {hook: backlogHook},
	workload.ConsumeRun:    {hook: consumeHook},
	workload.FaultRun:      {hook: faultHook},
	workload.ConnectRun:    {hook: connectHook, companion: crowding},
	workload.IdleRun:       {companion: crowding},
	workload.ChurnRun:      {companion: crowding},
	workload.AloneRun:      {},
	workload.StepsRun:      {},
	workload.ReplyRun:      {ended: repliesBack, leg: replyLeg},
}

// hooks are those of all kinds of a case, the leading one first.
type hooks []hook

func startHooks(t *trial) (all hooks) {
	for _, kind := range workload.KindsOf(&t.Case) {
		var h hook
		if start := kinds[kind].hook; start != nil {
			h = start(t)
		}
		all = append(all, h)
	}
	return all
}

func (all hooks) follow(p *polled) (over bool) {
	for _, h := range all {
		if h.follow != nil && h.follow(p) {
			over = true
		}
	}
	return over
}

// share estimates the fraction of the measurement that is complete.
func (all hooks) share(limits runplan.PhaseLimits, p *polled) float64 {
	if own := all[0].share; own != nil && limits.OpenEnded() {
		return own(p)
	}
	return shareDone(limits, p.pub.Published, p.reached.Elapsed)
}

func (all hooks) stop() {
	for _, h := range all {
		if h.stop != nil {
			h.stop()
		}
	}
}

func (t *trial) excused() control.Excuses { return t.Excuses(t.Plan) }

// throughputHook ends a measurement without limits once it is large enough.
func throughputHook(t *trial) hook {
	sizing := t.sizingAhead()
	watch := control.LengthWatch{Sizing: sizing}
	return hook{
		follow: func(p *polled) bool {
			var delivered int64
			for _, s := range p.subs {
				delivered += s.Bytes
			}
			return t.EndsBySize() && watch.Over(p.reached, delivered)
		},
		share: func(p *polled) float64 { return throughputShareDone(sizing, p.reached) },
	}
}

// rampHook ends the measurement once the system has fallen behind.
func rampHook(t *trial) hook {
	watch := control.RampWatch{Case: &t.Case}
	return hook{
		follow: func(p *polled) bool {
			t.FellBehind = t.FellBehind || watch.FellBehind(p.reached.Elapsed, p.finished)
			return t.FellBehind
		},
		share: func(p *polled) float64 {
			const usualDoublings = 6 // the end can only be guessed
			return fraction(p.reached.Elapsed, usualDoublings*time.Duration(t.Case.Ramp))
		},
	}
}
