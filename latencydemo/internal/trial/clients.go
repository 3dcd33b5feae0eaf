package trial

import (
	"cmp"
	"context"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// clients follows the publishers and the subscribers by polling them, and ends the trial if one has failed.
//
// The progress of the subscribers is ordered by stream, with Case.Fanout of them per stream, so subscriber i reads stream i/Fanout.
type clients struct {
	plan  *runplan.Plan
	log   *journal
	sides *sides
	crowd *crowd // may be nil

	latest   role.Progress // of the subscribers, at the latest call of deliveries
	failedAt time.Time     // when the error of a client has ended the trial
}

func (c *clients) has(p workload.Property) bool { return workload.Has(&c.plan.Case, p) }

// now reads the clock that all processes share.
func (c *clients) now() int64 { return c.sides.proc.Clock.Now() }

// arrivals returns the progress of the subscribers. Without any, the publishes that have succeeded stand in for one.
func (c *clients) arrivals() []role.SubscriberProgress {
	if c.has(workload.NoDeliveries) {
		return []role.SubscriberProgress{c.sides.pubs.Progress().Completed}
	}
	return c.deliveries()
}

// deliveries returns the progress of the subscribers. If they answer, it counts the replies that are back in place of the requests.
func (c *clients) deliveries() []role.SubscriberProgress {
	c.latest = c.sides.subs.Progress()
	c.log.LoginRefused = cmp.Or(c.log.LoginRefused, c.latest.LoginRefused, c.crowd.progress().LoginRefused)
	if !c.has(workload.PublishingSubscribers) {
		return c.latest.Subs
	}
	back := make([]role.SubscriberProgress, len(c.latest.Subs))
	copy(back, c.sides.pubs.Progress().Replies)
	for i, s := range c.latest.Subs {
		back[i].Heads, back[i].Dropped, back[i].Err = s.Heads, s.Dropped, cmp.Or(s.Err, back[i].Err)
	}
	return back
}

// flow returns the state of the clients, of which the subscribers have just been polled.
func (c *clients) flow(pub role.Progress, subs []role.SubscriberProgress) control.Flow {
	f := control.Flow{Pubs: pub.Cuts, Subs: c.latest.Cuts, ReportedAt: [2]int64{pub.At, c.latest.At}, Beats: c.latest.Beats, Subscribers: subs}
	if c.has(workload.NoDeliveries) { // nobody polls the side of the subscribers
		f.Beats, f.ReportedAt[1] = pub.Beats, pub.At
	} else if len(pub.Replies) > 0 {
		f.Beats = pub.Beats
	}
	return f
}

// abortIfServerEndedSubscriber ends the warm-up of a third-party system if a subscription has ended, for example
// because a permission is missing. It reports whether it did.
func (c *clients) abortIfServerEndedSubscriber(subs []role.SubscriberProgress) bool {
	if !c.plan.Traits.RefusesLate || !c.invalidateIfSubscriberEnded(subs) {
		return false
	}
	c.log.cutOff()
	return true
}

// invalidateIfSubscriberEnded reports whether a subscription ended prematurely, or clients may not log in any more. Either
// invalidates the trial.
func (c *clients) invalidateIfSubscriberEnded(subs []role.SubscriberProgress) bool {
	if c.log.LoginRefused != "" {
		f := finding.CodeNotRecovered.Reason("not-recovered: the run ended because a login was refused twice: %s", c.log.LoginRefused)
		f.Hint = "check whether the credentials have changed or expired; further attempts could lock the account"
		c.log.Add(f)
		c.log.GaveUp = "the login was refused"
		return true
	}
	for i, s := range subs {
		if s.Err != "" {
			who := phrase.Either(c.plan.Case.Members() > 1, "a subscription of group", "subscriber")
			c.log.GaveUp = "a subscription had ended"
			code := cmp.Or(s.ErrCode, finding.CodeSubscriberEnded)
			c.endByClient(code.Reason("%s %d.%d ended: %s", who, i/c.plan.Case.Fanout, i%c.plan.Case.Fanout, s.Err))
			return true
		}
	}
	return false
}

// awaitSilence waits until deliveries stop, in a trial whose publishers are gone. Without the wait, the shutdown would discard
// messages that the broker still holds.
func (c *clients) awaitSilence() {
	if !c.sides.canDeliver() {
		return
	}
	const silence = role.EndGrace / 2 // the time without a delivery after which no more are expected
	lastCount := int64(-1)
	lastChange := time.Now()
	deadline := time.Now().Add(c.plan.Sizes.IdleTimeout)
	for time.Now().Before(deadline) && time.Since(lastChange) < silence {
		if count := arrived(c.deliveries()); count != lastCount {
			lastCount = count
			lastChange = time.Now()
		}
		role.Sleep(context.Background(), role.PollEvery)
	}
}

// endByClient adds f, which is about a client whose error ends the trial, with the time and with why the trial does not go on.
func (c *clients) endByClient(f finding.Finding) {
	if f.Code == finding.CodePublishFailed || f.Code == finding.CodeSubscriberEnded {
		if c.failedAt.IsZero() { // each poll repeats the finding, and only equal ones are merged
			c.failedAt = time.Now()
		}
		f.Text += " (at " + c.failedAt.Format(time.TimeOnly) + ")"
		if why := cmp.Or(c.plan.WhyNoReconnect(), phrase.Either(c.log.ReachedMeasuring(), "", "the warm-up was not over")); why != "" {
			f.Hint += "; the clients did not connect again, because " + why
		}
	}
	c.log.Add(f)
}

// judgePublishError aborts the trial if the publishers failed. It blames err only if no lost process
// explains the failure.
func (c *clients) judgePublishError(err error) {
	if code := finding.CodeOf(err); code == finding.CodeNoRoom || code == finding.CodeHarmed {
		c.log.stopForRoom(err)
		return
	}
	if err == nil || c.log.OutOfTime || c.sides.awaitLostProcess() {
		return
	}
	c.endByClient(cmp.Or(finding.CodeOf(err), finding.CodePublishFailed).Reason("publishing failed: %v", err))
	c.log.cutOff()
}
