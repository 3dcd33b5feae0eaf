package trial

import (
	"felix/broker"
	"felix/internal/runrecord"
	"felix/internal/wire"
)

// countsOf takes what a trial needs from the statistics of a Felix broker. scopes are the streams of the trial.
func countsOf(s *broker.Stats, scopes []wire.Scope) *serverCounts {
	count := func(n uint64) *int64 { return new(int64(n)) }
	c := &serverCounts{
		Flow: runrecord.Flow{
			Received: count(s.Flow.ReceivedMsgs), Accepted: count(s.Flow.AcceptedMsgs), Published: count(s.Flow.PublishedMsgs),
			Queued: count(s.Flow.QueuedMsgs), Sent: count(s.Flow.SentMsgs),
		},
		Ingress: map[uint16]uint64{},
	}
	dropped := map[string]uint64{}
	for _, stream := range s.Streams {
		dropped[stream.Scope] = stream.IngressDroppedMsgs
	}
	for i, scope := range scopes {
		c.Ingress[uint16(i)] = dropped[scope.String()]
	}
	for _, sub := range s.Subscriptions {
		counts := brokerSubscription{
			ID: sub.ID, Remote: sub.Remote, DroppedQueue: sub.DroppedQueue, DroppedWriter: sub.DroppedWriter,
			Discarded: sub.DiscardedClosed, WriteNs: sub.WriteNs,
		}
		if sub.Live {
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

// checkpointOf converts the counts of one checkpoint, a place in the broker where messages wait for room or are dropped.
// A limit of 0 means that the checkpoint has no such limit, so the record leaves it out.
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
	if c.Number == 3 || c.Number == 4 { // only these two refuse messages
		r.Rejected = new(int64)
		for _, refused := range s.Ingress.Counts {
			if refused.Checkpoint == c.Number {
				*r.Rejected += int64(refused.RejectedMsgs)
			}
		}
	}
	return r
}
