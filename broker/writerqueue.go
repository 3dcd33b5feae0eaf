package broker

import (
	"time"

	"felix/internal/fifo"
)

// An outbox is the queue of frames waiting to be written to one subscriber. The feeder (subscription_frames.go)
// fills it with batches from the subscriber queue, and the writer (subscription_writer.go) empties it. The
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

	open      bool      // the newest frame can still take more batches
	openFrame openFrame // valid while open is set

	// stalled is set while batches are queued but the feeder cannot move them. Either the
	// subscription has too many unwritten bytes, or the outbox is full and may not drop. The writer
	// reruns the feeder after making room.
	stalled      bool
	stalledSince time.Time

	dropped    uint64        // messages dropped because the outbox was full
	blocked    WaitHistogram // how long the feeder was stalled
	highFrames int           // high-water mark of frames.Len()
}

// An openFrame holds what the feeder needs to decide whether another batch fits the newest frame.
type openFrame struct {
	events     int           // messages so far
	itemBytes  int           // payload bytes so far, including length prefixes
	nextOffset uint64        // the offset that follows the last message
	deadline   time.Duration // for adding batches, on the clock of subscription.now; may be noDeadline
}

// noDeadline is the deadline of an open frame until the feeder step that began it has ended.
const noDeadline time.Duration = 0

// A frame describes consecutive batches that are sent as one event frame. With Config.SingleEvent
// it has one batch, and each message of the batch is sent in an event frame of its own.
type frame struct {
	entries int    // number of batches
	msgs    uint64 // number of messages
	size    int    // bytes that will be written
	held    int64  // bytes that count against the subscription's share of SubscriberEgressMaxBytes
}

// memoryBytes returns the bytes that the frame counts against SubscriberQueueMaxBytesTotal.
func (f frame) memoryBytes() int64 {
	overhead := int64(f.entries) * batchOverheadBytes
	return f.held + overhead
}

// push adds a new frame with the batch e. size is how many bytes will be written for it.
func (o *outbox) push(e queued, size int) {
	o.frames.Push(frame{
		entries: 1,
		msgs:    e.msgs(),
		size:    size,
		held:    e.frameBytes(),
	})
	o.entries.Push(e)
	o.msgs += e.msgs()
	o.highFrames = max(o.highFrames, o.frames.Len())
}

// join adds the batch e to the open frame. The caller has checked that it fits.
func (o *outbox) join(e queued) {
	size := e.itemBytes()
	last := o.frames.Back()
	last.entries++
	last.msgs += e.msgs()
	last.size += size
	last.held += e.frameBytes()
	o.entries.Push(e)
	o.msgs += e.msgs()

	o.openFrame.events += int(e.msgs())
	o.openFrame.itemBytes += size
	o.openFrame.nextOffset = e.nextOffset()
}

// pop removes the oldest frame. It returns the frame, and dst with the frame's batches appended.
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
