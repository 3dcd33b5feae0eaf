package client

import (
	"context"
	"fmt"
	"runtime"

	"felix/internal/felix/fifo"
	"felix/internal/felix/wire"
)

// frameQueue buffers a subscription's incoming frames, each a batch of messages, until the application
// asks for them. readLoop fills the queue and Subscription.Next empties it. When the queue is full,
// either the oldest or the newest frame is dropped. With PolicyBlock there is a queue only with
// Config.Reconnect or while the broker stops, and it drops nothing.
//
// A frameQueue has no lock of its own. Subscription.mu guards both the queue and Subscription.stats, so
// that the message counts always add up.
type frameQueue struct {
	policy     Policy
	capacity   int // in places
	frames     fifo.Queue[queuedFrame]
	bytes      int   // the memory of frames
	riders     int   // frames that share a place; see queuedFrame
	placeBytes int   // the memory of the newest frame that has a place, and of its riders
	tail       span  // what was missed after the newest of frames
	endErr     error // why no more frames will arrive; nil while the stream is open

	seams  []seam // oldest first; apart from frames, because they take no room and are never dropped
	popped uint64 // frames that have left the queue

	// changed wakes a waiting Next when a frame arrives or the queue is ended. It has
	// capacity 1 and needs no lock.
	changed chan struct{}
	// taken likewise wakes a readLoop that waits for room.
	taken chan struct{}
}

// queuedFrame is a frame with its own copy of the body.
type queuedFrame struct {
	header wire.Header
	body   *buffer
	span
	// rides is set if the frame shares the place of the one before it, because the broker has sent both as one. A subscription with
	// a low Config.MaxFrameBytes could otherwise queue only a fraction of a burst.
	rides bool
	seam  *seam // set only by dequeue, in place of all else
}

// maxPlaceBytes ends the sharing of a place. The parts of a frame of the broker's default size stay within it.
const maxPlaceBytes = 128 << 10

// places returns how much of the capacity is taken.
func (q *frameQueue) places() int { return q.frames.Len() - q.riders }

// A seam is the end of an event stream, or the beginning of the next.
type seam struct {
	after        uint64 // the number of frames before it, since the queue was made
	tail         span   // what was missed between those frames and the seam
	disconnected error  // nil at a beginning
	entry        entry
}

// pushed returns the number of frames that have entered the queue.
func (q *frameQueue) pushed() uint64 { return q.popped + uint64(q.frames.Len()) }

// atSeam reports whether a seam comes before the oldest frame.
func (q *frameQueue) atSeam() bool { return len(q.seams) > 0 && q.seams[0].after <= q.popped }

// pushSeam puts a seam behind the newest frame.
func (s *Subscription) pushSeam(at seam) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queue
	at.after = q.pushed()
	at.tail, q.tail = q.tail, span{}
	q.seams = append(q.seams, at)
	wake(q.changed)
}

// mustDrop reports whether another frame can be queued only by dropping one.
func (q *frameQueue) mustDrop() bool { return q.places() >= q.capacity && q.policy != PolicyBlock }

// wake wakes the goroutine that waits on a channel of capacity 1, if any. It never blocks.
func wake(waiter chan<- struct{}) {
	select {
	case waiter <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// maxBytesAhead bounds the queue under PolicyBlock, and what a replay adds to a full one.
const maxBytesAhead = 64 << 20

// noticeStop has readAheadToEnd called, now or when Next returns. It does not wait for Next, because a wait for a
// mutex stops the clock of testing/synctest.
func (s *Subscription) noticeStop() {
	s.stopNoticed.Store(true)
	if s.nextMu.TryLock() {
		s.unlockNext()
	}
}

// unlockNext unlocks s.nextMu, and does what noticeStop has left to its holder.
func (s *Subscription) unlockNext() {
	s.nextMu.Unlock()
	for s.stopNoticed.Load() && s.nextMu.TryLock() {
		s.stopNoticed.Store(false)
		s.readAheadToEnd()
		s.nextMu.Unlock()
	}
}

// readAheadToEnd gives a subscription with PolicyBlock a queue, because its broker has begun to stop. The broker
// waits until the client has read the end of the event stream, which must not depend on a call of Next.
func (s *Subscription) readAheadToEnd() {
	readsDirectly := s.unwatchStop != nil && s.queue == nil
	if !readsDirectly || s.source.Load().conn.brokerRunning.Err() == nil { // the stop was that of an earlier stream
		return
	}
	s.watch.stop()
	s.in.leaveBuffers() // the application may still be using the last payloads
	s.startReadingAhead()
}

// awaitRoom waits until the queue has room or the subscription is closed. A stopping broker waits for the client, so then
// only maxBytesAhead counts. Of a connection that has ended, no more than one buffer is left to read.
func (s *Subscription) awaitRoom() {
	q, conn := s.queue, s.source.Load().conn
	running := conn.brokerRunning.Done()
	for {
		s.mu.Lock()
		hasRoom := q.bytes < maxBytesAhead && (q.places() < q.capacity || running == nil)
		s.mu.Unlock()
		if hasRoom {
			return
		}
		select {
		case <-q.taken:
		case <-running:
			running = nil
		case <-conn.quicConn.Context().Done():
			return
		case <-s.unclosed.Done():
			return
		}
	}
}

// startReadingAhead creates the queue and starts readLoop.
func (s *Subscription) startReadingAhead() {
	cfg := &s.client.cfg
	s.queue = &frameQueue{
		policy:   cfg.SubQueuePolicy,
		capacity: cfg.SubQueueCapacity,
		frames:   fifo.WithRoom[queuedFrame](cfg.SubQueueCapacity),
		changed:  make(chan struct{}, 1),
		taken:    make(chan struct{}, 1),
	}
	s.readerDone = make(chan struct{})
	go s.readLoop()
}

// readLoop fills the queue for as long as it can, and then tells the broker and Next that it has
// stopped. Close makes it return by cancelling the stream.
func (s *Subscription) readLoop() {
	defer close(s.readerDone)
	var err error
	for err == nil {
		err = s.fillQueue()
		if s.canResume(err) {
			err = s.resume(err)
		}
	}
	s.cancelRead()
	s.readAll.Store(true)
	s.endQueue(err)
}

// fillQueue moves frames from the QUIC stream to the queue until the stream ends or a frame cannot
// be decoded. It returns the reason.
func (s *Subscription) fillQueue() error {
	decoder := eventDecoder{id: s.ID(), scope: s.scope} // s.decoder belongs to Next's goroutine
	var ev Events
	for frames := 1; ; frames++ {
		// Decode now to count the messages and to keep malformed frames out of the queue. Next
		// decodes the frame again for the payloads, which is cheaper than queueing a slice of
		// payloads with every frame.
		header, body, err := s.readEvents(&decoder, &ev)
		if err != nil {
			return err
		}
		if decoder.notice != nil {
			s.mu.Lock()
			s.queue.miss(s.account.spanOf(&ev))
			s.mu.Unlock()
		} else {
			s.logDrop(checkpointClient, s.enqueue(header, body, &ev))
		}
		wake(s.queue.changed)
		if s.queue.policy == PolicyBlock {
			s.awaitRoom()
		} else if frames%(s.queue.capacity/4+1) == 0 {
			// The backlog after a cut is read without a pause, and would fill the queue before a waiting Next gets to run.
			runtime.Gosched()
		}
	}
}

// miss counts all of a span as missed after the newest frame.
func (q *frameQueue) miss(sp span) {
	q.tail = sp.asMissed().after(q.tail)
}

// missPopped counts the frame that was popped last as missed before the seam or the frame that follows it.
func (q *frameQueue) missPopped(sp span) {
	for i := range q.seams {
		if at := &q.seams[i]; at.after == q.popped {
			if at.tail == (span{}) {
				at.tail = sp.asMissed()
			} else {
				at.tail = at.tail.after(sp)
			}
			return
		}
	}
	front := q.frames.Front()
	front.span = front.after(sp)
}

// enqueue counts a frame that has arrived and queues a copy of it. If the queue is full, it drops
// the oldest frame or the new one, as the policy says, and returns the number of dropped messages.
func (s *Subscription) enqueue(header wire.Header, body []byte, ev *Events) (dropped uint64) {
	arrived := s.account.spanOf(ev)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats.countFrame(ev.Payloads)
	q := s.queue
	spared := s.replay.active && s.sparesReplay(ev)
	switch {
	case spared || !q.mustDrop() || s.arrivalRides():
		s.pushCopy(header, body, arrived)
	case q.policy == PolicyDropOld || s.frontIsStale():
		oldest := s.dropOldest()
		s.pushCopy(header, body, arrived)
		q.missPopped(oldest)
		dropped = oldest.messages
		for q.places() > q.capacity && s.frontIsStale() || q.frames.Len() > 1 && q.frames.Front().rides {
			oldest = s.dropOldest()
			q.missPopped(oldest)
			dropped += oldest.messages
		}
	default:
		q.miss(arrived)
		q.placeBytes = maxPlaceBytes // the next part has no place to share
		s.stats.DroppedFrames++
		dropped = arrived.messages
	}
	if ev.BaseOffset < s.replay.overtakenAt {
		s.replay.staleFrames = q.pushed()
	}
	s.stats.DroppedMsgs += dropped
	return dropped
}

// arrivalRides reports whether the frame that was read last can share a place. The caller holds s.mu.
func (s *Subscription) arrivalRides() bool {
	return s.in.continues && s.queue.placeBytes < maxPlaceBytes
}

// dropOldest drops the oldest frame. The caller holds s.mu, and must count its messages as dropped and as missed.
func (s *Subscription) dropOldest() span {
	f := s.popOldest()
	putBuffer(f.body)
	s.stats.DroppedFrames++
	return f.span
}

// pushCopy appends a copy of a frame to the queue. The caller holds s.mu. Copying under the lock is
// acceptable: it is quick, and Next locks only once per frame.
func (s *Subscription) pushCopy(header wire.Header, body []byte, sp span) {
	sp.missed += s.queue.tail.missed
	s.queue.tail = span{}
	bodyCopy := getBuffer(len(body))
	bodyCopy.b = append(bodyCopy.b, body...)
	rides := s.arrivalRides()
	if rides {
		s.queue.riders++
	} else {
		s.queue.placeBytes = 0
	}
	s.queue.frames.Push(queuedFrame{header: header, body: bodyCopy, span: sp, rides: rides})
	s.queue.placeBytes += cap(bodyCopy.b)
	s.queue.bytes += cap(bodyCopy.b)
	s.stats.QueuedMsgs += sp.messages
	s.stats.QueueHighWater = max(s.stats.QueueHighWater, s.queue.places())
}

// popOldest removes the oldest frame from the queue. The caller holds s.mu, and must count the
// frame's messages as delivered, dropped or discarded.
func (s *Subscription) popOldest() queuedFrame {
	f := s.queue.frames.Pop()
	s.queue.popped++
	if f.rides {
		s.queue.riders--
	}
	s.queue.bytes -= cap(f.body.b)
	s.stats.QueuedMsgs -= f.messages
	return f
}

// endQueue makes Next return err once the queue is empty.
func (s *Subscription) endQueue(err error) {
	s.mu.Lock()
	s.queue.endErr = err
	s.mu.Unlock()
	wake(s.queue.changed)
}

// nextQueued returns the oldest queued frame. It blocks until a frame is available, the stream has
// ended or ctx is done. The payloads are valid until the following call.
func (s *Subscription) nextQueued(ctx context.Context) (Events, error) {
	putBuffer(s.lastBody) // the caller has finished with the payloads of the last call
	s.lastBody = nil
	for {
		f, ok, endErr := s.dequeue()
		if f.seam != nil {
			if f.seam.disconnected != nil {
				return Events{Disconnected: f.seam.disconnected}, nil
			}
			if s.enter(f.seam.entry); s.gap.reportsLoss() {
				return s.reportGap(), nil
			}
			continue
		}
		if ok && f.body == nil {
			return Events{Missed: f.missed, BaseOffset: f.end, HasOffset: f.end > 0}, nil
		}
		if ok {
			s.lastBody = f.body
			ev, err := s.decoder.decode(f.header, f.body.b)
			if err != nil { // cannot happen: readLoop has decoded the same bytes
				return Events{}, fmt.Errorf("queued frame: %w", err)
			}
			ev.Missed = f.missed
			return ev, nil
		}
		if endErr != nil {
			return Events{}, endErr
		}
		s.reportWait()
		select {
		case <-s.queue.changed:
		case <-ctx.Done():
			return Events{}, ctx.Err()
		}
	}
}

// dequeue removes the oldest frame and counts its messages as delivered. Seams and tails come
// in their places, as frames without a body. If there is nothing, ok is false,
// and endErr is the reason why the stream ended, or nil if the stream is still open.
func (s *Subscription) dequeue() (f queuedFrame, ok bool, endErr error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch q := s.queue; {
	case q.atSeam() && q.seams[0].tail.missed > 0:
		f.span, q.seams[0].tail = q.seams[0].tail, span{}
	case q.atSeam():
		f.seam, q.seams = &q.seams[0], q.seams[1:]
		return f, true, nil
	case q.frames.Len() > 0:
		f = s.popOldest()
		wake(q.taken)
		s.noteRoom()
	case q.tail.missed > 0:
		f.span, q.tail = q.tail, span{}
	default:
		return queuedFrame{}, false, q.endErr
	}
	s.countDelivered(f.span)
	return f, true, nil
}

// discardQueue empties the queue when the subscription is closed, and counts the messages as
// discarded.
func (s *Subscription) discardQueue() {
	s.mu.Lock()
	for s.queue.frames.Len() > 0 {
		f := s.popOldest()
		putBuffer(f.body)
		s.stats.DiscardedMsgs += f.messages
	}
	s.mu.Unlock()
}
