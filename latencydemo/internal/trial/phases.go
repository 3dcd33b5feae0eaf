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

// A trial publishes in two phases: a warm-up, and the messages to measure. After each, it waits until they have arrived.

// warmupPhase publishes until QUIC has found its packet size and its speed (MTU and congestion window). It returns false if the
// run must end here.
func (t *trial) warmupPhase(ctx context.Context) bool {
	idle := t.watchPhase()
	var stalledSince time.Time
	t.warmupPublished = t.publishPhase(ctx, t.pubs.warmup, func() (end bool) {
		t.report(Progress{Phase: PhaseWarmup})
		if !idle.stalled(warmupArrived(t.subs.progress().Subs)) {
			stalledSince = time.Time{}
			return false
		}
		// The publishers are told to end. If one still waits for the system after another idle timeout, it will wait for ever.
		if stalledSince.IsZero() {
			stalledSince = time.Now()
		}
		if time.Since(stalledSince) > t.Sizes.IdleTimeout {
			t.invalidate("stalled: in the warm-up, nothing arrived for %v, and the publishers did not end", 2*t.Sizes.IdleTimeout)
		}
		return true
	})
	return !t.interrupted && !t.aborted && t.endSignal == "" && t.warmupPublished != nil
}

// drainWarmup waits until every subscriber has received all its warm-up messages. It stops waiting if the missing messages were
// dropped, if nothing arrives for the idle timeout, or if the run must end.
func (t *trial) drainWarmup(ctx context.Context) {
	published := t.warmupPublished.perStream(t.Case.AllStreams())
	complete := func(subs []subscriberProgress) bool {
		for i, s := range subs {
			if s.Warmup < published[i/t.Case.Fanout] { // each stream has Fanout subscribers, and they are neighbours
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

// startMeasuring tells every process that the measurement begins, with one common time. It returns false on an error.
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

// measurePhase publishes the messages to measure. The publishers end it at the limit that the user has set. Without a limit, a
// throughput run ends when it is large enough, and a run with a ramp when the system is too slow for the growing rate.
func (t *trial) measurePhase(ctx context.Context) {
	idle := t.watchPhase()
	idle.timeout += t.longestGap()
	sizing := t.sizing()
	endsBySize := t.Sizes.Total == 0 && t.Sizes.Duration == 0 && t.Case.MeasuresThroughput()
	ramp := rampWatch{c: &t.Case}
	messageBytes := int64(t.Case.MessageBytes())
	var peakBacklog int64    // the most bytes that were published, but had not reached all subscribers
	var firstPublished int64 // when the first message was noticed; the run is judged from then on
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
		return endsBySize && sizing.Enough(reached) || ramp.fellBehind(reached.Elapsed, finished)
	})
	if t.clientsHere() { // other processes report too seldom for a backlog
		pub, subs := t.pubs.progress(), t.subs.progress().Subs
		t.peakBacklog = max(peakBacklog, (pub.Published-finishedByAll(subs, t.Case.Fanout))*messageBytes)
	}
	if t.measuredPublished == nil {
		t.aborted = true // the publishers' process is gone or failed; what it still knows comes with its result
	}
}

// longestGap returns how long publishers may pause because the user wants a low rate: 20 times the mean gap between batches. If
// gaps are random, only one in 500 million is longer. It returns 0 for a load without a rate.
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

func warmupArrived(subs []subscriberProgress) (n int64) {
	for _, s := range subs {
		n += s.Warmup
	}
	return n
}

// finishedByAll returns how many messages all subscribers of their stream have finished, summed over the streams. Dropped
// messages count as finished. fanout is the number of subscribers of each stream.
func finishedByAll(subs []subscriberProgress, fanout int) int64 {
	var sum int64
	for stream := range slices.Chunk(subs, fanout) {
		slowest := int64(math.MaxInt64)
		for _, s := range stream {
			var finished int64
			for _, next := range s.Next { // the next message from each publisher, counted from 0
				finished += next
			}
			slowest = min(slowest, finished)
		}
		sum += slowest
	}
	return sum
}

// drain waits until all measured messages have arrived. It stops waiting if the missing messages were dropped, if nothing
// arrives for the idle timeout, or if the rest would take too long.
func (t *trial) drain(ctx context.Context) {
	if t.aborted || t.measuredPublished == nil { // not everything can arrive, or nobody knows how much was published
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
			subs = t.subs.progress().Subs // again, because the answer may have taken long
		}
		if idle.stalled(arrived(subs)) {
			t.warn("drain: stopped waiting for %d missing deliveries after %v without any", missing, t.Sizes.IdleTimeout)
			return
		}
		left := t.estimateRest(time.Since(began), arrived(subs)-arrivedBefore, missing)
		if left > 2*time.Minute && idle.changedLately() { // if nothing arrives, the idle timeout decides
			t.invalidate("stopped waiting for %d deliveries: at this rate they would take another %v", missing, left.Round(time.Second))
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

// estimateRest estimates how long the missing deliveries will take, if recent ones came in the time that the drain took so far.
// Some systems store messages for slow subscribers without a limit, which can then be many minutes behind. The result is 0 if
// it is too early to tell, or if there is no such store.
func (t *trial) estimateRest(took time.Duration, recent, missing int64) time.Duration {
	mayStore := t.otherSystem != nil && t.Case.Policy != workload.PolicyProduction // production may drop the messages instead
	took -= t.longestPause()
	if !mayStore || took < 2*t.Sizes.IdleTimeout || recent <= 0 {
		return 0
	}
	left := took.Seconds() * float64(missing) / float64(recent)
	return time.Duration(min(left, 1000*time.Hour.Seconds()) * 1e9) // more could overflow the duration
}

// invalidateEnded makes the run invalid because a subscription has ended too early.
func (t *trial) invalidateEnded(subscriber int, why string) {
	t.invalidate("subscriber %d.%d ended: %s", subscriber/t.Case.Fanout, subscriber%t.Case.Fanout, why)
}

// awaitSilence waits until nothing arrives any more, in a run whose publishers are gone. The broker may still hold messages,
// which the end of the trial would discard.
func (t *trial) awaitSilence() {
	if !t.canDeliver() {
		return
	}
	const silence = endGrace / 2 // after so long without a delivery, no more are expected
	last, changed := int64(-1), time.Now()
	end := time.Now().Add(t.Sizes.IdleTimeout)
	for time.Now().Before(end) && time.Since(changed) < silence {
		if n := arrived(t.subs.progress().Subs); n != last {
			last, changed = n, time.Now()
		}
		sleep(context.Background(), pollEvery)
	}
}

// missingWereDropped reports whether the broker and the clients have dropped exactly as many messages as are missing in this
// phase. It asks the broker, unless the settings let nobody drop. idle is the watch of the phase.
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
	// The wait goes on. Time in which nobody calls stalled does not count as idle, but this time should.
	took := time.Since(asked)
	idle.countAsIdle(took)
	for _, c := range t.children() {
		c.silence.countAsIdle(took)
	}
	return false
}

// droppedInPhase returns how many deliveries the broker dropped in this phase. now has its counts since its start.
func (t *trial) droppedInPhase(now *serverCounts) int64 {
	before := cmp.Or(t.warmupCounters, &serverCounts{}) // zero in the warm-up, or if the counts were unknown
	n := int64(now.Dropped - before.Dropped)
	for _, dropped := range now.ingressDropsSince(before) {
		n += int64(dropped) * int64(t.Case.Fanout) // the broker dropped these before it copied them for each subscriber
	}
	for _, s := range now.Subscriptions {
		n += int64(s.DroppedQueue + s.DroppedWriter)
	}
	for _, s := range before.Subscriptions {
		n -= int64(s.DroppedQueue + s.DroppedWriter)
	}
	return n
}
