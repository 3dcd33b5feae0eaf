package probe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"felix/internal/transport"
)

// publisherStream sends the frames of one publisher to one logical stream (topic). It has three modes, selected by
// PublishersConfig:
//   - By default, publish writes each frame synchronously.
//   - With Join, a joiner collects frames and writes them from its own goroutine.
//   - With Echo, the peer sends every frame back, and publish returns an Ack that waits for the echo.
type publisherStream struct {
	stream stream
	joiner *joiner // nil without Join
	echo   bool
	err    error // sticky error, set by a failed write or a mismatched echo

	writeInterrupter interrupter // unblocks writes when the caller's context is done
	frame            []byte      // reused to encode each frame; unused with Echo
	payloads         [][]byte    // reused for the payload slices of each frame

	// Used only with Echo.
	reader          *reader
	readInterrupter interrupter
	pendingAcks     []*Ack    // frames whose echo has not arrived, oldest first
	echoes          chunk     // the most recently read echo frames
	unmatched       []byte    // the part of echoes that has not been compared yet
	echoesAt        time.Time // when echoes arrived

	// Counters for Publishers.Stats.
	writtenMsgs atomic.Uint64
	writeNs     atomic.Int64
	writes      transport.WakeupMeter // updated only with Join
	reads       transport.WakeupMeter
}

func newPublisherStream(s stream, echo bool) *publisherStream {
	p := &publisherStream{stream: s, echo: echo}
	p.writeInterrupter.setDeadline = s.SetWriteDeadline
	p.readInterrupter.setDeadline = s.SetReadDeadline
	p.reader = newReader(s, &p.reads)
	return p
}

// publish encodes and writes one frame. The returned Ack is nil without Echo. With Join, use joiner.publish instead.
func (p *publisherStream) publish(ctx context.Context, c frameContent) (*Ack, error) {
	if p.err != nil {
		return nil, p.err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	var frame []byte
	var ack *Ack
	if p.echo {
		buf := getBuffer(c.frameLen()) // the frame must be kept until its echo arrives
		frame = c.appendFrame(buf.b[:0], &p.payloads)
		ack = &Ack{stream: p, buf: buf, frame: frame}
	} else {
		p.frame = c.appendFrame(p.frame[:0], &p.payloads)
		frame = p.frame
	}
	p.writeInterrupter.watch(ctx)
	if err := p.write(frame, len(c.sizes)); err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return nil, err
	}
	if ack != nil {
		p.pendingAcks = append(p.pendingAcks, ack)
	}
	return ack, nil
}

// write writes one or more whole frames. An error is permanent, because the stream may now end in the middle of a frame.
func (p *publisherStream) write(frames []byte, messages int) error {
	start := time.Now()
	_, err := p.stream.Write(frames)
	p.writeNs.Add(int64(time.Since(start)))
	if err != nil {
		p.err = fmt.Errorf("write: %w", err)
		return p.err
	}
	p.writtenMsgs.Add(uint64(messages))
	return nil
}

// flush waits until all published frames are written. Without Join, writes are synchronous, so flush does not block.
func (p *publisherStream) flush(ctx context.Context) error {
	if p.joiner != nil {
		return p.joiner.flush(ctx)
	}
	p.writeInterrupter.unwatch() // the caller may now cancel the context of its last call
	p.readInterrupter.unwatch()
	return p.err
}

// finish shuts the stream down gracefully: it flushes, closes the sending side, and waits for the peer to close its side.
func (p *publisherStream) finish(ctx context.Context) error {
	if err := p.flush(ctx); err != nil {
		return err
	}
	if p.joiner != nil {
		p.joiner.stop()
	}
	if err := p.stream.closeWrite(); err != nil {
		return err
	}
	stop := interruptWhenDone(ctx, p.stream.SetReadDeadline)
	defer stop()
	if _, err := io.Copy(io.Discard, p.stream); err != nil { // skips echoes that nobody waited for
		return fmt.Errorf("end of the stream: %w", err)
	}
	return nil
}

// abort closes the stream immediately, discarding unwritten frames.
func (p *publisherStream) abort() {
	p.stream.cancel()
	if p.joiner != nil {
		p.joiner.stop()
	}
	p.writeInterrupter.unwatch()
	p.readInterrupter.unwatch()
}

// Ack tracks the echo of one frame, which confirms that the frame was delivered. An Ack must be used only by the goroutine
// that published the frame.
type Ack struct {
	stream *publisherStream
	buf    *buffer   // holds frame
	frame  []byte    // the frame as sent, for comparison with the echo
	at     time.Time // arrival time of the echo; zero until then
	err    error
}

// errEcho is returned if an echo differs from the frame that was sent.
var errEcho = errors.New("echo: the frame that came back differs from the one sent")

// At returns the arrival time of the echo, or the zero time if Wait has not seen the echo yet.
func (a *Ack) At() time.Time { return a.at }

// Wait blocks until the echo arrives or ctx is done. It returns an error if the echo differs from the frame. Wait reads
// from the stream directly, so the round trip does not include waking another goroutine.
func (a *Ack) Wait(ctx context.Context) error {
	for a.at.IsZero() && a.err == nil {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := a.stream.matchEcho(ctx); err != nil {
			return err
		}
	}
	return a.err
}

// matchEcho compares the next echo with the oldest pending frame and stores the result in the frame's Ack. Echoes arrive in
// the order in which the frames were sent.
func (p *publisherStream) matchEcho(ctx context.Context) error {
	if p.err != nil {
		return p.err
	}
	if len(p.unmatched) == 0 {
		if err := p.readEchoes(ctx); err != nil {
			return err
		}
	}
	oldest := p.pendingAcks[0]
	p.pendingAcks = p.pendingAcks[1:]
	n := min(len(oldest.frame), len(p.unmatched))
	if bytes.Equal(oldest.frame, p.unmatched[:n]) {
		oldest.at = p.echoesAt
	} else {
		oldest.err = errEcho
		p.err = errEcho // the start of the next echo can no longer be found
	}
	p.unmatched = p.unmatched[n:]
	oldest.buf.release()
	oldest.buf, oldest.frame = nil, nil
	return nil
}

// readEchoes blocks until more echoes arrive.
func (p *publisherStream) readEchoes(ctx context.Context) error {
	if p.echoes.buf != nil {
		p.echoes.buf.release()
		p.echoes.buf = nil
	}
	p.readInterrupter.watch(ctx)
	c, err := p.reader.next()
	switch {
	case err == nil:
		p.echoes, p.unmatched, p.echoesAt = c, c.frames, time.Now()
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, io.EOF):
		return fmt.Errorf("echo: %w", net.ErrClosed)
	}
	return fmt.Errorf("echo: %w", err)
}
