package trial

import (
	"cmp"
	"context"
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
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
	progress := t.subs.Progress()
	subs := progress.Subs
	t.subCuts, t.subBeats, t.subsAt = progress.Cuts, progress.Beats, progress.At
	t.LoginRefused = cmp.Or(t.LoginRefused, progress.LoginRefused)
	if t.crowd != nil {
		t.LoginRefused = cmp.Or(t.LoginRefused, t.crowd.Progress().LoginRefused)
	}
	for _, kind := range workload.KindsOf(&t.Case) {
		if ended := kinds[kind].ended; ended != nil {
			subs = ended(t, subs)
		}
	}
	return subs
}

// warmUp runs all parts of the warm-up, each with its drain. It reports whether the publishers and the time have lasted.
func (t *trial) warmUp(ctx context.Context) bool {
	times := t.Times()
	publishing, draining := t.newClock(runplan.PhaseWarmup, times.Warmup), t.newClock(runplan.PhaseWarmup, times.WarmupDrain)
	t.report(runplan.Progress{Phase: runplan.PhaseWarmup}) // a short one ends before the first poll
	for t.warmupPhase(ctx, publishing) {
		t.drainWarmup(ctx, draining)
		if !t.warmupPublished.Continues || ctx.Err() != nil || t.WasCutShort() {
			return !t.OutOfTime
		}
	}
	return false
}

// warmupPhase publishes one part of the warm-up. It reports whether the trial can continue.
func (t *trial) warmupPhase(ctx context.Context, clock *phaseClock) bool {
	t.awaitHiddenNodes(ctx)
	idle := t.watchPhase()
	rest := restPolls{slicer: t.slicer}
	var stalledSince time.Time
	warmth := t.watchWarmth()
	poll := func() (end bool) {
		t.report(runplan.Progress{Phase: runplan.PhaseWarmup})
		subs := t.arrivals()
		if t.abortIfServerEndedSubscriber(subs) {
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
		if time.Since(stalledSince) > t.Sizes.IdleTimeout {
			t.Invalidate(finding.CodeStalled, "stalled: in the warm-up, nothing arrived for %v, and the publishers did not end",
				2*t.Sizes.IdleTimeout)
		}
		return true
	}
	t.warmupPublished = t.publishPhase(ctx, clock, t.pubs.Warmup, poll)
	if t.WasCutShort() || t.warmupPublished == nil {
		return false
	}
	warmth.end()
	return true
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

// startMeasuring tells every process that the measurement begins, using one common start time. It reports whether it succeeded.
func (t *trial) startMeasuring() bool {
	ctx, cancel := context.WithTimeout(context.Background(), role.CloseTimeout)
	defer cancel()
	counters, err := role.SettledCounters(ctx, t.dropCounter())
	if err != nil {
		t.Invalidate(finding.CodeBenchFailed, "read the broker's counters before the measurement: %v", err)
		return false
	}
	t.WarmupCounters = counters
	t.reach(ctx, beforeMark)
	t.further.Mark()
	if t.sampler != nil {
		t.sampler.Start(t.proc.Clock.Now())
		t.serverEnds.Mark(t.proc.Clock.Now())
	}
	t.MeasureStartTime = time.Now()
	t.MeasureStart = t.proc.Clock.At(t.MeasureStartTime)
	t.proc.Mark()
	sides, clients := []role.Side{t.broker}, []role.Side{t.subs, t.pubs}
	if !t.Case.Uneven() {
		sides, clients = append(sides, clients...), nil
	}
	if t.link != nil {
		sides = append(sides, t.link)
	}
	for _, c := range slices.Concat(t.bystanders, t.ranks.Children()) {
		sides = append(sides, c)
	}
	marked := t.mark(ctx, sides, t.MeasureStart)
	if marked && t.Case.Uneven() { // only now, because a server may take any time over its mark
		t.ProfileStart = t.proc.Clock.Now() + int64(t.ProfileLeadIn())
		return t.mark(ctx, clients, t.ProfileStart)
	}
	return marked
}

// mark reports whether all the sides have taken the start time.
func (t *trial) mark(ctx context.Context, sides []role.Side, startNs int64) bool {
	for _, s := range sides {
		if err := s.Mark(ctx, startNs); err != nil {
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
	meter.firstPublished = t.ProfileStart
	if t.Reconnects() {
		t.Outages = control.NewOutageWatch(t.Plan, t.ClientsStart())
	}
	hooks := startHooks(t)
	defer hooks.stop()
	clock := t.newClock(runplan.PhaseMeasure, t.Times().Measure)

	poll := func() (end bool) {
		pub, subs := t.pubs.Progress(), t.arrivals()
		t.LastSubs, t.LoginRefused = subs, cmp.Or(t.LoginRefused, pub.LoginRefused)
		now := &polled{pub: pub, subs: subs, reached: meter.update(pub, subs, t.proc.Clock.Now()), finished: meter.finished(subs)}
		clock.done = hooks.share(t.MeasureLimits(), now)
		t.report(runplan.Progress{
			Phase:     runplan.PhaseMeasure,
			Published: pub.Published,
			Measured:  now.reached.Elapsed,
			Share:     clock.done,
		})
		if t.invalidateIfSubscriberEnded(subs) {
			t.Aborted = true
			t.ClientCutOff = true
			return true
		}
		stalled := idle.Stalled(pub.Published+arrived(subs)+rest.poll()) && !t.excused().Standstill
		if t.Outages != nil {
			return t.followOutages(now, stalled) || hooks.follow(now)
		}
		if stalled {
			t.Invalidate(finding.CodeStalled, "stalled: nothing could be published for %v", t.Sizes.IdleTimeout)
			return true
		}
		return hooks.follow(now)
	}
	t.measuredPublished = t.publishPhase(ctx, clock, t.pubs.Measure, poll)

	if t.ClientsInRunner() { // progress reports from child processes are too infrequent to compute a backlog
		meter.update(t.pubs.Progress(), t.arrivals(), t.proc.Clock.Now())
		t.PeakBacklog = meter.peakBacklog
	}
	if t.measuredPublished == nil && !t.OutOfTime {
		t.Aborted = true // the publisher process died or failed; any partial data arrives with its result
	}
	if t.Interrupted && t.Outages.Current() != nil {
		t.Aborted = true // or the drain and each side would wait for a server that is away
	}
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
		t.OutOfTime = true
		t.Warn(finding.CodeCutShort, "drain: stopped waiting for %d missing deliveries after the interruption", missing)
		return true
	}
	return false
}

// invalidateIfSubscriberEnded reports whether a subscription ended prematurely, or clients may not log in any more. Either
// invalidates the trial.
func (t *trial) invalidateIfSubscriberEnded(subs []role.SubscriberProgress) bool {
	if t.LoginRefused != "" {
		f := finding.CodeNotRecovered.Reason("not-recovered: the run ended because a login was refused twice: %s", t.LoginRefused)
		f.Hint = "check whether the credentials have changed or expired; further attempts could lock the account"
		t.Add(f)
		t.GaveUp = "the login was refused"
		return true
	}
	for i, s := range subs {
		if s.Err != "" {
			hint := ""
			if t.Case.Load == workload.LoadFlood && t.Case.MeasuresThroughput() && t.Traits.UnlimitedQueues {
				hint = "; --load saturate keeps the publishers from running ahead"
			}
			who := phrase.Either(t.Case.Members() > 1, "a subscription of group", "subscriber")
			t.GaveUp = "a subscription had ended"
			code := cmp.Or(s.ErrCode, finding.CodeSubscriberEnded)
			t.endByClient(code.Reason("%s %d.%d ended: %s%s", who, i/t.Case.Fanout, i%t.Case.Fanout, s.Err, hint))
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
