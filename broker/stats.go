package broker

import (
	"cmp"
	"slices"
	"time"

	"felix/client/endpoint"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// Stats is a snapshot of a broker's statistics. The snapshot is not atomic, so its parts may be
// slightly inconsistent with each other. Each subscription is read under its own lock, however, so
// the equation documented at SubscriptionStats always holds.
//
// A checkpoint is a numbered place where messages can wait or be dropped. Checkpoints 1, 2 and 7
// are in the client. In the broker, a message passes these:
//
//	3  the limit on published bytes in flight
//	4  the publish queue, after which the message is offered to every subscription of its stream
//	5  the subscriber queue of each subscription
//	6  the writer's queue of each subscription
type Stats struct {
	StartedAt time.Time `json:"started_at"`
	// Flow counts the messages that have passed through the broker.
	Flow Flow `json:"flow"`
	// Ingress has the details of checkpoints 3 and 4.
	Ingress IngressStats `json:"ingress"`
	// Streams has an entry for each configured stream.
	Streams []StreamStats `json:"streams"`
	// Tenants has an entry for each tenant that has a stream.
	Tenants []TenantStats `json:"tenants"`
	// Subscriptions lists all live subscriptions and up to 4,096 ended ones.
	Subscriptions []SubscriptionStats `json:"subscriptions"`
	// Checkpoints describes checkpoints 3 to 6.
	Checkpoints []Checkpoint `json:"checkpoints"`
	// Wakeups shows how much work each of the broker's loops finds when it wakes up.
	Wakeups []Loop `json:"wakeups"`

	Connections        int    `json:"connections"`         // open connections
	Subscribers        int    `json:"subscribers"`         // open connections that have subscriptions
	SubscribesAccepted uint64 `json:"subscribes_accepted"` // subscribe requests that succeeded
	SubscribesRefused  uint64 `json:"subscribes_refused"`  // subscribe requests that failed
	AuthFailures       uint64 `json:"auth_failures"`       // authentications that were refused or too late
	ClientStreams      int    `json:"client_streams"`      // open QUIC streams for control and publishing

	// UnfinishedBytes is the memory currently held by incomplete requests and large unwritten
	// replies; see Config.UnfinishedMaxBytes.
	UnfinishedBytes int64 `json:"unfinished_bytes"`
	// RingBytes is the memory that all replay rings use.
	RingBytes int64 `json:"ring_bytes"`
	// CacheBytes is the memory that all caches use, and CacheEvictions counts the values that had to
	// make room before they expired; see Config.CacheMaxBytes.
	CacheBytes     int64  `json:"cache_bytes"`
	CacheEvictions uint64 `json:"cache_evictions"`
	// LiveBatches is how many pooled buffers are in use: being read, queued, being written or kept
	// for replay.
	LiveBatches int64 `json:"live_batches"`
	// SubscriberHeld is the memory currently held by messages waiting for subscribers; see
	// Config.SubscriberQueueMaxBytesTotal.
	SubscriberHeld int64 `json:"subscriber_held_bytes"`

	// WriterBlocked is the distribution of the times that messages in a subscriber queue waited for
	// room in the writer's queue. Waits still in progress are not included.
	WriterBlocked WaitHistogram `json:"writer_blocked"`

	// Unconfirmed is zero until Shutdown returns ErrUnconfirmed.
	Unconfirmed Unconfirmed `json:"unconfirmed,omitzero"`
}

// Loop counts how often one of the broker's loops woke up to work, and how much work it found. It
// shows whether the loop wakes up for every single message or handles hundreds at a time.
type Loop struct {
	Place string `json:"place"` // the name of the loop, such as "stream_read"
	endpoint.Wakeups
}

// Flow counts messages and payload bytes since the start of the broker. A delivery is one message
// for one subscription.
//
// At any time ReceivedMsgs = AcceptedMsgs + RejectedMsgs + IngressDroppedMsgs. A publish that waits
// for room at checkpoint 3 or 4 counts as received when its wait ends.
type Flow struct {
	ReceivedMsgs uint64 `json:"received_msgs"` // read from publish and control streams
	AcceptedMsgs uint64 `json:"accepted_msgs"` // admitted at checkpoints 3 and 4

	// RejectedMsgs counts messages that were refused: their stream does not exist, the client has
	// no permission, or they were acked and found no room at checkpoint 3 or 4.
	RejectedMsgs uint64 `json:"rejected_msgs"`
	// IngressDroppedMsgs counts messages that the broker dropped before they reached their stream.
	// Either an unacked publish found no room, or the connection ended while the publish waited.
	// Stats.Ingress breaks the count down by reason.
	IngressDroppedMsgs uint64 `json:"ingress_dropped_msgs"`

	PublishedMsgs uint64 `json:"published_msgs"` // messages that were given an offset
	QueuedMsgs    uint64 `json:"queued_msgs"`    // deliveries that entered a subscriber queue
	SentMsgs      uint64 `json:"sent_msgs"`      // deliveries written to QUIC
	BytesIn       uint64 `json:"bytes_in"`       // payload bytes received
	BytesOut      uint64 `json:"bytes_out"`      // payload bytes written, counted for each delivery
}

// StreamStats are the statistics of one configured stream.
type StreamStats struct {
	Scope         string `json:"scope"`
	PublishedMsgs uint64 `json:"published_msgs"`
	NextOffset    uint64 `json:"next_offset"`   // the offset that the next message will get
	FirstOffset   uint64 `json:"first_offset"`  // the offset of the oldest message that can be replayed
	RingBytes     int64  `json:"ring_bytes"`    // memory that the replay ring uses
	RingBatches   int    `json:"ring_batches"`  // batches in the replay ring; LiveBatches includes them
	Subscriptions int    `json:"subscriptions"` // live subscriptions

	// IngressDroppedMsgs and IngressRejectedMsgs count the stream's messages that found no room at
	// checkpoint 3 or 4.
	IngressDroppedMsgs  uint64 `json:"ingress_dropped_msgs"`
	IngressRejectedMsgs uint64 `json:"ingress_rejected_msgs"`
}

// TenantStats shows one tenant's use of the memory limits that all tenants share. Within its share
// a tenant always finds room. Bytes beyond the share are borrowed, and a publish or delivery that
// needs them can be refused when others have borrowed too.
type TenantStats struct {
	Tenant string `json:"tenant"`

	// The tenant's part of Config.PubInflightBytes, at checkpoint 3.
	IngressHeldBytes  int64 `json:"ingress_held_bytes"`
	IngressShareBytes int64 `json:"ingress_share_bytes"`

	// The tenant's part of Config.SubscriberQueueMaxBytesTotal, from checkpoint 5 until the bytes
	// are written.
	SubscriberHeldBytes  int64 `json:"subscriber_held_bytes"`
	SubscriberShareBytes int64 `json:"subscriber_share_bytes"`
	// BudgetDroppedMsgs counts deliveries that were dropped because SubscriberQueueMaxBytesTotal
	// was reached, although the subscription's own queue had room. SubscriptionStats.DroppedQueue
	// includes these drops.
	BudgetDroppedMsgs uint64 `json:"budget_dropped_msgs"`

	// RingBytes is the memory that the replay rings of the tenant's streams use.
	RingBytes int64 `json:"ring_bytes"`
}

// Checkpoint holds the limits, high-water marks and drops of one checkpoint, over all its queues.
type Checkpoint struct {
	Number int    `json:"number"`
	Name   string `json:"name"`

	Bound          int64  `json:"bound"`            // maximum items per queue
	BoundBytes     int64  `json:"bound_bytes"`      // maximum bytes per queue
	Policy         string `json:"policy"`           // what happens when a queue is full
	HighWater      int64  `json:"high_water"`       // peak number of items in any one queue
	HighWaterBytes int64  `json:"high_water_bytes"` // peak bytes in any one queue

	// Checkpoint 3 also limits the bytes of each connection. ConnHighWaterBytes is the peak for any
	// one connection. Both are 0 at the other checkpoints.
	ConnBoundBytes     int64 `json:"conn_bound_bytes,omitempty"`
	ConnHighWaterBytes int64 `json:"conn_high_water_bytes,omitempty"`

	BlockedNs int64  `json:"blocked_ns"` // total time spent waiting for room
	Dropped   uint64 `json:"dropped"`    // messages; at checkpoints 5 and 6, counted once per subscription
}

// Stats returns a snapshot of the broker's statistics. It briefly locks each subscription in turn.
//
// The bounded places where a message can wait or be dropped are called checkpoints. The broker has
// those numbered 3 to 6; the others are in the client.
func (b *Broker) Stats() Stats {
	cacheBytes, cacheEvictions := b.cache.Use()
	st := Stats{
		StartedAt:          b.startedAt,
		SubscribesAccepted: b.subscribesAccepted.Load(),
		SubscribesRefused:  b.subscribesRefused.Load(),
		AuthFailures:       b.authFailures.Load(),
		ClientStreams:      int(b.clientStreams.Load()),
		UnfinishedBytes:    b.unfinished.Load(),
		RingBytes:          b.ringTotal.Load(),
		CacheBytes:         cacheBytes,
		CacheEvictions:     cacheEvictions,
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

// Clients counts what is connected to a broker. Its fields mean the same as in Stats.
type Clients struct {
	Connections, Subscribers, ClientStreams, Subscriptions int

	EndedSubscriptions int // those that Stats still lists

	// ResumeBytes is the memory for what clients need to go on with another connection.
	ResumeBytes int64
}

// Clients returns the present counts. Unlike Stats, it allocates nothing and locks no subscription, so that polling it does
// not delay the messages of thousands of clients.
func (b *Broker) Clients() Clients {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := Clients{Connections: len(b.open), ClientStreams: int(b.clientStreams.Load()), Subscriptions: len(b.liveSubs)}
	n.EndedSubscriptions = b.endedSubs.Len()
	for _, t := range b.tenants {
		_, ledgerBytes := t.ledgers.usage()
		n.ResumeBytes += ledgerBytes + t.unconfirmed.Held()
	}
	for c := range b.open {
		if c.egress.live.Load() > 0 {
			n.Subscribers++
		}
	}
	return n
}

// ReceivedMsgs returns Flow.ReceivedMsgs of Stats, and is as cheap as Clients.
func (b *Broker) ReceivedMsgs() uint64 {
	b.ingress.mu.Lock()
	defer b.ingress.mu.Unlock()
	return b.ingress.counts.received
}

// fillClientStats fills in the connection and subscription fields of st. It returns the totals over
// all connections and subscriptions, live or ended.
func (b *Broker) fillClientStats(st *Stats) totals {
	b.mu.Lock()
	st.Unconfirmed = b.unconfirmed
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
	st.Subscriptions = make([]SubscriptionStats, 0, b.endedSubs.Len()+len(b.liveSubs))
	for ended := b.endedSubs.Head(); ended != nil; ended = ended.Next() {
		st.Subscriptions = append(st.Subscriptions, ended.Owner().stats)
	}
	for s := range b.liveSubs {
		sub := total.addSubscription(s)
		sub.Live = true
		st.Subscriptions = append(st.Subscriptions, sub)
	}
	live := st.Subscriptions[b.endedSubs.Len():]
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

// WaitHistogram is a histogram of waiting times, with one bucket per power of ten from 10 us to
// 10 s. The zero value is an empty histogram.
type WaitHistogram struct {
	// Counts[i] is the number of waits longer than the previous bound and no longer than
	// WaitBounds()[i]. The last bucket counts the waits that exceed every bound.
	Counts [len(waitBounds) + 1]uint64 `json:"counts"`
	// SumNs is the total duration of all waits.
	SumNs int64 `json:"sum_ns"`
}

var waitBounds = [...]time.Duration{
	10 * time.Microsecond,
	100 * time.Microsecond,
	time.Millisecond,
	10 * time.Millisecond,
	100 * time.Millisecond,
	time.Second,
	10 * time.Second,
}

// WaitBounds returns the upper bounds of a WaitHistogram, in ascending order. The caller must not
// change the slice.
func WaitBounds() []time.Duration { return waitBounds[:] }

// add counts one wait of duration d.
func (h *WaitHistogram) add(d time.Duration) {
	i := 0
	for i < len(waitBounds) && d > waitBounds[i] {
		i++
	}
	h.Counts[i]++
	h.SumNs += int64(d)
}

// merge adds the waits of other to h.
func (h *WaitHistogram) merge(other *WaitHistogram) {
	for i, n := range other.Counts {
		h.Counts[i] += n
	}
	h.SumNs += other.SumNs
}

// Total returns the number of waits.
func (h *WaitHistogram) Total() uint64 {
	n := uint64(0)
	for _, c := range h.Counts {
		n += c
	}
	return n
}

// Trace receives timestamps of sampled batches as they pass through the broker, to show where latency
// arises. Its methods are called concurrently, sometimes with locks held, and must not block.
type Trace interface {
	// Sample decides whether to trace a batch, and returns an id for it. The broker calls it once
	// for each batch, with the first payload. Sample must not keep or change the payload.
	Sample(payload []byte) (id uint64, ok bool)
	// Event reports that a traced batch has reached a stage. subscription is the id of the
	// subscription for StageWrite and StageWritten, and otherwise 0.
	Event(id uint64, stage Stage, subscription uint64, at time.Time)
}

// A Stage is a point on a batch's path through the broker.
type Stage uint8

// The stages in the order in which a batch reaches them.
const (
	StageRead    Stage = iota + 1 // the batch was read, and the client may publish to its stream
	StageFanout                   // the batch will now be offered to all subscriptions of the stream
	StageWrite                    // a write of the batch to a subscription's QUIC stream begins
	StageWritten                  // the write has returned
)

// noSubscription is the subscription id in the events of the stages before StageWrite.
const noSubscription = 0

// traceRead asks Config.Trace which publishes of a frame to trace, and notes them in the batch that takes them. The frame was just
// read, and tail has its payloads: those of one publish, or one for each.
func (b *Broker) traceRead(into *batch, tail []byte, publishes int) {
	t := b.cfg.Trace
	if t == nil {
		return
	}
	for payload := range wire.TailPayloads(tail) {
		if id, traced := t.Sample(payload); traced {
			into.traces = append(into.traces, id)
			t.Event(id, StageRead, noSubscription, time.Now())
		}
		if publishes == 1 {
			return
		}
	}
}

// traceFanout reports StageFanout for the traced publishes of a batch.
func (b *Broker) traceFanout(published *batch) {
	for _, id := range published.traces {
		b.cfg.Trace.Event(id, StageFanout, noSubscription, time.Now())
	}
}

// groupTraced reports whether the current QUIC write, s.group, contains a traced batch. Only the
// goroutine that performs the write may call groupTraced and traceWrite.
func (s *subscription) groupTraced() bool {
	if s.stream.broker.cfg.Trace == nil {
		return false
	}
	for _, e := range s.group.entries {
		if len(e.traces) > 0 {
			return true
		}
	}
	return false
}

// traceWrite reports when the write of the group began and when it returned. A replay that begins
// inside a batch is not traced, because the payload that Sample saw is not written.
func (s *subscription) traceWrite(began, returned time.Time) {
	t := s.stream.broker.cfg.Trace
	for _, e := range s.group.entries {
		if e.skip > 0 {
			continue
		}
		for _, id := range e.traces {
			t.Event(id, StageWrite, s.id, began)
			t.Event(id, StageWritten, s.id, returned)
		}
	}
}

// Pressure counts what the checkpoints have held up since the start of the broker. It is indexed by the number of the
// checkpoint, so only the elements 3 to 6 are used.
type Pressure [7]struct {
	// Blocked is Checkpoint.BlockedNs. At checkpoints 3 and 4 a wait counts when it has ended.
	Blocked time.Duration
	// TurnedAway counts the messages that were dropped or rejected for lack of room.
	TurnedAway uint64
}

// Pressure returns the present counts. Unlike Stats, it allocates nothing. It briefly locks each subscription in turn.
func (b *Broker) Pressure() (p Pressure) {
	const subscriberQueue, writerQueue = 5, 6
	b.ingress.addPressure(&p)
	queue, writer := &p[subscriberQueue], &p[writerQueue]

	b.mu.Lock()
	defer b.mu.Unlock()
	queue.Blocked, queue.TurnedAway = time.Duration(b.past.queue.BlockedNs), b.past.queue.Dropped
	writer.Blocked, writer.TurnedAway = time.Duration(b.past.writer.BlockedNs), b.past.writer.Dropped
	for s := range b.liveSubs {
		s.mu.Lock()
		inQueue, inWriter := s.blockedTimes()
		queue.Blocked += inQueue
		queue.TurnedAway += s.queue.dropped
		writer.Blocked += inWriter
		writer.TurnedAway += s.outbox.dropped
		s.mu.Unlock()
	}
	return p
}

func (in *ingress) addPressure(p *Pressure) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for checkpoint := inflightBytesCheckpoint; checkpoint <= publishQueueCheckpoint; checkpoint++ {
		p[checkpoint].Blocked = time.Duration(in.counts.blocked[checkpoint].SumNs)
	}
	for _, t := range in.tenants {
		for r := reasonConnBytes; r < numReasons; r++ {
			p[r.checkpoint()].TurnedAway += t.dropped[r] + t.rejected[r]
		}
	}
}
