package broker

import (
	"context"
	"encoding/binary"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/wire"
)

// This file writes a subscription's messages to the client's QUIC stream. The feeder (feeder.go)
// joins published batches into event frames and queues them in the outbox. The writer goroutine
// takes frames from the outbox and combines small frames into one write. To save a goroutine
// wake-up, the feeder writes a single small frame itself ("inline") if the writer is idle.

const (
	// Batches of at least joinBelow bytes are written directly from their buffers. QUIC's Write
	// takes only one slice, and copying a large batch would cost more than another Write. Smaller
	// batches that wait together are joined into frames, and frames into writes of at most maxJoin
	// bytes.
	joinBelow = 16 << 10
	maxJoin   = 64 << 10
)

// A writeGroup holds the frames that are being written together. It is empty when nothing is being written.
type writeGroup struct {
	frames  []frame
	entries []queued // the batches of all frames, in order
	msgs    uint64   // messages in all frames
	held    int64    // bytes that the frames add to s.egress, the unwritten bytes of the subscription
}

// writeLoop is the writer goroutine. It writes until the subscription ends or is drained.
func (s *subscription) writeLoop() {
	s.mu.Lock()
	for s.awaitGroup() {
		s.unlock()
		began := time.Now()
		wrote, err := s.write()
		elapsed := time.Since(began)
		if err == nil && s.groupTraced() {
			s.traceWrite(began, began.Add(elapsed))
		}
		s.mu.Lock()
		s.writeTime += elapsed
		s.recentlySent.add(wrote, s.now())
		s.inlineBytes = 0
		s.endWrite(err == nil)
	}
	s.unlock()
	s.finish()
}

// awaitGroup waits until there is a group to write. It returns false if there is nothing more to
// write. The caller holds the lock.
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
		s.wakes.Record(uint64(len(s.group.entries)+s.outbox.entries.Len()), uint64(s.egress))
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
		if len(s.group.entries) == 0 {
			s.fillGroup()
		}
		switch {
		case s.outbox.stalled && !ranFeeder: // the feeder has stopped for lack of room
			ranFeeder = true
			s.unlock()
			s.runFeeder()
			s.mu.Lock()
		case len(s.group.entries) > 0:
			return stepWrite
		case s.draining && s.queue.empty() && s.outbox.frames.Len() == 0:
			return stepEnd
		case s.wakeOthers: // unlock wakes the subscriptions that wait for memory
			s.unlock()
			s.mu.Lock()
		default:
			return stepWait
		}
	}
	if len(s.group.entries) > 0 { // writeInline could not write the group, and then the subscription ended
		s.endWrite(false)
	}
	return stepEnd
}

// fillGroup moves frames for one write from the outbox to the group. A frame of at least joinBelow
// bytes is written alone.
func (s *subscription) fillGroup() {
	g, size := &s.group, 0
	for s.outbox.frames.Len() > 0 {
		f := *s.outbox.frames.Front()
		if size > 0 && (f.size >= joinBelow || size+f.size > maxJoin) {
			return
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
// they held. If the write failed, it ends the subscription. The caller holds the lock.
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
	s.returnMemory(g.held + int64(len(g.entries))*batchOverheadBytes)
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

// startWriting makes sure that the frames in the outbox get written. If the writer is idle,
// startWriting either writes a single small frame inline or wakes the writer. A busy writer will
// find the frames itself. The caller holds the lock.
func (s *subscription) startWriting() {
	if !s.idle || s.outbox.frames.Len() == 0 || s.writeInline() {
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
	now := s.now()
	if s.inlineBytes >= maxInlineBytes || !s.recentlySent.below(maxInlineRecent, now, s.conn.rtt) {
		return false
	}
	s.fillGroup()
	entries := s.group.entries
	var out []byte
	if len(entries) == 1 && s.frameFits(entries[0]) {
		out = entries[0].frame
	} else {
		if s.inlineBuffer == nil {
			s.inlineBuffer = make([]byte, 0, maxInlineFrame)
		}
		out = s.appendFrame(s.inlineBuffer, entries)
	}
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
	s.recentlySent.add(len(out), now)
	s.inlineBytes += len(out)
	s.endWrite(true)
	return true
}

// write writes the group and returns when QUIC has accepted all of it. It needs no lock, because no
// other goroutine changes the group while the writer is busy.
func (s *subscription) write() (int, error) {
	g := &s.group
	if len(g.entries) == 1 {
		e := g.entries[0]
		switch {
		case s.singleEvent && e.msgs() > 1:
			return s.writeSingleEvents(e)
		case s.frameFits(e):
			return s.send.Write(e.frame)
		case g.frames[0].size >= joinBelow: // a new head, and the payloads from the batch's buffer
			items, count := e.itemsFrom(e.skip)
			return s.writeBoth(s.appendHead(s.head[:0], len(items), count, e.start()), items)
		}
	}
	buf := joinBuffers.Get().(*[]byte)
	defer putJoinBuffer(buf)
	out := (*buf)[:0]
	rest := g.entries
	for _, f := range g.frames {
		out = s.appendFrame(out, rest[:f.entries])
		rest = rest[f.entries:]
	}
	*buf = out // append may have replaced it by a larger one
	return s.send.Write(out)
}

// frameFits reports whether e.frame, the event frame that the batch already contains, can be
// written as it is. It must have the form that the client wants, and no payloads may be skipped.
func (s *subscription) frameFits(e queued) bool {
	return e.skip == 0 && e.hasOffset == s.offsets && !(s.singleEvent && e.count > 1)
}

// writeSingleEvents writes each event of a batch in a frame of its own, for Config.SingleEvent.
// Small events are joined into writes.
func (s *subscription) writeSingleEvents(e queued) (wrote int, err error) {
	buf := joinBuffers.Get().(*[]byte)
	defer putJoinBuffer(buf)
	out := (*buf)[:0]
	items, count := e.itemsFrom(e.skip)
	for offset := e.start(); count > 0; offset++ {
		item := firstItem(items)
		items, count = items[len(item):], count-1
		out = s.appendHead(out, len(item), 1, offset)
		n := 0
		if len(item) >= joinBelow {
			n, err = s.writeBoth(out, item)
			out = out[:0]
		} else {
			out = append(out, item...)
			full := len(out) >= maxJoin-joinBelow // the next small event may not fit any more
			if full || count == 0 {
				n, err = s.send.Write(out)
				out = out[:0]
			}
		}
		wrote += n
		if err != nil {
			return wrote, err
		}
	}
	return wrote, nil
}

// writeBoth writes head and then items. Two writes avoid copying large payloads.
func (s *subscription) writeBoth(head, items []byte) (int, error) {
	n, err := s.send.Write(head)
	if err != nil {
		return n, err
	}
	m, err := s.send.Write(items)
	return n + m, err
}

const (
	joinBufferSlack     = 4 << 10 // writeSingleEvents can exceed maxJoin by the head of a frame
	maxPooledJoinBuffer = 4 * maxJoin
)

// joinBuffers holds the buffers in which small frames are combined into one write.
var joinBuffers = sync.Pool{New: func() any {
	b := make([]byte, 0, maxJoin+joinBufferSlack)
	return &b
}}

// putJoinBuffer returns a buffer to the pool, unless a very large frame has made it grow. Such
// frames are possible with a large Config.EventBatchMaxBytes.
func putJoinBuffer(buf *[]byte) {
	if cap(*buf) <= maxPooledJoinBuffer {
		joinBuffers.Put(buf)
	}
}

// appendFrame appends one event frame with the payloads of all entries. With Config.SingleEvent
// there is only one entry, and each of its events gets a frame of its own.
func (s *subscription) appendFrame(dst []byte, entries []queued) []byte {
	offset := entries[0].start()
	if s.singleEvent {
		items, count := entries[0].itemsFrom(entries[0].skip)
		for ; count > 0; count-- {
			item := firstItem(items)
			dst = append(s.appendHead(dst, len(item), 1, offset), item...)
			items, offset = items[len(item):], offset+1
		}
		return dst
	}
	headStart := len(dst)
	dst = s.appendHead(dst, 0, 0, offset) // placeholder, overwritten below
	itemsStart, total := len(dst), 0
	for _, e := range entries {
		items, count := e.itemsFrom(e.skip)
		dst = append(dst, items...)
		total += count
	}
	s.appendHead(dst[:headStart], len(dst)-itemsStart, total, offset)
	return dst
}

// appendHead appends the part of an event frame that precedes the payloads. size is the total
// length of the payloads, including their length prefixes, and count is their number.
func (s *subscription) appendHead(dst []byte, size, count int, offset uint64) []byte {
	dst = wire.AppendEventHeader(dst, countBytes+size, s.offsets, offset)
	return binary.BigEndian.AppendUint32(dst, uint32(count))
}

// firstItem returns the first payload of items, including its length prefix.
func firstItem(items []byte) []byte { return items[:lengthBytes+binary.BigEndian.Uint32(items)] }

// sink is the QUIC stream that a subscription writes to: a *quic.SendStream, or a fake in tests.
type sink interface {
	Write([]byte) (int, error)
	TryWriteAll([]byte) error // writes everything at once without waiting, or nothing
	Close() error
	CancelWrite(quic.StreamErrorCode)
	Context() context.Context
}
