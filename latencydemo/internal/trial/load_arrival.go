package trial

import (
	"context"
	"fmt"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/sut"
)

// arrivalWait is a drain: the wait for the messages of a phase whose publishers have stopped.
type arrivalWait struct {
	*load
	clock     *phaseClock
	published []int64                             // by stream
	received  func(role.SubscriberProgress) int64 // of this phase
	extra     time.Duration                       // for which nothing needs to arrive, beyond the idle timeout
	// brokenOff takes each poll, and reports whether something else than the messages ends the wait.
	brokenOff func(subs []role.SubscriberProgress, missing int64) bool
}

// drainWarmup waits for the messages of the warm-up.
func (l *load) drainWarmup(ctx context.Context, clock *phaseClock) {
	wait := arrivalWait{
		load: l, clock: clock, published: l.warmup.PerStream(l.plan.Case.AllStreams()),
		received: func(s role.SubscriberProgress) int64 { return s.Warmup },
		brokenOff: func(subs []role.SubscriberProgress, _ int64) bool {
			return ctx.Err() != nil || l.sides.abortIfProcessLost() || l.log.EndSignal != "" || l.abortIfServerEndedSubscriber(subs)
		},
	}
	if wait.run(ctx) > 0 {
		l.log.Warn(finding.CodeStoppedWaiting, "warm-up: stopped waiting for missing messages after %v without a delivery", l.plan.Sizes.IdleTimeout)
	}
}

// drain waits for the measured messages.
func (l *load) drain(ctx context.Context) {
	loadEnd := l.now()
	l.awaitMeasured(ctx)
	l.stopForIntruder(l.latest.Intruded)
	l.log.DrainEnd = l.now()
	l.outages.end(loadEnd)
}

func (l *load) awaitMeasured(ctx context.Context) {
	if l.log.Aborted || l.log.OutOfTime || l.measured == nil { // some messages cannot arrive, or the published count is unknown
		l.awaitSilence()
		l.seen.LastSubs = l.deliveries()
		return
	}
	began := time.Now()
	wait := arrivalWait{
		load: l, clock: l.newClock(runplan.PhaseDrain, l.plan.Times().Drain), published: l.measured.PerStream(l.plan.Case.AllStreams()),
		received: func(s role.SubscriberProgress) int64 { return s.Measured },
		brokenOff: func(subs []role.SubscriberProgress, missing int64) bool {
			l.seen.LastSubs = subs
			l.outages.followDrain(subs, l.measured.Cuts, l.watched())
			return l.invalidateIfSubscriberEnded(subs) || missing > 0 && l.endDrainIfCutShort(ctx, began, missing)
		},
	}
	missing := wait.run(ctx)
	if path, ok := l.system.target.(sut.Path); ok && missing > 0 {
		missing = wait.goOnAlong(ctx, path, missing)
	}
	if missing > 0 {
		waited := max(l.plan.Sizes.IdleTimeout, l.seen.Ends.Waited)
		l.log.GaveUp = fmt.Sprintf("the bench stopped waiting after %v without a delivery (--idle-timeout)", waited)
		if !l.excused().Missing { // otherwise that is how losses are found
			l.log.Warn(finding.CodeStoppedWaiting, "drain: stopped waiting for %d missing deliveries after %v without any", missing, waited)
		}
	}
}

// run waits until the messages have arrived or were dropped, or until they take too long. If it ends because nothing has arrived
// for the idle timeout, it returns how many deliveries are missing.
func (w *arrivalWait) run(ctx context.Context) (overdue int64) {
	idle, began := role.NewIdleWatch(w.phaseTimeout()+w.extra), time.Now()
	w.clock.resume()
	atStart, _ := w.count(w.deliveries())
	nextAsk, nextOutlook := began, began.Add(2*w.plan.Sizes.IdleTimeout+w.plan.LongestPause()+w.extra)
	for atLastPoll := int64(-1); ; time.Sleep(role.PollEvery) {
		subs := w.deliveries()
		arrived, missing := w.count(subs)
		if w.brokenOff(subs, missing) {
			return 0
		}
		w.report(runplan.Progress{Phase: w.clock.phase})
		if missing == 0 {
			return 0
		}
		perSec := float64(arrived-atStart) / max(time.Since(began), role.PollEvery).Seconds()
		w.clock.done = fraction(arrived-atStart, arrived-atStart+missing)
		tooSlow := w.clock.expired(func() string { return fmt.Sprintf("%d deliveries, of which %.1f arrive a second", missing, perSec) })
		switch now, stillArriving := time.Now(), arrived != atLastPoll; {
		case tooSlow:
		case stillArriving && !now.Before(nextOutlook):
			whileReading := float64(arrived-atStart) / (now.Sub(began) - w.plan.LongestPause()).Seconds()
			tooSlow, nextOutlook = w.isHopeless(subs, missing, whileReading), now.Add(w.plan.Sizes.IdleTimeout)
		case !stillArriving && now.After(nextAsk): // some servers take seconds to answer
			if w.missingWereDropped(ctx, idle, subs, w.published) {
				return 0
			}
			nextAsk, subs = time.Now().Add(role.AskDropsEvery), w.deliveries()
		}
		if tooSlow {
			w.giveUp(missing, perSec)
			return 0
		}
		atLastPoll = arrived
		if arrived, missing = w.count(subs); idle.Stalled(arrived) {
			return missing
		}
	}
}

// count returns how many deliveries have arrived, and how many have not. subs is empty until the subscribers have reported.
func (w *arrivalWait) count(subs []role.SubscriberProgress) (arrived, missing int64) {
	for i := range w.plan.Case.Groups() {
		var received int64
		if i < len(subs) {
			received = w.received(subs[i])
		}
		arrived, missing = arrived+received, missing+max(0, w.published[i/w.plan.Case.Fanout]-received)
	}
	return arrived, missing
}

// isHopeless reports whether the rest would take too long at the rate so far. A server with unlimited queues can leave a subscriber
// hours behind.
func (w *arrivalWait) isHopeless(subs []role.SubscriberProgress, missing int64, perSec float64) bool {
	outlook := w.clock.Outlook + w.excused().SlowDrain
	inTime := perSec * outlook.Seconds()
	if !w.plan.Traits.UnlimitedQueues || float64(missing) <= inTime {
		return false
	}
	if w.plan.Lossless != runrecord.LosslessNo {
		return true
	}
	ctx, cancel := context.WithTimeout(context.Background(), w.plan.Sizes.IdleTimeout)
	defer cancel()
	counters, err := w.dropCounter().Counters(ctx)
	if err != nil || counters == nil {
		mayBeDropped := w.plan.Case.Policy == workload.PolicyProduction
		return !mayBeDropped || w.clock.used > outlook
	}
	for _, s := range subs {
		missing -= s.Dropped
	}
	if w.log.ReachedMeasuring() { // until then the counters may hold the drops of earlier runs
		missing -= w.droppedInPhase(counters)
	}
	return float64(missing) > inTime
}

func (w *arrivalWait) giveUp(missing int64, perSec float64) {
	w.log.OutOfTime, w.log.GaveUp = true, "the bench stopped waiting for its slow subscribers"
	w.log.Add(finding.CodeDrainTooSlow.Reason("the subscribers fell behind%s: they read %.1f messages/s (%.1f kB/s), and after %v the bench "+
		"stopped waiting for %d more", phrase.Either(w.log.ReachedMeasuring(), "", " in the warm-up"), perSec,
		perSec*float64(w.plan.Case.MessageBytes())/1e3, w.clock.used.Round(time.Second), missing).Counting(missing, 0))
}
