package broker

import "sync/atomic"

// This file decides which batches enter a subscription's queue. A batch needs room in two places:
// in the queue itself, and in the total budget (Config.SubscriberQueueMaxBytesTotal) that all
// subscriptions share. If either is full, the queue's Policy applies.
//
// offer and startReplay lock the subscription. The other methods of subscription here need it locked.

// offer adds the batch to the subscriber queue, or applies the policy if there is no room, and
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
	s.queue.published += uint64(b.count)
	if s.draining { // the broker is shutting down and the publish came too late
		s.discarded += uint64(b.count)
		return
	}
	if !s.enqueue(b, w) {
		s.countDrop(b, b)
		return
	}
	s.feed()
}

// enqueue adds the batch to the queue, or makes it wait for room. It returns false if the policy is
// to drop the batch instead.
func (s *subscription) enqueue(b *batch, w *waiter) bool {
	if s.tryPush(b) {
		return true
	}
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
	if !s.queue.hasRoom(b.frameBytes()) {
		return false
	}
	if !s.memory.tryTake(b.memoryBytes()) {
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
	if !s.memory.fitsAfterFreeing(b.memoryBytes(), droppable) {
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

// countDrop counts a batch that is dropped because newBatch does not fit. dropped may be newBatch
// itself. If the queue has room for newBatch, the total budget must have caused the drop, so it is
// also counted in the tenant's budgetDrops.
func (s *subscription) countDrop(dropped, newBatch *batch) {
	n := uint64(dropped.count)
	s.queue.dropped += n
	if s.queue.hasRoom(newBatch.frameBytes()) {
		s.stream.tenant.budgetDrops.Add(n)
	}
}

// admitBlocked adds the blocked batch, if any, to the queue if there is room now.
func (s *subscription) admitBlocked() {
	q := &s.queue
	b := q.blocked
	if b == nil || !q.hasRoom(b.frameBytes()) {
		return
	}
	if !s.memory.takeOrWait(s, b.memoryBytes()) {
		return
	}
	q.push(b)
	q.unblock()
	s.wakeOthers = true // subscriptions that waited behind this one may proceed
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
	firstKept := len(entries)
	for firstKept > 0 && s.memory.tryTake(entries[firstKept-1].memoryBytes()) {
		firstKept--
	}
	tooOld, kept := entries[:firstKept], entries[firstKept:]
	if len(kept) > 0 {
		from = kept[0].start()
	} else {
		from = tooOld[len(tooOld)-1].nextOffset()
	}
	for _, e := range tooOld {
		e.release()
	}
	clear(tooOld) // kept shares this array, which must not keep the released batches in memory
	s.queue.setReplay(kept)
	return from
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
