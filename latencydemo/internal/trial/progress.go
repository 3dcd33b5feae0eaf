package trial

import (
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/runplan"
)

// report fills in p.Elapsed and what has arrived, and passes p to the progress callback, if there is one. It also
// keeps the history for the final read.
func (l *load) report(p runplan.Progress) {
	if p.Phase == runplan.PhaseMeasure && l.plan.Traits.Stores {
		l.history.note(time.Now(), p.Published)
	}
	if l.plan.Progress == nil && l.plan.Live == nil {
		return
	}
	p.Elapsed = time.Since(l.log.Started)
	var deliveries, latencies float64
	for i, s := range l.seen.LastSubs {
		if i == 0 || s.Measured < p.Delivered {
			p.Delivered = s.Measured
		}
		p.Missing += max(0, s.Passed-s.Measured)
		deliveries += float64(s.Measured)
		latencies += float64(s.Measured) * float64(s.Latency)
	}
	p.MeanLatency = time.Duration(latencies / max(1, deliveries))
	l.live.note(p, optional.OrZero(l.outages.watch).All, l.warmup)
	if l.plan.Progress != nil {
		l.plan.Progress(p)
	}
}

// shareDone estimates how much is done of a phase with limits. Where either of two conditions ends the phase, the larger
// fraction counts. Where both must hold, the smaller one counts.
func shareDone(l runplan.PhaseLimits, published int64, elapsed time.Duration) float64 {
	var byCount, byTime float64
	if l.MaxMessages > 0 {
		byCount = fraction(published, l.MaxMessages)
	}
	if l.Duration > 0 {
		byTime = min(fraction(elapsed, l.Duration), fraction(published, l.MinMessages))
	}
	return max(byCount, byTime)
}

// throughputShareDone is for a throughput trial without limits. Such a trial needs a minimum time, and
// also a minimum size in either bytes or deliveries. What still waits in queues is not done, since the publishers must flush theirs.
func throughputShareDone(sizing runsize.Sizing, reached runsize.RunProgress) float64 {
	needed, arrived := sizing.NeedBytes(), 1.0
	if !sizing.Alone {
		outweighsBacklog := int64(float64(reached.PeakBacklog) / runsize.MaxBacklogShare)
		needed, arrived = max(needed, outweighsBacklog), fraction(reached.RunBytes-reached.Backlog, reached.RunBytes)
	}
	bySize := fraction(reached.RunBytes, needed)
	if sizing.MaxDeliveries > 0 {
		bySize = max(bySize, fraction(reached.Deliveries, sizing.MaxDeliveries))
	}
	bySize = max(bySize, fraction(reached.Elapsed, runsize.MaxAutoTime))
	return min(bySize*arrived, fraction(reached.Elapsed, sizing.MinTime()))
}

// fraction returns done/whole, capped at 1. It returns 1 if whole is not positive.
func fraction[N ~int64](done, whole N) float64 {
	if whole <= 0 {
		return 1
	}
	return min(float64(done)/float64(whole), 1)
}
