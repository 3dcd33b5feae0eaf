package probe

import (
	"sync"
	"time"
)

// relaySubscriber is the relay's end of one subscriber's stream. The goroutines that read from
// publishers pass it chunks of frames, which it writes in one of two ways:
//   - As the only subscriber of its logical stream, it writes directly, in the caller's goroutine.
//   - Otherwise it queues the chunks for writeLoop, so that the subscribers write in parallel.
//
// Once the subscriber has disconnected, its chunks are dropped.
type relaySubscriber struct {
	relay   *Relay
	stream  stream
	mu      sync.Mutex    // serialises direct writes, because a logical stream can have several publishers
	queue   chan chunk    // feeds writeLoop; nil if the publishers' goroutines write directly
	ended   chan struct{} // closed by end
	endOnce sync.Once
}

func newRelaySubscriber(r *Relay, st stream) *relaySubscriber {
	s := &relaySubscriber{relay: r, stream: st, ended: make(chan struct{})}
	if r.cfg.Fanout > 1 {
		s.queue = make(chan chunk, relayQueue)
	}
	return s
}

// join adds s to g, and then completes the handshake with the ready byte. In this order, the subscriber
// receives every frame published after that byte. Holding s.mu keeps frames from being written ahead
// of the byte.
func (s *relaySubscriber) join(g *group) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	g.add(s)
	return sendReady(s.stream)
}

// send queues c, or writes it directly if the subscriber has no queue. It takes over one reference to c.buf.
func (s *relaySubscriber) send(c chunk) {
	if s.queue == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.write(c)
		return
	}
	select {
	case s.queue <- c:
	case <-s.ended:
		s.relay.drop(c)
	}
}

// write writes a chunk and releases its buffer.
func (s *relaySubscriber) write(c chunk) {
	select {
	case <-s.ended:
		s.relay.drop(c)
		return
	default:
	}
	start := time.Now()
	_, err := s.stream.Write(c.frames)
	s.relay.writeNs.Add(int64(time.Since(start)))
	if err != nil {
		s.relay.drop(c)
		s.end()
		return
	}
	s.relay.sent.Add(uint64(c.messages))
	c.buf.release()
}

// end marks the subscriber as disconnected. Queued and future chunks for it are dropped.
func (s *relaySubscriber) end() { s.endOnce.Do(func() { close(s.ended) }) }

// writeLoop writes queued chunks until the subscriber has ended.
func (s *relaySubscriber) writeLoop() {
	wakeups := s.relay.writes.newMeter()
	for {
		select {
		case c := <-s.queue:
			frames, bytes := s.writeUntilEmpty(c)
			wakeups.Record(frames, bytes)
		case <-s.ended:
			s.dropQueue()
			return
		}
	}
}

// writeUntilEmpty writes c and then further chunks until the queue is empty. It returns their totals.
func (s *relaySubscriber) writeUntilEmpty(c chunk) (frames, bytes uint64) {
	for {
		frames += uint64(c.count)
		bytes += uint64(len(c.frames))
		s.write(c)
		if len(s.queue) == 0 {
			return frames, bytes
		}
		c = <-s.queue // does not block, because no other goroutine receives
	}
}

// dropQueue drops the queued chunks. A publisher's goroutine may still queue a chunk afterwards. Such a chunk is not
// counted, and its buffer is left to the garbage collector.
func (s *relaySubscriber) dropQueue() {
	for len(s.queue) > 0 {
		s.relay.drop(<-s.queue)
	}
}
