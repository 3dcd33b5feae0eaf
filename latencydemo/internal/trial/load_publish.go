package trial

import (
	"context"
	"fmt"
	"sync"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/role"
)

// publishPhase calls run, which publishes for one phase, and monitors the trial until run returns.
// It returns the published counts, or nil if the publisher process was lost.
//
// publishPhase calls step at the pollInterval. It can end the phase in two ways:
//
//   - Normally, if step returns true. The publishers may still flush their queues.
//   - By cutting it short, which cancels the publishers after EndGrace. That happens if step calls
//     invalidate and returns true, if ctx is cancelled, if the clock expires, or if a process is lost or gets a signal.
func (l *load) publishPhase(
	ctx context.Context, clock *phaseClock, run func(context.Context) (*role.Published, error), step func() (end bool),
) *role.Published {
	runCtx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // an interrupted publisher finishes its batch
	defer cancel()
	type outcome struct {
		counts *role.Published
		err    error
	}
	done := make(chan outcome, 1)
	go func() {
		counts, err := run(runCtx)
		done <- outcome{counts: counts, err: err}
	}()

	endNormally := sync.OnceFunc(l.sides.pubs.End)
	cutShort := sync.OnceFunc(func() {
		l.sides.pubs.End()
		time.AfterFunc(role.EndGrace, cancel)
	})

	polls, stopPolls := l.tickPolls()
	defer stopPolls()
	clock.resume()
	interrupted, failed := ctx.Done(), false
	for {
		select {
		case o := <-done:
			l.judgePublishError(o.err)
			return o.counts
		case <-interrupted:
			interrupted = nil // a closed channel would be selected again and again
			l.log.interrupt()
			cutShort()
		case <-polls:
			if l.sides.abortIfProcessLost() {
				cutShort()
				o := <-done
				return o.counts // any error is a consequence of the lost process
			}
			foundBefore := len(l.log.Findings)
			phaseOver := step() || l.stopForIntruder(l.latest.Intruded)
			failed = failed || phaseOver && len(l.log.Findings[foundBefore:].Reasons()) > 0
			if !failed && !l.log.WasCutShort() && clock.expired(l.publishersAwaited) {
				l.log.OutOfTime = true
				l.log.Invalidate(finding.CodeOutOfTime, "out-of-time: after %v of the %s, the bench stopped waiting for %s",
					clock.Limit, phrase.Either(l.log.ReachedMeasuring(), "measurement", "warm-up"), l.publishersAwaited())
			}
			if failed || l.log.OutOfTime || l.log.EndSignal != "" {
				cutShort()
			} else if phaseOver {
				endNormally()
			}
		}
	}
}

// stopForIntruder ends the load if somebody else has published to the named stream, and reports whether it did. With "", nobody has.
func (l *load) stopForIntruder(stream string) bool {
	if stream == "" {
		return false
	}
	if !l.log.Findings.Has(finding.CodeOthersPublish) {
		f := finding.CodeOthersPublish.Reason("others-publish: somebody else published to %s during the run, and the load may displace "+
			"their messages", stream)
		f.Hint = l.system.wayOut()
		l.log.stopForOthers(f)
	}
	return true
}

// publishersAwaited says what a phase of publishing waits for.
func (l *load) publishersAwaited() string {
	subs, pub := l.arrivals(), l.sides.pubs.Progress()
	switch {
	case l.profile.isHolding():
		return l.profile.awaited()
	case l.log.ReachedMeasuring() && l.plan.EndsBySize() && l.plan.Case.Load == workload.LoadFlood:
		return "a valid flood; --rate max is quicker"
	case l.log.ReachedMeasuring():
		return fmt.Sprintf("the load (%d published, %d %s)", pub.Published, arrived(subs), l.plan.Case.Outcome())
	case pub.Warm:
		return phrase.Either(l.plan.Sizes.WatchLatency, "the latency", "the congestion windows") + " to settle"
	}
	return fmt.Sprintf("the load (%d %s)", warmupArrived(subs), l.plan.Case.Outcome())
}

// tickPolls starts a ticker with the pollInterval. A trial that may keep its process busy has one of its own, because the common
// wake-up comes through the network poller, and would be late.
func (l *load) tickPolls() (ticks <-chan time.Time, stop func()) {
	if l.plan.Case.LatencyKind() == workload.KindLatency {
		return l.sides.proc.Tick(pollInterval(&l.plan.Case))
	}
	own := time.NewTicker(pollInterval(&l.plan.Case))
	return own.C, own.Stop
}

// pollInterval returns the time between two looks at the progress of c. Each visits all subscribers, on a processor for which
// their messages then wait. So a trial that measures the latency of thousands looks less often.
func pollInterval(c *workload.Case) time.Duration {
	const groupsPerStep, maxSteps = 1000, 6 // well below the gap that a role.IdleWatch takes for a pause
	if c.LatencyKind() != workload.KindLatency {
		return role.PollEvery
	}
	return role.PollEvery * time.Duration(min(1+c.Groups()/groupsPerStep, maxSteps))
}
