package broker

import (
	"time"

	"felix/internal/wire"
)

// The feeder of a subscription moves published batches from the subscriber queue to the outbox, the
// queue of frames for the subscription's writer. On the way it joins small batches into one event
// frame, so that they share a header and a write. The newest frame is "open" while it can still take
// more batches.
//
// The feeder is not a goroutine. It runs one step at a time, whenever a batch arrives or room becomes
// free. In the statistics, the subscriber queue is checkpoint 5 and the outbox is checkpoint 6.

// feederStep moves batches until the queue is empty or the outbox has no room, and starts writing
// them. It never blocks. Most callers use runFeeder, which runs the step on the stream's shard (its
// dedicated thread) if shards are configured.
func (s *subscription) feederStep() {
	s.mu.Lock()
	s.feed()
	s.unlock()
}

// feed implements feederStep. The caller must hold s.mu.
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
		s.admitBlocked() // the previous iteration may have made room for a blocked publish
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
	placeInQueue     place = iota // no room: the batch stays in the subscriber queue
	placeInOpenFrame              // the batch joins the open frame
	placeInNewFrame               // the batch starts a new frame
	placeNowhere                  // the batch is dropped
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
	// PolicyBlock never drops. No policy drops while the subscription is catching up (until the
	// feeder first empties the queue), because the client was promised its whole replay.
	case s.catchingUp || o.policy == PolicyBlock:
		return placeInQueue
	case o.policy == PolicyDropNew:
		return placeNowhere
	}
	s.dropOldest()
	return placeInNewFrame
}

// requestShare reports whether size more bytes fit into the subscription's share of the
// connection's egress budget, which limits unwritten bytes. If they do not, the connection reruns
// the feeder when the share grows.
func (s *subscription) requestShare(size int64) bool {
	budget := &s.conn.egress
	if budget.fits(s.egress, size) {
		return true
	}
	// Set the flag, then check again. Otherwise a share that grows between the two checks would be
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
		return false // a large batch is written directly from its own buffer
	}
	if o.openEvents+int(e.msgs()) > s.maxEvents || o.openBytes+items > s.maxBytes {
		return false
	}
	if s.offsets && e.start() != o.openNext {
		return false // the frame has only one base offset, so its messages must be consecutive
	}
	return o.openUntil == 0 || s.now() < o.openUntil // openUntil is 0 if the frame was begun in this step
}

// joinOpenFrame adds the batch e to the open frame. The caller has checked fitsOpenFrame.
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
	headBytes := wire.EventHeaderLen(s.offsets) + countBytes
	size := heads*headBytes + items
	o.push(e, size)
	o.open = !s.singleEvent && items < joinBelow && events < s.maxEvents
	o.openEvents, o.openBytes, o.openUntil = events, items, 0
	o.openNext = e.nextOffset()
}

// setOpenUntil sets the deadline for adding batches to the open frame. If EventBatchMaxDelay is
// negative, it closes the frame now.
func (s *subscription) setOpenUntil() {
	if s.maxDelay <= 0 {
		s.outbox.open = false
		return
	}
	s.outbox.openUntil = s.now() + s.maxDelay
}

// dropOldest drops the oldest frame in the outbox. Frames that are being written have already left
// the outbox and are not affected.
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

// beginStall starts timing a stall: batches are queued, but the feeder has no room for them.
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
