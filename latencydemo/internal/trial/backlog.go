package trial

import (
	"slices"
	"time"

	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/usage"
)

// backlogHook pauses the subscribers, and ends the measurement once they have caught up.
func backlogHook(l *load) hook {
	watch := control.NewBacklogWatch(l.plan)
	return hook{
		follow: func(p *polled) bool { return followBacklog(l, watch, p.pub, p.subs) },
		share:  func(p *polled) float64 { return watch.Share(p.reached.Elapsed) },
		stop: func() {
			if watch.Phase == role.Filling {
				endFill(l)
			}
		},
		seen: func() control.Watched { return control.Watched{Backlog: watch} },
	}
}

// followBacklog gives the clients' progress to the watch of the backlog, and tells them if a new phase begins. It reports
// whether the measurement is over.
func followBacklog(l *load, watch *control.BacklogWatch, pub role.Progress, subs []role.SubscriberProgress) (over bool) {
	received := func(s role.SubscriberProgress) int64 { return s.Bytes }
	sample := control.BacklogSample{
		At:  time.Duration(l.now() - l.log.MeasureStart),
		Lag: pub.TakenBytes - sumOfSlowest(subs, l.plan.Case.Fanout, received),
	}
	hasGap := func(s role.SubscriberProgress) bool { return s.Passed > s.Measured }
	if l.plan.Case.System.Traits().Sessions && !l.plan.SkippedWillArrive() && slices.ContainsFunc(subs, hasGap) {
		ahead := max(0, pub.Taken-finishedByAll(subs, l.plan.Case.Fanout)) // in messages, since the sizes of skipped ones are unknown
		sample.Skipped = max(0, sample.Lag-ahead*int64(l.plan.Case.MessageBytes()))
	}
	for _, s := range subs {
		sample.Delivered += s.Bytes
	}
	before := watch.Phase
	watch.Update(sample)
	if phase := watch.Phase; phase != before {
		l.sides.subs.Enter(phase)
		l.sides.pubs.Enter(phase)
	}
	return watch.Over
}

// consumeHook pauses the subscribers before the first publish, and lets them read after the last. The drain then measures.
func consumeHook(l *load) hook {
	// In this time the subscribers withdraw their requests. After the fill, it keeps the server's work on that out of the
	// sample in which the reading begins.
	rest := 2*usage.SampleEvery + 4*l.plan.Case.Link.RTT
	l.sides.subs.Enter(role.Filling)
	time.Sleep(rest)
	fill := control.Fill{From: l.now()}
	return hook{
		stop: func() {
			fill.To = l.now()
			if !l.log.WasCutShort() {
				time.Sleep(rest)
			}
			endFill(l)
		},
		seen: func() control.Watched { return control.Watched{Fill: fill} },
	}
}

// endFill lets the subscribers read on, unless the user has interrupted the fill, and waits for its removal.
func endFill(l *load) {
	if l.log.Interrupted {
		l.log.OutOfTime = true // so there is no drain, and what is stored is not lost
	} else {
		l.sides.subs.Enter(role.Draining)
	}
}
