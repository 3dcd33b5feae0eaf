package broker

import (
	"sync/atomic"
	"time"

	"felix/internal/felix/fifo"
	"felix/internal/felix/wire"
)

// The feeder of a subscription moves published batches from the subscriber queue to the outbox, the
// queue of frames for the subscription's writer. On the way it joins small batches into one event
// frame, so that they share a header and a write. The newest frame is "open" while it can still take
// more batches.
//
// The feeder is not a goroutine. It runs one step at a time, whenever a batch arrives or room becomes
// free. In the statistics, the subscriber queue is checkpoint 5 and the outbox is checkpoint 6.

// feederStep moves batches until the queue is empty or the outbox has no room, and starts writing
// them. It never blocks. The other methods of subscription here require s.mu to be held.
func (s *subscription) feederStep() {
	s.mu.Lock()
	s.feed()
	s.unlock()
}

// feed implements feederStep.
func (s *subscription) feed() {
	if s.ended {
		return
	}
	if !s.feeding {
		s.admitBlocked() // before the `subscribed` reply, batches only collect in the queue
		return
	}
	batches, bytes := s.moveBatches()
	if batches > 0 {
		s.steps.Record(batches, bytes)
	}
	s.startWriting()
	if s.outbox.open && s.outbox.openFrame.deadline == noDeadline {
		s.setOpenFrameDeadline()
	}
}

// moveBatches takes batches from the queue until it is empty or the next batch has to wait. It
// returns how much has entered the outbox.
func (s *subscription) moveBatches() (batches, bytes uint64) {
	for {
		s.admitBlocked() // the previous iteration may have made room for a blocked publish
		e, ok := s.queue.front()
		if !ok && s.cursor != nil {
			if s.advanceCursor() {
				continue
			}
			return batches, bytes
		}
		if !ok {
			s.catchingUp = false
			s.endStall()
			return batches, bytes
		}
		where := s.makePlace(e)
		if where == stayInQueue {
			s.beginStall()
			return batches, bytes
		}
		s.endStall()
		s.queue.takeFront()
		if where == dropBatch {
			s.dropNew(e)
			continue
		}
		s.egress += e.frameBytes()
		s.egressHigh = max(s.egressHigh, s.egress)
		if where == intoOpenFrame {
			s.outbox.join(e)
		} else {
			s.beginFrame(e)
		}
		batches++
		bytes += uint64(e.frameBytes())
	}
}

// A place says where the next batch goes.
type place int

const (
	stayInQueue place = iota // there is no room yet
	intoOpenFrame
	intoNewFrame
	dropBatch // the outbox is full, and its policy drops new batches
)

// maxTurnsAsked is how often one stall makes the publishers yield their processor to the writer. If that has not helped, the
// writer waits for the network. The window of a dead client never fills, so it would otherwise cost a yield for every publish.
const maxTurnsAsked = 16

// makePlace decides where the batch e goes, and prepares the outbox for it. It closes the open
// frame unless e joins it, so that no later batch can overtake e. Under PolicyDropOld it drops the
// oldest frame of a full outbox.
func (s *subscription) makePlace(e queued) place {
	o := &s.outbox
	if !s.requestShare(e.frameBytes()) {
		o.open = false
		return stayInQueue
	}
	if s.fitsOpenFrame(e) {
		return intoOpenFrame
	}
	o.open = false
	if o.frames.Len() < o.depth {
		return intoNewFrame
	}

	// The outbox is full.
	if s.catchingUp {
		return stayInQueue // whatever the policy: the client was promised its whole replay
	}
	switch {
	case o.policy == PolicyBlock, s.draining:
		return stayInQueue
	case s.queue.blocked == nil && s.send.HasCredit():
		// The client has room, so the writer only waits for a processor or the network. The queue
		// bridges that, unless it would hold up a publisher.
		o.spared = true
		if o.turnsAsked < maxTurnsAsked {
			o.turnsAsked++
			s.stream.writerNeedsTurn.Store(true)
		}
		return stayInQueue
	case o.policy == PolicyDropNew:
		return dropBatch
	default: // PolicyDropOld
		s.dropOldest()
		return intoNewFrame
	}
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
	if !s.outbox.open {
		return false
	}
	open := &s.outbox.openFrame
	items := e.itemBytes()
	switch {
	case items >= joinBelow:
		return false // a large batch is written directly from its own buffer
	case open.events+int(e.msgs()) > s.maxEvents:
		return false
	case open.itemBytes+items > s.maxBytes:
		return false
	case s.offsets && e.start() != open.nextOffset:
		return false // the frame has only one base offset, so its messages must be consecutive
	}
	return open.deadline == noDeadline || s.now() < open.deadline
}

// beginFrame adds a new frame with the batch e to the outbox. The frame stays open if more batches
// may be added to it.
func (s *subscription) beginFrame(e queued) {
	o := &s.outbox
	items := e.itemBytes()
	events := int(e.msgs())
	heads := 1
	if s.singleEvent { // each event is sent in a frame of its own
		heads = events
	}
	headBytes := wire.EventHeaderLen(s.offsets) + countBytes
	o.push(e, heads*headBytes+items)
	o.open = !s.singleEvent && items < joinBelow && events < s.maxEvents
	o.openFrame = openFrame{
		events:     events,
		itemBytes:  items,
		nextOffset: e.nextOffset(),
		deadline:   noDeadline,
	}
}

// setOpenFrameDeadline limits how long later steps may add batches to the open frame. If
// EventBatchMaxDelay is negative, it closes the frame now.
func (s *subscription) setOpenFrameDeadline() {
	if s.maxDelay <= 0 {
		s.outbox.open = false
		return
	}
	s.outbox.openFrame.deadline = s.now() + s.maxDelay
}

// dropNew drops the batch e, which has left the queue but finds the outbox full.
func (s *subscription) dropNew(e queued) {
	s.outbox.dropped += e.msgs()
	s.reportDrop(dropOutbox, e)
	s.letGo(e.batch)
}

// dropOldest drops the oldest frame in the outbox. Frames that are being written have already left
// the outbox and are not affected.
func (s *subscription) dropOldest() {
	f, batches := s.outbox.pop(s.evicted[:0])
	for _, e := range batches {
		s.reportDrop(dropOutbox, e)
		s.letGo(e.batch)
	}
	clear(batches) // the slice is reused, and must not keep the batches in memory
	s.evicted = batches
	s.outbox.dropped += f.msgs
	s.egress -= f.held
}

// beginStall starts timing a stall: batches are queued, but the feeder has no room for them.
func (s *subscription) beginStall() {
	o := &s.outbox
	if o.stalled {
		return
	}
	o.stalled = true
	o.stalledSince = time.Now()
}

// endStall ends a stall, if there is one, and records how long it lasted.
func (s *subscription) endStall() {
	o := &s.outbox
	if !o.stalled {
		return
	}
	o.stalled = false
	o.spared, o.turnsAsked = false, 0
	o.blocked.add(time.Since(o.stalledSince))
	s.wantsShare.Store(false)
}

// An outbox is the queue of frames waiting to be written to one subscriber. The feeder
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
	spared       bool // the stall takes the place of a drop, because the client had room
	turnsAsked   int  // for the writer, in this stall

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

// popNewest is like pop for the newest frame. It appends the newest batch first.
func (o *outbox) popNewest(dst []queued) (frame, []queued) {
	f := o.frames.PopBack()
	for range f.entries {
		dst = append(dst, o.entries.PopBack())
	}
	o.msgs -= f.msgs
	o.open = false
	return f, dst
}

// egressBudget limits the bytes that one connection's subscriptions have dequeued but not yet
// written to QUIC. The limit is split into equal shares, one per live subscription, so a subscriber
// that stops reading fills only its own share. Each subscription counts its own bytes and checks
// them with fits.
type egressBudget struct {
	max   int64        // Config.SubscriberEgressMaxBytes
	live  atomic.Int64 // number of live subscriptions
	share atomic.Int64 // bytes per subscription
}

// add changes the number of live subscriptions by n and recomputes the share. The caller must hold conn.mu.
// A subscription that is over its new, smaller share takes no more bytes until it has written enough.
func (e *egressBudget) add(n int64) {
	e.share.Store(e.max / max(1, e.live.Add(n)))
}

// fits reports whether a subscription may add size bytes to its held bytes. A frame larger than the
// share fits when the subscription holds nothing else.
func (e *egressBudget) fits(held, size int64) bool {
	return held == 0 || held+size <= e.share.Load()
}
