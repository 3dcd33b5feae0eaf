package trial

import (
	"time"

	"felix/latencydemo/internal/trial/judge"
	"felix/latencydemo/internal/trial/role"
)

// backlogHook pauses the subscribers, and ends the measurement once they have caught up.
func backlogHook(t *trial) hook {
	t.Backlog = judge.NewBacklogWatch(t.Plan)
	return hook{
		follow: func(p *polled) bool { return followBacklog(t, p.pub, p.subs) },
		share:  func(p *polled) float64 { return t.Backlog.Share(p.reached.Elapsed) },
		stop:   func() { t.subs.Enter(role.Draining) }, // the run may end during the pause
	}
}

// followBacklog gives the clients' progress to the watch of the backlog, and tells them if a new phase begins. It reports
// whether the measurement is over.
func followBacklog(t *trial, pub role.Progress, subs []role.SubscriberProgress) (over bool) {
	received := func(s role.SubscriberProgress) int64 { return s.Bytes }
	sample := judge.BacklogSample{
		At:  time.Duration(t.proc.Clock.Now() - t.MeasureStart),
		Lag: pub.TakenBytes - sumOfSlowest(subs, t.Case.Fanout, received),
	}
	for _, s := range subs {
		sample.Delivered += s.Bytes
	}
	before := t.Backlog.Phase
	t.Backlog.Update(sample)
	if phase := t.Backlog.Phase; phase != before {
		t.subs.Enter(phase)
		t.pubs.Enter(phase)
	}
	return t.Backlog.Over
}
