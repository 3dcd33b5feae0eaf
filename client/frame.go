package client

import (
	"errors"
	"fmt"
	"io"
	"math/bits"
	"slices"
	"sync"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

const (
	// eventBufferBytes is the buffer size for event streams, which deliver messages to subscribers.
	eventBufferBytes = 64 << 10
	// replyBufferBytes is the buffer size for acks and control messages, which are tens of bytes long.
	replyBufferBytes = 4 << 10
	// firstBufferBytes is the size with which both begin. A buffer grows only if its stream fills it.
	firstBufferBytes = 512
)

// jsonFlags are the header flags of a frame whose body is JSON. Binary frames have a flag set.
const jsonFlags wire.Flags = 0

// frameReader splits a QUIC stream into length-prefixed frames. A frame that fits in buf is returned as
// a slice of buf, without a copy. Larger frames are read into a second buffer, which grows as needed.
// If a deadline interrupts a call of next, the following call resumes the same frame.
type frameReader struct {
	src     io.Reader
	maxBody int // maximum size of a frame's body
	maxBuf  int // the size to which buf may grow
	buf     []byte
	full    bool   // the last read reached the end of buf
	unread  []byte // the part of buf that is filled but not yet returned by next
	large   largeFrame
	stats   readStats

	splitsBatches bool // next returns an event batch above maxBody in parts; see frame_split.go
	split         splitBatch
	continues     bool // the frame that next returned last is a part, and not the first
	toSkip        int  // bytes of a message above maxBody that are not yet consumed
}

// largeFrame is the most recent frame that did not fit in a frameReader's buf.
type largeFrame struct {
	header  wire.Header
	body    []byte // reused for the next large frame
	filled  int    // bytes of body read so far
	pending bool   // body is still incomplete
}

// readStats counts what the last read from the stream has yielded. The counts are recorded at the
// start of the next read, because only then is the number of frames known.
type readStats struct {
	meter  *transport.WakeupMeter // nil if no statistics are kept
	frames uint64
	bytes  uint64
}

func newFrameReader(src io.Reader, bufSize, maxFrameBytes int) *frameReader {
	return &frameReader{src: src, maxBody: maxFrameBytes, maxBuf: bufSize, buf: make([]byte, min(bufSize, firstBufferBytes))}
}

// measure starts recording statistics in m. Each later read from the stream counts as one wake-up of
// the reading goroutine, with the bytes and frames that the read yielded.
func (f *frameReader) measure(m *transport.WakeupMeter) {
	f.stats = readStats{meter: m}
}

// next returns the next frame. The body is valid until the following call. At the end of the stream
// the error is io.EOF, or io.ErrUnexpectedEOF if the end is inside a frame.
func (f *frameReader) next() (wire.Header, []byte, error) {
	if f.large.pending { // an earlier call was interrupted
		return f.finishLarge()
	}
	for f.toSkip > 0 {
		if err := f.fill(1); err != nil {
			return wire.Header{}, nil, errorInFrame(err)
		}
		n := min(f.toSkip, len(f.unread))
		f.unread, f.toSkip = f.unread[n:], f.toSkip-n
	}
	if f.split.pending() {
		return f.nextPart()
	}
	f.continues = false
	if err := f.fill(wire.HeaderLen); err != nil {
		return wire.Header{}, nil, err
	}
	h, err := wire.ParseHeader(f.unread, f.maxBody)
	if errors.Is(err, wire.ErrFrameTooLarge) {
		if err = f.beginSplit(err); err == nil {
			return f.nextPart()
		}
	}
	if err != nil {
		return wire.Header{}, nil, err
	}
	size := wire.HeaderLen + h.Length
	if size > f.maxBuf {
		f.startLarge(h)
		return f.finishLarge()
	}
	if err := f.fill(size); err != nil {
		return wire.Header{}, nil, err
	}
	frame := f.unread[:size:size] // cap the slice so that an append cannot overwrite the next frame
	f.unread = f.unread[size:]
	f.stats.frames++
	return h, frame[wire.HeaderLen:], nil
}

// ready reports whether a complete frame is buffered, so that next will not block.
func (f *frameReader) ready() bool {
	if f.large.pending || f.toSkip > 0 || f.split.pending() || len(f.unread) < wire.HeaderLen {
		return false
	}
	h, err := wire.ParseHeader(f.unread, f.maxBody)
	return err == nil && len(f.unread) >= wire.HeaderLen+h.Length
}

// leaveBuffers moves to new memory, so that the body that next returned last stays valid.
func (f *frameReader) leaveBuffers() {
	f.buf = make([]byte, len(f.buf))
	f.unread = f.buf[:copy(f.buf, f.unread)]
	f.split.part = slices.Clone(f.split.part)
	if !f.large.pending {
		f.large.body = nil
	}
}

// startLarge begins a frame that does not fit in buf, by moving the part of its body that is already
// buffered to large.body.
func (f *frameReader) startLarge(h wire.Header) {
	if cap(f.large.body) < h.Length {
		f.large.body = make([]byte, h.Length)
	}
	f.large.body = f.large.body[:h.Length]
	f.large.filled = copy(f.large.body, f.unread[wire.HeaderLen:])
	f.unread = f.unread[wire.HeaderLen+f.large.filled:]
	f.large.header = h
	f.large.pending = true
}

// finishLarge reads the rest of the large frame and returns the frame.
func (f *frameReader) finishLarge() (wire.Header, []byte, error) {
	for f.large.filled < len(f.large.body) {
		n, err := f.read(f.large.body[f.large.filled:])
		f.large.filled += n
		if err != nil && f.large.filled < len(f.large.body) {
			return wire.Header{}, nil, errorInFrame(err)
		}
	}
	f.large.pending = false
	f.stats.frames++
	return f.large.header, f.large.body, nil
}

// fill reads until unread holds at least n bytes. n must not exceed f.maxBuf.
func (f *frameReader) fill(n int) error {
	if len(f.unread) == 0 || cap(f.unread) < n {
		if (f.full || n > len(f.buf)) && len(f.buf) < f.maxBuf {
			f.buf, f.full = make([]byte, min(2*max(n, len(f.buf)), f.maxBuf)), false
		}
		// Make room by moving the unread bytes to the start of buf.
		moved := copy(f.buf, f.unread)
		f.unread = f.buf[:moved]
	}
	for len(f.unread) < n {
		free := f.unread[len(f.unread):cap(f.unread)] // the rest of buf, after the unread bytes
		got, err := f.read(free)
		f.unread = f.unread[:len(f.unread)+got]
		f.full = got == len(free)
		if err != nil && len(f.unread) < n {
			if len(f.unread) == 0 {
				return err // between two frames, where io.EOF is a clean end
			}
			return errorInFrame(err)
		}
	}
	return nil
}

// read reads once from the stream. If an error comes together with all the bytes that a caller needs,
// the caller may ignore it, because the next read returns the error again.
func (f *frameReader) read(p []byte) (int, error) {
	if f.stats.meter != nil && f.stats.bytes > 0 {
		f.stats.meter.Record(f.stats.frames, f.stats.bytes)
	}
	n, err := f.src.Read(p)
	f.stats.frames = 0
	f.stats.bytes = uint64(n)
	return n, err
}

// errorInFrame adjusts the error of a read that failed in the middle of a frame, where EOF is
// unexpected.
func errorInFrame(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// eventDecoder turns the frames that the broker sends to one subscription into Events, the batches of
// messages that the application receives.
type eventDecoder struct {
	id       uint64            // subscription id
	scope    wire.Scope        // the subscribed stream
	payloads [][]byte          // the previous frame's payloads; reused to avoid an allocation per frame
	notice   *wire.EventNotice // the frame that was decoded last, if it was a notice
}

// decode decodes one frame, binary or JSON. The result is valid until the next call. The payloads
// of a binary frame point into body.
func (d *eventDecoder) decode(h wire.Header, body []byte) (Events, error) {
	var ev Events
	var err error
	d.notice = nil
	if h.Flags == jsonFlags {
		ev, err = d.decodeJSON(body)
	} else {
		ev, err = d.decodeBinary(h.Flags, body)
	}
	if err != nil {
		return Events{}, fmt.Errorf("subscription %d of %s: %w", d.id, d.scope, err)
	}
	d.payloads = ev.Payloads
	return ev, nil
}

// decodeBinary decodes a binary batch. It rejects a batch that is addressed to another subscription.
func (d *eventDecoder) decodeBinary(flags wire.Flags, body []byte) (Events, error) {
	batch, err := wire.ParseEventBatch(flags, body, d.payloads[:0])
	if err != nil {
		return Events{}, err
	}
	if batch.HasSubscriptionID && batch.SubscriptionID != d.id {
		return Events{}, fmt.Errorf("%w: event batch of subscription %d", ErrMisaddressed, batch.SubscriptionID)
	}
	return Events{
		Payloads:   batch.Payloads,
		BaseOffset: batch.BaseOffset,
		HasOffset:  batch.HasOffset,
	}, nil
}

// decodeJSON decodes a JSON message that carries one event, several, or a notice.
func (d *eventDecoder) decodeJSON(body []byte) (Events, error) {
	m, err := wire.ParseMessage(body)
	if err != nil {
		return Events{}, err
	}
	var ev Events
	var offset *uint64 // of the first event; nil if the broker sent none
	switch m := m.(type) {
	case wire.Event:
		ev.Payloads = append(d.payloads[:0], m.Payload)
		offset, ev.Misaddressed = m.Offset, m.Scope != d.scope
	case wire.EventMany:
		ev.Payloads = m.Payloads
		offset, ev.Misaddressed = m.BaseOffset, m.Scope != d.scope
	case wire.EventNotice:
		ev.Payloads = d.payloads[:0]
		offset, d.notice = &m.Offset, &m
	default:
		return Events{}, fmt.Errorf("%q message on an event stream", m.Type())
	}
	if offset != nil {
		ev.BaseOffset = *offset
		ev.HasOffset = true
	}
	return ev, nil
}

// buffer is a pooled byte slice that holds one frame, so that sending or queueing a frame normally does
// not allocate. There is one pool per power-of-two size class, so that a small frame does not occupy a
// large buffer.
type buffer struct {
	b        []byte   // the frame
	payloads [][]byte // slices of b, used while PublishFunc's fill writes them
}

// A buffer of size class c has a capacity of at least 1<<c bytes.
const (
	minSizeClass = 9  // 512 B
	maxSizeClass = 25 // 32 MiB: holds a frame of the default maximum size (16 MiB) with its header
)

// maxKeptPayloads is the maximum capacity of a pooled buffer's payloads slice. Each entry takes 24 bytes.
const maxKeptPayloads = 1 << 10

var bufferPools [maxSizeClass - minSizeClass + 1]sync.Pool

func poolOfClass(class int) *sync.Pool { return &bufferPools[class-minSizeClass] }

// getBuffer returns an empty buffer with a capacity of at least n bytes. It rounds n up to a size
// class: a request for 600 bytes is served from the pool of 1024-byte buffers.
func getBuffer(n int) *buffer {
	class := max(ceilLog2(n), minSizeClass)
	if class > maxSizeClass {
		return &buffer{b: make([]byte, 0, n)}
	}
	if b, ok := poolOfClass(class).Get().(*buffer); ok {
		return b
	}
	return &buffer{b: make([]byte, 0, 1<<class)}
}

// putBuffer returns a buffer to its pool. A buffer that fits no pool is left to the garbage
// collector. A nil buffer is ignored.
func putBuffer(b *buffer) {
	if b == nil {
		return
	}
	// append may have grown the buffer to any capacity. Round down, so that the buffer is large
	// enough for every request that its pool serves.
	class := floorLog2(cap(b.b))
	if class < minSizeClass || class > maxSizeClass {
		return
	}
	b.b = b.b[:0]
	if cap(b.payloads) > maxKeptPayloads {
		b.payloads = nil
	}
	poolOfClass(class).Put(b)
}

// ceilLog2 returns log2(n), rounded up. It returns 0 if n is less than 1.
func ceilLog2(n int) int {
	if n < 1 {
		return 0
	}
	return bits.Len(uint(n - 1))
}

// floorLog2 returns log2(n), rounded down. It returns -1 if n is 0.
func floorLog2(n int) int { return bits.Len(uint(n)) - 1 }
