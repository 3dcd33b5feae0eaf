package trial

import (
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// hook is what the leading kind of run does during the measurement. It owns its state. startHook fills in the functions that a kind
// leaves nil, apart from share and seen.
type hook struct {
	// follow takes each poll, and reports whether the measurement is over.
	follow func(*polled) (over bool)
	// share estimates how much is done of a measurement that has no limits.
	share func(*polled) float64
	// stop is called when the publishers have stopped, for whatever reason.
	stop func()
	// seen returns its result so far.
	seen func() control.Watched
}

// polled is the state of the measurement at one moment.
type polled struct {
	pub      role.Progress
	subs     []role.SubscriberProgress
	reached  runsize.RunProgress
	finished int64 // messages that all their subscribers are done with
}

// kindHooks has a row for each of workload.RunKinds. It is nil if the publishers stop at their limits, and for a kind that joins another.
var kindHooks = map[*workload.RunKind]func(*load) hook{
	workload.ThroughputRun: throughputHook,
	workload.RampRun:       rampHook,
	workload.BacklogRun:    backlogHook,
	workload.ConsumeRun:    consumeHook,
	workload.FaultRun:      faultHook,
	workload.ConnectRun:    connectHook,
	workload.LatencyRun:    latencyHook,
	workload.IdleRun:       nil,
	workload.ChurnRun:      nil,
	workload.AloneRun:      nil,
	workload.StepsRun:      nil,
	workload.ReplyRun:      nil,
}

// startHook is called when the measurement begins.
func startHook(l *load) (h hook) {
	if start := kindHooks[workload.KindOf(&l.plan.Case)]; start != nil {
		h = start(l)
	}
	if h.follow == nil {
		h.follow = func(*polled) bool { return false }
	}
	if h.stop == nil {
		h.stop = func() {}
	}
	return h
}

// done estimates the fraction of the measurement that is complete.
func (h hook) done(limits runplan.PhaseLimits, p *polled) float64 {
	if h.share != nil && limits.OpenEnded() {
		return h.share(p)
	}
	return shareDone(limits, p.pub.Published, p.reached.Elapsed)
}

// throughputHook ends a measurement without limits once it is large enough.
func throughputHook(l *load) hook {
	sizing := sizingAhead(l.plan, l.warmup)
	watch := control.LengthWatch{Sizing: sizing, Holds: l.profile.holds}
	return hook{
		follow: func(p *polled) bool {
			var delivered int64
			for _, s := range p.subs {
				delivered += s.Bytes
			}
			return l.plan.EndsBySize() && watch.Over(p.reached, delivered)
		},
		share: func(p *polled) float64 { return throughputShareDone(sizing, p.reached) },
	}
}

// rampHook ends the measurement once the system has fallen behind.
func rampHook(l *load) hook {
	watch, fellBehind := control.RampWatch{Case: &l.plan.Case}, false
	return hook{
		follow: func(p *polled) bool {
			fellBehind = fellBehind || watch.FellBehind(p.reached.Elapsed, p.finished)
			return fellBehind
		},
		share: func(p *polled) float64 {
			const usualDoublings = 6 // the end can only be guessed
			return fraction(p.reached.Elapsed, usualDoublings*time.Duration(l.plan.Case.Ramp))
		},
		seen: func() control.Watched { return control.Watched{FellBehind: fellBehind} },
	}
}

// connectHook ends the measurement once all clients have arrived, and --duration has passed.
func connectHook(l *load) hook {
	length, conns := workload.KindOf(&l.plan.Case).Length(&l.plan.Case, l.plan.Sizes.Duration), int64(l.plan.CrowdConns())
	elapsed := func() time.Duration { return time.Duration(l.now() - l.log.MeasureStart) }
	return hook{
		follow: func(*polled) bool { return elapsed() >= length && l.crowd.progress().Arrived >= conns },
		share:  func(*polled) float64 { return fraction(elapsed(), length) },
	}
}
