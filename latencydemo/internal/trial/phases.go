package trial

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/role"
)

// A trial publishes in two phases: a warm-up and the measurement. Each phase is followed by a drain,
// in which the trial waits until the published messages have arrived. The steps run in this order:
//
//	warmupPhase, drainWarmup, startMeasuring, measurePhase, drain
//
// They follow the subscribers by polling a []SubscriberProgress. That slice is ordered by stream, with
// Case.Fanout subscribers per stream, so subscriber i reads stream i/Fanout.

// arrivals returns the progress of the subscribers. Without any, the publishes that have succeeded stand in for one.
func (t *trial) arrivals() []role.SubscriberProgress {
	if t.Case.Alone() {
		return []role.SubscriberProgress{t.pubs.Progress().Completed}
	}
	return t.deliveries()
}

// deliveries returns the progress of the subscribers, counted where the kinds of the case let a message end.
func (t *trial) deliveries() []role.SubscriberProgress {
	subs := t.subs.Progress().Subs
	for _, kind := range workload.KindsOf(&t.Case) {
		if ended := kinds[kind].ended; ended != nil {
			subs = ended(t, subs)
		}
	}
	return subs
}

// warmupPhase publishes until QUIC has settled on a packet size and a congestion window. It reports
// whether the trial can continue.
func (t *trial) warmupPhase(ctx context.Context) bool {
	t.awaitHiddenNodes(ctx)
	idle := t.watchPhase()
	rest := restPolls{slicer: t.slicer}
	var stalledSince time.Time
	endIfStalled := func() (end bool) {
		t.report(plan.Progress{Phase: plan.PhaseWarmup})
		subs := t.arrivals()
		if t.abortIfServerEndedSubscriber(subs) {
			return true
		}
		if !idle.Stalled(warmupArrived(subs) + rest.poll()) {
			stalledSince = time.Time{}
			return false
		}
		if stalledSince.IsZero() {
			stalledSince = time.Now()
		}
		// A publisher that is still blocked after a second idle timeout will never finish.
		if time.Since(stalledSince) > t.Sizes.IdleTimeout {
			t.Invalidate(finding.CodeStalled, "stalled: in the warm-up, nothing arrived for %v, and the publishers did not end",
				2*t.Sizes.IdleTimeout)
		}
		return true
	}
	t.warmupPublished = t.publishPhase(ctx, t.pubs.Warmup, endIfStalled)
	return !t.WasCutShort() && t.warmupPublished != nil
}

// awaitHiddenNodes gives a cluster behind one address time to tell all its nodes of the subscriptions, which a node confirms
// before that. Markers have proved it only for the nodes that they went through, which are all if the user has named them.
func (t *trial) awaitHiddenNodes(ctx context.Context) {
	const spreadTime = 500 * time.Millisecond
	if a := t.access; a.Nodes == nil && a.Prepared != nil && a.Prepared.Facts.Clustered && !t.Traits.Stores {
		role.Sleep(ctx, spreadTime)
	}
}

// abortIfServerEndedSubscriber ends the warm-up of a third-party system if a subscription has ended, for example
// because a permission is missing. It reports whether it did.
func (t *trial) abortIfServerEndedSubscriber(subs []role.SubscriberProgress) bool {
	if !t.Traits.RefusesLate || !t.invalidateIfSubscriberEnded(subs) {
		return false
	}
	t.Aborted = true
	t.ClientCutOff = true
	return true
}

// drainWarmup waits until every subscriber has received all its warm-up messages. It returns early if the missing messages were
// dropped, if nothing arrives for the idle timeout, or if the trial is cut short.
func (t *trial) drainWarmup(ctx context.Context) {
	published := t.warmupPublished.PerStream(t.Case.AllStreams())
	idle := t.watchPhase()
	arrivedAtPoll := int64(-1)
	for ctx.Err() == nil && !t.abortIfProcessLost() && t.EndSignal == "" && !t.Case.Alone() {
		subs := t.deliveries()
		if t.abortIfServerEndedSubscriber(subs) {
			return
		}
		stillArriving := warmupArrived(subs) != arrivedAtPoll
		arrivedAtPoll = warmupArrived(subs)
		if warmupComplete(subs, published, t.Case.Fanout) || !stillArriving && t.missingWereDropped(ctx, idle, subs, published) {
			return
		}
		subs = t.deliveries() // refresh, because asking the broker for drops may have been slow
		if idle.Stalled(warmupArrived(subs)) {
			t.Warn(finding.CodeStoppedWaiting, "warm-up: stopped waiting for missing messages after %v without a delivery",
				t.Sizes.IdleTimeout)
			return
		}
		role.Sleep(ctx, role.PollEvery)
	}
}

// startMeasuring tells every process that the measurement begins, using one common start time. It reports whether it succeeded.
func (t *trial) startMeasuring() bool {
	ctx, cancel := context.WithTimeout(context.Background(), role.CloseTimeout)
	defer cancel()
	counters, err := role.SettledCounters(ctx, t.broker)
	if err != nil {
		t.Invalidate(finding.CodeBenchFailed, "read the broker's counters before the measurement: %v", err)
		return false
	}
	t.WarmupCounters = counters
	t.reach(ctx, beforeMark)
	if t.sampler != nil {
		t.sampler.Start(t.proc.Clock.Now())
	}
	t.MeasureStartTime = time.Now()
	t.MeasureStart = t.proc.Clock.At(t.MeasureStartTime)
	t.proc.Mark()
	sides := []role.Side{t.broker, t.subs, t.pubs}
	if t.link != nil {
		sides = append(sides, t.link)
	}
	for _, c := range slices.Concat(t.bystanders, t.ranks.Children()) {
		sides = append(sides, c)
	}
	for _, s := range sides {
		if err := s.Mark(ctx, t.MeasureStart); err != nil {
			t.Invalidate(finding.CodeBenchFailed, "begin the measurement: %v", err)
			return false
		}
	}
	return true
}

// measurePhase publishes the messages to measure. The publishers stop at the limit that the user has
// set, or when the kind of run says so.
func (t *trial) measurePhase(ctx context.Context) {
	idle := role.NewIdleWatch(t.phaseTimeout() + t.LongestGap())
	rest := restPolls{slicer: t.slicer}
	meter := newSizeMeter(t.Plan, t.sizingAhead().WindowBytes)
	hooks := startHooks(t)
	defer hooks.stop()

	poll := func() (end bool) {
		pub, subs := t.pubs.Progress(), t.arrivals()
		t.LastSubs = subs
		now := &polled{pub: pub, subs: subs, reached: meter.update(pub, subs, t.proc.Clock.Now()), finished: meter.finished(subs)}
		t.report(plan.Progress{
			Phase:     plan.PhaseMeasure,
			Published: pub.Published,
			Measured:  now.reached.Elapsed,
			Share:     hooks.share(t.MeasureLimits(), now),
		})
		if t.invalidateIfSubscriberEnded(subs) {
			t.Aborted = true
			t.ClientCutOff = true
			return true
		}
		if idle.Stalled(pub.Published+arrived(subs)+rest.poll()) && !t.excused().Standstill {
			t.Invalidate(finding.CodeStalled, "stalled: nothing could be published for %v", t.Sizes.IdleTimeout)
			return true
		}
		return hooks.follow(now)
	}
	t.measuredPublished = t.publishPhase(ctx, t.pubs.Measure, poll)

	if t.ClientsInRunner() { // progress reports from child processes are too infrequent to compute a backlog
		meter.update(t.pubs.Progress(), t.arrivals(), t.proc.Clock.Now())
		t.PeakBacklog = meter.peakBacklog
	}
	if t.measuredPublished == nil {
		t.Aborted = true // the publisher process died or failed; any partial data arrives with its result
	}
}

// drain waits until all measured messages have arrived. It returns early if the missing messages were dropped, if nothing
// arrives for the idle timeout, or if the remaining deliveries would take too long.
func (t *trial) drain(ctx context.Context) {
	if t.Aborted || t.measuredPublished == nil { // some messages cannot arrive, or the published count is unknown
		t.awaitSilence()
		t.LastSubs = t.deliveries()
		return
	}
	published := t.measuredPublished.PerStream(t.Case.AllStreams())
	idle := t.watchPhase()
	began := time.Now()
	arrivedBefore := arrived(t.LastSubs)
	nextAsk := began // when to ask the broker for dropped messages
	arrivedAtPoll := int64(-1)
	for {
		subs := t.deliveries()
		t.LastSubs = subs
		if t.invalidateIfSubscriberEnded(subs) {
			return
		}
		t.report(plan.Progress{Phase: plan.PhaseDrain})
		missing := notYetArrived(subs, published, t.Case.Fanout)
		if missing == 0 {
			return
		}
		stillArriving := arrived(subs) != arrivedAtPoll // then asking is pointless, and some servers take seconds to answer
		arrivedAtPoll = arrived(subs)
		if !stillArriving && time.Now().After(nextAsk) {
			if t.missingWereDropped(ctx, idle, subs, published) {
				return
			}
			nextAsk = time.Now().Add(role.AskDropsEvery)
			subs = t.deliveries() // refresh, because asking the broker may have been slow
		}
		if idle.Stalled(arrived(subs)) {
			t.GaveUp = fmt.Sprintf("the bench stopped waiting after %v without a delivery (--idle-timeout)", t.Sizes.IdleTimeout)
			if !t.excused().Missing { // otherwise that is how losses are found
				t.Warn(finding.CodeStoppedWaiting, "drain: stopped waiting for %d missing deliveries after %v without any", missing, t.Sizes.IdleTimeout)
			}
			return
		}
		delivered := arrived(subs) - arrivedBefore
		if t.invalidateIfDrainTooSlow(idle, time.Since(began), delivered, missing) {
			return
		}
		if t.endDrainIfCutShort(ctx, began, missing) {
			return
		}
		time.Sleep(role.PollEvery)
	}
}

// invalidateIfDrainTooSlow reports whether the missing deliveries would take too long, judging by the
// number delivered in the elapsed part of the drain. Systems other than Felix may store messages without
// limit, so a slow subscriber can be many minutes behind.
func (t *trial) invalidateIfDrainTooSlow(idle *role.IdleWatch, elapsed time.Duration, delivered, missing int64) bool {
	const (
		maxTimeLeft = 2 * time.Minute
		maxEstimate = 1000 * time.Hour // keeps the conversion to a Duration from overflowing
	)
	// Under the production policy, the system may drop the messages instead.
	mayStore := t.Traits.UnlimitedQueues && t.Case.Policy != workload.PolicyProduction
	readingTime := elapsed - t.LongestPause()
	tooEarlyToTell := readingTime < 2*t.Sizes.IdleTimeout || delivered <= 0
	if !mayStore || tooEarlyToTell {
		return false
	}
	secondsLeft := readingTime.Seconds() * float64(missing) / float64(delivered)
	timeLeft := time.Duration(min(secondsLeft, maxEstimate.Seconds()) * float64(time.Second))
	if timeLeft <= maxTimeLeft+t.excused().SlowDrain || !idle.ChangedRecently() { // if nothing arrives, the idle timeout decides
		return false
	}
	t.GaveUp = "the bench stopped waiting for its slow subscribers"
	t.Add(finding.CodeDrainTooSlow.Reason("stopped waiting for %d deliveries: at this rate they would take another %v",
		missing, timeLeft.Round(time.Second)).Counting(missing, 0))
	return true
}

// endDrainIfCutShort reports whether the drain must end because a process was lost or the user
// interrupted the trial. An interrupted drain may still last for the idle timeout, counted from began.
func (t *trial) endDrainIfCutShort(ctx context.Context, began time.Time, missing int64) bool {
	if t.abortIfProcessLost() {
		t.awaitSilence()
		return true
	}
	if ctx.Err() != nil {
		t.interrupt()
	}
	if t.Interrupted && time.Since(began) > t.Sizes.IdleTimeout {
		t.Warn(finding.CodeCutShort, "drain: stopped waiting for %d missing deliveries after the interruption", missing)
		return true
	}
	return false
}

// invalidateIfSubscriberEnded reports whether a subscription ended prematurely, which invalidates the trial.
func (t *trial) invalidateIfSubscriberEnded(subs []role.SubscriberProgress) bool {
	for i, s := range subs {
		if s.Err != "" {
			hint := ""
			if t.Case.Load == workload.LoadFlood && t.Case.MeasuresThroughput() && t.Traits.UnlimitedQueues {
				hint = "; --load saturate keeps the publishers from running ahead"
			}
			who := "subscriber"
			if t.Case.Members() > 1 {
				who = "a subscription of group"
			}
			t.GaveUp = "a subscription had ended"
			code := cmp.Or(s.ErrCode, finding.CodeSubscriberEnded)
			t.Invalidate(code, "%s %d.%d ended: %s%s", who, i/t.Case.Fanout, i%t.Case.Fanout, s.Err, hint)
			return true
		}
	}
	return false
}

// awaitSilence waits until deliveries stop, in a trial whose publishers are gone. Without the wait, the shutdown would discard
// messages that the broker still holds.
func (t *trial) awaitSilence() {
	if !t.canDeliver() {
		return
	}
	const silence = role.EndGrace / 2 // the time without a delivery after which no more are expected
	lastCount := int64(-1)
	lastChange := time.Now()
	deadline := time.Now().Add(t.Sizes.IdleTimeout)
	for time.Now().Before(deadline) && time.Since(lastChange) < silence {
		if count := arrived(t.deliveries()); count != lastCount {
			lastCount = count
			lastChange = time.Now()
		}
		role.Sleep(context.Background(), role.PollEvery)
	}
}

// watchPhase returns an IdleWatch for one phase of the trial.
func (t *trial) watchPhase() *role.IdleWatch { return role.NewIdleWatch(t.phaseTimeout()) }

// phaseTimeout returns the longest time without progress in a phase. It allows for deliberate subscriber pauses.
func (t *trial) phaseTimeout() time.Duration { return t.Sizes.IdleTimeout + t.LongestPause() }
