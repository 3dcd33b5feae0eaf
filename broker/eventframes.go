package broker

import (
	"encoding/binary"
	"sync"

	"felix/internal/wire"
)

// This file turns a subscription's writeGroup into bytes on its QUIC stream, copying as little as
// possible. An event frame is a head followed by items, where an item is one payload with its length
// prefix:
//
//	frame header | offset, if the client wants it | count | item | item | ...
//
// Each batch already contains such a frame. A new one is built only to join batches, or for a
// client that needs another form.

// write writes the group and returns when QUIC has accepted all of it. It needs no lock, because no
// other goroutine changes the group while the writer is busy.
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
	buf := joinBuffers.Get().(*[]byte)
	defer putJoinBuffer(buf)
	out := (*buf)[:0]
	rest := s.group.entries
	for _, f := range s.group.frames {
		out = s.appendFrame(out, rest[:f.entries])
		rest = rest[f.entries:]
	}
	*buf = out // append may have replaced it by a larger one
	return s.send.Write(out)
}

// writeSingleEvents writes each event of a batch in a frame of its own, for Config.SingleEvent.
// Small events are joined into writes.
func (s *subscription) writeSingleEvents(e queued) (wrote int, err error) {
	buf := joinBuffers.Get().(*[]byte)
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
