package broker

import "time"

// This file charges what subscriptions hold to the total budget. A subscription holds a batch from when it enters the queue until
// it is written or dropped. All holders of a batch share one charge and one reference: the first takes them, and the last returns
// them. The methods of subscription here need it locked.

// holdings are the batches that one subscription holds.
type holdings struct {
	batches int
	bytes   int64 // their memoryBytes, whether or not other subscriptions hold them too

	behind      bool          // it has held two batches at once since a write last left it none
	behindSince time.Duration // when that began, on the clock of subscription.now
}

// A subscription's list of its batches is memory too, which nobody shares. It is charged in blocks, the first of which is part of
// what every subscription costs. So one that keeps up needs no room for a batch that another holds.
const (
	entriesPerBlock = 128
	entryBlockBytes = entriesPerBlock * 32 // a queued, in a buffer that may be half empty
)

// nextEntryBytes returns what the list is charged for growing by one batch.
func (h *holdings) nextEntryBytes() int64 {
	if (h.batches+1)%entriesPerBlock == 0 {
		return entryBlockBytes
	}
	return 0
}

// shared reports whether several subscriptions hold the batch.
func (b *batch) shared() bool { return b.holders.Load() > 1 }

// unchargedBytes returns what one more holder has to take from the total budget for the batch.
func (b *batch) unchargedBytes() int64 {
	if b.holders.Load() > 0 {
		return 0
	}
	return b.memoryBytes()
}

// addHolder counts one more holder, which expects to be the first or not. It fails if that is wrong.
func (b *batch) addHolder(first bool) bool {
	for {
		n := b.holders.Load()
		if first != (n == 0) {
			return false
		}
		if b.holders.CompareAndSwap(n, n+1) {
			break
		}
	}
	if first {
		b.retain()
	}
	return true
}

// costOf returns the room that the subscription needs in the total budget to hold b.
func (s *subscription) costOf(b *batch) int64 { return b.unchargedBytes() + s.held.nextEntryBytes() }

// tryHold makes the subscription a holder of b, if the total budget has room. The caller has a reference to b, and keeps it.
func (s *subscription) tryHold(b *batch) bool { return s.hold(b, s.memory.tryTake) }

// hold is tryHold with another way to take the bytes, which may be none.
func (s *subscription) hold(b *batch, take func(size int64) bool) bool {
	h := &s.held
	for {
		uncharged := b.unchargedBytes()
		size := uncharged + h.nextEntryBytes()
		if !take(size) {
			return false
		}
		if b.addHolder(uncharged > 0) {
			break
		}
		s.returnMemory(size) // a first holder has come meanwhile, or the last has gone
	}
	h.batches++
	h.bytes += b.memoryBytes()
	if h.batches > 1 && !h.behind {
		h.behind, h.behindSince = true, s.now()
	}
	return true
}

// letGo ends the subscription's hold of b, which it must not use afterwards.
func (s *subscription) letGo(b *batch) { s.returnMemory(s.endHold(b)) }

// endHold is letGo for a caller that sums up the bytes, and passes them to returnMemory.
func (s *subscription) endHold(b *batch) (freed int64) {
	h, size := &s.held, b.memoryBytes()
	h.batches--
	h.bytes -= size
	freed = h.nextEntryBytes()
	if b.holders.Add(-1) == 0 {
		freed += size
		b.release()
	}
	return freed
}
