package broker

import (
	"cmp"
	"slices"

	"felix/internal/transport"
)

// Stats returns a snapshot of the broker's statistics. It briefly locks each subscription in turn.
//
// The bounded places where a message can wait or be dropped are called checkpoints. The broker has
// those numbered 3 to 6; the others are in the client.
func (b *Broker) Stats() Stats {
	st := Stats{
		StartedAt:          b.startedAt,
		SubscribesAccepted: b.subscribesAccepted.Load(),
		SubscribesRefused:  b.subscribesRefused.Load(),
		AuthFailures:       b.authFailures.Load(),
		ClientStreams:      int(b.clientStreams.Load()),
		UnfinishedBytes:    b.unfinished.Load(),
		RingBytes:          b.ringTotal.Load(),
		LiveBatches:        b.pool.live.Load(),
		SubscriberHeld:     b.subscriberTotal.held(),
	}
	total := b.fillClientStats(&st)
	st.Flow = total.flow
	st.WriterBlocked = total.writerBlocked
	for _, s := range b.streamList {
		stream := s.stats()
		st.Flow.PublishedMsgs += stream.PublishedMsgs
		st.Streams = append(st.Streams, stream)
	}
	for _, t := range b.tenants {
		st.Tenants = append(st.Tenants, t.stats())
	}

	// Wakeups and Checkpoints are listed in the order in which a message passes them: it is read,
	// goes through the ingress, and is then queued and written for each subscription.
	st.Wakeups = []Loop{{Place: "stream_read", Wakeups: total.reads}}
	// fillStats appends to st.Wakeups, and needs st.Streams and st.Tenants to be filled in.
	ingressCheckpoints := b.ingress.fillStats(&st, b.streamList)
	st.Wakeups = append(st.Wakeups,
		Loop{Place: "feeder_step", Wakeups: total.steps},
		Loop{Place: "writer_wake", Wakeups: total.wakes},
		Loop{Place: "writer_write", Wakeups: total.writes},
	)
	st.Checkpoints = append(ingressCheckpoints,
		b.subscriberQueueStats(total.queue),
		b.writerQueueStats(total.writer),
	)
	return st
}

// subscriberQueueStats adds name and limits to the counts of checkpoint 5, the first queue of every
// subscription.
func (b *Broker) subscriberQueueStats(c Checkpoint) Checkpoint {
	c.Number = 5
	c.Name = "subscriber queue"
	c.Policy = b.cfg.SubscriberQueuePolicy.String()
	c.Bound = int64(b.cfg.SubscriberQueueCapacity)
	c.BoundBytes = b.cfg.SubscriberQueueMaxBytes
	return c
}

// writerQueueStats adds name and limits to the counts of checkpoint 6, the queue in front of every
// subscription's QUIC stream.
func (b *Broker) writerQueueStats(c Checkpoint) Checkpoint {
	c.Number = 6
	c.Name = "writer queue"
	c.Policy = b.cfg.SubscriberLaneQueuePolicy.String()
	c.Bound = int64(b.cfg.SubscriberLaneQueueDepth)
	c.BoundBytes = b.cfg.SubscriberEgressMaxBytes
	return c
}

// fillClientStats fills in the connection and subscription fields of st. It returns the totals over
// all connections and subscriptions, live or ended.
func (b *Broker) fillClientStats(st *Stats) totals {
	b.mu.Lock()
	total := b.past
	st.Connections = len(b.open)
	for c := range b.open {
		total.addConn(c)
		if c.egress.live.Load() > 0 {
			st.Subscribers++
		}
	}
	// Hold the lock across both lists, so that a subscription that is ending right now appears in
	// exactly one of them and is counted once.
	st.Subscriptions = make([]SubscriptionStats, 0, b.endedSubs.n+len(b.liveSubs))
	for ended := b.endedSubs.head; ended != nil; ended = ended.next {
		st.Subscriptions = append(st.Subscriptions, ended.owner.stats)
	}
	for s := range b.liveSubs {
		sub := total.addSubscription(s)
		sub.Live = true
		st.Subscriptions = append(st.Subscriptions, sub)
	}
	live := st.Subscriptions[b.endedSubs.n:]
	b.mu.Unlock()

	// The live subscriptions come from a map. Sort them in place, so that their order is stable.
	slices.SortFunc(live, func(x, y SubscriptionStats) int {
		return cmp.Or(cmp.Compare(x.ID, y.ID), cmp.Compare(x.Remote, y.Remote))
	})
	return total
}

// totals sums the counts of connections and subscriptions.
type totals struct {
	flow          Flow       // only QueuedMsgs, SentMsgs and BytesOut are set
	queue         Checkpoint // counts of the subscriber queues; subscriberQueueStats adds name and limits
	writer        Checkpoint // counts of the writer queues; writerQueueStats adds name and limits
	writerBlocked WaitHistogram

	// Activity of the broker's loops, for Stats.Wakeups.
	reads  transport.Wakeups // reads from client streams
	steps  transport.Wakeups // feeder steps, which move batches from a subscriber queue to its writer queue
	wakes  transport.Wakeups // wake-ups of the writer goroutines
	writes transport.Wakeups // writes to subscribers
}

func (t *totals) addConn(c *conn) { t.reads.Add(c.reads.Snapshot()) }

// addSubscription adds the counters of s to t and returns the statistics of s.
func (t *totals) addSubscription(s *subscription) SubscriptionStats {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.stats()
	t.flow.QueuedMsgs += s.queue.admitted
	t.flow.SentMsgs += st.Written
	t.flow.BytesOut += st.WrittenBytes

	t.queue.Dropped += st.DroppedQueue
	t.queue.BlockedNs += st.BlockedNs
	t.queue.HighWater = max(t.queue.HighWater, int64(st.HighWaterItems))
	t.queue.HighWaterBytes = max(t.queue.HighWaterBytes, st.HighWaterBytes)

	t.writer.Dropped += st.DroppedWriter
	t.writer.BlockedNs += st.WriterBlockedNs
	t.writer.HighWater = max(t.writer.HighWater, int64(st.WriterHighWaterFrames))
	t.writer.HighWaterBytes = max(t.writer.HighWaterBytes, st.WriterHighWaterBytes)
	t.writerBlocked.merge(&s.outbox.blocked)

	t.steps.Add(s.steps)
	t.wakes.Add(s.wakes)
	t.writes.Add(s.writes)
	return st
}
