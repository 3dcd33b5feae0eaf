// Package frames reads the frames that a client sends on a QUIC stream, and detects a client that stalls
// in the middle of a frame. It does not interpret their bodies.
package frames

import (
	"errors"
	"io"
	"os"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// Reader reads frames from a QUIC stream with few Read calls and little copying. Small frames
// are buffered, so one Read can fetch many of them. A large body is read directly into its
// destination, except for the part that arrived with the header.
//
// For each frame, call Header, and then consume the whole body with Body or Discard. Call Close
// after the last frame. Only one goroutine may call these methods.
type Reader struct {
	Src      io.Reader
	MaxBytes int                    // maximum size of a frame's body
	Wakeups  *transport.WakeupMeter // counts the Reads from all streams of the connection
	// BeforeRead is called before every Read. It writes outstanding replies, because the Read may
	// block.
	BeforeRead func() error
	AfterRead  func() // called after every Read; may be nil
	// progress lets a Watch detect a client that stalls in the middle of a frame.
	progress progress

	buf        readBuffer
	pendingErr error // error that a Read returned along with data; reported by the next read

	frameNumber uint64 // number of the current frame, starting at 1
	inBody      bool   // the body of the current frame is being read

	lastRead readStats
}

// readStats describes one Read. It is recorded just before the next Read, because only then is the
// number of frames known.
type readStats struct {
	unrecorded bool   // the Read has not been added to Wakeups yet
	bytes      int    // bytes that it returned
	frames     uint64 // headers consumed since
}

// Header reads the next frame's header. It returns io.EOF only if the stream ends between two
// frames, and an error of package wire for an invalid header.
func (f *Reader) Header() (wire.Header, error) {
	f.frameNumber++
	if err := f.Fill(wire.HeaderLen); err != nil {
		if errors.Is(err, io.EOF) && f.buf.len() > 0 {
			err = io.ErrUnexpectedEOF
		}
		return wire.Header{}, err
	}
	h, err := wire.ParseHeader(f.buf.bytes(), f.MaxBytes)
	if err != nil {
		return wire.Header{}, err
	}
	f.buf.consume(wire.HeaderLen)
	f.lastRead.frames++
	return h, nil
}

// Body reads the next len(dst) bytes of the body into dst.
func (f *Reader) Body(dst []byte) error {
	f.inBody = true
	defer func() { f.inBody = false }()
	for {
		copied := copy(dst, f.buf.bytes())
		f.buf.consume(copied)
		dst = dst[copied:]
		if len(dst) == 0 {
			return nil
		}
		if 2*len(dst) < f.buf.size() {
			// Little is missing. Use the buffer, so that the Read can fetch the next frames too.
			if err := f.Fill(len(dst)); err != nil {
				return unexpectedEOF(err)
			}
			continue
		}
		// At least half a buffer is missing. Read directly into dst, to save a copy.
		n, err := f.read(dst)
		dst = dst[n:]
		if len(dst) == 0 {
			f.keepError(err)
			return nil
		}
		if err != nil {
			return unexpectedEOF(err)
		}
	}
}

// Peek returns the next frame if it is valid and wholly buffered. It never reads. The body is valid until the next read.
func (f *Reader) Peek() (h wire.Header, body []byte, ok bool) {
	if f.buf.len() < wire.HeaderLen {
		return h, nil, false
	}
	h, err := wire.ParseHeader(f.buf.bytes(), f.MaxBytes)
	if err != nil || h.Length > f.buf.len()-wire.HeaderLen {
		return h, nil, false
	}
	return h, f.buf.bytes()[wire.HeaderLen:][:h.Length], true
}

// SkipPeeked consumes the frame that Peek has returned.
func (f *Reader) SkipPeeked(h wire.Header) {
	f.buf.consume(wire.HeaderLen + h.Length)
	f.frameNumber++
	f.lastRead.frames++
}

// Buffered returns the number of bytes that are read and not consumed.
func (f *Reader) Buffered() int { return f.buf.len() }

// Discard skips n bytes of the body.
func (f *Reader) Discard(n int) error {
	f.inBody = true
	defer func() { f.inBody = false }()
	for {
		skip := min(n, f.buf.len())
		f.buf.consume(skip)
		n -= skip
		if n == 0 {
			return nil
		}
		if err := f.Fill(1); err != nil {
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

// Fill reads until n bytes are buffered. n must not exceed the size of the buffer, which is at least
// smallReadBuffer.
func (f *Reader) Fill(n int) error {
	for f.buf.len() < n {
		got, err := f.read(f.buf.makeRoom())
		f.buf.extend(got)
		if err != nil {
			if f.buf.len() < n {
				return err
			}
			f.keepError(err)
		}
	}
	return nil
}

// keepError saves an error that arrived along with the requested data, so that the next read returns
// it. A deadline error is not saved, because the deadline may be extended before the next read.
func (f *Reader) keepError(err error) {
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		f.pendingErr = err
	}
}

// read is the only method that calls Src.Read, and so the only one that may block.
func (f *Reader) read(dst []byte) (int, error) {
	if f.pendingErr != nil {
		return 0, f.pendingErr
	}
	if err := f.BeforeRead(); err != nil {
		return 0, err
	}
	f.recordLastRead()
	midFrame := f.inBody || f.buf.len() > 0 // a client may be idle between frames, but not inside one
	if midFrame {
		f.progress.frame.Store(f.frameNumber)
	}
	n, err := f.Src.Read(dst)
	if midFrame {
		f.progress.bytes.Add(uint64(n))
		f.progress.frame.Store(noFrame)
	}
	if f.AfterRead != nil {
		f.AfterRead()
	}
	f.lastRead.bytes = n
	f.lastRead.unrecorded = true
	return n, err
}

// recordLastRead adds the last Read to Wakeups, unless that has been done already.
func (f *Reader) recordLastRead() {
	if f.lastRead.unrecorded {
		f.Wakeups.Record(f.lastRead.frames, uint64(f.lastRead.bytes))
		f.lastRead = readStats{}
	}
}

// Close records the last Read and releases the buffer.
func (f *Reader) Close() {
	f.recordLastRead()
	f.buf.release()
}
