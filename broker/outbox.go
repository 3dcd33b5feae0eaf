package broker

import (
	"time"

	"felix/internal/fifo"
)

// An outbox has the frames that wait for the writer of one subscription. The feeder fills it with
// batches from the subscriber queue. In the statistics the outbox is checkpoint 6. The
// subscription's lock guards it.
//
// The newest frame may be open. Then the feeder may still add batches to it, for EventBatchMaxDelay
// at most, while the writer is busy with earlier frames. A free writer takes an open frame at once.
type outbox struct {
	// Never changed.
	depth  int // limit for frames
	policy Policy

	frames  fifo.Queue[frame]
	entries fifo.Queue[queued] // the batches of all frames, in order
	msgs    uint64             // messages in all frames

	// The next fields describe the open frame, if open is set.
	open       bool
	openEvents int           // messages
	openBytes  int           // bytes of the payloads with their lengths
	openNext   uint64        // the offset that the next batch must have
	openUntil  time.Duration // when it is closed, in the time of subscription.now; 0: not set yet

	// stalled says that the feeder has stopped although the subscriber queue is not empty: the
	// subscription has too many unwritten bytes, or the outbox is full and nothing may be dropped.
	// The writer runs the feeder again after it has made room.
	stalled      bool
	stalledSince time.Time

	dropped    uint64        // messages
	blocked    WaitHistogram // how long the feeder was stalled
	highFrames int           // the most frames so far
}

// A frame has the batches that are sent as one event frame. With Config.SingleEvent it has one
// batch, and each message of the batch is sent in an event frame of its own.
type frame struct {
	entries int // number of batches
	msgs    uint64
	size    int   // bytes that will be written
	held    int64 // bytes that count against the subscription's share of SubscriberEgressMaxBytes
}

// memoryBytes returns what the frame holds of SubscriberQueueMaxBytesTotal.
func (f frame) memoryBytes() int64 { return f.held + int64(f.entries)*batchMemory }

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
