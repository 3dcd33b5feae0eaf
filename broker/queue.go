package broker

import (
	"sync/atomic"
	"time"

	"felix/internal/fifo"
)

// A queue buffers published batches for one subscription, so that a slow subscriber need not hold up
// the publisher. Batches stay here until the feeder (feeder.go) passes them to the subscription's
// writer. The statistics call the queue checkpoint 5. It is guarded by subscription.mu.
//
// The batches also count against the total budget, SubscriberQueueMaxBytesTotal, which all
// subscriptions share. subscription.memory is the tenant's part of that budget.
type queue struct {
	// Immutable.
	capacity int   // maximum number of batches
	maxBytes int64 // maximum total size of the batches' event frames
	policy   Policy

	// replay holds the older batches that the subscriber asked for, which are sent first. It never
	// grows, so capacity and maxBytes do not apply to it.
	replay []queued
	items  fifo.Queue[*batch]
	bytes  int64  // total frame size of items
	msgs   uint64 // messages in replay, items and blocked

	// blocked is the batch that is waiting for room under PolicyBlock, or nil. There is at most
	// one, because a stream publishes one batch at a time.
	blocked      *batch
	blockedOn    *waiter // notified when the wait ends
	blockedSince time.Time

	// Statistics since the subscription began. The first four count messages.
	published, replayed, dropped uint64
	admitted                     uint64 // messages that entered the queue
	blockedFor                   time.Duration
	highItems                    int   // high-water mark of items.Len()
	highBytes                    int64 // high-water mark of bytes
}

// queued is a queue entry: a batch minus its first skip payloads. skip is 0 except when a replay
// begins in the middle of a batch.
type queued struct {
	*batch
	skip int
}

// start returns the offset of the first payload that is not skipped.
func (e queued) start() uint64 { return e.baseOffset + uint64(e.skip) }

func (e queued) msgs() uint64 { return uint64(e.count - e.skip) }

func (e queued) payloadBytes() int {
	if e.skip == 0 {
		return e.payloadSize
	}
	items, count := e.itemsFrom(e.skip)
	return len(items) - lengthBytes*count
}

// itemBytes returns the size of the payloads in an event frame, including their length prefixes.
func (e queued) itemBytes() int {
	if e.skip == 0 {
		return len(e.tail) - countBytes
	}
	items, _ := e.itemsFrom(e.skip)
	return len(items)
}

// A waiter lets one publish wait for all subscriber queues that have no room for it.
type waiter struct {
	// pending counts the queues that block the publish. stream.publish adds 1 while it is still
	// offering the batch, so that pending cannot reach 0 too early.
	pending atomic.Int32
	// ready is called when the last queue stops blocking the publish after all offers were made. It
	// is called at most once. The caller holds the lock of that queue, so ready must not block and
	// must not take the lock of a subscription.
	ready func()
}

// done records that one queue no longer blocks the publish. The caller holds that queue's lock.
func (w *waiter) done() {
	if w.pending.Add(-1) == 0 {
		w.ready()
	}
}

// offer adds the batch to the subscriber queue, or applies the policy if the queue is full, and
// then runs the feeder. offer never blocks.
//
// Under PolicyBlock, a batch that does not fit keeps w pending until the batch enters the queue or
// the subscription ends. The caller keeps its reference to the batch.
func (s *subscription) offer(b *batch, w *waiter) {
	s.mu.Lock()
	defer s.unlock()
	if s.ended {
		return
	}
	q := &s.queue
	q.published += uint64(b.count)
	if s.draining { // the broker is shutting down and the publish came too late
		s.discarded += uint64(b.count)
		return
	}
	switch {
	case s.tryPush(b):
	case q.policy == PolicyBlock:
		q.block(b, w)
	case q.policy == PolicyDropOld && s.replaceOldest(b):
	default:
		s.countDrop(b, b)
		return // nothing has entered the queue, so the feeder has nothing to do
	}
	s.feed()
}

// tryPush adds the batch to the queue, if both the queue and the total budget have room for it.
func (s *subscription) tryPush(b *batch) bool {
	if !s.queue.room(b.frameBytes()) || !s.memory.take(b.memoryBytes()) {
		return false
	}
	s.queue.push(b)
	return true
}

// countDrop counts a batch that is dropped because newBatch does not fit. dropped may be newBatch
// itself. If the queue has room for newBatch, the total budget must have caused the drop, so it is
// also counted in the tenant's budgetDrops.
func (s *subscription) countDrop(dropped, newBatch *batch) {
	n := uint64(dropped.count)
	s.queue.dropped += n
	if s.queue.room(newBatch.frameBytes()) {
		s.stream.tenant.budgetDrops.Add(n)
	}
}

// admitBlocked adds the blocked batch to the queue if there is room now.
func (s *subscription) admitBlocked() {
	q := &s.queue
	b := q.blocked
	if b == nil {
		return
	}
	if size := b.frameBytes(); q.room(size) && s.memory.takeOrWait(s, b.memoryBytes()) {
		q.push(b)
		q.unblock()
		s.wakeOthers = true // subscriptions that waited behind this one may proceed
	}
}

// replaceOldest drops the oldest batches until b fits, and adds b. It returns false if b does not
// fit even then. It drops nothing if other subscriptions hold so much of the total budget that
// dropping would not help.
func (s *subscription) replaceOldest(b *batch) bool {
	q := &s.queue
	// Dropping can free only the bytes of q.items, because replayed batches are never dropped.
	droppable := q.bytes + int64(q.items.Len())*batchOverheadBytes
	if !s.memory.wouldTake(b.memoryBytes(), droppable) {
		return false
	}
	for !s.tryPush(b) {
		if q.items.Len() == 0 {
			return false
		}
		s.countDrop(*q.items.Front(), b) // before pop, because countDrop checks whether the queue has room
		old := q.pop()
		s.returnMemory(old.memoryBytes())
		old.release()
	}
	return true
}

// startReplay queues entries for replay and returns the offset at which the subscription starts.
// Replayed batches can stay in memory long after the stream's replay ring has dropped them, so only
// the newest entries that fit the tenant's part of the total budget are kept.
//
// startReplay takes over the references to all entries. It must be called at most once, before the
// first offer, with at least one entry.
func (s *subscription) startReplay(entries []queued) (from uint64) {
	s.mu.Lock()
	defer s.unlock()
	first := len(entries) // entries[first:] are the entries that fit
	for first > 0 && s.memory.take(entries[first-1].memoryBytes()) {
		first--
	}
	if first < len(entries) {
		from = entries[first].start()
	} else { // none fits, so the subscription begins after them
		from = entries[first-1].nextOffset()
	}
	for i, e := range entries[:first] {
		e.release()
		entries[i] = queued{} // the slice stays in memory, and must not keep the batch there
	}
	q := &s.queue
	q.replay = entries[first:]
	for _, e := range q.replay {
		q.msgs += e.msgs()
		q.published += e.msgs()
		q.replayed += e.msgs()
		q.admitted += e.msgs()
	}
	return from
}

// room reports whether the queue's own limits admit a frame of size bytes. A frame larger than
// maxBytes fits when the queue is empty.
func (q *queue) room(size int64) bool {
	return q.items.Len() < q.capacity && (q.bytes+size <= q.maxBytes || q.bytes == 0)
}

// push adds a batch. The caller has taken the batch's memoryBytes from the total budget.
func (q *queue) push(b *batch) {
	b.retain()
	q.items.Push(b)
	q.bytes += b.frameBytes()
	q.msgs += uint64(b.count)
	q.admitted += uint64(b.count)
	q.highItems = max(q.highItems, q.items.Len())
	q.highBytes = max(q.highBytes, q.bytes)
}

// pop removes the oldest batch. The caller must release the batch and return its bytes to the total budget.
func (q *queue) pop() *batch {
	b := q.items.Pop()
	q.bytes -= b.frameBytes()
	q.msgs -= uint64(b.count)
	return b
}

// front returns the batch that the feeder takes next. ok is false if there is none.
func (q *queue) front() (e queued, ok bool) {
	switch {
	case len(q.replay) > 0:
		return q.replay[0], true
	case q.items.Len() > 0:
		return queued{*q.items.Front(), 0}, true
	}
	return queued{}, false
}

// takeFront removes the batch that front has returned. The caller must release the batch and return
// its bytes to the total budget.
func (q *queue) takeFront() {
	if len(q.replay) == 0 {
		q.pop()
		return
	}
	q.msgs -= q.replay[0].msgs()
	q.replay[0] = queued{}
	q.replay = q.replay[1:]
}

// empty reports whether no message waits here, not even in a blocked batch.
func (q *queue) empty() bool { return q.items.Len() == 0 && len(q.replay) == 0 && q.blocked == nil }

// block makes a batch wait for room, and keeps w pending until unblock.
func (q *queue) block(b *batch, w *waiter) {
	b.retain()
	q.blocked, q.blockedOn, q.blockedSince = b, w, time.Now()
	q.msgs += uint64(b.count)
	w.pending.Add(1)
}

// unblock ends the wait of the blocked batch and notifies its waiter.
func (q *queue) unblock() {
	q.msgs -= uint64(q.blocked.count)
	q.blocked.release()
	q.blockedOn.done()
	q.blockedFor += time.Since(q.blockedSince)
	q.blocked, q.blockedOn = nil, nil
}
