package trial

import (
	"context"
	"math"
	"slices"
	"time"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/role"
)

// A drain need not wait for messages that were dropped. This file decides whether the drop counters
// explain everything that is still missing in a phase.

// missingWereDropped reports whether the drops counted by the broker and the clients equal the
// deliveries missing in this phase. It does not ask the broker if the settings forbid drops. idle is
// the IdleWatch of the phase, and published holds the messages of each stream.
//
// If the broker's count is older than the latest delivery, it waits for the next count or the next delivery.
func (l *load) missingWereDropped(ctx context.Context, idle *role.IdleWatch, subs []role.SubscriberProgress, published []int64) bool {
	if l.plan.Lossless == runrecord.LosslessYes || l.excused().Counters {
		return false
	}
	asked := time.Now()
	l.lull.goesOn(subs)
	for counters := l.askForDrops(); counters != nil; counters = l.askForDrops() {
		if l.dropsEqualMissing(counters, subs, published) {
			return true
		}
		if counters.DroppedAge <= time.Since(l.lull.began) || l.lull.untold || ctx.Err() != nil {
			break
		}
		if l.lull.untold = time.Since(l.lull.began) > role.DropsRenewal; l.lull.untold {
			l.log.Warn(finding.CodeUnobserved, "the server has not told its drops within %v: lower its interval for that, as mosquitto's sys_interval",
				role.DropsRenewal)
		}
		if role.Sleep(ctx, role.PollEvery); !l.lull.goesOn(l.deliveries()) {
			break
		}
	}

	// The drain continues. An IdleWatch ignores long intervals between polls, but the time spent asking
	// must count as idle.
	took := time.Since(asked)
	idle.CountAsIdle(took)
	for _, c := range l.sides.children() {
		c.CountAsSilent(took)
	}
	return false
}

// lull is a time without deliveries in a drain.
type lull struct {
	began   time.Time
	arrived int64
	untold  bool // the trial has waited in vain for a count of drops
}

// goesOn reports whether nothing has arrived since the lull began. Otherwise it begins the next.
func (l *lull) goesOn(subs []role.SubscriberProgress) bool {
	if n := warmupArrived(subs) + arrived(subs); n != l.arrived || l.began.IsZero() {
		*l = lull{began: time.Now(), arrived: n}
		return false
	}
	return true
}

// askForDrops returns the broker's counters, or nil if they are unknown.
func (l *load) askForDrops() *role.ServerCounts {
	ctx, cancel := context.WithTimeout(context.Background(), l.plan.Sizes.IdleTimeout)
	defer cancel()
	counters, err := l.dropCounter().Counters(ctx)
	switch {
	case err != nil:
		return nil
	case counters == nil && (l.plan.Traits.DropsAsTotal || l.plan.Description.MaxBacklog.Notices):
		return &role.ServerCounts{} // the drops that the client library knows of may explain everything
	}
	return counters
}

// dropsEqualMissing reports whether deliveries are missing, and exactly as many were dropped.
func (l *load) dropsEqualMissing(counters *role.ServerCounts, subs []role.SubscriberProgress, published []int64) bool {
	var missing, droppedByClients int64
	for i, s := range subs {
		received := s.Warmup
		if l.log.ReachedMeasuring() {
			received = s.Measured
		}
		stream := i / l.plan.Case.Fanout
		missing += published[stream] - received
		droppedByClients += s.Dropped
	}
	return missing > 0 && missing == l.droppedInPhase(counters)+droppedByClients
}

// droppedInPhase returns how many deliveries the broker dropped in the current phase. current holds the broker's counters.
func (l *load) droppedInPhase(current *role.ServerCounts) int64 {
	return current.DroppedDeliveries(l.plan.Case.Fanout) - l.seen.WarmupCounters.DroppedDeliveries(l.plan.Case.Fanout) // nil in the warm-up
}

// The functions below sum up the progress of the subscribers. subs is ordered by stream, with
// fanout subscribers per stream. published holds the number of messages of each stream.

// arrived returns how many measured messages have arrived, counted once for each subscriber.
func arrived(subs []role.SubscriberProgress) (n int64) {
	for _, s := range subs {
		n += s.Measured
	}
	return n
}

// warmupArrived is like arrived for the warm-up messages.
func warmupArrived(subs []role.SubscriberProgress) (n int64) {
	for _, s := range subs {
		n += s.Warmup
	}
	return n
}

// finishedByAll returns the number of messages that every subscriber of their stream has received or skipped as dropped, summed
// over the streams. fanout is the number of subscribers per stream.
func finishedByAll(subs []role.SubscriberProgress, fanout int) int64 {
	return sumOfSlowest(subs, fanout, func(s role.SubscriberProgress) int64 { return s.Passed })
}

// sumOfSlowest returns the lowest count among the subscribers of each stream, summed over the streams.
func sumOfSlowest(subs []role.SubscriberProgress, fanout int, count func(role.SubscriberProgress) int64) int64 {
	var sum int64
	for stream := range slices.Chunk(subs, fanout) {
		slowest := int64(math.MaxInt64)
		for _, s := range stream {
			slowest = min(slowest, count(s))
		}
		sum += slowest
	}
	return sum
}
