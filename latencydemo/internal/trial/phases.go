package trial

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// A trial publishes in two phases: a warm-up and the measurement. Each phase is followed by a drain, in which the trial waits
// until the published messages have arrived.

// warmupPhase publishes until QUIC has settled on a packet size (MTU) and a congestion window. It reports whether the trial can
// continue.
func (t *trial) warmupPhase(ctx context.Context) bool {
	idle := t.watchPhase()
	var stalledSince time.Time
	t.warmupPublished = t.publishPhase(ctx, t.pubs.warmup, func() (end bool) {
		t.report(Progress{Phase: PhaseWarmup})
		if !idle.stalled(warmupArrived(t.subs.progress().Subs)) {
			stalledSince = time.Time{}
			return false
		}
		// Tell the publishers to end. A publisher that is still blocked after a second idle timeout will never finish.
		if stalledSince.IsZero() {
			stalledSince = time.Now()
		}
		if time.Since(stalledSince) > t.Sizes.IdleTimeout {
			t.invalidate("stalled: in the warm-up, nothing arrived for %v, and the publishers did not end", 2*t.Sizes.IdleTimeout)
		}
		return true
	})
	cutShort := t.interrupted || t.aborted || t.endSignal != "" // by the user, by a failure, or by a signal to a child
	return !cutShort && t.warmupPublished != nil
}

// drainWarmup waits until every subscriber has received all its warm-up messages. It returns early if the missing messages were
// dropped, if nothing arrives for the idle timeout, or if the trial is cut short.
func (t *trial) drainWarmup(ctx context.Context) {
	published := t.warmupPublished.perStream(t.Case.AllStreams())
	complete := func(subs []subscriberProgress) bool {
		for i, s := range subs {
			if s.Warmup < published[i/t.Case.Fanout] { // subs is ordered by stream, with Fanout subscribers per stream
				return false
			}
		}
		return len(subs) > 0 // otherwise the subscribers have not reported yet
	}
	idle := t.watchPhase()
	for ctx.Err() == nil && !t.abortIfProcessLost() && t.endSignal == "" {
		subs := t.subs.progress().Subs
		if complete(subs) || t.missingWereDropped(idle, subs, published) {
			return
		}
		if idle.stalled(warmupArrived(t.subs.progress().Subs)) {
			t.warn("warm-up: stopped waiting for missing messages after %v without a delivery", t.Sizes.IdleTimeout)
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

// measurePhase publishes the messages to measure. The publishers stop at the limit that the user has set. Without a limit, a
// throughput trial ends once it is large enough, and a trial with a rising rate (a ramp) once the system falls behind.
func (t *trial) measurePhase(ctx context.Context) {
	idle := t.watchPhase()
	idle.timeout += t.longestGap()
	sizing := t.sizing()
	endsBySize := t.Sizes.Total == 0 && t.Sizes.Duration == 0 && t.Case.MeasuresThroughput()
	ramp := rampWatch{c: &t.Case}
	messageBytes := int64(t.Case.MessageBytes())
	var peakBacklog int64    // maximum number of bytes published but not yet received by all subscribers
	var firstPublished int64 // when the first publish was observed; the origin of reached.Elapsed
	t.measuredPublished = t.publishPhase(ctx, t.pubs.measure, func() (end bool) {
		pub, subs := t.pubs.progress(), t.subs.progress().Subs
		t.lastSubs = subs
		finished := finishedByAll(subs, t.Case.Fanout)
		backlog := (pub.Published - finished) * messageBytes
		peakBacklog = max(peakBacklog, backlog)
		now := t.proc.clock.Now()
		if firstPublished == 0 && pub.Published > 0 {
			firstPublished = now
		}
		reached := workload.Reached{
			RunBytes: pub.PublishedBytes, PeakBacklog: peakBacklog, Backlog: backlog,
			Deliveries: pub.Published * int64(t.Case.Fanout),
		}
		if firstPublished != 0 {
			reached.Elapsed = time.Duration(now - firstPublished)
		}
		t.report(Progress{
			Phase: PhaseMeasure, Published: pub.Published, Measured: reached.Elapsed,
			Share: t.measuredShare(sizing, reached, pub.Published),
		})
		for i, s := range subs {
			if s.Err != "" {
				t.invalidateEnded(i, s.Err)
				t.aborted, t.clientCutOff = true, true
				return true
			}
		}
		if idle.stalled(pub.Published + arrived(subs)) {
			t.invalidate("stalled: nothing could be published for %v", t.Sizes.IdleTimeout)
			return true
		}
		largeEnough := endsBySize && sizing.Enough(reached)
		t.fellBehind = t.fellBehind || ramp.fellBehind(reached.Elapsed, finished)
		return largeEnough || t.fellBehind
	})
	if t.clientsInRunner() { // progress reports from child processes are too infrequent to compute a backlog
		pub, subs := t.pubs.progress(), t.subs.progress().Subs
		t.peakBacklog = max(peakBacklog, (pub.Published-finishedByAll(subs, t.Case.Fanout))*messageBytes)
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

// arrived returns how many measured messages have arrived, counted once for each subscriber.
func arrived(subs []subscriberProgress) (n int64) {
	for _, s := range subs {
		n += s.Measured
	}
	return n
}

// warmupArrived is like arrived for the warm-up messages.
func warmupArrived(subs []subscriberProgress) (n int64) {
	for _, s := range subs {
		n += s.Warmup
	}
	return n
}

// finishedByAll returns the number of messages that every subscriber of their stream has received or skipped as dropped, summed
// over the streams. fanout is the number of subscribers per stream.
func finishedByAll(subs []subscriberProgress, fanout int) int64 {
	var sum int64
	for stream := range slices.Chunk(subs, fanout) {
		slowest := int64(math.MaxInt64)
		for _, s := range stream {
			var finished int64
			for _, next := range s.Next { // per publisher, the next expected sequence number, from 0
				finished += next
			}
			slowest = min(slowest, finished)
		}
		sum += slowest
	}
	return sum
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
	began, arrivedBefore := time.Now(), arrived(t.lastSubs)
	nextAsk := began // when to ask the broker for dropped messages
	for {
		subs := t.subs.progress().Subs
		t.lastSubs = subs
		var missing int64
		for i, s := range subs {
			missing += max(0, published[i/t.Case.Fanout]-s.Measured)
			if s.Err != "" {
				t.invalidateEnded(i, s.Err)
				return
			}
		}
		t.report(Progress{Phase: PhaseDrain})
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
		const maxRemaining = 2 * time.Minute
		left := t.estimateDrainTime(time.Since(began), arrived(subs)-arrivedBefore, missing)
		if left > maxRemaining && idle.changedRecently() { // if nothing arrives, the idle timeout decides
			t.invalidate("stopped waiting for %d deliveries: at this rate they would take another %v",
				missing, left.Round(time.Second))
			return
		}
		if t.abortIfProcessLost() {
			t.awaitSilence()
			return
		}
		if ctx.Err() != nil {
			t.interrupt()
		}
		if t.interrupted && time.Since(began) > t.Sizes.IdleTimeout {
			t.warn("drain: stopped waiting for %d missing deliveries after the interruption", missing)
			return
		}
		time.Sleep(pollEvery)
	}
}

// estimateDrainTime extrapolates how long the missing deliveries will take, from the number delivered in the elapsed part of the
// drain. Some systems store messages without limit, so a slow subscriber can be many minutes behind. It returns 0 if it is too
// early to tell, or if the system has no such store.
func (t *trial) estimateDrainTime(elapsed time.Duration, delivered, missing int64) time.Duration {
	mayStore := t.otherSystem != nil && t.Case.Policy != workload.PolicyProduction // the production policy may drop instead
	elapsed -= t.longestPause()
	if !mayStore || elapsed < 2*t.Sizes.IdleTimeout || delivered <= 0 {
		return 0
	}
	left := elapsed.Seconds() * float64(missing) / float64(delivered)
	return time.Duration(min(left, 1000*time.Hour.Seconds()) * 1e9) // capped to avoid overflow
}

// invalidateEnded invalidates the trial because a subscription ended prematurely.
func (t *trial) invalidateEnded(subscriber int, why string) {
	t.invalidate("subscriber %d.%d ended: %s", subscriber/t.Case.Fanout, subscriber%t.Case.Fanout, why)
}

// awaitSilence waits until deliveries stop, in a trial whose publishers are gone. Without the wait, the shutdown would discard
// messages that the broker still holds.
func (t *trial) awaitSilence() {
	if !t.canDeliver() {
		return
	}
	const silence = endGrace / 2 // the time without a delivery after which no more are expected
	last, changed := int64(-1), time.Now()
	end := time.Now().Add(t.Sizes.IdleTimeout)
	for time.Now().Before(end) && time.Since(changed) < silence {
		if n := arrived(t.subs.progress().Subs); n != last {
			last, changed = n, time.Now()
		}
		sleep(context.Background(), pollEvery)
	}
}

// missingWereDropped reports whether the drops counted by the broker and the clients equal the deliveries missing in this phase.
// It does not ask the broker if the settings forbid drops. idle is the idleWatch of the phase.
func (t *trial) missingWereDropped(idle *idleWatch, subs []subscriberProgress, published []int64) bool {
	if t.Lossless == runrecord.LosslessYes {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), t.Sizes.IdleTimeout)
	defer cancel()
	asked := time.Now()
	if counters, err := t.broker.counters(ctx); err == nil && counters != nil {
		var missing, droppedByClients int64
		for i, s := range subs {
			got := s.Measured
			if !t.reachedMeasuring() {
				got = s.Warmup
			}
			missing += published[i/t.Case.Fanout] - got
			droppedByClients += s.Dropped
		}
		if missing > 0 && missing == t.droppedInPhase(counters)+droppedByClients {
			return true
		}
	}
	// The drain continues. An idleWatch ignores long intervals between polls, but the time spent asking must count as idle.
	took := time.Since(asked)
	idle.countAsIdle(took)
	for _, c := range t.children() {
		c.silence.countAsIdle(took)
	}
	return false
}

// droppedInPhase returns how many deliveries the broker dropped in the current phase. current holds the broker's counters.
func (t *trial) droppedInPhase(current *serverCounts) int64 {
	before := cmp.Or(t.warmupCounters, &serverCounts{}) // zero in the warm-up, or if the counts were unknown
	n := int64(current.Dropped - before.Dropped)
	for _, dropped := range current.ingressDropsSince(before) {
		n += int64(dropped) * int64(t.Case.Fanout) // dropped before the fanout, so lost to every subscriber
	}
	for _, s := range current.Subscriptions {
		n += int64(s.DroppedQueue + s.DroppedWriter)
	}
	for _, s := range before.Subscriptions {
		n -= int64(s.DroppedQueue + s.DroppedWriter)
	}
	return n
}
