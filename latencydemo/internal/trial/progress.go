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
	if n := len(t.lastSubs); n > 0 {
		p.Delivered = t.lastSubs[0].Measured
		for _, s := range t.lastSubs {
			p.Delivered = min(p.Delivered, s.Measured)
		}
	}
	t.Progress(p)
}

// measureLimits returns the limits of the measure phase. The phase ends after maxMessages, or after duration provided that
// minMessages were sent. Zero means no limit. Without any limit, the trial itself decides when it has enough data.
func (p *Plan) measureLimits() (maxMessages, minMessages int64, duration time.Duration) {
	maxMessages, duration = p.Sizes.Total, p.Sizes.Duration
	if p.Case.Burst > 0 {
		maxMessages = int64(p.Case.Burst)
	}
	if maxMessages == 0 && duration == 0 && !p.Case.MeasuresRate() { // a latency trial has default limits
		return workload.AutoLatencyMessages, workload.MinLatencyMessages, workload.AutoLatencyMeasureTime
	}
	return maxMessages, 0, duration
}

// measuredShare estimates the fraction of the measure phase that is complete.
func (p *Plan) measuredShare(s workload.Sizing, reached workload.Reached, published int64) float64 {
	maxMessages, minMessages, duration := p.measureLimits()
	noLimit := maxMessages == 0 && duration == 0
	if noLimit && p.Case.Ramp > 0 { // the rate doubles every Case.Ramp until the system falls behind
		const usualDoublings = 6
		return fraction(reached.Elapsed, usualDoublings*time.Duration(p.Case.Ramp))
	}
	if noLimit { // a throughput trial needs both a minimum size and a minimum time
		sizeShare := max(fraction(reached.RunBytes, s.NeedBytes()), fraction(reached.Deliveries, s.MaxDeliveries))
		return min(sizeShare, fraction(reached.Elapsed, workload.MinThroughputTime))
	}
	share := 0.0
	if maxMessages > 0 {
		share = fraction(published, maxMessages)
	}
	if duration > 0 {
		share = max(share, min(fraction(reached.Elapsed, duration), fraction(published, minMessages)))
	}
	return share
}

// fraction returns done/whole, capped at 1. It returns 1 if whole is not positive.
func fraction[N ~int64](done, whole N) float64 {
	if whole <= 0 {
		return 1
	}
	return min(float64(done)/float64(whole), 1)
}
