package client

import (
	"context"
	"fmt"

	"felix/internal/fifo"
	"felix/internal/wire"
)

// frameQueue buffers a subscription's incoming frames, each a batch of messages, until the application
// asks for them. readLoop fills the queue and Subscription.Next empties it. When the queue is full,
// either the oldest or the newest frame is dropped. Subscriptions with PolicyBlock have no queue.
//
// A frameQueue has no lock of its own. Subscription.mu guards both the queue and Subscription.stats, so
// that the message counts always add up.
type frameQueue struct {
	dropOld  bool // true for PolicyDropOld, false for PolicyDropNew
	capacity int  // in frames
	frames   fifo.Queue[queuedFrame]
	endErr   error // why no more frames will arrive; nil while the stream is open

	// changed wakes a waiting Next when a frame arrives or the queue is ended or discarded. It has
	// capacity 1 and needs no lock.
	changed chan struct{}
}

// queuedFrame is a frame with its own copy of the body.
type queuedFrame struct {
	header   wire.Header
	body     *buffer
	messages uint64
}

func newFrameQueue(capacity int, dropOld bool) *frameQueue {
	return &frameQueue{
		dropOld:  dropOld,
		capacity: capacity,
		frames:   fifo.WithRoom[queuedFrame](capacity),
		changed:  make(chan struct{}, 1),
	}
}

func (q *frameQueue) full() bool { return q.frames.Len() == q.capacity }

// wakeNext wakes a waiting Next, if any. It never blocks.
func (q *frameQueue) wakeNext() {
	select {
	case q.changed <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// readLoop moves frames from the QUIC stream to the queue until the stream ends or a frame cannot
// be decoded. Close makes it return by cancelling the stream.
func (s *Subscription) readLoop() {
	defer close(s.readerDone)
	decoder := eventDecoder{id: s.id, scope: s.scope}
	for {
		header, body, err := s.in.next()
		if err != nil {
			s.cancelRead()
			s.endQueue(s.streamError(err))
			return
		}
		// Decode now to count the messages and to keep malformed frames out of the queue. Next decodes
		// the frame again for the payloads, which is cheaper than queueing a slice of payloads with
		// every frame.
		ev, err := decoder.decode(header, body)
		if err != nil {
			s.cancelRead()
			s.endQueue(err)
			return
		}
		s.traceArrival(ev)
		s.enqueue(header, body, ev)
	}
}

// enqueue counts a frame that has arrived and queues a copy of it, or drops a frame if the queue is
// full.
func (s *Subscription) enqueue(header wire.Header, body []byte, ev Events) {
	q := s.queue
	messages := uint64(len(ev.Payloads))
	s.mu.Lock()
	s.stats.countFrame(ev)
	if q.full() && q.dropOld {
		oldest := q.frames.Pop()
		putBuffer(oldest.body)
		s.stats.QueuedMsgs -= oldest.messages
		s.countDropped(oldest.messages)
	}
	if q.full() { // only under PolicyDropNew: PolicyDropOld has made room
		s.countDropped(messages)
	} else {
		// Copying under the lock is acceptable: it is quick, and Next locks only once per frame.
		bodyCopy := getBuffer(len(body))
		bodyCopy.b = append(bodyCopy.b, body...)
		q.frames.Push(queuedFrame{header, bodyCopy, messages})
		s.stats.QueuedMsgs += messages
		s.stats.QueueHighWater = max(s.stats.QueueHighWater, q.frames.Len())
	}
	s.mu.Unlock()
	q.wakeNext()
}

// countDropped counts one dropped frame. The caller holds s.mu.
func (s *Subscription) countDropped(messages uint64) {
	s.stats.DroppedFrames++
	s.stats.DroppedMsgs += messages
}

// endQueue makes Next return err once the queue is empty.
func (s *Subscription) endQueue(err error) {
	s.mu.Lock()
	s.queue.endErr = err
	s.mu.Unlock()
	s.queue.wakeNext()
}

// nextQueued returns the oldest queued frame. It blocks until a frame is available, the stream has
// ended or ctx is done. The payloads are valid until the following call.
func (s *Subscription) nextQueued(ctx context.Context) (Events, error) {
	putBuffer(s.lastBody) // the caller has finished with the payloads of the last call
	s.lastBody = nil
	for {
		f, ok, endErr := s.dequeue()
		if ok {
			s.lastBody = f.body
			ev, err := s.decoder.decode(f.header, f.body.b)
			if err != nil { // cannot happen: readLoop has decoded the same bytes
				return Events{}, fmt.Errorf("queued frame: %w", err)
			}
			return ev, nil
		}
		if endErr != nil {
			return Events{}, endErr
		}
		select {
		case <-s.queue.changed:
		case <-ctx.Done():
			return Events{}, ctx.Err()
		}
	}
}

// dequeue removes the oldest frame and counts its messages as delivered. If the queue is empty, ok is
// false, and endErr is the reason why the stream ended, or nil if the stream is still open.
func (s *Subscription) dequeue() (f queuedFrame, ok bool, endErr error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.queue.frames.Len() == 0 {
		return queuedFrame{}, false, s.queue.endErr
	}
	f = s.queue.frames.Pop()
	s.stats.QueuedMsgs -= f.messages
	s.stats.DeliveredMsgs += f.messages
	return f, true, nil
}

// discardQueue empties the queue when the subscription is closed, and counts the messages as
// discarded.
func (s *Subscription) discardQueue() {
	s.mu.Lock()
	for s.queue.frames.Len() > 0 {
		f := s.queue.frames.Pop()
		putBuffer(f.body)
		s.stats.QueuedMsgs -= f.messages
		s.stats.DiscardedMsgs += f.messages
	}
	s.mu.Unlock()
	s.queue.wakeNext()
}
