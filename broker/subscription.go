package broker

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
)

// A subscription sends the messages of one stream to one client, on a QUIC stream of its own.
//
// A published batch passes three stages:
//
//	queue   the batch waits for its turn (subscription_queue.go; checkpoint 5 in the statistics)
//	outbox  the feeder has joined it with other small batches into a frame (subscription_frames.go; checkpoint 6)
//	group   the writer is writing it, together with other small frames (subscription_writer.go)
//
// One mutex guards all stages, so a batch on an idle stream takes only one lock, and at any time
//
//	published = written + dropped + discarded + (messages in queue, outbox and group)
//
// This file has the life cycle. Batches collect in the queue until startFeeding. Either drain or
// close then makes the writer goroutine end, and its last act is to call finish.
type subscription struct {
	// Immutable.
	id       uint64
	stream   *stream
	send     sink        // the QUIC stream, or the handover
	handover *handover   // nil unless the subscription can outlast its connection
	memory   *totalShare // memory budget shared by the tenant's subscriptions
	offsets  bool        // the client wants event frames with the offset of their first message

	// Immutable after stream.subscribe.
	firstOffset  uint64 // where the subscription begins
	replayWindow uint64 // wire.Subscribe.ReplayWindow if the client paces a replay, or else 0
	sheds        bool   // wire.Subscribe.Sheds

	// Limits for one event frame, copied from Config. Immutable.
	singleEvent bool
	maxEvents   int
	maxBytes    int
	maxDelay    time.Duration

	mu   sync.Mutex // release it with unlock after anything that may set wakeOthers
	work sync.Cond  // L is mu; the writer goroutine waits here

	grant atomic.Pointer[Grant] // that allows it; nil once that has expired

	conn *conn // changes only by a handover

	// The life cycle.
	feeding    bool // the feeder may run: set after the `subscribed` reply
	catchingUp bool // the feeder has not yet emptied the queue, so the outbox drops nothing
	offering   bool // offer is making room for a batch, and may have released mu
	draining   bool // no new messages are accepted; the writer ends when all are written
	ended      bool // nothing more is written

	// Who needs to be woken.
	idle       bool // the writer waits for work and has not been woken
	wakeOthers bool // other subscriptions may be waiting for memory just released; see unlock

	cursor  *cursor // nil unless the subscription is catching up; see subscription_replay.go
	queue   queue
	outbox  outbox
	group   writeGroup
	notices notices
	held    holdings // the batches in queue, outbox and group

	// groupCopied is set while the writer writes a copy of the group, whose batches can then be given up without loss.
	groupCopied atomic.Bool

	// egress is the number of bytes in outbox and group. It is limited to the subscription's share
	// of the connection's Config.SubscriberEgressMaxBytes.
	egress     int64
	egressHigh int64       // high-water mark of egress
	wantsShare atomic.Bool // the share is full; rerun the feeder when it grows

	// What writeInline decides by.
	recentlySent recentBytes // bytes written in the last round trip
	inlineBytes  int         // bytes that writeInline has written since the last Write

	// Statistics.
	written      uint64            // messages
	discarded    uint64            // messages left over at the end, or offered while draining
	writtenBytes uint64            // payload bytes
	writeTime    time.Duration     // time spent in Write
	steps        transport.Wakeups // feeder steps
	wakes        transport.Wakeups // wake-ups of the writer goroutine
	writes       transport.Wakeups // successful writes
	writeWatch   *writeWatch       // nil unless Config.TraceWrites has chosen the subscription

	// Scratch buffers. head belongs to the writer goroutine; the others are guarded by mu.
	evicted      []queued
	inlineBuffer []byte
	head         [eventHeadBytes + countBytes]byte

	arrived atomic.Uint64 // the written messages that the client's QUIC is known to have; kept only during a shutdown

	stopWatch func() bool   // cancels watch; returns false if the QUIC stream has already ended
	watchDone chan struct{} // closed when watch has closed the subscription
}

// sink is the QUIC stream that a subscription writes to: a *transport.SendStream, a *handover, or a fake in tests.
type sink interface {
	Write([]byte) (int, error)
	TryWriteAll([]byte) error // writes everything at once without waiting, or nothing
	HasCredit() bool          // the client's flow-control windows have room
	Acked() bool              // the client's QUIC has all that was written
	Close() error
	CancelWrite(quic.StreamErrorCode)
	Context() context.Context
}

func newSubscription(c *conn, st *stream, id uint64, send sink, offsets bool) *subscription {
	cfg := &c.broker.cfg
	s := &subscription{
		id:      id,
		conn:    c,
		stream:  st,
		send:    send,
		memory:  st.tenant.subscribers,
		offsets: offsets,

		singleEvent: cfg.SingleEvent,
		maxEvents:   cfg.EventBatchMaxEvents,
		maxBytes:    cfg.joinBytes(),
		maxDelay:    cfg.EventBatchMaxDelay,

		catchingUp: true,
		queue: queue{
			capacity: cfg.SubscriberQueueCapacity,
			maxBytes: cfg.SubscriberQueueMaxBytes,
			policy:   cfg.SubscriberQueuePolicy,
		},
		outbox: outbox{
			depth:  cfg.SubscriberLaneQueueDepth,
			policy: cfg.SubscriberLaneQueuePolicy,
		},
		writeWatch: newWriteWatch(cfg.TraceWrites, id, st),
		watchDone:  make(chan struct{}),
	}
	s.work.L = &s.mu
	return s
}

// watch closes the subscription as soon as the client stops the QUIC stream or the connection ends.
// Otherwise only the next write would notice.
func (s *subscription) watch() {
	s.stopWatch = context.AfterFunc(s.send.Context(), func() {
		s.close()
		close(s.watchDone)
	})
}

// startFeeding lets the feeder run. The `subscribed` reply must have been written. The caller
// starts the writer goroutine.
func (s *subscription) startFeeding() {
	s.mu.Lock()
	s.feeding = true
	s.unlock()
	s.runFeeder()
}

// runFeeder runs a feeder step. With Config.CoreShards the step is handed to the stream's dedicated
// thread; otherwise it runs in the calling goroutine.
func (s *subscription) runFeeder() {
	b := s.stream.broker
	if b.shards == nil {
		s.feederStep()
		return
	}
	i := b.ingress.shardFor(s.stream.id)
	b.shards[i].requestStep(s)
}

// drain makes the writer end after it has written everything that is queued.
func (s *subscription) drain() {
	s.reportIngressLoss()
	s.mu.Lock()
	s.draining = true
	if s.cursor != nil {
		s.feed() // the client's pace no longer counts
	}
	s.work.Signal()
	s.unlock()
}

// close ends the subscription at once and discards what is queued.
func (s *subscription) close() {
	s.mu.Lock()
	s.end()
	s.unlock()
}

// end implements close. The caller must hold s.mu. end does not touch s.group, which a write may
// still be using; endWrite empties the group afterwards.
func (s *subscription) end() {
	if s.ended {
		return
	}
	s.ended = true
	s.letGoOfOld()
	s.cursor = nil
	s.discardQueue()
	s.discardOutbox()
	s.endStall()
	s.wantsShare.Store(false)
	s.work.Signal()
}

// discardQueue empties the queue and returns its memory. A blocked publish is let go.
func (s *subscription) discardQueue() {
	q := &s.queue
	s.discarded += q.msgs // counted first, because unblock and pop subtract from q.msgs
	if q.blocked != nil {
		s.memory.cancelWait(s)
		s.wakeOthers = true // subscriptions that waited behind this one may proceed
		q.unblock()
	}
	for _, e := range q.replay {
		s.letGo(e.batch)
	}
	q.replay = nil
	for q.items.Len() > 0 {
		s.letGo(q.pop())
	}
	q.msgs, q.untaken = 0, 0
}

// discardOutbox empties the outbox and returns its memory.
func (s *subscription) discardOutbox() {
	o := &s.outbox
	s.discarded += o.msgs
	for o.frames.Len() > 0 {
		s.egress -= o.frames.Pop().held
	}
	for o.entries.Len() > 0 {
		s.letGo(o.entries.Pop().batch)
	}
	o.msgs = 0
	o.open = false
}

// run is the writer goroutine. A handover stays after a drain until the client has confirmed the end.
func (s *subscription) run() {
	writers := &s.stream.broker.writers
	drained := s.writeLoop()
	if s.handover == nil || !drained {
		s.finish()
		writers.done()
		return
	}
	s.close()
	writers.done()
	<-s.send.Context().Done()
	s.finish()
}

// finish closes the QUIC stream if everything was written, and resets it otherwise. It then
// unregisters the subscription. The broker keeps the subscription's statistics.
func (s *subscription) finish() {
	if !s.stopWatch() {
		<-s.watchDone // watch has fired: let it close the subscription first
	}
	s.mu.Lock()
	drained := !s.ended // otherwise close or a failed write has stopped the writer
	s.mu.Unlock()
	if drained {
		if !s.notices.wanted { // after a FIN, quic-go would not report the client's confirmation
			s.send.Close()
		}
		s.close()
	} else {
		s.send.CancelWrite(quic.StreamErrorCode(transport.CodeDone))
	}
	if s.handover != nil {
		s.handover.release()
	}
	c := s.connection()
	s.stream.unsubscribe(s)
	c.unsubscribe(s)
	c.broker.removeSubscription(s)
	c.writers.done()
}

// returnMemory returns size bytes to the shared memory budget. The caller must hold s.mu and
// release it with unlock.
func (s *subscription) returnMemory(size int64) {
	if size > 0 && s.memory.giveBack(size) {
		s.wakeOthers = true
	}
}

// unlock releases s.mu and then, if wakeOthers is set, runs the feeders of the subscriptions that
// are waiting for memory. Those feeders take their own locks, so s.mu must be released first.
func (s *subscription) unlock() {
	wake := s.wakeOthers
	s.wakeOthers = false
	s.mu.Unlock()
	if wake {
		s.memory.budget.wake()
	}
}

// now returns the time since the broker started. It costs half as much as time.Now.
func (s *subscription) now() time.Duration { return time.Since(s.stream.broker.startedAt) }

// SubscriptionStats are the statistics of one subscription, in messages. At any time
//
//	Published = Written + DroppedQueue + DroppedWriter + DiscardedClosed + Queued + QueuedWriter
//
// A message waits first in the subscriber queue (checkpoint 5), and then in the writer's queue
// (checkpoint 6).
type SubscriptionStats struct {
	ID     uint64 `json:"id"`
	Remote string `json:"remote"` // the client's UDP address
	Scope  string `json:"scope"`

	// Published counts the messages that were published since the subscription began, plus the
	// replayed ones. Replayed counts only the replayed ones. A handover to another connection replays what the queue has
	// dropped if the ring still has it.
	Published uint64 `json:"published"`
	Replayed  uint64 `json:"replayed"`
	Written   uint64 `json:"written"` // messages for which QUIC's Write has returned without an error
	// DroppedQueue and DroppedWriter count messages that were dropped at checkpoints 5 and 6. Under
	// PolicyBlock they are 0.
	DroppedQueue    uint64 `json:"dropped_queue"`
	DroppedWriter   uint64 `json:"dropped_writer"`
	DiscardedClosed uint64 `json:"discarded_closed"` // messages that were left when the subscription ended
	Queued          uint64 `json:"queued"`           // at checkpoint 5, including replay and a blocked publish
	QueuedWriter    uint64 `json:"queued_writer"`    // at checkpoint 6 or being written

	QueuedBytes     int64 `json:"queued_bytes"`      // counted against Config.SubscriberQueueMaxBytes
	EgressHeldBytes int64 `json:"egress_held_bytes"` // counted against Config.SubscriberEgressMaxBytes
	LaneQueueLen    int   `json:"lane_queue_len"`    // frames at checkpoint 6, excluding frames being written

	// High-water marks of the subscriber queue (checkpoint 5) and the writer's queue (checkpoint 6).
	HighWaterItems        int   `json:"high_water_items"`
	HighWaterBytes        int64 `json:"high_water_bytes"`
	WriterHighWaterFrames int   `json:"writer_high_water_frames"`
	WriterHighWaterBytes  int64 `json:"writer_high_water_bytes"`

	// BlockedNs is the time that publishes waited for room at checkpoint 5. WriterBlockedNs is the time
	// that queued messages waited for room at checkpoint 6. Both include a wait still in progress.
	BlockedNs       int64 `json:"blocked_ns"`
	WriterBlockedNs int64 `json:"writer_blocked_ns"`
	// WriteNs is the time spent in QUIC's Write. Most of it is waiting: for the client's
	// flow-control credit, the congestion window or the socket.
	WriteNs      int64  `json:"write_ns"`
	WrittenBytes uint64 `json:"written_bytes"` // payload bytes
	Live         bool   `json:"live"`          // the subscription has not ended
}

// stats returns the statistics, except for Live. The caller must hold s.mu.
func (s *subscription) stats() SubscriptionStats {
	q, o := &s.queue, &s.outbox
	inQueue, inWriter := s.blockedTimes()
	return SubscriptionStats{
		ID:     s.id,
		Remote: s.conn.remote,
		Scope:  s.stream.scope.String(),

		Published:       q.published,
		Replayed:        q.replayed,
		Written:         s.written,
		DroppedQueue:    q.dropped,
		DroppedWriter:   o.dropped,
		DiscardedClosed: s.discarded,
		Queued:          q.msgs,
		QueuedWriter:    o.msgs + s.group.msgs,

		QueuedBytes:     q.bytes,
		EgressHeldBytes: s.egress,
		LaneQueueLen:    o.frames.Len(),

		HighWaterItems:        q.highItems,
		HighWaterBytes:        q.highBytes,
		WriterHighWaterFrames: o.highFrames,
		WriterHighWaterBytes:  s.egressHigh,

		BlockedNs:       int64(inQueue),
		WriterBlockedNs: int64(inWriter),
		WriteNs:         int64(s.writeTime),
		WrittenBytes:    s.writtenBytes,
	}
}

// blockedTimes returns the waits at checkpoints 5 and 6. The caller must hold s.mu.
func (s *subscription) blockedTimes() (inQueue, inWriter time.Duration) {
	q, o := &s.queue, &s.outbox
	inQueue, inWriter = q.blockedFor, time.Duration(o.blocked.SumNs)
	if q.blocked != nil { // a publish is waiting now
		inQueue += time.Since(q.blockedSince)
	}
	if o.stalled { // the feeder is waiting now
		inWriter += time.Since(o.stalledSince)
	}
	return inQueue, inWriter
}
