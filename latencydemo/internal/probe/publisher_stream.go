package probe

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"felix/internal/transport"
)

// publisherStream sends the frames of one publisher to one logical stream (topic). By default, each
// frame is written synchronously. Two options of PublishersConfig add a helper:
//   - With CoalesceWrites, a writeCoalescer collects the frames and writes them from its own goroutine.
//   - With Echo, the peer sends every frame back, and an echoMatcher waits for these echoes.
//
// A publisherStream is not safe for concurrent use, except that any goroutine may read its counters.
type publisherStream struct {
	stream    stream
	coalescer *writeCoalescer // nil without CoalesceWrites
	echoes    *echoMatcher    // nil without Echo
	err       error           // sticky error, set by a failed write or a mismatched echo

	writeInterrupter interrupter // unblocks writes when the caller's context is done
	frame            []byte      // reused to encode each frame
	payloads         [][]byte    // reused for the payload slices of each frame

	// Counters for Publishers.Stats.
	writtenMsgs atomic.Uint64
	writeNs     atomic.Int64
	writes      transport.WakeupMeter // updated by coalescer
	reads       transport.WakeupMeter // updated by echoes
}

func newPublisherStream(s stream, echo bool) *publisherStream {
	p := &publisherStream{stream: s}
	p.writeInterrupter.setDeadline = s.SetWriteDeadline
	if echo {
		p.echoes = newEchoMatcher(p)
	}
	return p
}

// publish encodes one frame and writes it synchronously. The returned Ack is nil without Echo.
// With CoalesceWrites, call p.coalescer.publish instead.
func (p *publisherStream) publish(ctx context.Context, c frameContent) (*Ack, error) {
	if p.err != nil {
		return nil, p.err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if p.echoes != nil {
		return p.publishWithEcho(ctx, c)
	}
	p.frame = c.appendFrame(p.frame[:0], &p.payloads)
	return nil, p.writeContext(ctx, p.frame, len(c.sizes))
}

// publishWithEcho writes one frame and returns the Ack that waits for its echo. The frame gets a
// buffer of its own, because it must be kept for comparison with the echo.
func (p *publisherStream) publishWithEcho(ctx context.Context, c frameContent) (*Ack, error) {
	buf := getBuffer(c.frameLen())
	frame := c.appendFrame(buf.b[:0], &p.payloads)
	ack := &Ack{matcher: p.echoes, buf: buf, frame: frame}
	if err := p.writeContext(ctx, frame, len(c.sizes)); err != nil {
		return nil, err
	}
	p.echoes.expect(ack)
	return ack, nil
}

// writeContext is like write, but gives up with the context's error when ctx is done.
func (p *publisherStream) writeContext(ctx context.Context, frames []byte, messages int) error {
	p.writeInterrupter.watch(ctx)
	err := p.write(frames, messages)
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	return err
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

// flush waits until all published frames are written. Without CoalesceWrites, writes are synchronous, so flush does not block.
func (p *publisherStream) flush(ctx context.Context) error {
	if p.coalescer != nil {
		return p.coalescer.flush(ctx)
	}
	p.unwatchContexts()
	return p.err
}

// finish shuts the stream down gracefully: it flushes, closes the sending side, and waits for the peer to close its side.
func (p *publisherStream) finish(ctx context.Context) error {
	if err := p.flush(ctx); err != nil {
		return err
	}
	if p.coalescer != nil {
		p.coalescer.stop()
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
	if p.coalescer != nil {
		p.coalescer.stop()
	}
	p.unwatchContexts()
}

// unwatchContexts lets the caller cancel the contexts of earlier calls without interrupting the stream.
func (p *publisherStream) unwatchContexts() {
	p.writeInterrupter.unwatch()
	if p.echoes != nil {
		p.echoes.interrupter.unwatch()
	}
}
