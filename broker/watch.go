package broker

import (
	"time"

	"felix/internal/transport"
)

// startWatch starts the goroutine that ends clients which keep the broker waiting: connections that
// do not authenticate and frames that are not finished. One goroutine for all needs no timer for
// each stream. It ends when Shutdown or Close begins. The caller holds b.mu.
func (b *Broker) startWatch() {
	if b.watchEnded != nil {
		return // it was started for another listener
	}
	b.watchEnded = make(chan struct{})
	go func() {
		defer close(b.watchEnded)
		b.watch()
	}()
}

// checksPerTimeout is how often watch checks during the shorter of its two timeouts. So it notices
// a timeout late by an eighth of that time at most.
const checksPerTimeout = 8

func (b *Broker) watch() {
	// Each check counts as one interval, even if the last one was long ago. Otherwise clients would
	// be blamed for the time in which the broker itself was suspended.
	interval := min(b.cfg.FrameTimeout, b.cfg.AuthTimeout) / checksPerTimeout
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-b.stopping.Done():
			return
		case <-tick.C:
		}
		for _, c := range b.connLimits.agePending(interval, b.cfg.AuthTimeout) {
			why := "not authenticated within " + b.cfg.AuthTimeout.String()
			c.closeOverLimit(transport.CodeAuth, why)
		}
		for _, c := range b.openConns() {
			c.endSlowStreams(interval)
		}
	}
}

// endSlowStreams ends the streams whose client has begun a frame and does not go on sending it.
// elapsed is the time since the last call.
func (c *conn) endSlowStreams(elapsed time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waitingPublishes.Load() > 0 {
		// While a publish waits for room, its stream is not read. All streams of the connection
		// share the flow-control credit, so the client may be unable to send on the others too.
		for s := range c.streams {
			s.watched = frameWatch{} // forgets the time so far
		}
		return
	}
	for s := range c.streams {
		why := s.watched.look(&s.in.progress, elapsed, c.broker.cfg.FrameTimeout)
		if why == "" || c.draining { // draining has ended the reading already
			continue
		}
		// An expired deadline ends the reader, which then looks at tooSlow. So tooSlow comes first.
		s.tooSlow.Store(&refusal{code: transport.CodeLimit, message: why})
		s.recv.SetReadDeadline(longAgo)
	}
}
