package probe

import (
	"encoding/binary"
	"fmt"
	"io"

	"felix/internal/transport"
	"felix/internal/wire"
)

const (
	// maxFrameBytes is the maximum size of a frame body. It matches the broker's default.
	maxFrameBytes = 16 << 20
	// chunkBytes is the size of one read. Small frames that arrive together are passed on together, which saves
	// wake-ups and writes.
	chunkBytes = 64 << 10
	// payloadCountLen is the size of the payload count at the start of a frame body.
	payloadCountLen = 4
)

// reader splits a byte stream into chunks of whole, length-prefixed frames. A frame larger than chunkBytes forms a chunk of
// its own and is read directly into a buffer that fits it, which avoids an extra copy.
type reader struct {
	src io.Reader
	buf *buffer // the buffer being filled, or nil
	n   int     // number of bytes in buf; buf always starts at a frame boundary
	// limit is the offset in buf at which reads stop: the end of a large frame, or else chunkBytes. The value is kept until
	// the next header is parsed, because the next frame probably has the same size.
	limit int

	// Each read is reported to meter just before the following read, when the number of frames that it completed is known.
	meter      *transport.WakeupMeter
	lastFrames uint64 // frames that the last read completed
	lastBytes  uint64 // bytes of the last read
}

// chunk is one or more whole frames that arrived together. The caller of next must release buf.
type chunk struct {
	buf      *buffer
	frames   []byte // the encoded frames, a slice of buf
	count    int    // number of frames
	messages int    // number of payloads, according to the frames' count fields
}

func newReader(src io.Reader, m *transport.WakeupMeter) *reader {
	return &reader{src: src, limit: chunkBytes, meter: m}
}

// next blocks until at least one frame is complete and returns all complete frames. At the end of the stream it returns
// io.EOF, or io.ErrUnexpectedEOF if the last frame is truncated. If a deadline interrupts next, a later call resumes
// without losing data.
func (r *reader) next() (chunk, error) {
	if r.buf == nil {
		r.buf = getBuffer(r.limit)
	}
	for {
		if r.n >= wire.HeaderLen {
			size, err := frameLen(r.buf.b[:r.n])
			if err != nil {
				return chunk{}, err
			}
			r.limit = max(chunkBytes, size)
			if r.n >= size {
				return r.takeFrames()
			}
			r.growBuffer()
		}
		if err := r.read(); err != nil {
			return chunk{}, err
		}
	}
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

// growBuffer replaces r.buf with a larger buffer if r.buf is shorter than r.limit.
func (r *reader) growBuffer() {
	if r.limit <= len(r.buf.b) {
		return
	}
	larger := getBuffer(r.limit)
	copy(larger.b, r.buf.b[:r.n])
	r.buf.release()
	r.buf = larger
}

// read performs a single Read and appends the data to r.buf.
func (r *reader) read() error {
	r.countLastRead()
	n, err := r.src.Read(r.buf.b[r.n:r.limit])
	r.lastFrames, r.lastBytes = 0, uint64(n)
	r.n += n
	switch {
	case n > 0: // ignore err for now; the next Read returns it again
		return nil
	case err == io.EOF && r.n > 0:
		return io.ErrUnexpectedEOF
	}
	return err
}

func (r *reader) countLastRead() {
	if r.lastBytes > 0 {
		r.meter.Record(r.lastFrames, r.lastBytes)
	}
}

// takeFrames hands r.buf over to a chunk of all complete frames. A trailing partial frame is copied to a new buffer.
func (r *reader) takeFrames() (chunk, error) {
	c := chunk{buf: r.buf}
	end := 0
	for r.n-end >= wire.HeaderLen {
		size, err := frameLen(r.buf.b[end:r.n])
		if err != nil {
			return chunk{}, err
		}
		if r.n-end < size {
			break
		}
		if size >= wire.HeaderLen+payloadCountLen {
			c.messages += int(binary.BigEndian.Uint32(r.buf.b[end+wire.HeaderLen:]))
		}
		c.count++
		end += size
	}
	c.frames = r.buf.b[:end]
	r.lastFrames += uint64(c.count)
	partial := r.buf.b[end:r.n]
	r.buf, r.n = nil, 0
	if len(partial) > 0 {
		r.buf = getBuffer(max(r.limit, len(partial)))
		r.n = copy(r.buf.b, partial)
	}
	return c, nil
}

// stop counts the last read and releases the buffer. The reader must not be used afterwards.
func (r *reader) stop() {
	r.countLastRead()
	if r.buf != nil {
		r.buf.release()
		r.buf = nil
	}
}
