package probe

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"
	"sync"
	"sync/atomic"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

const (
	// maxFrameBytes is the maximum size of a frame body. It matches the broker's default.
	maxFrameBytes = 16 << 20
	// chunkBytes is the size of one read. Small frames that arrive together are passed on together, which saves
	// wake-ups and writes.
	chunkBytes = 64 << 10
	// Under a backlog, a writer with less than smallWriteBytes yields its processor gatherTurns times, so that more frames arrive.
	// Each write wakes its connection and draws an ACK. With 80 connections and no yields, the relay was no faster than the broker.
	smallWriteBytes = 32 << 10
	gatherTurns     = 3
	// payloadCountLen is the size of the payload count at the start of a frame body.
	payloadCountLen = 4
)

// reader splits a byte stream into chunks of whole frames. A frame is laid out as
//
//	header, with the body's length | payload count | payloads
//
// reader reads into a pooled buffer until the buffer holds at least one whole frame, and then hands
// the buffer to the caller. A frame larger than chunkBytes is read directly into a buffer that fits
// it, which avoids an extra copy.
type reader struct {
	src    io.Reader
	buf    *buffer // the buffer being filled, or nil; always starts at a frame boundary
	filled int     // number of bytes in buf
	// readLimit is the offset in buf at which reads stop: the end of a large frame, or else chunkBytes.
	// It is kept until the next header is parsed, because the next frame probably has the same size.
	readLimit int

	// A read is reported to meter just before the following read, because only then is it known how
	// many frames the read completed.
	meter          *transport.WakeupMeter
	lastReadFrames uint64
	lastReadBytes  uint64
}

// chunk is one or more whole frames that arrived together. The caller of next must release buf.
type chunk struct {
	buf      *buffer
	frames   []byte // the encoded frames, a slice of buf
	count    int    // number of frames
	messages int    // number of payloads, according to the frames' count fields
}

func newReader(src io.Reader, m *transport.WakeupMeter) *reader {
	return &reader{src: src, readLimit: chunkBytes, meter: m}
}

// next blocks until at least one frame is complete and returns all complete frames. At the end of the stream it returns
// io.EOF, or io.ErrUnexpectedEOF if the last frame is truncated. If a deadline interrupts next, a later call resumes
// without losing data.
func (r *reader) next() (chunk, error) {
	if r.buf == nil {
		r.buf = getBuffer(r.readLimit)
	}
	for {
		if r.filled >= wire.HeaderLen {
			size, err := frameLen(r.buf.b[:r.filled])
			if err != nil {
				return chunk{}, err
			}
			r.readLimit = max(chunkBytes, size)
			if r.filled >= size {
				return r.takeFrames()
			}
			r.growBuffer()
		}
		if err := r.read(); err != nil {
			return chunk{}, err
		}
	}
}

// growBuffer replaces r.buf with a larger buffer if r.buf is shorter than r.readLimit.
func (r *reader) growBuffer() {
	if r.readLimit <= len(r.buf.b) {
		return
	}
	larger := getBuffer(r.readLimit)
	copy(larger.b, r.buf.b[:r.filled])
	r.buf.release()
	r.buf = larger
}

// read performs a single Read and appends the data to r.buf.
func (r *reader) read() error {
	r.reportLastRead()
	n, err := r.src.Read(r.buf.b[r.filled:r.readLimit])
	r.lastReadFrames = 0
	r.lastReadBytes = uint64(n)
	r.filled += n
	switch {
	case n > 0: // ignore err for now; the next Read returns it again
		return nil
	case err == io.EOF && r.filled > 0:
		return io.ErrUnexpectedEOF
	}
	return err
}

func (r *reader) reportLastRead() {
	if r.lastReadBytes > 0 {
		r.meter.Record(r.lastReadFrames, r.lastReadBytes)
	}
}

// takeFrames hands r.buf over to a chunk of all whole frames. A partial frame after them is copied to
// a new buffer.
func (r *reader) takeFrames() (chunk, error) {
	c, err := wholeFrames(r.buf, r.filled)
	if err != nil {
		return chunk{}, err
	}
	r.lastReadFrames += uint64(c.count)

	partial := r.buf.b[len(c.frames):r.filled]
	r.buf = nil
	r.filled = 0
	if len(partial) > 0 {
		r.buf = getBuffer(max(r.readLimit, len(partial)))
		r.filled = copy(r.buf.b, partial)
	}
	return c, nil
}

// stop reports the last read and releases the buffer. The reader must not be used afterwards.
func (r *reader) stop() {
	r.reportLastRead()
	if r.buf != nil {
		r.buf.release()
		r.buf = nil
	}
}

// wholeFrames returns the chunk of all frames that end within the first filled bytes of buf.
func wholeFrames(buf *buffer, filled int) (chunk, error) {
	c := chunk{buf: buf}
	rest := buf.b[:filled]
	for len(rest) >= wire.HeaderLen {
		size, err := frameLen(rest)
		if err != nil {
			return chunk{}, err
		}
		if len(rest) < size {
			break
		}
		if body := rest[wire.HeaderLen:size]; len(body) >= payloadCountLen {
			c.messages += int(binary.BigEndian.Uint32(body))
		}
		c.count++
		rest = rest[size:]
	}
	c.frames = buf.b[:filled-len(rest)]
	return c, nil
}

// frameLen returns the length of the frame at the start of b. b must contain the frame's header.
func frameLen(b []byte) (int, error) {
	h, err := wire.ParseHeader(b, maxFrameBytes)
	if err != nil {
		return 0, err
	}
	if h.Flags != wire.FlagEventShared {
		return 0, fmt.Errorf("%w: %s: a probe does not send such frames", wire.ErrUnsupportedFlags, h.Flags)
	}
	return wire.HeaderLen + h.Length, nil
}

// frameContent describes a frame that has not been encoded yet.
type frameContent struct {
	sizes []int                   // the length of each payload
	fill  func(payloads [][]byte) // writes the payloads in place
}

// frameLen returns the length of the encoded frame, including its header.
func (c frameContent) frameLen() int { return wire.HeaderLen + wire.TailLenOfSizes(c.sizes) }

// appendFrame appends the encoded frame to dst. It reuses *scratch for the list of payloads that it passes to c.fill.
func (c frameContent) appendFrame(dst []byte, scratch *[][]byte) []byte {
	bodyLen := wire.TailLenOfSizes(c.sizes)
	const hasOffset = false // a probe's frames carry no message numbers
	dst = wire.AppendEventHeader(dst, bodyLen, hasOffset, 0)
	dst = wire.ReserveTail(dst, c.sizes)
	body := dst[len(dst)-bodyLen:]

	*scratch = (*scratch)[:0]
	for payload := range wire.TailPayloads(body) {
		*scratch = append(*scratch, payload)
	}
	c.fill(*scratch)
	return dst
}

// buffer is a pooled, reference-counted byte slice that holds frames. Reference counting lets the relay read a frame once
// and write it to every subscriber without copying.
//
// Every reference, whether from getBuffer or from hold, must be released exactly once. The bytes must
// not be used after that.
type buffer struct {
	b    []byte // never resliced: its length selects the pool
	refs atomic.Int32
}

const (
	minBufferBits = 16 // 64 KiB: the size of one read
	maxBufferBits = 25 // 32 MiB: holds the largest frame (16 MiB) with its header
)

// pools holds one pool per power-of-two size, so that a small read does not occupy a large buffer.
var pools [maxBufferBits - minBufferBits + 1]sync.Pool

// getBuffer returns a buffer of at least n bytes, with a reference count of 1. n must not exceed 32 MiB.
func getBuffer(n int) *buffer {
	sizeBits := bufferBitsFor(n)
	b, ok := poolFor(sizeBits).Get().(*buffer)
	if !ok { // the pool is empty
		b = &buffer{b: make([]byte, 1<<sizeBits)}
	}
	b.refs.Store(1)
	return b
}

// hold adds n references. The caller must already hold a reference.
func (b *buffer) hold(n int) { b.refs.Add(int32(n)) }

// release drops one reference. Dropping the last reference returns the buffer to its pool.
func (b *buffer) release() {
	if b.refs.Add(-1) == 0 {
		sizeBits := bufferBitsFor(len(b.b))
		poolFor(sizeBits).Put(b)
	}
}

// bufferBitsFor returns k such that 1<<k is the smallest buffer size that holds n bytes. For example,
// 100 KiB needs a buffer of 128 KiB, so k is 17.
func bufferBitsFor(n int) int {
	if n <= 1<<minBufferBits {
		return minBufferBits
	}
	log2RoundedUp := bits.Len(uint(n - 1))
	return min(log2RoundedUp, maxBufferBits)
}

// poolFor returns the pool for buffers of 1<<sizeBits bytes.
func poolFor(sizeBits int) *sync.Pool { return &pools[sizeBits-minBufferBits] }
