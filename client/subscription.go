package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"github.com/quic-go/quic-go"

	"felix/internal/transport"
	"felix/internal/wire"
)

// Subscription receives the messages of one logical stream. The broker delivers them on a dedicated
// QUIC stream, the event stream. Config.SubQueuePolicy selects one of two ways to read it:
//
//   - With PolicyBlock, Next reads the event stream directly (subscriptiondirectread.go).
//   - With the other policies, a goroutine reads ahead into a bounded queue and drops frames when
//     the queue is full (subscription_queue.go).
//
// Only one goroutine at a time may call Next. The other methods may be called from any goroutine.
type Subscription struct {
	client    *Client
	conn      *eventConn
	id        uint64
	scope     wire.Scope
	stream    *quic.ReceiveStream // the event stream
	in        *frameReader        // reads frames from stream
	localAddr string

	// Only for reading ahead; otherwise nil.
	queue      *frameQueue
	readerDone chan struct{} // closed when readLoop returns

	closed    atomic.Bool
	closeOnce sync.Once

	// Owned by Next.
	decoder  eventDecoder
	err      error   // why the stream ended; every later Next returns it
	lastBody *buffer // body of the queued frame that Next returned last

	watch contextWatch // interrupts a direct read when the context of Next is done

	wakeups transport.WakeupMeter // counts wake-ups of the goroutine that reads the event stream

	mu    sync.Mutex // guards stats and the contents of queue
	stats SubscriptionStats
}

// Events holds the messages of one frame received from the broker.
type Events struct {
	// Payloads are valid until the next call of Next.
	Payloads [][]byte
	// BaseOffset is the stream offset of the first payload. It is valid only if HasOffset is true.
	BaseOffset uint64
	HasOffset  bool
}

// ID returns the id that the broker gave to the subscription.
func (s *Subscription) ID() uint64 { return s.id }

// Scope returns the logical stream that is subscribed to.
func (s *Subscription) Scope() wire.Scope { return s.scope }

// ConnID returns the id of the subscription's connection, as reported in transport.ConnStats.
func (s *Subscription) ConnID() string { return s.conn.quicConn.ID() }

// LocalAddr returns the local UDP address of the connection. The broker sees the same address,
// unless a NAT changes it.
func (s *Subscription) LocalAddr() string { return s.localAddr }

// Next returns the next event frame. It blocks until a frame arrives or ctx is done. A call that
// ctx interrupts loses no data.
//
// When the stream has ended, every call returns the reason: io.EOF if the broker finished the
// stream, a *ResetError if it reset the stream, ErrConnectionLost, or the error of a frame that
// cannot be decoded. After Close, Next returns net.ErrClosed.
func (s *Subscription) Next(ctx context.Context) (Events, error) {
	if s.closed.Load() {
		return Events{}, net.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return Events{}, err
	}
	if s.err != nil {
		return Events{}, s.err
	}
	var ev Events
	var err error
	if s.queue != nil {
		ev, err = s.nextQueued(ctx)
	} else {
		ev, err = s.nextDirect(ctx)
	}
	if err == nil {
		return ev, nil
	}
	if s.closed.Load() {
		return Events{}, net.ErrClosed
	}
	interrupted := ctx.Err() != nil && errors.Is(err, ctx.Err())
	if !interrupted { // the stream has ended
		s.err = err
		s.watch.stop()
	}
	return Events{}, err
}

// Close ends the subscription and discards the messages that Next has not returned. A blocked Next
// returns net.ErrClosed. When Close returns, the subscription's goroutine has ended. The error is
// always nil.
func (s *Subscription) Close() error {
	s.closeOnce.Do(func() {
		s.closed.Store(true)
		s.stream.CancelRead(quic.StreamErrorCode(transport.CodeDone))
		s.watch.stop()
		if s.queue != nil {
			<-s.readerDone
			s.discardQueue()
		}
		s.client.events.removeSubscription(s)
	})
	return nil
}

// cancelRead cancels the event stream after an error. The broker must learn that the stream has no
// reader any more: under the broker's block policy, an unread event stream would stall the publishers.
// If the stream has already ended, cancelRead does nothing.
func (s *Subscription) cancelRead() {
	s.stream.CancelRead(quic.StreamErrorCode(transport.CodeProtocol))
}

// streamError converts an error of the QUIC stream into one of this package's errors.
func (s *Subscription) streamError(err error) error {
	var reset *quic.StreamError
	switch {
	case errors.Is(err, io.EOF):
		return io.EOF
	case errors.As(err, &reset):
		if !reset.Remote { // Close has cancelled the stream
			return net.ErrClosed
		}
		return &ResetError{SubscriptionID: s.id, Scope: s.scope, Code: uint64(reset.ErrorCode)}
	}
	return fmt.Errorf("subscription %d of %s: %w", s.id, s.scope, markLost(err))
}
