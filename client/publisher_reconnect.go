package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// errFewerEncodings ends a worker whose queued batches the new broker might not understand.
var errFewerEncodings = errors.New("the broker no longer takes binary publishes")

// publishSlot holds one connection of a Publisher, which several workers share.
type publishSlot struct {
	dialling ctxMutex // lets only one worker replace conn
	conn     atomic.Pointer[transport.Conn]
}

// openStream opens a stream on the slot's connection, or on a new one if that has died.
func (s *publishSlot) openStream(ctx context.Context, c *Client, series wire.Series) (*authStream, error) {
	if err := s.dialling.lock(ctx); err != nil {
		return nil, err
	}
	defer s.dialling.unlock()
	conn := s.conn.Load()
	if conn.Context().Err() == nil {
		return c.openStreamAs(ctx, conn, series)
	}
	conn.Close(transport.CodeDone, "") // frees the dead connection's socket
	first, err := c.dialConn(ctx, "publisher", series)
	if err != nil {
		return nil, err
	}
	c.link.willSend(first.conn)
	s.conn.Store(first.conn)
	return first, nil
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
		case p.client.link.inDoubt() && !w.hurried:
			w.mu.Unlock()
			w.hurried = !p.client.link.settle(p.unaborted, p.closing)
		default:
			return
		}
	}
}

// awaitOldStream waits until the broker has ended a stream whose acks were late. Until then, new batches would time out
// too, and a broker that ignores wire.Series would let them overtake the old ones.
func (w *worker) awaitOldStream(ctx context.Context) error {
	w.stream.SetReadDeadline(time.Time{})
	defer interrupt(ctx, w.stream.SetReadDeadline)()
	_, _ = io.Copy(io.Discard, w.stream) // any end will do, and after other failures it has come already
	return context.Cause(ctx)
}

// reconnect replaces the worker's failed stream, or else ends the worker. writeLoop calls it when it has a
// batch to write, so an idle worker does not dial.
func (w *worker) reconnect() {
	p := w.publisher
	<-w.readerDone
	slot := &p.slots[w.index/p.cfg.PublishStreamsPerConn]
	err := p.client.link.retry(p.unaborted, p.closing, func(ctx context.Context) error {
		if err := w.awaitOldStream(ctx); err != nil {
			return err
		}
		w.series.Generation++
		s, err := slot.openStream(ctx, p.client, w.series)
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
		p.client.link.doubt() // the broker may be newer than the last check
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
