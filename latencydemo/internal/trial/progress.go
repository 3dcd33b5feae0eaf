package trial

import (
	"time"

	"felix/internal/workload"
)

// The phases of a trial, in order.
const (
	PhaseStart   = "start"
	PhaseWarmup  = "warm-up"
	PhaseMeasure = "measure"
	PhaseDrain   = "drain" // waiting for the last deliveries
)

// Progress is a snapshot of a running trial, for a progress display. The fields after Elapsed describe the measure phase.
type Progress struct {
	Phase     string
	Elapsed   time.Duration // since the start of the trial
	Published int64         // messages
	Delivered int64         // messages received by the slowest subscriber
	Share     float64       // estimated fraction of the phase that is complete, from 0 to 1
	Measured  time.Duration // time since the first message
}

// report fills in p.Elapsed and p.Delivered, and passes p to the progress callback, if there is one.
func (t *trial) report(p Progress) {
	if t.Progress == nil {
		return
	}
	p.Elapsed = time.Since(t.started)
	for i, s := range t.lastSubs {
		if i == 0 || s.Measured < p.Delivered {
			p.Delivered = s.Measured
		}
	}
	t.Progress(p)
}

// phaseLimits say when the measure phase ends: after maxMessages, or after duration provided that
// minMessages were sent. Zero means no limit.
type phaseLimits struct {
	maxMessages int64
	minMessages int64
	duration    time.Duration
}

// openEnded reports whether there is no limit, so that the trial itself decides when it has enough data.
func (l phaseLimits) openEnded() bool {
	return l.maxMessages == 0 && l.duration == 0
}

// measureLimits returns the limits that the user has set. A latency trial without any gets defaults.
func (p *Plan) measureLimits() phaseLimits {
	limits := phaseLimits{maxMessages: p.Sizes.Total, duration: p.Sizes.Duration}
	if p.Case.Burst > 0 {
		limits.maxMessages = int64(p.Case.Burst)
	}
	if limits.openEnded() && !p.Case.MeasuresRate() {
		return phaseLimits{
			maxMessages: workload.AutoLatencyMessages,
			minMessages: workload.MinLatencyMessages,
			duration:    workload.AutoLatencyMeasureTime,
		}
	}
	return limits
}

// measuredShare estimates the fraction of the measure phase that is complete. Where either of two
// conditions ends the phase, the larger fraction counts. Where both must hold, the smaller one counts.
func (t *trial) measuredShare(sizing workload.Sizing, reached workload.RunProgress, published int64) float64 {
	limits := t.measureLimits()
	switch {
	case !limits.openEnded():
		return shareDone(limits, published, reached.Elapsed)
	case t.Case.Ramp > 0:
		// The rate doubles every Case.Ramp until the system falls behind, so the end can only be guessed.
		const usualDoublings = 6
		return fraction(reached.Elapsed, usualDoublings*time.Duration(t.Case.Ramp))
	default:
		return throughputShareDone(sizing, reached)
	}
}

func shareDone(l phaseLimits, published int64, elapsed time.Duration) float64 {
	var byCount, byTime float64
	if l.maxMessages > 0 {
		byCount = fraction(published, l.maxMessages)
	}
	if l.duration > 0 {
		byTime = min(fraction(elapsed, l.duration), fraction(published, l.minMessages))
	}
	return max(byCount, byTime)
}

// throughputShareDone is for a throughput trial without limits. Such a trial needs a minimum time, and
// also a minimum size in either bytes or deliveries.
func throughputShareDone(sizing workload.Sizing, reached workload.RunProgress) float64 {
	byBytes := fraction(reached.RunBytes, sizing.NeedBytes())
	byDeliveries := fraction(reached.Deliveries, sizing.MaxDeliveries)
	bySize := max(byBytes, byDeliveries)
	byTime := fraction(reached.Elapsed, workload.MinThroughputTime)
	return min(bySize, byTime)
}

// fraction returns done/whole, capped at 1. It returns 1 if whole is not positive.
func fraction[N ~int64](done, whole N) float64 {
	if whole <= 0 {
		return 1
	}
	return min(float64(done)/float64(whole), 1)
}
