package probe

import (
	"context"
	"net"
	"sync"
)

// maxCollected is the maximum number of bytes that a joiner buffers while a write is in progress. The write has a buffer of
// its own, so a publisher can be up to twice this amount ahead of the stream.
const maxCollected = 128 << 10

// joiner coalesces small frames into fewer, larger writes. publish appends frames to a buffer and returns, while writeLoop
// writes the accumulated frames to the stream in the background.
type joiner struct {
	stream   *publisherStream
	loopDone chan struct{} // closed when writeLoop returns

	mu       sync.Mutex
	changed  sync.Cond // broadcast when the state below changes
	buf      []byte    // encoded frames waiting to be written
	spare    []byte    // swapped with buf, so that publish can fill one buffer while the other is written
	payloads [][]byte  // reused for the payloads of each new frame
	frames   int       // number of frames in buf
	messages int       // number of messages in buf
	writing  bool      // a write is in progress
	stopped  bool      // stop has been called
	err      error     // the write error that ended writeLoop
}

func newJoiner(s *publisherStream) *joiner {
	j := &joiner{stream: s, loopDone: make(chan struct{})}
	j.changed.L = &j.mu
	go j.writeLoop()
	return j
}

// publish adds a frame to the buffer. It blocks while there is no room. A frame larger than maxCollected waits until
// the buffer is empty.
func (j *joiner) publish(ctx context.Context, c frameContent) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.stopped {
		return net.ErrClosed
	}
	hasRoom := func() bool { return len(j.buf) == 0 || len(j.buf)+c.frameLen() <= maxCollected }
	if err := j.wait(ctx, hasRoom); err != nil {
		return err
	}
	j.buf = c.appendFrame(j.buf, &j.payloads)
	j.frames++
	j.messages += len(c.sizes)
	if !j.writing { // otherwise writeLoop checks buf again after its write
		j.changed.Broadcast()
	}
	return nil
}

// flush blocks until all buffered frames are written, a write fails or ctx is done.
func (j *joiner) flush(ctx context.Context) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.wait(ctx, func() bool { return len(j.buf) == 0 && !j.writing })
}

// wait blocks until ready returns true, a write fails or ctx is done. The caller must hold j.mu.
func (j *joiner) wait(ctx context.Context, ready func() bool) error {
	if j.err == nil && ctx.Err() == nil && ready() {
		return nil
	}
	// Register with ctx only on this slow path. Even at full speed, only one publish in a hundred has to wait.
	stop := context.AfterFunc(ctx, func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.changed.Broadcast()
	})
	defer stop()
	for j.err == nil && ctx.Err() == nil {
		if ready() {
			return nil
		}
		j.changed.Wait()
	}
	if j.err != nil {
		return j.err
	}
	return ctx.Err()
}

// writeLoop writes buffered frames until a write fails, or until the joiner is stopped and the buffer is empty.
func (j *joiner) writeLoop() {
	defer close(j.loopDone)
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.err == nil {
		for len(j.buf) == 0 && !j.stopped {
			j.changed.Wait()
		}
		if len(j.buf) == 0 {
			return
		}
		frames, bytes := uint64(0), uint64(0) // totals for this wake-up
		for len(j.buf) > 0 && j.err == nil {
			frames += uint64(j.frames)
			bytes += uint64(len(j.buf))
			j.writeCollected()
		}
		j.stream.writes.Record(frames, bytes)
	}
}

// writeCollected swaps the buffers and writes the filled one. The caller must hold j.mu, which is released during the
// write.
func (j *joiner) writeCollected() {
	buf, messages := j.buf, j.messages
	j.buf, j.frames, j.messages = j.spare[:0], 0, 0
	j.writing = true
	j.changed.Broadcast()
	j.mu.Unlock()
	err := j.stream.write(buf, messages)
	j.mu.Lock()
	j.spare = buf
	j.writing = false
	j.err = err
	j.changed.Broadcast()
}

// stop tells writeLoop to exit, and waits until the remaining frames are written or a write fails.
func (j *joiner) stop() {
	j.mu.Lock()
	j.stopped = true
	j.changed.Broadcast()
	j.mu.Unlock()
	<-j.loopDone
}
