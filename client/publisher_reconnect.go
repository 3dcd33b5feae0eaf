package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// errFewerEncodings ends a worker whose queued batches the new broker might not understand.
var errFewerEncodings = errors.New("the broker no longer takes binary publishes")

// publishSlot holds one connection of a Publisher, which several workers share.
type publishSlot struct {
	dialling ctxMutex // lets only one worker dial
	conn     atomic.Pointer[transport.Conn]

	mu     sync.Mutex // held while conn changes
	frozen bool       // the Publisher is closing its connections
}

// replace puts a new connection in the place of old, unless the slot has another by now or is frozen.
func (s *publishSlot) replace(old, next *transport.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.frozen && s.conn.CompareAndSwap(old, next)
}

func (s *publishSlot) freeze() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frozen = true
}

// watch lets a new connection take over whenever that of the slot is late.
func (s *publishSlot) watch(c *Client, conn *transport.Conn) {
	c.link.watch(conn, "publisher", func(old *transport.Conn, control *authStream) bool {
		if !s.replace(old, control.conn) {
			return false
		}
		abandon(control.stream) // each worker needs a stream of its own series
		old.Close(transport.CodeReplaced, "")
		return true
	})
}

// openStream opens a stream on the slot's connection, or on a new one if that has died.
func (s *publishSlot) openStream(ctx context.Context, c *Client, as wire.Auth) (*authStream, error) {
	if err := s.dialling.lock(ctx); err != nil {
		return nil, err
	}
	conn := s.conn.Load()
	if !hasEnded(conn) {
		s.dialling.unlock()
		return c.openStreamAs(ctx, conn, as)
	}
	defer s.dialling.unlock()
	conn.Close(transport.CodeDone, "") // frees the dead connection's socket
	ctx, done := c.link.whileFirstLives(ctx)
	defer done()
	first, err := c.dialConn(ctx, "publisher", as)
	if err != nil {
		return nil, err
	}
	if !s.replace(conn, first.conn) { // one that was dialled while it was late has come first
		first.conn.Close(transport.CodeReplaced, "")
		return nil, &lostError{context.Cause(first.conn.Context())}
	}
	s.watch(c, first.conn)
	return first, nil
}

func (w *worker) slot() *publishSlot {
	return &w.publisher.slots[w.index/w.publisher.cfg.PublishStreamsPerConn]
}

// conns returns the current connections.
func (p *Publisher) conns() []*transport.Conn {
	conns := make([]*transport.Conn, len(p.slots))
	for i := range p.slots {
		conns[i] = p.slots[i].conn.Load()
	}
	return conns
}

// lockWhenReady locks w.mu once the worker may write, or has ended.
func (w *worker) lockWhenReady() {
	p := w.publisher
	for w.mu.Lock(); !w.final; w.mu.Lock() {
		switch {
		case w.err != nil:
			w.mu.Unlock()
			w.reconnect()
		case w.resuming != nil: // a batch that waits here does not fail if the broker has restarted
			over := w.resuming
			w.mu.Unlock()
			<-over
		case p.client.link.inDoubt() && !w.hurried:
			w.mu.Unlock()
			w.hurried = !p.client.link.settle(p.unaborted, w.life, w.lostStream, p.closing)
		default:
			return
		}
	}
}

func (w *worker) lostStream() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err != nil || w.resuming != nil
}

// awaitOldStream waits until the broker has ended a stream whose acks were late. Until then, new batches would time out
// too, and a broker that ignores wire.Series would let them overtake the old ones.
func (w *worker) awaitOldStream(ctx context.Context) error {
	w.stream.SetReadDeadline(time.Time{})
	defer interrupt(ctx, w.stream.SetReadDeadline)()
	_, _ = io.Copy(io.Discard, w.stream) // any end will do, and after other failures it has come already
	return context.Cause(ctx)
}

// reconnect begins anew with another stream after a failure, or else ends the worker. writeLoop calls it when it has a
// batch to write, so an idle worker does not dial.
func (w *worker) reconnect() {
	p := w.publisher
	<-w.readerDone
	err := p.client.link.retry(p.unaborted, nil, p.closing, func(ctx context.Context) error {
		if err := w.awaitOldStream(ctx); err != nil {
			return err
		}
		w.series.Generation++
		s, err := w.slot().openStream(ctx, p.client, wire.Auth{Series: w.series})
		if err != nil {
			return err
		}
		if err := w.adopt(s); err != nil {
			abandon(s.stream)
			return err
		}
		return nil
	})
	if err == nil {
		p.client.link.doubt() // the subscriptions may not know yet that this is a new broker
		return
	}
	p.client.losses.add(loss{text: "publish worker gave up reconnecting", reason: err.Error()}, 0)
	cause := CauseConnection
	if p.unaborted.Err() != nil {
		cause = CauseClosed
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = &WorkerError{Worker: w.index, Cause: cause, Err: fmt.Errorf("reconnect: %w", err)}
	w.endLocked()
}

// adopt lets a failed worker go on with a new stream.
func (w *worker) adopt(s *authStream) error {
	if !s.flags.Has(w.flags & (wire.FlagPublish | wire.FlagAcked)) {
		return errFewerEncodings
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.final { // Close has run out of time
		return errPublisherClosed
	}
	// No ack on the new stream confirms what was written to the old one.
	w.lost = w.lost.plus(w.noAckSent.minus(w.noAckRead))
	w.noAckSent, w.noAckRead = tally{}, tally{}
	w.err = nil
	w.startReading(s)
	return nil
}
