package trial

import (
	"context"
	"slices"
	"time"
)

const (
	// settleTimeout limits the wait for final counters. Counters settle within milliseconds, unless
	// the broker still holds messages for a subscriber that does not read.
	settleTimeout = 5 * time.Second
	settleEvery   = 5 * time.Millisecond // polling interval
)

// settledCounters polls the broker's counters until the broker holds no more messages, or
// settleTimeout has passed. Polling is necessary because a message can reach its subscriber before
// the broker counts it as written. It returns nil, nil if the broker does not report counters.
func settledCounters(ctx context.Context, b brokerSide) (*serverCounts, error) {
	counts, err := b.counters(ctx)
	if err != nil {
		return counts, err
	}
	deadline := time.Now().Add(settleTimeout)
	for counts != nil && counts.anyHeld() && time.Now().Before(deadline) {
		sleep(ctx, settleEvery)
		newer, err := b.counters(ctx)
		if err != nil {
			break // as after a timeout, the most recent counters have to do
		}
		counts = newer
	}
	return counts, nil
}

// anyHeld reports whether the broker still holds messages for a subscription.
func (c *serverCounts) anyHeld() bool {
	return slices.ContainsFunc(c.Subscriptions, func(s brokerSubscription) bool { return s.Held > 0 })
}
