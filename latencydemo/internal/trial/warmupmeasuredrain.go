package trial

import (
	"context"
	"time"

	"felix/internal/workload"
)

// A trial publishes in two phases: a warm-up and the measurement. Each phase is followed by a drain,
// in which the trial waits until the published messages have arrived. The steps run in this order:
//
//	warmupPhase, drainWarmup, startMeasuring, measurePhase, drain
//
// They follow the subscribers by polling a []subscriberProgress. That slice is ordered by stream, with
// Case.Fanout subscribers per stream, so subscriber i reads stream i/Fanout.

// warmupPhase publishes until QUIC has settled on a packet size and a congestion window. It reports
// whether the trial can continue.
func (t *trial) warmupPhase(ctx context.Context) bool {
	idle := t.watchPhase()
	var stalledSince time.Time
	endIfStalled := func() (end bool) {
		t.report(Progress{Phase: PhaseWarmup})
		subs := t.subs.progress().Subs
		if t.abortIfServerEndedSubscriber(subs) {
			return true
		}
		if !idle.stalled(warmupArrived(subs)) {
			stalledSince = time.Time{}
			return false
		}
		if stalledSince.IsZero() {
			stalledSince = time.Now()
		}
		// A publisher that is still blocked after a second idle timeout will never finish.
		if time.Since(stalledSince) > t.Sizes.IdleTimeout {
			t.invalidate("stalled: in the warm-up, nothing arrived for %v, and the publishers did not end",
				2*t.Sizes.IdleTimeout)
		}
		return true
	}
	t.warmupPublished = t.publishPhase(ctx, t.pubs.warmup, endIfStalled)
	return !t.wasCutShort() && t.warmupPublished != nil
}

// abortIfServerEndedSubscriber ends the warm-up of a third-party system if a subscription has ended, for example
// because a permission is missing. It reports whether it did.
func (t *trial) abortIfServerEndedSubscriber(subs []subscriberProgress) bool {
	if !t.Traits.RefusesLate || !t.invalidateIfSubscriberEnded(subs) {
		return false
	}
	t.aborted = true
	t.clientCutOff = true
	return true
}

// drainWarmup waits until every subscriber has received all its warm-up messages. It returns early if the missing messages were
// dropped, if nothing arrives for the idle timeout, or if the trial is cut short.
func (t *trial) drainWarmup(ctx context.Context) {
	published := t.warmupPublished.perStream(t.Case.AllStreams())
	idle := t.watchPhase()
	for ctx.Err() == nil && !t.abortIfProcessLost() && t.endSignal == "" {
		subs := t.subs.progress().Subs
		if t.abortIfServerEndedSubscriber(subs) {
			return
		}
		if warmupComplete(subs, published, t.Case.Fanout) || t.missingWereDropped(idle, subs, published) {
			return
		}
		subs = t.subs.progress().Subs // refresh, because asking the broker for drops may have been slow
		if idle.stalled(warmupArrived(subs)) {
			t.warn("warm-up: stopped waiting for missing messages after %v without a delivery",
				t.Sizes.IdleTimeout)
			return
		}
		sleep(ctx, pollEvery)
	}
}

// startMeasuring tells every process that the measurement begins, using one common start time. It reports whether it succeeded.
func (t *trial) startMeasuring() bool {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	counters, err := settledCounters(ctx, t.broker)
	if err != nil {
		t.invalidate("read the broker's counters before the measurement: %v", err)
		return false
	}
	t.warmupCounters = counters
	t.measureStart = t.proc.clock.Now()
	t.proc.mark()
	sides := []side{t.broker, t.subs, t.pubs}
	if t.link != nil {
		sides = append(sides, t.link)
	}
	for _, c := range t.ranks.children() {
		sides = append(sides, c)
	}
	for _, s := range sides {
		if err := s.mark(ctx, t.measureStart); err != nil {
			t.invalidate("begin the measurement: %v", err)
			return false
		}
	}
	return true
}

// measurePhase publishes the messages to measure. The publishers stop at the limit that the user has
// set. Without a limit, a throughput trial ends once it is large enough, and a trial with a rising
// rate ends once the system falls behind.
func (t *trial) measurePhase(ctx context.Context) {
	idle := newIdleWatch(t.phaseTimeout() + t.longestGap())
	sizing := t.sizingAhead()
	ramp := rampWatch{c: &t.Case}
	meter := newSizeMeter(t.Plan, sizing.WindowBytes)

	poll := func() (end bool) {
		pub, subs := t.pubs.progress(), t.subs.progress().Subs
		t.lastSubs = subs
		reached := meter.update(pub, subs, t.proc.clock.Now())
		t.report(Progress{
			Phase:     PhaseMeasure,
			Published: pub.Published,
			Measured:  reached.Elapsed,
			Share:     t.measuredShare(sizing, reached, pub.Published),
		})
		if t.invalidateIfSubscriberEnded(subs) {
			t.aborted = true
			t.clientCutOff = true
			return true
		}
		if idle.stalled(pub.Published + arrived(subs)) {
			t.invalidate("stalled: nothing could be published for %v", t.Sizes.IdleTimeout)
			return true
		}
		largeEnough := t.endsBySize() && sizing.MayStop(reached)
		if !t.fellBehind {
			t.fellBehind = ramp.fellBehind(reached.Elapsed, meter.finished(subs))
		}
		return largeEnough || t.fellBehind
	}
	t.measuredPublished = t.publishPhase(ctx, t.pubs.measure, poll)

	if t.clientsInRunner() { // progress reports from child processes are too infrequent to compute a backlog
		meter.update(t.pubs.progress(), t.subs.progress().Subs, t.proc.clock.Now())
		t.peakBacklog = meter.peakBacklog
	}
	if t.measuredPublished == nil {
		t.aborted = true // the publisher process died or failed; any partial data arrives with its result
	}
}

// longestGap returns the longest pause between publishes that is plausible at the configured rate: 20 times the mean gap between
// batches. With random arrivals, only one gap in 500 million is longer. It returns 0 if no rate is configured.
func (p *Plan) longestGap() time.Duration {
	if p.Case.Rate == 0 {
		return 0
	}
	mean := float64(p.Case.Batch*p.Case.AllPublishers()) / p.Case.Rate // in seconds
	longest := min(20*mean, time.Hour.Seconds())                       // even at a tiny rate, a stuck run must end
	return time.Duration(longest * float64(time.Second))
}

// drain waits until all measured messages have arrived. It returns early if the missing messages were dropped, if nothing
// arrives for the idle timeout, or if the remaining deliveries would take too long.
func (t *trial) drain(ctx context.Context) {
	if t.aborted || t.measuredPublished == nil { // some messages cannot arrive, or the published count is unknown
		t.awaitSilence()
		t.lastSubs = t.subs.progress().Subs
		return
	}
	published := t.measuredPublished.perStream(t.Case.AllStreams())
	idle := t.watchPhase()
	began := time.Now()
	arrivedBefore := arrived(t.lastSubs)
	nextAsk := began // when to ask the broker for dropped messages
	for {
		subs := t.subs.progress().Subs
		t.lastSubs = subs
		if t.invalidateIfSubscriberEnded(subs) {
			return
		}
		t.report(Progress{Phase: PhaseDrain})
		missing := notYetArrived(subs, published, t.Case.Fanout)
		if missing == 0 {
			return
		}
		if time.Now().After(nextAsk) {
			if t.missingWereDropped(idle, subs, published) {
				return
			}
			nextAsk = time.Now().Add(askDropsEvery)
			subs = t.subs.progress().Subs // refresh, because asking the broker may have been slow
		}
		if idle.stalled(arrived(subs)) {
			t.warn("drain: stopped waiting for %d missing deliveries after %v without any", missing, t.Sizes.IdleTimeout)
			return
		}
		delivered := arrived(subs) - arrivedBefore
		if t.invalidateIfDrainTooSlow(idle, time.Since(began), delivered, missing) {
			return
		}
		if t.endDrainIfCutShort(ctx, began, missing) {
			return
		}
		time.Sleep(pollEvery)
	}
}

// invalidateIfDrainTooSlow reports whether the missing deliveries would take too long, judging by the
// number delivered in the elapsed part of the drain. Systems other than Felix may store messages without
// limit, so a slow subscriber can be many minutes behind.
func (t *trial) invalidateIfDrainTooSlow(idle *idleWatch, elapsed time.Duration, delivered, missing int64) bool {
	const (
		maxTimeLeft = 2 * time.Minute
		maxEstimate = 1000 * time.Hour // keeps the conversion to a Duration from overflowing
	)
	// Under the production policy, the system may drop the messages instead.
	mayStore := t.Traits.UnlimitedQueues && t.Case.Policy != workload.PolicyProduction
	readingTime := elapsed - t.longestPause()
	tooEarlyToTell := readingTime < 2*t.Sizes.IdleTimeout || delivered <= 0
	if !mayStore || tooEarlyToTell {
		return false
	}
	secondsLeft := readingTime.Seconds() * float64(missing) / float64(delivered)
	timeLeft := time.Duration(min(secondsLeft, maxEstimate.Seconds()) * float64(time.Second))
	if timeLeft <= maxTimeLeft || !idle.changedRecently() { // if nothing arrives, the idle timeout decides
		return false
	}
	t.invalidate("stopped waiting for %d deliveries: at this rate they would take another %v",
		missing, timeLeft.Round(time.Second))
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
	if t.interrupted && time.Since(began) > t.Sizes.IdleTimeout {
		t.warn("drain: stopped waiting for %d missing deliveries after the interruption", missing)
		return true
	}
	return false
}

// invalidateIfSubscriberEnded reports whether a subscription ended prematurely, which invalidates the trial.
func (t *trial) invalidateIfSubscriberEnded(subs []subscriberProgress) bool {
	for i, s := range subs {
		if s.Err != "" {
			t.invalidate("subscriber %d.%d ended: %s", i/t.Case.Fanout, i%t.Case.Fanout, s.Err)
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
	const silence = endGrace / 2 // the time without a delivery after which no more are expected
	lastCount := int64(-1)
	lastChange := time.Now()
	deadline := time.Now().Add(t.Sizes.IdleTimeout)
	for time.Now().Before(deadline) && time.Since(lastChange) < silence {
		if count := arrived(t.subs.progress().Subs); count != lastCount {
			lastCount = count
			lastChange = time.Now()
		}
		sleep(context.Background(), pollEvery)
	}
}
