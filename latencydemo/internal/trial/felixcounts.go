package trial

import (
	"felix/broker"
	"felix/internal/runrecord"
	"felix/internal/wire"
)

// countsOf converts the statistics of a Felix broker to the counters that a benchmark trial records. scopes lists the streams
// that the trial uses, in the order of their indexes.
func countsOf(s *broker.Stats, scopes []wire.Scope) *serverCounts {
	count := func(n uint64) *int64 { return new(int64(n)) }
	c := &serverCounts{
		Flow: runrecord.Flow{
			Received: count(s.Flow.ReceivedMsgs), Accepted: count(s.Flow.AcceptedMsgs), Published: count(s.Flow.PublishedMsgs),
			Queued: count(s.Flow.QueuedMsgs), Sent: count(s.Flow.SentMsgs),
		},
		Ingress: map[uint16]uint64{},
	}
	droppedByScope := map[string]uint64{}
	for _, stream := range s.Streams {
		droppedByScope[stream.Scope] = stream.IngressDroppedMsgs
	}
	for i, scope := range scopes {
		c.Ingress[uint16(i)] = droppedByScope[scope.String()]
	}
	for _, sub := range s.Subscriptions {
		counts := brokerSubscription{
			ID: sub.ID, Remote: sub.Remote, DroppedQueue: sub.DroppedQueue, DroppedWriter: sub.DroppedWriter,
			Discarded: sub.DiscardedClosed, WriteNs: sub.WriteNs,
		}
		if sub.Live { // a subscription that has ended holds nothing
			counts.Held = sub.Queued + sub.QueuedWriter
		}
		c.Subscriptions = append(c.Subscriptions, counts)
	}
	for _, checkpoint := range s.Checkpoints {
		c.Checkpoints = append(c.Checkpoints, checkpointOf(s, checkpoint))
	}
	for _, loop := range s.Wakeups {
		c.Loops = append(c.Loops, loopCounts{loop.Place, loop.Wakeups})
	}
	return c
}

// checkpointOf converts the statistics of one checkpoint, a bounded queue in the broker where messages wait or are dropped. A
// limit of 0 means unlimited, and is left out of the result.
func checkpointOf(s *broker.Stats, c broker.Checkpoint) runrecord.Checkpoint {
	dropped := int64(c.Dropped)
	r := runrecord.Checkpoint{Number: c.Number, Name: c.Name, Policy: c.Policy, BlockedNs: &c.BlockedNs, Dropped: &dropped}
	if c.Bound > 0 {
		r.BoundItems, r.HighWater = &c.Bound, &c.HighWater
	}
	if c.BoundBytes > 0 {
		r.BoundBytes, r.HighWaterBytes = &c.BoundBytes, &c.HighWaterBytes
	}
	if c.ConnBoundBytes > 0 {
		r.ConnBoundBytes, r.ConnHighWaterBytes = &c.ConnBoundBytes, &c.ConnHighWaterBytes
	}
	// Only these two checkpoints can reject a publish.
	const admission, publishQueue = 3, 4
	if c.Number == admission || c.Number == publishQueue {
		r.Rejected = new(int64)
		for _, refused := range s.Ingress.Counts {
			if refused.Checkpoint == c.Number {
				*r.Rejected += int64(refused.RejectedMsgs)
			}
		}
	}
	return r
}
