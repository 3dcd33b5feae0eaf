package broker

import (
	"errors"
	"io"
	"os"
	"sync"

	"felix/internal/transport"
	"felix/internal/wire"
)

// frameReader reads frames from a QUIC stream with few Read calls and little copying. Small frames
// are buffered, so one Read can fetch many of them. A large body is read directly into its
// destination, except for the part that arrived with the header.
type frameReader struct {
	src      io.Reader
	maxBytes int                    // maximum size of a frame's body
	wakeups  *transport.WakeupMeter // counts the Reads from all streams of the connection
	// beforeRead is called before every Read. It writes outstanding replies, because the Read may
	// block.
	beforeRead func() error
	afterRead  func() // called after every Read; may be nil
	// progress lets Broker.watch detect a client that stalls in the middle of a frame.
	progress progress

	buf        []byte                 // smallReadBuffer at first, largeReadBuffer after a Read has filled it
	r, w       int                    // buf[r:w] is buffered but not yet consumed
	filled     bool                   // the last Read filled buf
	large      *[largeReadBuffer]byte // pooled backing array of buf; nil while buf is small
	pendingErr error                  // error that a Read returned along with data; reported by the next read

	frameNumber uint64 // number of the current frame, starting at 1
	inBody      bool   // the body of the current frame is being read

	// Statistics of the last Read. They are recorded just before the next Read, because only then
	// is the number of frames known.
	uncounted  bool   // the last Read has not been recorded in wakeups yet
	readBytes  int    // bytes returned by the last Read
	readFrames uint64 // headers consumed since the last Read
}

const (
	smallReadBuffer = 4 << 10
	largeReadBuffer = 32 << 10
)

var largeBuffers = sync.Pool{New: func() any { return new([largeReadBuffer]byte) }}

// header reads the next frame's header. It returns io.EOF only if the stream ends between two
// frames, and an error of package wire for an invalid header.
func (f *frameReader) header() (wire.Header, error) {
	f.frameNumber++
	if err := f.fill(wire.HeaderLen); err != nil {
		if errors.Is(err, io.EOF) && f.w > f.r {
			err = io.ErrUnexpectedEOF
		}
		return wire.Header{}, err
	}
	h, err := wire.ParseHeader(f.buf[f.r:f.w], f.maxBytes)
	if err != nil {
		return wire.Header{}, err
	}
	f.r += wire.HeaderLen
	f.readFrames++
	return h, nil
}

// body reads the next len(dst) bytes of the body into dst.
func (f *frameReader) body(dst []byte) error {
	f.inBody = true
	defer func() { f.inBody = false }()
	for {
		n := copy(dst, f.buf[f.r:f.w])
		f.r += n
		dst = dst[n:]
		if len(dst) == 0 {
			return nil
		}
		var err error
		if 2*len(dst) >= len(f.buf) { // the rest is at least half a buffer: read directly into dst
			n, err = f.read(dst)
			dst = dst[n:]
			if len(dst) == 0 {
				f.keepError(err)
				return nil
			}
		} else { // use the buffer, so that the Read can fetch the following frames too
			err = f.fill(len(dst))
		}
		if err != nil {
			return unexpectedEOF(err)
		}
	}
}

// discard skips n bytes of the body.
func (f *frameReader) discard(n int) error {
	f.inBody = true
	defer func() { f.inBody = false }()
	for {
		skip := min(n, f.w-f.r)
		f.r += skip
		n -= skip
		if n == 0 {
			return nil
		}
		if err := f.fill(1); err != nil {
			return unexpectedEOF(err)
		}
	}
}

// unexpectedEOF converts io.EOF to io.ErrUnexpectedEOF, for a stream that ends inside a frame.
func unexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// fill reads until n bytes are buffered. n must not exceed max(smallReadBuffer, len(f.buf)).
func (f *frameReader) fill(n int) error {
	for f.w-f.r < n {
		f.makeRoom()
		m, err := f.read(f.buf[f.w:])
		f.w += m
		f.filled = f.w == len(f.buf)
		if err != nil {
			if f.w-f.r < n {
				return err
			}
			f.keepError(err)
		}
	}
	return nil
}

// keepError saves an error that arrived along with the requested data, so that the next read returns
// it. A deadline error is not saved, because the deadline may be extended before the next read.
func (f *frameReader) keepError(err error) {
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		f.pendingErr = err
	}
}

// makeRoom moves unconsumed data to the front of the buffer. It switches to a large buffer once a
// Read has filled the small one, so idle streams and control streams stay small.
func (f *frameReader) makeRoom() {
	switch {
	case f.buf == nil:
		f.buf = make([]byte, smallReadBuffer)
	case f.filled && f.large == nil:
		f.large = largeBuffers.Get().(*[largeReadBuffer]byte)
		f.w = copy(f.large[:], f.buf[f.r:f.w])
		f.buf, f.r = f.large[:], 0
	case f.r > 0:
		f.w = copy(f.buf, f.buf[f.r:f.w])
		f.r = 0
	}
}

// read is the only method that calls src.Read, and so the only one that may block.
func (f *frameReader) read(dst []byte) (int, error) {
	if f.pendingErr != nil {
		return 0, f.pendingErr
	}
	if err := f.beforeRead(); err != nil {
		return 0, err
	}
	f.countRead()
	midFrame := f.inBody || f.w > f.r // a client may be idle between frames, but not inside one
	if midFrame {
		f.progress.frame.Store(f.frameNumber)
	}
	n, err := f.src.Read(dst)
	if midFrame {
		f.progress.bytes.Add(uint64(n))
		f.progress.frame.Store(0) // no longer waiting for the client
	}
	if f.afterRead != nil {
		f.afterRead()
	}
	f.readBytes, f.uncounted = n, true
	return n, err
}

// countRead records the last Read, and the number of frames that began in it, exactly once.
func (f *frameReader) countRead() {
	if f.uncounted {
		f.wakeups.Record(f.readFrames, uint64(f.readBytes))
		f.readFrames, f.uncounted = 0, false
	}
}

// close counts the last Read and returns a large buffer to its pool.
func (f *frameReader) close() {
	f.countRead()
	if f.large != nil {
		largeBuffers.Put(f.large)
	}
	f.buf, f.large, f.r, f.w = nil, nil, 0, 0
}
