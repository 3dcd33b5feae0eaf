package probe

import (
	"context"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/felix/transport"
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
	p.echoes.pending = append(p.echoes.pending, ack)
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

// maxBufferedBytes is how much a writeCoalescer buffers while a write is in progress. The write has a
// buffer of its own, so a publisher can be up to twice this amount ahead of the stream.
const maxBufferedBytes = 128 << 10

// writeCoalescer joins small frames into fewer, larger writes. It has two buffers: publish appends
// frames to one and returns, while writeLoop writes the other to the stream in the background.
//
// The first failed write ends writeLoop. From then on, publish and flush return its error.
type writeCoalescer struct {
	stream   *publisherStream
	loopDone chan struct{} // closed when writeLoop returns

	mu      sync.Mutex // guards all fields below
	changed sync.Cond  // wakes publish, flush and writeLoop to check their conditions again

	buf      []byte // encoded frames waiting to be written
	frames   int    // number of frames in buf
	messages int    // number of messages in buf

	spare    []byte   // the other buffer, which replaces buf when a write begins
	payloads [][]byte // reused for the payloads of each new frame

	writing bool  // a write is in progress
	stopped bool  // stop has been called
	err     error // the write error that ended writeLoop
}

// newWriteCoalescer starts a coalescer for s. The caller must call stop to end its goroutine.
func newWriteCoalescer(s *publisherStream) *writeCoalescer {
	w := &writeCoalescer{stream: s, loopDone: make(chan struct{})}
	w.changed.L = &w.mu
	go w.writeLoop()
	return w
}

// publish adds a frame to the buffer. It blocks while there is no room. A frame larger than maxBufferedBytes waits until
// the buffer is empty.
func (w *writeCoalescer) publish(ctx context.Context, c frameContent) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopped {
		return net.ErrClosed
	}
	hasRoom := func() bool { return len(w.buf) == 0 || len(w.buf)+c.frameLen() <= maxBufferedBytes }
	if err := w.wait(ctx, hasRoom); err != nil {
		return err
	}
	w.buf = c.appendFrame(w.buf, &w.payloads)
	w.frames++
	w.messages += len(c.sizes)
	if !w.writing { // otherwise writeLoop checks buf again after its write
		w.changed.Broadcast()
	}
	return nil
}

// flush blocks until all buffered frames are written, a write fails or ctx is done.
func (w *writeCoalescer) flush(ctx context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.wait(ctx, func() bool { return len(w.buf) == 0 && !w.writing })
}

// wait blocks until ready returns true, a write fails or ctx is done. The caller must hold w.mu.
func (w *writeCoalescer) wait(ctx context.Context, ready func() bool) error {
	if w.err == nil && ctx.Err() == nil && ready() {
		return nil
	}
	// A sync.Cond cannot wait for a context, so a callback wakes it. Registering the callback is left
	// to this slow path: even at full speed, only one publish in a hundred has to wait.
	stop := context.AfterFunc(ctx, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.changed.Broadcast()
	})
	defer stop()
	for w.err == nil && ctx.Err() == nil {
		if ready() {
			return nil
		}
		w.changed.Wait()
	}
	if w.err != nil {
		return w.err
	}
	return ctx.Err()
}

// writeLoop writes buffered frames until a write fails, or until the coalescer is stopped and the buffer is empty.
func (w *writeCoalescer) writeLoop() {
	defer close(w.loopDone)
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.err == nil {
		for len(w.buf) == 0 && !w.stopped {
			w.changed.Wait()
		}
		if len(w.buf) == 0 {
			return
		}
		var frames, bytes uint64 // totals for this wake-up
		for len(w.buf) > 0 && w.err == nil {
			w.gather()
			frames += uint64(w.frames)
			bytes += uint64(len(w.buf))
			w.writeBuffered()
		}
		w.stream.writes.Record(frames, bytes)
	}
}

// gather lets the publisher add to a small write. The caller must hold w.mu, which is released meanwhile.
func (w *writeCoalescer) gather() {
	for turn := 0; turn < gatherTurns && len(w.buf) < smallWriteBytes; turn++ {
		w.mu.Unlock()
		runtime.Gosched()
		w.mu.Lock()
	}
}

// writeBuffered swaps the buffers and writes the filled one. The caller must hold w.mu, which is released during the
// write.
func (w *writeCoalescer) writeBuffered() {
	filled, messages := w.buf, w.messages
	w.buf = w.spare[:0]
	w.frames = 0
	w.messages = 0
	w.writing = true
	w.changed.Broadcast() // there is room in buf again

	w.mu.Unlock()
	err := w.stream.write(filled, messages)
	w.mu.Lock()

	w.spare = filled
	w.writing = false
	w.err = err
	w.changed.Broadcast()
}

// stop tells writeLoop to exit, and waits until the remaining frames are written or a write fails.
func (w *writeCoalescer) stop() {
	w.mu.Lock()
	w.stopped = true
	w.changed.Broadcast()
	w.mu.Unlock()
	<-w.loopDone
}
