package broker

import (
	"encoding/binary"
	"sync"
	"time"

	"felix/internal/felix/wire"
)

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

	// Set by letGoOfGroup, in the place of entries.
	batches, payloadBytes uint64
	nextOffset            uint64
}

func (g *writeGroup) empty() bool { return len(g.frames) == 0 }

// writeLoop writes until the subscription ends or is drained.
func (s *subscription) writeLoop() (drained bool) {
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
	if s.notices.wanted && !s.ended {
		s.writeNotice(true)
	}
	defer s.unlock()
	return !s.ended
}

// timedWrite writes the group, and measures and traces the write.
func (s *subscription) timedWrite() (wrote int, elapsed time.Duration, err error) {
	traced := s.groupTraced() // before the write, during which the group may lose its entries
	began := time.Now()
	wrote, err = s.write()
	elapsed = time.Since(began)
	if err == nil && traced {
		s.traceWrite(began, began.Add(elapsed))
	}
	if err == nil && s.writeWatch != nil {
		s.writeWatch.wrote(&s.group, Write{At: began, Took: elapsed, Bytes: wrote})
	}
	return wrote, elapsed, err
}

// awaitGroup waits until there is a group to write, and writes the notices that are due. It returns
// false if there is nothing more to write.
func (s *subscription) awaitGroup() bool {
	for {
		switch s.nextStep() {
		case stepWrite:
			if s.notices.untold {
				s.writeNotice(false) // if this fails, so does the write of the group
			}
			return true
		case stepNotice:
			s.writeNotice(false)
			continue
		case stepEnd:
			return false
		}
		s.idle = true
		s.writeWatch.fallAsleep()
		s.work.Wait()
		s.writeWatch.wakeUp()
		s.idle = false
		batchesFound := len(s.group.entries) + s.outbox.entries.Len()
		s.wakes.Record(uint64(batchesFound), uint64(s.egress))
	}
}

// A writerStep is what the writer must do next.
type writerStep int

const (
	stepWait   writerStep = iota // there is nothing to write yet
	stepWrite                    // write the group
	stepNotice                   // tell the client of drops that no event follows
	stepEnd                      // the subscription has ended, or everything is written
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
		case s.notices.due() && s.queue.empty():
			return stepNotice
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

// letGoOfGroup ends the holds of the group's batches, which the write needs no longer.
func (s *subscription) letGoOfGroup() {
	g := &s.group
	if s.groupCopied.Load() {
		s.groupCopied.Store(false)
	}
	var freed int64
	for _, e := range g.entries {
		g.batches++
		g.payloadBytes += uint64(e.payloadBytes())
		g.nextOffset = e.nextOffset()
		freed += s.endHold(e.batch)
	}
	clear(g.entries) // the slice is reused, and must not keep the batches in memory
	g.entries = g.entries[:0]
	s.returnMemory(freed)
}

// endWrite empties the group after its write. It counts the messages and returns the memory that
// they held. If the write failed, it ends the subscription.
func (s *subscription) endWrite(ok bool) {
	g := &s.group
	s.letGoOfGroup()
	s.notices.known = g.nextOffset
	s.held.behind = s.held.behind && s.held.batches > 0
	if ok {
		s.written += g.msgs
		s.writtenBytes += g.payloadBytes
		s.writes.Record(g.batches, g.payloadBytes)
	} else {
		s.discarded += g.msgs
	}
	s.egress -= g.held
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
	if s.outbox.stalled || s.draining || s.notices.due() {
		return false // the writer has more to do than this write: run the feeder again, send a notice, or end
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
// only for a traced batch or subscription.
func (s *subscription) tryWrite(out []byte) bool {
	traced := s.groupTraced()
	var began time.Time
	if traced || s.writeWatch != nil {
		began = time.Now()
	}
	if s.send.TryWriteAll(out) != nil {
		return false // no flow-control credit, or the stream has ended: the writer will find out which
	}
	if traced {
		s.traceWrite(began, time.Now())
	}
	if s.writeWatch != nil {
		s.writeWatch.wrote(&s.group, Write{At: began, Took: time.Since(began), Bytes: len(out), Inline: true})
	}
	return true
}

// subscription.write turns a writeGroup into bytes on its QUIC stream, copying as little as
// possible. An event frame is a head followed by items, where an item is one payload with its length
// prefix:
//
//	frame header | offset, if the client wants it | count | item | item | ...
//
// Each batch already contains such a frame. A new one is built only to join batches, or for a
// client that needs another form.

// write writes the group and returns when QUIC has accepted all of it. It needs no lock, because no
// other goroutine changes the group until groupCopied is set.
func (s *subscription) write() (int, error) {
	g := &s.group
	if len(g.entries) != 1 {
		return s.writeJoined()
	}
	e := g.entries[0]
	switch {
	case s.singleEvent && e.msgs() > 1:
		return s.writeSingleEvents(e)
	case s.canReuseFrame(e):
		return s.send.Write(e.frame)
	case g.frames[0].size >= joinBelow: // too large to copy
		items, count := e.itemsFrom(e.skip)
		head := s.appendHead(s.head[:0], len(items), count, e.start())
		return s.writeBoth(head, items)
	default:
		return s.writeJoined()
	}
}

// encodeInline returns the bytes of a group that has only one small frame. They are valid until the
// write ends. The caller must hold s.mu.
func (s *subscription) encodeInline() []byte {
	entries := s.group.entries
	if len(entries) == 1 && s.canReuseFrame(entries[0]) {
		return entries[0].frame
	}
	if s.inlineBuffer == nil {
		s.inlineBuffer = make([]byte, 0, maxInlineFrame)
	}
	return s.appendFrame(s.inlineBuffer, entries)
}

// canReuseFrame reports whether e.frame, the event frame that the batch already contains, can be
// written as it is. It must have the form that the client wants, and no payloads may be skipped.
func (s *subscription) canReuseFrame(e queued) bool {
	mustSplit := s.singleEvent && e.count > 1
	return e.skip == 0 && e.hasOffset == s.offsets && !mustSplit
}

// writeJoined copies all frames of the group into one buffer and writes that.
func (s *subscription) writeJoined() (int, error) {
	size := 0
	for _, f := range s.group.frames {
		size += f.size
	}
	buf := getJoinBuffer(size)
	defer putJoinBuffer(buf)
	out := (*buf)[:0]
	rest := s.group.entries
	for _, f := range s.group.frames {
		out = s.appendFrame(out, rest[:f.entries])
		rest = rest[f.entries:]
	}
	*buf = out                                   // append may have replaced it by a larger one
	if len(out) <= maxJoin && !s.groupTraced() { // a larger buffer is more than every subscription is allowed
		s.groupCopied.Store(true)
	}
	return s.send.Write(out)
}

// writeSingleEvents writes each event of a batch in a frame of its own, for Config.SingleEvent.
// Small events are joined into writes.
func (s *subscription) writeSingleEvents(e queued) (wrote int, err error) {
	buf := getJoinBuffer(maxJoin)
	defer putJoinBuffer(buf)
	out := (*buf)[:0]
	items, count := e.itemsFrom(e.skip)
	firstOffset := e.start()
	for i := range count {
		item := firstItem(items)
		items = items[len(item):]
		out = s.appendHead(out, len(item), 1, firstOffset+uint64(i))

		var n int
		if len(item) >= joinBelow {
			n, err = s.writeBoth(out, item)
		} else {
			out = append(out, item...)
			moreFollow := i < count-1
			roomForSmallEvent := len(out) < maxJoin-joinBelow
			if moreFollow && roomForSmallEvent {
				continue
			}
			n, err = s.send.Write(out)
		}
		wrote += n
		if err != nil {
			return wrote, err
		}
		out = out[:0]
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

// appendFrame appends one event frame with the payloads of all entries. With Config.SingleEvent
// there is only one entry, and each of its events gets a frame of its own.
func (s *subscription) appendFrame(dst []byte, entries []queued) []byte {
	if s.singleEvent {
		return s.appendSingleEvents(dst, entries[0])
	}
	// Size and count are known only at the end, so the head begins as a placeholder.
	offset := entries[0].start()
	headStart := len(dst)
	dst = s.appendHead(dst, 0, 0, offset)
	itemsStart := len(dst)
	totalCount := 0
	for _, e := range entries {
		items, count := e.itemsFrom(e.skip)
		dst = append(dst, items...)
		totalCount += count
	}
	// Appending to the shortened slice overwrites the placeholder in place.
	s.appendHead(dst[:headStart], len(dst)-itemsStart, totalCount, offset)
	return dst
}

// appendSingleEvents appends one event frame for each payload of e.
func (s *subscription) appendSingleEvents(dst []byte, e queued) []byte {
	items, count := e.itemsFrom(e.skip)
	firstOffset := e.start()
	for i := range count {
		item := firstItem(items)
		items = items[len(item):]
		dst = s.appendHead(dst, len(item), 1, firstOffset+uint64(i))
		dst = append(dst, item...)
	}
	return dst
}

// appendHead appends the part of an event frame that precedes the payloads. size is the total
// length of the payloads, including their length prefixes, and count is their number.
func (s *subscription) appendHead(dst []byte, size, count int, offset uint64) []byte {
	dst = wire.AppendEventHeader(dst, countBytes+size, s.offsets, offset)
	return binary.BigEndian.AppendUint32(dst, uint32(count))
}

// firstItem returns the first payload of items, including its length prefix.
func firstItem(items []byte) []byte {
	payloadLen := binary.BigEndian.Uint32(items)
	return items[:lengthBytes+payloadLen]
}

const (
	joinBufferSlack     = 4 << 10 // writeSingleEvents can exceed maxJoin by the head of a frame
	maxPooledJoinBuffer = 4 * maxJoin
)

// joinBuffers hold the buffers in which small frames are combined into one write. A buffer is in use until QUIC has taken the
// whole write, so with many busy subscribers each has one. Pool i has those for writes of up to i+1 times joinBelow bytes.
var joinBuffers [maxJoin / joinBelow]sync.Pool

func joinClass(size int) int { return min(max(0, size-1)/joinBelow, len(joinBuffers)-1) }

// getJoinBuffer returns a buffer for a write of size bytes, or of maxJoin if that is less.
func getJoinBuffer(size int) *[]byte {
	class := joinClass(size)
	if buf, ok := joinBuffers[class].Get().(*[]byte); ok {
		return buf
	}
	room := (class + 1) * joinBelow
	if room == maxJoin {
		room += joinBufferSlack
	}
	return new(make([]byte, 0, room))
}

// putJoinBuffer returns a buffer to the pool, unless a very large frame has made it grow. Such
// frames are possible with a large Config.EventBatchMaxBytes.
func putJoinBuffer(buf *[]byte) {
	if cap(*buf) <= maxPooledJoinBuffer {
		joinBuffers[joinClass(cap(*buf))].Put(buf)
	}
}

// recentSlots is the number of time slots in recentBytes. A slot lasts a third of a round trip, so
// three full slots and the current one always cover a whole round trip.
const recentSlots = 4

// recentBytes is a sliding-window count of the bytes written to a QUIC stream during the last
// smoothed round-trip time (RTT). The writer uses it to estimate how much data is still in flight.
// The window can be up to a third longer than the RTT.
//
// Times are durations since any fixed moment. The zero value is an empty window.
type recentBytes struct {
	slotWidth time.Duration    // 0 until total has first sampled the RTT
	slotStart time.Duration    // when the current slot began
	current   int              // index of the current slot
	slots     [recentSlots]int // bytes written per slot, as a circular buffer
	sum       int              // total of slots
}

// add counts n bytes that were written at the time now.
func (r *recentBytes) add(n int, now time.Duration) {
	if r.slotWidth > 0 {
		r.slideTo(now)
	}
	r.slots[r.current] += n
	r.sum += n
}

// total returns the bytes written in the round trip before now. It calls rtt only on first use and
// when it begins a new slot.
func (r *recentBytes) total(now time.Duration, rtt func() time.Duration) int {
	if r.slotWidth == 0 {
		r.setRTT(rtt())
	}
	if r.slideTo(now) {
		r.setRTT(rtt())
	}
	return r.sum
}

// slideTo moves the window forward to now, and discards one old slot for each slot that has
// elapsed. It reports whether a new slot has begun.
func (r *recentBytes) slideTo(now time.Duration) bool {
	elapsedSlots := int64((now - r.slotStart) / r.slotWidth)
	if elapsedSlots <= 0 {
		return false
	}
	for range min(elapsedSlots, recentSlots) {
		r.current = (r.current + 1) % recentSlots
		r.sum -= r.slots[r.current]
		r.slots[r.current] = 0
	}
	r.slotStart = now
	return true
}

// setRTT sizes the slots so that all but the current one add up to rtt. The width is never 0,
// because slideTo divides by it.
func (r *recentBytes) setRTT(rtt time.Duration) {
	const fullSlots = recentSlots - 1
	r.slotWidth = max(rtt/fullSlots, time.Microsecond)
}
