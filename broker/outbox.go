package broker

import (
	"time"

	"felix/internal/fifo"
)

// An outbox is the queue of frames waiting to be written to one subscriber. The feeder (feeder.go)
// fills it with batches from the subscriber queue, and the writer (writer.go) empties it. The
// statistics call it checkpoint 6. It is guarded by subscription.mu.
//
// While the writer is busy, the newest frame may stay open for up to EventBatchMaxDelay, so that
// the feeder can add more batches to it. An idle writer takes an open frame immediately.
type outbox struct {
	// Immutable.
	depth  int // maximum number of frames
	policy Policy

	frames  fifo.Queue[frame]
	entries fifo.Queue[queued] // the batches of all frames, in order
	msgs    uint64             // messages in all frames

	// The next fields describe the open frame, if open is set.
	open       bool
	openEvents int           // number of messages
	openBytes  int           // payload bytes, including length prefixes
	openNext   uint64        // the offset that the next batch must have
	openUntil  time.Duration // deadline for adding batches, on the clock of subscription.now; 0 until set

	// stalled is set while batches are queued but the feeder cannot move them. Either the
	// subscription has too many unwritten bytes, or the outbox is full and may not drop. The writer
	// reruns the feeder after making room.
	stalled      bool
	stalledSince time.Time

	dropped    uint64        // messages dropped because the outbox was full
	blocked    WaitHistogram // how long the feeder was stalled
	highFrames int           // high-water mark of frames.Len()
}

// A frame describes consecutive batches that are sent as one event frame. With Config.SingleEvent
// it has one batch, and each message of the batch is sent in an event frame of its own.
type frame struct {
	entries int // number of batches
	msgs    uint64
	size    int   // bytes that will be written
	held    int64 // bytes that count against the subscription's share of SubscriberEgressMaxBytes
}

// memoryBytes returns the bytes that the frame counts against SubscriberQueueMaxBytesTotal.
func (f frame) memoryBytes() int64 { return f.held + int64(f.entries)*batchOverheadBytes }

// push adds a new frame with the batch e. size is how many bytes will be written for it.
func (o *outbox) push(e queued, size int) {
	o.frames.Push(frame{entries: 1, msgs: e.msgs(), size: size, held: e.frameBytes()})
	o.entries.Push(e)
	o.msgs += e.msgs()
	o.highFrames = max(o.highFrames, o.frames.Len())
}

// join adds the batch e to the open frame, which grows by size bytes.
func (o *outbox) join(e queued, size int) {
	last := o.frames.Back()
	last.entries++
	last.msgs += e.msgs()
	last.size += size
	last.held += e.frameBytes()
	o.entries.Push(e)
	o.msgs += e.msgs()
}

// pop removes the oldest frame and appends its batches to dst.
func (o *outbox) pop(dst []queued) (frame, []queued) {
	f := o.frames.Pop()
	for range f.entries {
		dst = append(dst, o.entries.Pop())
	}
	o.msgs -= f.msgs
	if o.frames.Len() == 0 { // the open frame was the newest, so it is gone too
		o.open = false
	}
	return f, dst
}
