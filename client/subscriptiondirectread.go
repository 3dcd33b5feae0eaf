package client

import (
	"context"
	"errors"
	"os"
	"sync"
)

// nextDirect reads the next frame straight from the QUIC stream. It is how Next works under
// PolicyBlock, which has no queue.
func (s *Subscription) nextDirect(ctx context.Context) (Events, error) {
	for {
		if !s.in.ready() { // the read below may block
			s.watchContext(ctx)
		}
		h, body, err := s.in.next()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			if err := ctx.Err(); err != nil {
				return Events{}, err
			}
			continue // the deadline belonged to the context of an earlier call
		}
		if err != nil {
			s.cancelRead()
			return Events{}, s.streamError(err)
		}
		ev, err := s.decoder.decode(h, body)
		if err != nil {
			s.cancelRead()
			return Events{}, err
		}
		s.traceArrival(ev)
		s.mu.Lock()
		s.stats.countFrame(ev)
		s.stats.DeliveredMsgs += uint64(len(ev.Payloads))
		s.mu.Unlock()
		return ev, nil
	}
}

// watchContext makes reads fail when ctx is done, by setting the read deadline. The watch stays in
// place across calls of Next, because most callers pass the same context every time.
func (s *Subscription) watchContext(ctx context.Context) {
	w := &s.watch
	w.mu.Lock()
	defer w.mu.Unlock()
	done := ctx.Done()
	if done == w.done {
		return
	}
	w.stopLocked()
	w.done = done
	if done != nil && !s.closed.Load() { // after Close, nobody would call unwatch
		w.unwatch = interrupt(ctx, s.stream.SetReadDeadline)
	}
}

// contextWatch remembers which context can interrupt a subscription's reads. The zero value watches
// none.
type contextWatch struct {
	mu      sync.Mutex
	done    <-chan struct{} // Done channel of the watched context, or nil
	unwatch func()          // nil if no context is watched
}

// stop ends the watch, if there is one.
func (w *contextWatch) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopLocked()
}

// stopLocked is stop for a caller that holds w.mu.
func (w *contextWatch) stopLocked() {
	if w.unwatch != nil {
		w.unwatch()
		w.unwatch = nil
	}
	w.done = nil
}
