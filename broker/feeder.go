package broker

import (
	"time"

	"felix/internal/wire"
)

// The feeder of a subscription moves published batches from the subscriber queue (checkpoint 5) to
// the outbox (checkpoint 6), the queue of the subscription's writer. On the way it joins small
// batches into one event frame. The feeder is not a goroutine. It runs in steps, whenever there are
// new batches or new room.

// feederStep moves batches until the queue is empty or the outbox has no room, and starts writing
// them. It never blocks. Most callers use runFeeder, which runs the step on the stream's shard if
// there are shards.
func (s *subscription) feederStep() {
	s.mu.Lock()
	s.feed()
	s.unlock()
}

// feed does the work of feederStep; the caller holds the lock.
func (s *subscription) feed() {
	if s.ended {
		return
	}
	if !s.feeding {
		s.admitBlocked() // before the `subscribed` reply, batches only collect in the queue
		return
	}
	var batches, bytes uint64
	for {
		s.admitBlocked() // a blocked publish gets the room that the last round has made
		e, ok := s.queue.front()
		if !ok {
			s.catchingUp = false
			s.endStall()
			break
		}
		where := s.makePlace(e)
		if where == placeInQueue {
			s.beginStall()
			break
		}
		s.endStall()
		s.queue.takeFront()
		if where == placeNowhere {
			s.outbox.dropped += e.msgs()
			s.returnMemory(e.memoryBytes())
			e.release()
			continue
		}
		s.egress += e.frameBytes()
		s.egressHigh = max(s.egressHigh, s.egress)
		if where == placeInOpenFrame {
			s.joinOpenFrame(e)
		} else {
			s.beginFrame(e)
		}
		batches++
		bytes += uint64(e.frameBytes())
	}
	if batches > 0 {
		s.steps.Record(batches, bytes)
	}
	s.startWriting()
	if s.outbox.open && s.outbox.openUntil == 0 { // the open frame was begun in this step
		s.setOpenUntil()
	}
}

// A place says where the next batch goes.
type place int

const (
	placeInQueue     place = iota // it stays in the subscriber queue, because there is no room
	placeInOpenFrame              // into the newest frame, which may still get more batches
	placeInNewFrame
	placeNowhere // it is dropped
)

// makePlace decides where the batch e goes. Under PolicyDropOld it drops the oldest frame if that is
// needed to make room. If e does not join the open frame, no later batch may join it either.
func (s *subscription) makePlace(e queued) place {
	o := &s.outbox
	hasShare := s.requestShare(e.frameBytes())
	if hasShare && s.fitsOpenFrame(e) {
		return placeInOpenFrame
	}
	o.open = false
	switch {
	case !hasShare:
		return placeInQueue
	case o.frames.Len() < o.depth:
		return placeInNewFrame
	// Under PolicyBlock nothing is dropped. And the subscription was promised its whole replay, so
	// nothing is dropped until the feeder has emptied the queue for the first time.
	case s.catchingUp || o.policy == PolicyBlock:
		return placeInQueue
	case o.policy == PolicyDropNew:
		return placeNowhere
	}
	s.dropOldest()
	return placeInNewFrame
}

// requestShare reports whether the subscription may hold size more bytes in its share of the
// connection's egress bytes. If not, the connection runs a feeder step when the share has grown.
func (s *subscription) requestShare(size int64) bool {
	budget := &s.conn.egress
	if budget.fits(s.egress, size) {
		return true
	}
	// Set before checking again. Otherwise a share that grows between the two checks would be
	// missed.
	s.wantsShare.Store(true)
	if !budget.fits(s.egress, size) {
		return false
	}
	s.wantsShare.Store(false)
	return true
}

// fitsOpenFrame reports whether there is an open frame that the batch e can be added to.
func (s *subscription) fitsOpenFrame(e queued) bool {
	o := &s.outbox
	if !o.open {
		return false
	}
	items := e.itemBytes()
	if items >= joinBelow {
		return false // so large that it is written directly from its own buffer
	}
	if o.openEvents+int(e.msgs()) > s.maxEvents || o.openBytes+items > s.maxBytes {
		return false
	}
	if s.offsets && e.start() != o.openNext {
		return false // the frame has only one base offset, so its messages must be consecutive
	}
	return o.openUntil == 0 || s.now() < o.openUntil // 0: the frame was begun in this step
}

func (s *subscription) joinOpenFrame(e queued) {
	o := &s.outbox
	items := e.itemBytes()
	o.join(e, items)
	o.openEvents += int(e.msgs())
	o.openBytes += items
	o.openNext = e.nextOffset()
}

// beginFrame adds a new frame with the batch e to the outbox. The frame stays open if more batches
// may be added to it.
func (s *subscription) beginFrame(e queued) {
	o := &s.outbox
	items, events := e.itemBytes(), int(e.msgs())
	heads := 1
	if s.singleEvent { // each event is sent in a frame of its own
		heads = events
	}
	const countBytes = 4 // the number of payloads, behind the header
	size := heads*(wire.EventHeaderLen(s.offsets)+countBytes) + items
	o.push(e, size)
	o.open = !s.singleEvent && items < joinBelow && events < s.maxEvents
	o.openEvents, o.openBytes, o.openUntil = events, items, 0
	o.openNext = e.nextOffset()
}

// setOpenUntil sets until when more batches may be added to the open frame. If EventBatchMaxDelay
// is negative, it closes the frame now.
func (s *subscription) setOpenUntil() {
	if s.maxDelay <= 0 {
		s.outbox.open = false
		return
	}
	s.outbox.openUntil = s.now() + s.maxDelay
}

// dropOldest drops the oldest frame in the outbox. A frame that is being written is not there any
// more.
func (s *subscription) dropOldest() {
	var f frame
	f, s.evicted = s.outbox.pop(s.evicted[:0])
	for i, e := range s.evicted {
		e.release()
		s.evicted[i] = queued{}
	}
	s.outbox.dropped += f.msgs
	s.egress -= f.held
	s.returnMemory(f.memoryBytes())
}

// beginStall notes that the feeder stopped although the queue is not empty.
func (s *subscription) beginStall() {
	if o := &s.outbox; !o.stalled {
		o.stalled, o.stalledSince = true, time.Now()
	}
}

// endStall ends a stall and records how long it lasted.
func (s *subscription) endStall() {
	if o := &s.outbox; o.stalled {
		o.stalled = false
		o.blocked.add(time.Since(o.stalledSince))
		s.wantsShare.Store(false)
	}
}
