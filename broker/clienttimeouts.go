package broker

import (
	"fmt"
	"sync/atomic"
	"time"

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
			s.watched = frameWatch{} // restart the timeout
		}
		return
	}
	for s := range c.streams {
		why := s.watched.look(&s.in.progress, elapsed, c.broker.cfg.FrameTimeout)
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

// A frameWatch detects a client that stalls in the middle of a frame. A client is too slow if it
// sends nothing for a whole timeout, or if it falls a whole timeout behind minFrameRate.
//
// Broker.watch calls look periodically for each client stream. The time between two calls counts
// only if the reader was waiting for the same frame at both. A client may therefore be idle between
// frames, and a publish may wait for room, indefinitely.
type frameWatch struct {
	lastFrame uint64 // progress.frame at the last check
	lastBytes uint64 // progress.bytes at the last check

	waited   time.Duration // time spent waiting for this frame
	received uint64        // bytes received during waited
	silence  time.Duration // time since the last byte arrived
}

// minFrameRate is the minimum average rate, in bytes per second, at which a client must send a
// frame. It stops a client from keeping a frame unfinished by trickling a byte now and then. At
// this rate a frame of 16 MiB takes 17 minutes.
const minFrameRate = 16 << 10

// progress shows how a partly received frame is advancing. The goroutine that reads the client
// stream updates it around each Read inside a frame, and Broker.watch samples it.
type progress struct {
	frame atomic.Uint64 // number of the frame being waited for, or noFrame
	bytes atomic.Uint64 // total bytes returned by Reads inside a frame
}

// noFrame means that the reader is not waiting inside a frame. Frames are numbered from 1.
const noFrame = 0

// look performs one check; elapsed is the time since the previous check. If the client is too slow,
// look returns the reason for ending its stream. Otherwise it returns "".
func (w *frameWatch) look(p *progress, elapsed, timeout time.Duration) (whyTooSlow string) {
	frame := p.frame.Load()
	bytes := p.bytes.Load()
	stillWaiting := frame != noFrame && frame == w.lastFrame
	if !stillWaiting {
		*w = frameWatch{lastFrame: frame, lastBytes: bytes}
		return ""
	}

	w.waited += elapsed
	if bytes == w.lastBytes {
		w.silence += elapsed
	} else {
		w.silence = 0
		w.received += bytes - w.lastBytes
		w.lastBytes = bytes
	}

	if w.silence >= timeout {
		return fmt.Sprintf("unfinished frame: nothing came for %v", timeout)
	}
	// Received bytes earn time: with a timeout of 20 s, the first 160 KiB may take 20 s + 10 s.
	earned := time.Duration(w.received) * time.Second / minFrameRate
	if w.waited >= timeout+earned {
		return fmt.Sprintf("unfinished frame: %d bytes in %v, want at least %d a second",
			w.received, w.waited, minFrameRate)
	}
	return ""
}
