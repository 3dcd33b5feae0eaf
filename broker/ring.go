package broker

import (
	"sort"
	"sync/atomic"

	"felix/internal/felix/fifo"
)

// A ring keeps the newest batches of one stream, so that new subscriptions can begin with earlier
// messages. It is bounded both by the number of payloads (messages) and by memory. An offset is a
// payload's sequence number in the stream. The ring is guarded by stream.mu.
type ring struct {
	capacity int   // maximum number of payloads that can be replayed
	maxBytes int64 // maximum memory of the batches' buffers
	packer   packer

	batches fifo.Queue[*batch] // oldest first; the ring holds one reference to each batch
	next    uint64             // offset that the next payload will get
	bytes   atomic.Int64       // memory of the batches' buffers; other streams read it without the lock
}

func newRing(cfg *Config) ring {
	return ring{capacity: cfg.LogCapacity, maxBytes: cfg.RingMaxBytes, packer: newPacker(cfg)}
}

// first returns the oldest offset that can be replayed. It may be inside the oldest batch, because
// the ring keeps whole batches but replays at most capacity payloads. For example, with a capacity
// of 10 and batches that hold the offsets 0-7 and 8-15, it is 6.
func (r *ring) first() uint64 {
	if r.batches.Len() == 0 {
		return r.next
	}
	stored := r.next - r.oldest().baseOffset
	replayable := min(stored, uint64(r.capacity))
	return r.next - replayable
}

// oldest returns the oldest batch. The ring must not be empty.
func (r *ring) oldest() *batch {
	return *r.batches.Front()
}

// append adds a batch whose first offset is r.next, and drops the oldest batches until the limits
// hold. A batch larger than maxBytes leaves the ring empty.
func (r *ring) append(b *batch) {
	if kept := r.packer.keep(b); kept != nil {
		r.batches.Push(kept)
		r.bytes.Add(kept.bufferBytes())
	}
	r.next = b.nextOffset()
	for r.batches.Len() > 0 && r.overLimit() {
		r.evict()
	}
}

// overLimit reports whether the oldest batch must go: either the newer batches alone fill the
// capacity, or the ring uses too much memory. The ring must not be empty.
func (r *ring) overLimit() bool {
	newerPayloads := r.next - r.oldest().nextOffset()
	return newerPayloads >= uint64(r.capacity) || r.bytes.Load() > r.maxBytes
}

// mayEvictFor reports whether append may have to drop a batch for b.
func (r *ring) mayEvictFor(b *batch) bool {
	stored := r.next - r.heldFrom()
	return stored+uint64(b.count) > uint64(r.capacity) || r.bytes.Load()+max(b.bufferBytes(), packBytes) > r.maxBytes
}

// evict drops the oldest batch and returns the size of its buffer, or 0 if the ring is empty.
func (r *ring) evict() int64 {
	if r.batches.Len() == 0 {
		return 0
	}
	b := r.batches.Pop()
	if r.batches.Len() == 0 {
		r.packer.restart()
	}
	freed := b.bufferBytes()
	r.bytes.Add(-freed)
	b.release()
	return freed
}

// heldFrom returns the offset of the oldest payload that the ring holds, which may be before first.
func (r *ring) heldFrom() uint64 {
	if r.batches.Len() == 0 {
		return r.next
	}
	return r.oldest().baseOffset
}

// from returns the batches to replay from offset on, with a new reference to each, until their frames add up to
// maxBytes. The first entry may start in the middle of its batch. offset must be between r.heldFrom() and r.next.
func (r *ring) from(offset uint64, maxBytes int64) []queued {
	var out []queued
	i := sort.Search(r.batches.Len(), func(i int) bool { return (*r.batches.At(i)).nextOffset() > offset })
	for ; i < r.batches.Len() && maxBytes > 0; i++ {
		b := *r.batches.At(i)
		b.retain()
		out = append(out, queued{batch: b, skip: int(offset - b.baseOffset)})
		offset = b.nextOffset()
		maxBytes -= b.frameBytes()
	}
	return out
}

// clear drops all batches.
func (r *ring) clear() {
	for r.batches.Len() > 0 {
		r.evict()
	}
}
