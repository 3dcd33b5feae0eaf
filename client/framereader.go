package client

import (
	"errors"
	"io"

	"felix/internal/transport"
	"felix/internal/wire"
)

const (
	// eventBuffer is the buffer size for event streams, which deliver messages to subscribers.
	eventBuffer = 64 << 10
	// replyBuffer is the buffer size for acks and control messages, which are tens of bytes long.
	replyBuffer = 4 << 10
)

// frameReader splits a QUIC stream into length-prefixed frames. A frame that fits in buf is returned as
// a slice of buf, without a copy. Larger frames are read into a second buffer, which grows as needed.
// If a deadline interrupts a call of next, the following call resumes the same frame.
type frameReader struct {
	src     io.Reader
	maxBody int // maximum size of a frame's body
	buf     []byte
	unread  []byte // the part of buf that is filled but not yet returned by next

	// The most recent frame that did not fit in buf.
	largeBody    []byte
	largeHeader  wire.Header
	largeFilled  int  // bytes of largeBody read so far
	largePending bool // largeBody is still incomplete

	wakeups         *transport.WakeupMeter // nil if no statistics are kept
	framesSinceRead uint64                 // frames returned since the last read from src
	lastReadBytes   uint64                 // bytes returned by the last read from src
}

func newFrameReader(src io.Reader, bufSize, maxFrameBytes int) *frameReader {
	return &frameReader{src: src, maxBody: maxFrameBytes, buf: make([]byte, bufSize)}
}

// measure starts recording statistics in m. Each later read from the stream counts as one wake-up of
// the reading goroutine, with the bytes and frames that the read yielded.
func (f *frameReader) measure(m *transport.WakeupMeter) {
	f.wakeups, f.framesSinceRead, f.lastReadBytes = m, 0, 0
}

// next returns the next frame. The body is valid until the following call. At the end of the stream
// the error is io.EOF, or io.ErrUnexpectedEOF if the end is inside a frame.
func (f *frameReader) next() (wire.Header, []byte, error) {
	if f.largePending { // an earlier call was interrupted
		return f.finishLarge()
	}
	if err := f.fill(wire.HeaderLen); err != nil {
		return wire.Header{}, nil, err
	}
	h, err := wire.ParseHeader(f.unread, f.maxBody)
	if err != nil {
		return wire.Header{}, nil, err
	}
	size := wire.HeaderLen + h.Length
	if size > len(f.buf) {
		f.startLarge(h)
		return f.finishLarge()
	}
	if err := f.fill(size); err != nil {
		return wire.Header{}, nil, err
	}
	frame := f.unread[:size:size] // cap the slice so that an append cannot overwrite the next frame
	f.unread = f.unread[size:]
	f.framesSinceRead++
	return h, frame[wire.HeaderLen:], nil
}

// ready reports whether a complete frame is buffered, so that next will not block.
func (f *frameReader) ready() bool {
	if f.largePending || len(f.unread) < wire.HeaderLen {
		return false
	}
	h, err := wire.ParseHeader(f.unread, f.maxBody)
	return err == nil && len(f.unread) >= wire.HeaderLen+h.Length
}

// startLarge begins a frame that does not fit in buf, by moving the part of its body that is already
// buffered to largeBody.
func (f *frameReader) startLarge(h wire.Header) {
	if cap(f.largeBody) < h.Length {
		f.largeBody = make([]byte, h.Length)
	}
	f.largeBody = f.largeBody[:h.Length]
	f.largeFilled = copy(f.largeBody, f.unread[wire.HeaderLen:])
	f.unread = f.unread[wire.HeaderLen+f.largeFilled:]
	f.largeHeader, f.largePending = h, true
}

// finishLarge reads the rest of the large frame and returns the frame.
func (f *frameReader) finishLarge() (wire.Header, []byte, error) {
	for f.largeFilled < len(f.largeBody) {
		n, err := f.read(f.largeBody[f.largeFilled:])
		f.largeFilled += n
		if err != nil && f.largeFilled < len(f.largeBody) {
			return wire.Header{}, nil, errorInFrame(err)
		}
	}
	f.largePending = false
	f.framesSinceRead++
	return f.largeHeader, f.largeBody, nil
}

// fill reads until unread holds at least n bytes. n must not exceed len(f.buf).
func (f *frameReader) fill(n int) error {
	if len(f.unread) == 0 || cap(f.unread) < n {
		// Make room by moving the unread bytes to the start of buf.
		f.unread = f.buf[:copy(f.buf, f.unread)]
	}
	for len(f.unread) < n {
		m, err := f.read(f.unread[len(f.unread):cap(f.unread)])
		f.unread = f.unread[:len(f.unread)+m]
		if err != nil && len(f.unread) < n {
			if len(f.unread) > 0 {
				err = errorInFrame(err)
			}
			return err
		}
	}
	return nil
}

// read reads once from the stream. If an error comes together with all the bytes that a caller needs,
// the caller may ignore it, because the next read returns the error again.
func (f *frameReader) read(p []byte) (int, error) {
	// Count the previous read only now, when the number of its frames is known.
	if f.wakeups != nil && f.lastReadBytes > 0 {
		f.wakeups.Record(f.framesSinceRead, f.lastReadBytes)
	}
	n, err := f.src.Read(p)
	f.framesSinceRead, f.lastReadBytes = 0, uint64(n)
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
