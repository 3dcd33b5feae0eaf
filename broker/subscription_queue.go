package broker

import (
	"time"

	"felix/internal/fifo"
)

// A queue buffers published batches for one subscription, so that a slow subscriber need not hold
// up the publisher. The statistics call it checkpoint 5. It is guarded by subscription.mu.
//
// Batches leave in this order: first replay, then items. A blocked batch must move to items before
// it can leave. The queue holds one reference to each batch in any of the three places.
//
// The queue knows only its own limits. The subscription applies the policy, and charges the batches
// to the memory budget that all subscriptions share; see subscriberoverflow.go.
type queue struct {
	// Immutable.
	capacity int   // maximum number of batches in items
	maxBytes int64 // maximum total frame size of items
	policy   Policy

	// replay holds the older batches that the subscriber asked for. It never grows, so capacity and
	// maxBytes do not apply to it.
	replay []queued
	items  fifo.Queue[*batch] // batches published since the subscription began
	bytes  int64              // total frame size of items
	msgs   uint64             // messages in replay, items and blocked

	// blocked is the batch that is waiting for room under PolicyBlock, or nil. There is at most
	// one, because a stream publishes one batch at a time.
	blocked      *batch
	blockedOn    *waiter // notified when the wait ends
	blockedSince time.Time

	// Statistics since the subscription began.
	published  uint64        // messages that were offered or replayed
	replayed   uint64        // messages that entered replay
	admitted   uint64        // messages that entered replay or items
	dropped    uint64        // messages that the policy dropped
	blockedFor time.Duration // total of the waits that have ended
	highItems  int           // high-water mark of items.Len()
	highBytes  int64         // high-water mark of bytes
}

// hasRoom reports whether the queue's limits admit a frame of size bytes. A frame larger than
// maxBytes fits when the queue is empty.
func (q *queue) hasRoom(size int64) bool {
	if q.items.Len() >= q.capacity {
		return false
	}
	return q.bytes == 0 || q.bytes+size <= q.maxBytes
}

// empty reports whether no message waits here, not even in a blocked batch.
func (q *queue) empty() bool {
	return q.items.Len() == 0 && len(q.replay) == 0 && q.blocked == nil
}

// setReplay sets the entries that are sent first, and takes over their references.
func (q *queue) setReplay(entries []queued) {
	q.replay = entries
	for _, e := range entries {
		n := e.msgs()
		q.msgs += n
		q.published += n
		q.replayed += n
		q.admitted += n
	}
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

// pop removes the oldest batch of items, ignoring replay. The caller must release the batch and
// return its bytes to the total budget.
func (q *queue) pop() *batch {
	b := q.items.Pop()
	q.bytes -= b.frameBytes()
	q.msgs -= uint64(b.count)
	return b
}

// front returns the batch that leaves the queue next. ok is false if there is none.
func (q *queue) front() (e queued, ok bool) {
	switch {
	case len(q.replay) > 0:
		return q.replay[0], true
	case q.items.Len() > 0:
		return queued{batch: *q.items.Front()}, true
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
}

// unblock ends the wait of the blocked batch and notifies its waiter.
func (q *queue) unblock() {
	q.msgs -= uint64(q.blocked.count)
	q.blocked.release()
	q.blockedOn.done()
	q.blockedFor += time.Since(q.blockedSince)
	q.blocked = nil
	q.blockedOn = nil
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
