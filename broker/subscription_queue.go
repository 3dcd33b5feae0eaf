package broker

import (
	"sync/atomic"
	"time"

	"felix/internal/felix/fifo"
)

// A queue buffers published batches for one subscription, so that a slow subscriber need not hold
// up the publisher. The statistics call it checkpoint 5. It is guarded by subscription.mu.
//
// Batches leave in this order: first replay, then items. A blocked batch must move to items before
// it can leave. The subscription holds the batches in replay and items (see holdings), and the queue has a
// reference to the blocked one. While the subscription has a cursor, only that takes batches from items, and puts them into replay.
//
// The queue knows only its own limits. The subscription applies the policy, and charges the batches
// to the memory budget that all subscriptions share; see subscription.offer.
type queue struct {
	// Immutable.
	capacity int   // maximum number of places
	maxBytes int64 // maximum total frame size of items
	policy   Policy

	// replay holds the batches that a cursor or a lossless replay has taken, to which capacity and maxBytes do not apply.
	replay  []queued
	untaken uint64             // messages that the subscription's cursor has yet to take, from the ring or from items
	items   fifo.Queue[*batch] // batches published since the subscription began
	bytes   int64              // total frame size of items
	places  int                // that the batches in items take
	msgs    uint64             // messages in replay, untaken, items and blocked, each once

	// blocked is the batch that is waiting for room under PolicyBlock, or nil. There is at most
	// one, because a stream publishes one batch at a time.
	blocked      *batch
	blockedOn    *waiter // notified when the wait ends; nil after releaseWaiter
	blockedSince time.Time
	abandoned    bool // the stream publishes no further batch, so it need not wait for a blocked one

	// Statistics since the subscription began.
	published  uint64        // messages that were offered or replayed
	replayed   uint64        // messages that were published before the subscription
	admitted   uint64        // messages that entered replay, untaken or items
	dropped    uint64        // messages that the policy dropped
	blockedFor time.Duration // total of the waits that have ended
	highItems  int           // high-water mark of places
	highBytes  int64         // high-water mark of bytes
}

// hasRoom reports whether the queue's limits admit b. Any batch fits when the queue is empty.
func (q *queue) hasRoom(b *batch) bool {
	return q.bytes == 0 || q.hasPlaces(b) && q.bytes+b.frameBytes() <= q.maxBytes
}

func (q *queue) hasPlaces(b *batch) bool { return q.places+b.places <= q.capacity }

// empty reports whether no message waits here, not even in a blocked batch.
func (q *queue) empty() bool {
	return q.items.Len() == 0 && len(q.replay) == 0 && q.untaken == 0 && q.blocked == nil
}

// push adds a batch that the subscription holds.
func (q *queue) push(b *batch) {
	q.msgs += uint64(b.count)
	q.admitted += uint64(b.count)
	q.keep(b)
}

// keep is push for a batch whose messages are already counted, as untaken.
func (q *queue) keep(b *batch) {
	q.items.Push(b)
	q.bytes += b.frameBytes()
	q.places += b.places
	q.highItems = max(q.highItems, q.places)
	q.highBytes = max(q.highBytes, q.bytes)
}

// pop removes the oldest batch of items, ignoring replay. The subscription still holds it.
func (q *queue) pop() *batch { return q.removed(q.items.Pop()) }

// popNewest is like pop for the newest batch.
func (q *queue) popNewest() *batch { return q.removed(q.items.PopBack()) }

// popNewestReplayed is like popNewest for replay.
func (q *queue) popNewestReplayed() queued {
	last := len(q.replay) - 1
	e := q.replay[last]
	q.replay[last] = queued{} // the array must not keep the batch in memory
	q.replay = q.replay[:last]
	q.msgs -= e.msgs()
	return e
}

// removed updates the sums for a batch that has left items, and returns it.
func (q *queue) removed(b *batch) *batch {
	q.msgs -= uint64(b.count)
	return q.unkept(b)
}

// unkept is removed for a batch whose messages stay untaken.
func (q *queue) unkept(b *batch) *batch {
	q.bytes -= b.frameBytes()
	q.places -= b.places
	return b
}

// front returns the batch that leaves the queue next. ok is false if there is none.
func (q *queue) front() (e queued, ok bool) {
	switch {
	case len(q.replay) > 0:
		return q.replay[0], true
	case q.items.Len() > 0 && q.untaken == 0:
		return queued{batch: *q.items.Front()}, true
	}
	return queued{}, false
}

// takeFront removes the batch that front has returned. The subscription still holds it.
func (q *queue) takeFront() {
	if len(q.replay) == 0 {
		q.pop()
		return
	}
	q.msgs -= q.replay[0].msgs()
	q.replay[0] = queued{} // the array stays in memory, and must not keep the batch there
	q.replay = q.replay[1:]
}

// block makes a batch wait for room, and keeps w pending until unblock.
func (q *queue) block(b *batch, w *waiter) {
	b.retain()
	q.blocked = b
	q.blockedOn = w
	q.blockedSince = time.Now()
	q.msgs += uint64(b.count)
	w.pending.Add(1)
	if q.abandoned {
		q.releaseWaiter()
	}
}

// releaseWaiter lets the publish of the blocked batch finish, if there is one. The batch stays.
func (q *queue) releaseWaiter() {
	if q.blockedOn != nil {
		q.blockedOn.done()
		q.blockedOn = nil
	}
}

// unblock ends the wait of the blocked batch and notifies its waiter.
func (q *queue) unblock() {
	q.msgs -= uint64(q.blocked.count)
	q.blocked.release()
	q.releaseWaiter()
	q.blockedFor += time.Since(q.blockedSince)
	q.blocked = nil
}

// queued is a queue entry: a batch minus its first skip payloads. skip is 0 except when a replay
// begins in the middle of a batch.
type queued struct {
	*batch
	skip int
}

// start returns the offset of the first payload that is not skipped.
func (e queued) start() uint64 { return e.baseOffset + uint64(e.skip) }

// msgs returns the number of payloads that are not skipped.
func (e queued) msgs() uint64 { return uint64(e.count - e.skip) }

// payloadBytes returns the size of the payloads that are not skipped.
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

// To enter a subscription's queue, a batch needs room in two places:
// in the queue itself, and in the total budget (Config.SubscriberQueueMaxBytesTotal) that all
// subscriptions share. If either is full, the queue's Policy applies, unless other subscriptions
// have to make room in the budget; see claimRoom.
//
// offer and stopBlocking lock the subscription. The other methods of subscription here need it locked.

// offer adds the batch to the subscriber queue, or applies the policy if there is no room, and
// then runs the feeder. offer never blocks.
//
// Under PolicyBlock, a batch that does not fit keeps w pending until the batch enters the queue or
// the subscription ends. The caller keeps its reference to the batch.
func (s *subscription) offer(b *batch, w *waiter) {
	s.mu.Lock()
	defer s.unlock()
	if s.cursor != nil && !s.catchUp() {
		s.offerToCursor(b)
		return
	}
	if s.outbox.spared {
		s.feed() // the client's window may have filled since, and then it is the outbox that drops
	}
	s.offering = true
	pushed := s.pushOrClaim(b) // first, because it may release the lock
	s.offering = false
	if s.ended {
		return
	}
	s.queue.published += uint64(b.count)
	if s.draining { // the broker is shutting down and the publish came too late
		s.discarded += uint64(b.count)
		return
	}
	if !pushed && !s.applyPolicy(b, w) {
		s.countDrop(b, b)
		return
	}
	s.feed()
}

// pushOrClaim adds the batch to the queue if there is room, or if other subscriptions can make room.
func (s *subscription) pushOrClaim(b *batch) bool {
	for hopeful := true; !s.ended && !s.draining; hopeful = s.claimRoom(b) {
		if pushed := s.tryPush(b); pushed || !hopeful {
			return pushed
		}
	}
	return false
}

// stopBlocking keeps the subscription from holding up its stream, which must be abandoned.
func (s *subscription) stopBlocking() {
	s.mu.Lock()
	defer s.unlock()
	s.queue.abandoned = true
	s.queue.releaseWaiter()
}

// applyPolicy lets a batch that has found no room wait, or take the place of older ones. It returns
// false if the policy is to drop the batch instead.
func (s *subscription) applyPolicy(b *batch, w *waiter) bool {
	switch s.queue.policy {
	case PolicyBlock:
		s.queue.block(b, w)
		return true
	case PolicyDropOld:
		return s.replaceOldest(b)
	default:
		return false
	}
}

// tryPush adds the batch to the queue, if both the queue and the total budget have room for it.
func (s *subscription) tryPush(b *batch) bool {
	if !s.queue.hasRoom(b) {
		return false
	}
	if !s.tryHold(b) {
		return false
	}
	s.queue.push(b)
	return true
}

// replaceOldest drops the oldest batches until b fits, and adds b. It returns false if b does not
// fit even then. It drops nothing if other subscriptions hold so much of the total budget that
// dropping would not help.
func (s *subscription) replaceOldest(b *batch) bool {
	q := &s.queue
	// Dropping can free only the bytes of q.items, because replayed batches are never dropped.
	droppable := q.bytes + int64(q.items.Len())*batchOverheadBytes
	if !s.memory.fitsAfterFreeing(s.costOf(b), droppable) {
		return false
	}
	for !s.tryPush(b) {
		if q.items.Len() == 0 {
			return false
		}
		if freesNothing := (*q.items.Front()).shared(); freesNothing && q.hasRoom(b) {
			return false
		}
		s.countDrop(*q.items.Front(), b) // before pop, because countDrop checks whether the queue has room
		s.letGo(q.pop())
	}
	return true
}

// countDrop counts a batch that is dropped because newBatch does not fit. dropped may be newBatch
// itself. If the queue has room for newBatch, the total budget must have caused the drop, so it is
// also counted in the tenant's budgetDrops.
func (s *subscription) countDrop(dropped, newBatch *batch) {
	n := uint64(dropped.count)
	s.queue.dropped += n
	cause := dropQueueBytes
	switch {
	case s.queue.hasRoom(newBatch):
		cause = dropTotalBytes
		s.stream.tenant.budgetDrops.Add(n)
	case !s.queue.hasPlaces(newBatch):
		cause = dropQueueCapacity
	}
	s.reportDrop(cause, queued{batch: dropped})
}

// admitBlocked adds the blocked batch, if any, to the queue if there is room now.
func (s *subscription) admitBlocked() {
	q := &s.queue
	b := q.blocked
	if b == nil || !q.hasRoom(b) {
		return
	}
	if !s.hold(b, func(size int64) bool { return s.memory.takeOrWait(s, size) }) {
		s.stream.tenant.releaseReplayHolds()
		return
	}
	q.push(b)
	q.unblock()
	s.wakeOthers = true // subscriptions that waited behind this one may proceed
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
