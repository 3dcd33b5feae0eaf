package trial

import (
	"cmp"
	"context"
	"time"

	"felix/internal/record/finding"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/drive"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// load publishes in two phases, a warm-up and the measurement. Each is followed by a drain, which waits until the published
// messages have arrived. Its steps are warmUp, readCounters, measure and drain, and result returns what they have seen.
type load struct {
	*clients
	system  *system
	slicer  *drive.Slicer // may be nil
	live    *liveReport
	profile *profileWatch // nil unless the plan FillsProfile

	hook    hook // of the kind of run; zero until the measurement
	outages outageFollower
	lull    lull // the latest

	warmup, measured *role.Published // by the end of each phase
	seen             observe.Load    // apart from what result adds

	// For the final read.
	history publishHistory
	debts   map[int]*driver.Debt // of the near end of a path, by stream, when the drain gave up; nil for one that has not told
}

// newLoad needs a system whose clients have connected. slicer and crowd may be nil.
func newLoad(s *system, slicer *drive.Slicer, crowd *crowd, live *liveReport) *load {
	c := &clients{plan: s.sides.plan, log: s.sides.log, sides: s.sides, crowd: crowd}
	return &load{clients: c, system: s, slicer: slicer, live: live, outages: outageFollower{clients: c}}
}

// result returns what was seen so far. l is nil if the trial has not got as far as its load.
func (l *load) result() observe.Load {
	if l == nil {
		return observe.Load{}
	}
	seen := l.seen
	seen.Watched, seen.StreamsUsed = l.watched(), optional.OrZero(cmp.Or(l.measured, l.warmup)).StreamsUse
	return seen
}

// watched returns what the hook and the follower of outages have seen so far.
func (l *load) watched() (w control.Watched) {
	if l.hook.seen != nil {
		w = l.hook.seen()
	}
	w.Outages = l.outages.watch
	return w
}

func (l *load) excused() control.Excuses { return new(l.watched()).Excuses(l.plan) }

// warmUp runs all parts of the warm-up, each with its drain. It reports whether the publishers and the time have lasted.
func (l *load) warmUp(ctx context.Context) bool {
	times := l.plan.Times()
	publishing, draining := l.newClock(runplan.PhaseWarmup, times.Warmup), l.newClock(runplan.PhaseWarmup, times.WarmupDrain)
	l.report(runplan.Progress{Phase: runplan.PhaseWarmup}) // a short one ends before the first poll
	for l.warmupPhase(ctx, publishing) {
		l.drainWarmup(ctx, draining)
		if l.stopForIntruder(l.latest.Intruded) {
			return false
		}
		if !l.warmup.Continues || ctx.Err() != nil || l.log.WasCutShort() {
			return !l.log.OutOfTime
		}
	}
	return false
}

// warmupPhase publishes one part of the warm-up. It reports whether the trial can continue.
func (l *load) warmupPhase(ctx context.Context, clock *phaseClock) bool {
	l.awaitHiddenNodes(ctx)
	idle := l.watchPhase()
	rest := restPolls{slicer: l.slicer}
	var stalledSince time.Time
	warmth := l.watchWarmth()
	poll := func() (end bool) {
		l.report(runplan.Progress{Phase: runplan.PhaseWarmup})
		subs := l.arrivals()
		if l.abortIfServerEndedSubscriber(subs) {
			return true
		}
		if !idle.Stalled(warmupArrived(subs) + rest.poll()) {
			stalledSince = time.Time{}
			return warmth.over(ctx, subs)
		}
		if stalledSince.IsZero() {
			stalledSince = time.Now()
		}
		// A publisher that is still blocked after a second idle timeout will never finish.
		if time.Since(stalledSince) > l.plan.Sizes.IdleTimeout {
			l.log.Invalidate(finding.CodeStalled, "stalled: in the warm-up, nothing arrived for %v, and the publishers did not end",
				2*l.plan.Sizes.IdleTimeout)
		}
		return true
	}
	l.warmup = l.publishPhase(ctx, clock, l.sides.pubs.Warmup, poll)
	if l.log.WasCutShort() || l.warmup == nil {
		return false
	}
	warmth.end()
	return true
}

// awaitHiddenNodes gives a cluster behind one address time to tell all its nodes of the subscriptions, which a node confirms
// before that. Markers have proved it only for the nodes that they went through, which are all if the user has named them.
func (l *load) awaitHiddenNodes(ctx context.Context) {
	const spreadTime = 500 * time.Millisecond
	if a := l.system.access; a.Nodes == nil && a.Prepared != nil && a.Prepared.Facts.Clustered && !l.plan.Traits.Stores {
		role.Sleep(ctx, spreadTime)
	}
}

// readCounters reads those of the broker at the end of the warm-up, and reports whether it could.
func (l *load) readCounters(ctx context.Context) bool {
	counters, err := role.SettledCounters(ctx, l.dropCounter())
	if err != nil {
		l.log.Invalidate(finding.CodeBenchFailed, "read the broker's counters before the measurement: %v", err)
		return false
	}
	l.seen.WarmupCounters = counters
	return true
}

// measure publishes the messages to measure. The publishers stop at the limit that the user has
// set, or when the kind of run says so.
func (l *load) measure(ctx context.Context) {
	idle := role.NewIdleWatch(l.phaseTimeout() + l.plan.LongestGap())
	rest := restPolls{slicer: l.slicer}
	meter := newSizeMeter(l.plan, sizingAhead(l.plan, l.warmup).WindowBytes)
	meter.firstPublished = l.log.ProfileStart
	if l.plan.Reconnects() {
		l.outages.begin()
	}
	l.hook = startHook(l)
	defer l.hook.stop()
	clock := l.newClock(runplan.PhaseMeasure, l.plan.Times().Measure)

	poll := func() (end bool) {
		pub, subs := l.sides.pubs.Progress(), l.arrivals()
		l.seen.LastSubs, l.log.LoginRefused = subs, cmp.Or(l.log.LoginRefused, pub.LoginRefused)
		now := &polled{pub: pub, subs: subs, reached: meter.update(pub, subs, l.now()), finished: meter.finished(subs)}
		clock.done = l.hook.done(l.plan.MeasureLimits(), now)
		if l.profile.isHolding() {
			clock.done = l.profile.share(now.reached.Elapsed)
		}
		l.report(runplan.Progress{
			Phase:     runplan.PhaseMeasure,
			Published: pub.Published,
			Measured:  now.reached.Elapsed,
			Share:     clock.done,
		})
		if l.invalidateIfSubscriberEnded(subs) {
			l.log.cutOff()
			return true
		}
		stalled := idle.Stalled(pub.Published+arrived(subs)+rest.poll()) && !l.excused().Standstill
		if l.outages.watch != nil {
			return l.outages.follow(now, stalled, l.watched()) || l.hook.follow(now)
		}
		if stalled {
			l.log.Invalidate(finding.CodeStalled, "stalled: nothing could be published for %v", l.plan.Sizes.IdleTimeout)
			return true
		}
		return l.hook.follow(now)
	}
	l.measured = l.publishPhase(ctx, clock, l.sides.pubs.Measure, poll)

	if l.plan.ClientsInRunner() { // progress reports from child processes are too infrequent to compute a backlog
		meter.update(l.sides.pubs.Progress(), l.arrivals(), l.now())
		l.seen.PeakBacklog = meter.peakBacklog
	}
	if l.measured == nil && !l.log.OutOfTime {
		l.log.Aborted = true // the publisher process died or failed; any partial data arrives with its result
	}
	if l.log.Interrupted && l.outages.watch.Current() != nil {
		l.log.Aborted = true // or the drain and each side would wait for a server that is away
	}
}

// endDrainIfCutShort reports whether the drain must end because a process was lost or the user
// interrupted the trial. An interrupted drain may still last for the idle timeout, counted from began.
func (l *load) endDrainIfCutShort(ctx context.Context, began time.Time, missing int64) bool {
	if l.sides.abortIfProcessLost() {
		l.awaitSilence()
		return true
	}
	if ctx.Err() != nil {
		l.log.interrupt()
	}
	if l.log.Interrupted && time.Since(began) > l.plan.Sizes.IdleTimeout {
		l.log.OutOfTime = true
		l.log.Warn(finding.CodeCutShort, "drain: stopped waiting for %d missing deliveries after the interruption", missing)
		return true
	}
	return false
}

// watchPhase returns an IdleWatch for one phase of the trial.
func (l *load) watchPhase() *role.IdleWatch { return role.NewIdleWatch(l.phaseTimeout()) }

// phaseTimeout returns the longest time without progress in a phase. It allows for deliberate subscriber pauses.
func (l *load) phaseTimeout() time.Duration { return l.plan.Sizes.IdleTimeout + l.plan.LongestPause() }
