package trial

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"felix/internal/workload"
)

// hold simulates a slow or stalled subscriber by blocking the subscriber whenever messages arrive. The unread messages fill the
// QUIC stream's window, then the broker's writer queue, and so on back towards the publisher. A hold has no effect during the
// warm-up, so that the warm-up ends quickly.
type hold struct {
	rate      int64            // payload bytes per second; 0 = no limit
	stalls    []workload.Stall // periods without reading, sorted by start time
	startedAt atomic.Int64     // start of the measurement, in ns; 0 during the warm-up
	due       int64            // earliest time of the next read; used only by the subscriber's goroutine
}

// maxCatchUp is the maximum lateness that a subscriber may make up for by reading faster. It covers late timers and a busy
// machine. It is short because time without messages also counts as lateness.
const maxCatchUp = 20 * time.Millisecond

// newHold returns the hold that the benchmark case c configures for subscriber number index of a stream. It returns nil if that
// subscriber reads at full speed.
func newHold(c *workload.Case, stream, index int) *hold {
	h := &hold{rate: c.Slow.Of(stream, index)}
	for _, s := range c.Stall {
		if s.Which.Has(stream, index) {
			h.stalls = append(h.stalls, s)
		}
	}
	if h.rate == 0 && len(h.stalls) == 0 {
		return nil
	}
	slices.SortStableFunc(h.stalls, func(a, b workload.Stall) int { return int(a.At - b.At) })
	return h
}

// start activates the hold. The start times of the stalls are relative to startNs.
func (h *hold) start(startNs int64) { h.startedAt.Store(startNs) }

// wait blocks until the subscriber may read the messages that have arrived. now returns the current time in ns. wait returns
// false if ctx is done.
func (h *hold) wait(ctx context.Context, now func() int64) bool {
	started := h.startedAt.Load()
	if started == 0 {
		return ctx.Err() == nil
	}
	h.due = max(h.due, started) // nothing to catch up on from before the start
	readAt := max(h.due, now())
	for _, s := range h.stalls { // stalls may overlap
		if stallStart := started + int64(s.At); readAt >= stallStart {
			readAt = max(readAt, stallStart+int64(s.For))
		}
	}
	if left := readAt - now(); left > 0 {
		sleep(ctx, time.Duration(left))
	}
	return ctx.Err() == nil
}

// countRead records a read of the given payload size at time readAt, and schedules the next read. Call it after each read.
func (h *hold) countRead(bytes int, readAt int64) {
	if h.rate > 0 && h.startedAt.Load() > 0 {
		costNs := int64(float64(bytes) / float64(h.rate) * 1e9)
		h.due = max(h.due, readAt-int64(maxCatchUp)) + costNs
	}
}

// longestPause returns the longest time for which any subscriber deliberately reads nothing. The trial adds this time to its
// idle timeout, so that such a pause is not mistaken for a hang.
func (p *Plan) longestPause() time.Duration {
	// A slow subscriber reads a whole frame at once, and then pauses until its rate allows the next one.
	largestFrame := float64(max(p.Case.Batch*p.Case.LargestMessage(), p.Broker.EventBatchMaxBytes))
	pause := p.Case.Stall.Longest()
	for _, s := range p.Case.Slow {
		seconds := min(largestFrame/float64(s.BytesPerSec), time.Hour.Seconds()) // even at a tiny rate, a stuck run must end
		pause = max(pause, time.Duration(seconds*1e9))
	}
	return pause
}
