package trial

import (
	"felix/broker"
	"felix/internal/runrecord"
	"felix/internal/wire"
)

// countsOf converts the statistics of a Felix broker to the counters that a benchmark trial records.
// scopes lists the streams that the trial uses, in the order of their indexes.
func countsOf(s *broker.Stats, scopes []wire.Scope) *serverCounts {
	c := &serverCounts{Flow: flowOf(s.Flow), Ingress: ingressDropsOf(s, scopes)}
	for _, sub := range s.Subscriptions {
		counts := brokerSubscription{
			ID:            sub.ID,
			Remote:        sub.Remote,
			DroppedQueue:  sub.DroppedQueue,
			DroppedWriter: sub.DroppedWriter,
			Discarded:     sub.DiscardedClosed,
			WriteNs:       sub.WriteNs,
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
		c.Loops = append(c.Loops, loopCounts{Place: loop.Place, Wakeups: loop.Wakeups})
	}
	return c
}

// flowOf converts the number of messages that reached each stage in the broker. The record uses
// pointers because nil stands for a count that is unknown.
func flowOf(f broker.Flow) runrecord.Flow {
	return runrecord.Flow{
		Received:  new(int64(f.ReceivedMsgs)),
		Accepted:  new(int64(f.AcceptedMsgs)),
		Published: new(int64(f.PublishedMsgs)),
		Queued:    new(int64(f.QueuedMsgs)),
		Sent:      new(int64(f.SentMsgs)),
	}
}

// ingressDropsOf returns, per index in scopes, how many messages the broker dropped before they
// reached that stream.
func ingressDropsOf(s *broker.Stats, scopes []wire.Scope) map[uint16]uint64 {
	byScope := map[string]uint64{}
	for _, stream := range s.Streams {
		byScope[stream.Scope] = stream.IngressDroppedMsgs
	}
	byIndex := map[uint16]uint64{}
	for i, scope := range scopes {
		byIndex[uint16(i)] = byScope[scope.String()]
	}
	return byIndex
}

// checkpointOf converts the statistics of one checkpoint, a bounded queue in the broker where
// messages wait or are dropped. A limit of 0 means unlimited, and is left out of the result.
func checkpointOf(s *broker.Stats, c broker.Checkpoint) runrecord.Checkpoint {
	r := runrecord.Checkpoint{
		Number:    c.Number,
		Name:      c.Name,
		Policy:    c.Policy,
		BlockedNs: &c.BlockedNs,
		Dropped:   new(int64(c.Dropped)),
	}
	if c.Bound > 0 {
		r.BoundItems = &c.Bound
		r.HighWater = &c.HighWater
	}
	if c.BoundBytes > 0 {
		r.BoundBytes = &c.BoundBytes
		r.HighWaterBytes = &c.HighWaterBytes
	}
	if c.ConnBoundBytes > 0 {
		r.ConnBoundBytes = &c.ConnBoundBytes
		r.ConnHighWaterBytes = &c.ConnHighWaterBytes
	}
	// Only these two checkpoints can reject a publish.
	const (
		admission    = 3
		publishQueue = 4
	)
	if c.Number == admission || c.Number == publishQueue {
		r.Rejected = new(messagesRejectedAt(s, c.Number))
	}
	return r
}

// messagesRejectedAt returns how many messages the broker rejected at the numbered checkpoint.
func messagesRejectedAt(s *broker.Stats, checkpoint int) int64 {
	var total int64
	for _, count := range s.Ingress.Counts {
		if count.Checkpoint == checkpoint {
			total += int64(count.RejectedMsgs)
		}
	}
	return total
}
