package broker

import (
	"time"

	"felix/broker/internal/frames"
	"felix/internal/transport"
)

// startWatch starts the watchdog goroutine, which enforces two timeouts: AuthTimeout for
// connections that do not authenticate, and FrameTimeout for clients that stall in the middle of a
// frame. A single polling goroutine avoids a timer per stream. It exits when Shutdown or Close
// begins. The caller must hold b.mu.
func (b *Broker) startWatch() {
	if b.watchEnded != nil {
		return // already started for another listener
	}
	b.watchEnded = make(chan struct{})
	go func() {
		defer close(b.watchEnded)
		b.watch()
	}()
}

// checksPerTimeout is the number of checks during the shorter of the two timeouts. A timeout is
// therefore detected at most an eighth of that period late.
const checksPerTimeout = 8

// watch is the watchdog goroutine.
func (b *Broker) watch() {
	// Each check counts as one interval, however much time has really passed. Otherwise clients
	// would be blamed for the time in which the broker itself was suspended.
	interval := min(b.cfg.FrameTimeout, b.cfg.AuthTimeout) / checksPerTimeout
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-b.stopping.Done():
			return
		case <-tick.C:
		}
		b.closeUnauthenticated(interval)
		for _, c := range b.openConns() {
			c.endSlowStreams(interval)
		}
	}
}

// closeUnauthenticated closes the connections that have not authenticated within AuthTimeout.
// elapsed is the time since the last call.
func (b *Broker) closeUnauthenticated(elapsed time.Duration) {
	timeout := b.cfg.AuthTimeout
	overdue := b.connLimits.agePending(elapsed, timeout)
	for _, c := range overdue {
		c.closeOverLimit(transport.CodeAuth, "not authenticated within "+timeout.String())
	}
}

// endSlowStreams ends the streams whose client has stalled in the middle of a frame. elapsed is the
// time since the last call.
func (c *conn) endSlowStreams(elapsed time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waitingPublishes.Load() > 0 {
		// While a publish waits for room, its stream is not read. All streams of the connection
		// share the flow-control credit, so the client may be unable to send on the others too.
		for s := range c.streams {
			s.watched = frames.Watch{} // restart the timeout
		}
		return
	}
	for s := range c.streams {
		why := s.watched.Look(&s.in, elapsed, c.broker.cfg.FrameTimeout)
		if why == "" {
			continue // the client is fast enough
		}
		if c.draining {
			continue // shutdown has already stopped the readers
		}
		// Set tooSlow first: the expired deadline wakes the reader, which then reads tooSlow.
		s.tooSlow.Store(&refusal{code: transport.CodeLimit, message: why})
		s.recv.SetReadDeadline(longAgo)
	}
}
