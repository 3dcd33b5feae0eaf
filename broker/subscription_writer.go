package broker

import "time"

// This file decides when a subscription's messages are written to the client, and by whom. The
// feeder (subscription_frames.go) has queued them in the outbox as event frames. Each write has three steps:
// fillGroup takes frames from the outbox, they are written to the QUIC stream, and endWrite counts
// and releases them.
//
// Normally the writer goroutine does this, in writeLoop. To save a goroutine wake-up, the feeder
// writes a single small frame itself if the writer is idle, in writeInline.
//
// Except for writeLoop and timedWrite, the methods here need s.mu to be held.

const (
	// Batches of at least joinBelow bytes are written directly from their buffers. QUIC's Write
	// takes only one slice, and copying a large batch would cost more than another Write. Smaller
	// batches that wait together are joined into frames, and frames into writes of at most maxJoin
	// bytes.
	joinBelow = 16 << 10
	maxJoin   = 64 << 10
)

// A writeGroup holds the frames that are being written together. It is empty when nothing is
// being written.
type writeGroup struct {
	frames  []frame
	entries []queued // the batches of all frames, in order
	msgs    uint64   // messages in all frames
	held    int64    // bytes that the frames add to s.egress, the unwritten bytes of the subscription
}

func (g *writeGroup) empty() bool { return len(g.entries) == 0 }

// memoryBytes returns the bytes that the group counts against SubscriberQueueMaxBytesTotal.
func (g *writeGroup) memoryBytes() int64 {
	return g.held + int64(len(g.entries))*batchOverheadBytes
}

// writeLoop is the writer goroutine. It writes until the subscription ends or is drained.
func (s *subscription) writeLoop() {
	s.mu.Lock()
	for s.awaitGroup() {
		s.unlock()
		wrote, elapsed, err := s.timedWrite()
		s.mu.Lock()
		s.writeTime += elapsed
		s.recentlySent.add(wrote, s.now())
		s.inlineBytes = 0
		s.endWrite(err == nil)
	}
	s.unlock()
	s.finish()
}

// timedWrite writes the group, and measures and traces the write.
func (s *subscription) timedWrite() (wrote int, elapsed time.Duration, err error) {
	began := time.Now()
	wrote, err = s.write()
	elapsed = time.Since(began)
	if err == nil && s.groupTraced() {
		s.traceWrite(began, began.Add(elapsed))
	}
	return wrote, elapsed, err
}

// awaitGroup waits until there is a group to write. It returns false if there is nothing more to
// write.
func (s *subscription) awaitGroup() bool {
	for {
		switch s.nextStep() {
		case stepWrite:
			return true
		case stepEnd:
			return false
		}
		s.idle = true
		s.work.Wait()
		s.idle = false
		batchesFound := len(s.group.entries) + s.outbox.entries.Len()
		s.wakes.Record(uint64(batchesFound), uint64(s.egress))
	}
}

// A writerStep is what the writer must do next.
type writerStep int

const (
	stepWait  writerStep = iota // there is nothing to write yet
	stepWrite                   // write the group
	stepEnd                     // the subscription has ended, or everything is written
)

// nextStep fills the group and decides what the writer does next. The previous write has freed room
// that the feeder or other subscriptions may be waiting for. The next write may block for a long
// time, so nextStep resumes them first, releasing s.mu while it does.
func (s *subscription) nextStep() writerStep {
	ranFeeder := false
	for !s.ended {
		if s.group.empty() {
			s.fillGroup()
		}
		switch {
		case s.outbox.stalled && !ranFeeder: // the feeder has stopped for lack of room
			ranFeeder = true
			s.unlock()
			s.runFeeder()
			s.mu.Lock()
		case !s.group.empty():
			return stepWrite
		case s.draining && s.queue.empty() && s.outbox.frames.Len() == 0:
			return stepEnd
		case s.wakeOthers:
			// Wake the subscriptions that wait for memory, which is a side effect of unlock. Sleeping
			// in s.work.Wait would release the mutex without waking them.
			s.unlock()
			s.mu.Lock()
		default:
			return stepWait
		}
	}
	if !s.group.empty() { // writeInline could not write the group, and then the subscription ended
		s.endWrite(false)
	}
	return stepEnd
}

// fillGroup moves frames for one write from the outbox to the group. A frame of at least joinBelow
// bytes is written alone.
func (s *subscription) fillGroup() {
	g := &s.group
	size := 0
	for s.outbox.frames.Len() > 0 {
		f := *s.outbox.frames.Front()
		if size > 0 && (f.size >= joinBelow || size+f.size > maxJoin) {
			return // f begins the next write
		}
		_, g.entries = s.outbox.pop(g.entries)
		g.frames = append(g.frames, f)
		g.msgs += f.msgs
		g.held += f.held
		size += f.size
		if f.size >= joinBelow {
			return
		}
	}
}

// endWrite empties the group after its write. It counts the messages and returns the memory that
// they held. If the write failed, it ends the subscription.
func (s *subscription) endWrite(ok bool) {
	g := &s.group
	var payload uint64
	for i, e := range g.entries {
		payload += uint64(e.payloadBytes())
		e.release()
		g.entries[i] = queued{} // the slice is reused, and must not keep the batch in memory
	}
	if ok {
		s.written += g.msgs
		s.writtenBytes += payload
		s.writes.Record(uint64(len(g.entries)), payload)
	} else {
		s.discarded += g.msgs
	}
	s.egress -= g.held
	s.returnMemory(g.memoryBytes())
	*g = writeGroup{frames: g.frames[:0], entries: g.entries[:0]}
	if !ok {
		s.end()
	}
}

const (
	// A frame of at most maxInlineFrame bytes fits in one or two packets. Such a frame is written
	// inline if fewer than maxInlineRecent bytes were written to the stream during the last round
	// trip. With more data in flight, TryWriteAll is slower than Write.
	maxInlineFrame  = 1200
	maxInlineRecent = 4 << 10
	// After maxInlineBytes bytes without a Write, the next frame goes through Write, which waits
	// until quic-go has sent the data. TryWriteAll never waits, so a client that acknowledges
	// nothing could otherwise make quic-go buffer as much as the flow-control windows allow.
	maxInlineBytes = 64 << 10
)

// startWriting makes sure that the frames in the outbox get written.
func (s *subscription) startWriting() {
	if !s.idle || s.outbox.frames.Len() == 0 {
		return // a busy writer will find the frames itself
	}
	if s.writeInline() {
		return
	}
	s.idle = false
	s.work.Signal()
}

// writeInline writes a single small frame while the writer is idle. If it returns false, the writer
// must write the frame, which may already be in the group.
func (s *subscription) writeInline() bool {
	if s.outbox.frames.Len() != 1 || s.outbox.frames.Front().size > maxInlineFrame {
		return false
	}
	if s.outbox.stalled || s.draining {
		return false // the writer has more to do after this write: run the feeder again, or end
	}
	if s.inlineBytes >= maxInlineBytes {
		return false
	}
	now := s.now()
	if s.recentlySent.total(now, s.conn.rtt) >= maxInlineRecent {
		return false
	}

	s.fillGroup()
	out := s.encodeInline()
	if !s.tryWrite(out) {
		return false
	}
	s.recentlySent.add(len(out), now)
	s.inlineBytes += len(out)
	s.endWrite(true)
	return true
}

// tryWrite writes out, the encoded group, if QUIC accepts it without waiting. It reads the clock
// only for a traced batch.
func (s *subscription) tryWrite(out []byte) bool {
	traced := s.groupTraced()
	var began time.Time
	if traced {
		began = time.Now()
	}
	if s.send.TryWriteAll(out) != nil {
		return false // no flow-control credit, or the stream has ended: the writer will find out which
	}
	if traced {
		s.traceWrite(began, time.Now())
	}
	return true
}
