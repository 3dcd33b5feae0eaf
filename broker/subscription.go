package broker

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/transport"
)

// A subscription sends the messages of one stream to one client, on a QUIC stream of its own.
//
// Published batches enter the queue. The feeder joins small ones into frames and moves them to the
// outbox. The writer takes frames from there and writes them as a group. In the statistics, the
// queue is checkpoint 5 and the outbox checkpoint 6. One lock guards all of this. So a batch on an
// idle stream takes one lock, and at any time
//
//	published = written + dropped at 5 and 6 + discarded + in queue, outbox and group
//
// The writer goroutine starts after the `subscribed` reply. It ends when the client stops the QUIC
// stream, when the connection ends, or when the broker shuts down and everything is written.
type subscription struct {
	// Never changed.
	id      uint64
	conn    *conn
	stream  *stream
	send    sink        // the QUIC stream
	memory  *totalShare // limits what all subscriptions to the tenant's streams hold
	offsets bool        // the client wants event frames with the offset of their first message
	// Limits for one event frame; see Config.
	singleEvent         bool
	maxEvents, maxBytes int
	maxDelay            time.Duration

	mu   sync.Mutex
	work sync.Cond // L is mu; the writer goroutine waits here

	feeding    bool // the feeder may run: set after the `subscribed` reply
	draining   bool // no new messages are accepted; the writer ends when all are written
	ended      bool // nothing more is written
	catchingUp bool // the feeder has not emptied the queue even once, so the outbox drops nothing
	idle       bool // the writer waits for work and has not been woken
	wakeOthers bool // memory was returned for which other subscriptions may wait; see unlock

	queue  queue
	outbox outbox
	group  writeGroup

	// egress is the size of outbox and group. It is limited to an equal share of
	// Config.SubscriberEgressMaxBytes, which all subscriptions of the connection divide.
	egress     int64
	egressHigh int64       // the highest value of egress
	wantsShare atomic.Bool // the feeder must run when the share grows, because it was full

	recentlySent recentBytes // bytes written in the last round trip
	inlineBytes  int         // bytes that writeInline has written since the last Write

	written, discarded uint64        // messages
	writtenBytes       uint64        // payload bytes
	writeTime          time.Duration // time spent in Write

	steps, wakes, writes transport.Wakeups // feeder steps, wake-ups of the writer, its writes

	// Reused buffers: head is used by the writer goroutine, the others under the lock.
	evicted      []queued
	inlineBuffer []byte
	head         [eventHeadBytes + 4]byte

	stopWatch func() bool   // ends watch; false if the QUIC stream has ended before
	watchDone chan struct{} // closed when watch has closed the subscription
}

func newSubscription(c *conn, st *stream, id uint64, send sink, offsets bool) *subscription {
	cfg := &c.broker.cfg
	s := &subscription{
		id: id, conn: c, stream: st, send: send, memory: st.tenant.subscribers, offsets: offsets,
		singleEvent: cfg.SingleEvent, maxEvents: cfg.EventBatchMaxEvents,
		maxBytes: cfg.joinBytes(), maxDelay: cfg.EventBatchMaxDelay,
		catchingUp: true,
		queue: queue{
			capacity: cfg.SubscriberQueueCapacity, maxBytes: cfg.SubscriberQueueMaxBytes,
			policy: cfg.SubscriberQueuePolicy,
		},
		outbox:    outbox{depth: cfg.SubscriberLaneQueueDepth, policy: cfg.SubscriberLaneQueuePolicy},
		watchDone: make(chan struct{}),
	}
	s.work.L = &s.mu
	return s
}

// watch makes the subscription end as soon as its QUIC stream ends, not only at the next write. The
// client may stop the stream, or the connection may end.
func (s *subscription) watch() {
	s.stopWatch = context.AfterFunc(s.send.Context(), func() {
		s.close()
		close(s.watchDone)
	})
}

// unlock releases the lock. If memory was returned meanwhile, it then runs the feeders of the
// subscriptions that wait for it. They take locks of their own, so this one must be free.
func (s *subscription) unlock() {
	wake := s.wakeOthers
	s.wakeOthers = false
	s.mu.Unlock()
	if wake {
		s.memory.budget.wake()
	}
}

// returnMemory returns what the subscription held of the memory limit. The caller holds the lock.
func (s *subscription) returnMemory(size int64) {
	if size > 0 && s.memory.give(size) {
		s.wakeOthers = true
	}
}

// now returns the time since the broker started. It takes half as long as time.Now.
func (s *subscription) now() time.Duration { return time.Since(s.conn.broker.startedAt) }

// startFeeding lets the feeder run. The `subscribed` reply must have been written. The caller
// starts the writer goroutine.
func (s *subscription) startFeeding() {
	s.mu.Lock()
	s.feeding = true
	s.unlock()
	s.runFeeder()
}

// runFeeder runs a feeder step: on the shard of the stream if there are shards, and otherwise at
// once in the calling goroutine.
func (s *subscription) runFeeder() {
	b := s.stream.broker
	if b.shards == nil {
		s.feederStep()
		return
	}
	b.shards[b.ingress.shardFor(s.stream.id)].requestStep(s)
}

// drain makes the writer end after it has written everything that is queued.
func (s *subscription) drain() {
	s.mu.Lock()
	s.draining = true
	s.work.Signal()
	s.unlock()
}

// close ends the subscription at once and discards what is queued.
func (s *subscription) close() {
	s.mu.Lock()
	s.end()
	s.unlock()
}

// end does the work of close; the caller holds the lock. It leaves the group alone, because a write
// may be using it. endWrite empties it when the write has ended.
func (s *subscription) end() {
	if s.ended {
		return
	}
	s.ended = true
	q, o := &s.queue, &s.outbox
	s.discarded += q.msgs + o.msgs // counted first, because unblock subtracts from q.msgs
	if q.blocked != nil {
		s.memory.cancel(s)
		s.wakeOthers = true // subscriptions that waited behind this one may go on
		q.unblock()
	}
	for _, e := range q.replay {
		s.returnMemory(e.memoryBytes())
		e.release()
	}
	for q.items.Len() > 0 {
		b := q.pop()
		s.returnMemory(b.memoryBytes())
		b.release()
	}
	q.replay, q.msgs = nil, 0
	for o.frames.Len() > 0 {
		f := o.frames.Pop()
		s.egress -= f.held
		s.returnMemory(f.memoryBytes())
	}
	for o.entries.Len() > 0 {
		o.entries.Pop().release()
	}
	o.msgs, o.open = 0, false
	s.endStall()
	s.wantsShare.Store(false)
	s.work.Signal()
}

// finish ends the QUIC stream, in order if everything was written and otherwise with a reset. Then
// it removes the subscription. The broker keeps its statistics.
func (s *subscription) finish() {
	if !s.stopWatch() {
		<-s.watchDone
	}
	s.mu.Lock()
	drained := !s.ended
	s.mu.Unlock()
	if drained {
		s.send.Close()
		s.close()
	} else {
		s.send.CancelWrite(quic.StreamErrorCode(transport.CodeDone))
	}
	s.stream.unsubscribe(s)
	s.conn.unsubscribe(s)
	s.conn.broker.removeSubscription(s)
}

// stats returns the statistics. The caller holds the lock.
func (s *subscription) stats() SubscriptionStats {
	q, o := &s.queue, &s.outbox
	st := SubscriptionStats{
		ID: s.id, Remote: s.conn.remote, Scope: s.stream.scope.String(),
		Published: q.published, Replayed: q.replayed, Written: s.written,
		DroppedQueue: q.dropped, DroppedWriter: o.dropped, DiscardedClosed: s.discarded,
		Queued: q.msgs, QueuedWriter: o.msgs + s.group.msgs,
		QueuedBytes: q.bytes, EgressHeldBytes: s.egress, LaneQueueLen: o.frames.Len(),
		HighWaterItems: q.highItems, HighWaterBytes: q.highBytes,
		WriterHighWaterFrames: o.highFrames, WriterHighWaterBytes: s.egressHigh,
		BlockedNs: int64(q.blockedFor), WriterBlockedNs: o.blocked.SumNs,
		WriteNs: int64(s.writeTime), WrittenBytes: s.writtenBytes,
	}
	if q.blocked != nil { // a publish is waiting now
		st.BlockedNs += int64(time.Since(q.blockedSince))
	}
	if o.stalled { // the feeder is waiting now
		st.WriterBlockedNs += int64(time.Since(o.stalledSince))
	}
	return st
}
