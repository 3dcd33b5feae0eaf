package nats

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// jetStreamConn publishes asynchronously over one connection and matches each ack to the batch of
// its message. Several publishers may share it.
//
// A publisher calls enter once per batch, and then publish for each message. The client library
// calls resolve when the message is acknowledged or has failed.
type jetStreamConn struct {
	js      jetstream.JetStream
	failure *driver.Failure // ends the trial

	window  driver.Window // limits the number of unacknowledged messages
	enterMu sync.Mutex    // serialises window.Enter: two batches that each hold part of the window could deadlock

	mu      sync.Mutex                   // guards unacked
	unacked map[*nats.Msg]*driver.Answer // maps each message to the Answer of its batch
}

// newJetStreamConn wraps an open connection for publishing batches of batchSize messages.
func newJetStreamConn(conn *nats.Conn, batchSize int, failure *driver.Failure) (*jetStreamConn, error) {
	const defaultWindow = 4000                  // the client library's default
	windowSize := max(defaultWindow, batchSize) // a whole batch must fit
	c := &jetStreamConn{
		failure: failure,
		window:  make(driver.Window, windowSize),
		unacked: map[*nats.Msg]*driver.Answer{},
	}
	onAck := func(_ jetstream.JetStream, m *nats.Msg, _ *jetstream.PubAck) { c.resolve(m, nil) }
	onError := func(_ jetstream.JetStream, m *nats.Msg, err error) { c.resolve(m, err) }
	var err error
	c.js, err = jetstream.New(conn,
		jetstream.WithPublishAsyncMaxPending(2*windowSize),       // high enough that c.window is the effective limit
		jetstream.WithPublishAsyncTimeout(clients.ServerTimeout), // without it, a dead server would go unnoticed
		jetstream.WithPublishAsyncAckHandler(onAck),
		jetstream.WithPublishAsyncErrHandler(onError))
	return c, err
}

// enter reserves room for n messages in the window, blocking until enough acks have arrived.
func (c *jetStreamConn) enter(ctx context.Context, n int) error {
	c.enterMu.Lock()
	defer c.enterMu.Unlock()
	return c.window.Enter(ctx, n)
}

// publish sends m without waiting for its ack. The outcome is reported to answer.
func (c *jetStreamConn) publish(m *nats.Msg, answer *driver.Answer) {
	c.mu.Lock()
	c.unacked[m] = answer
	c.mu.Unlock()
	// Disable retries, because the next batch overwrites the payload.
	_, err := c.js.PublishMsgAsync(m, jetstream.WithRetryAttempts(0), jetstream.WithStallWait(time.Minute))
	if err != nil {
		c.resolve(m, err)
	}
}

// resolve reports the outcome of m to its batch and frees its slot in the window. err is nil if the server stored m.
func (c *jetStreamConn) resolve(m *nats.Msg, err error) {
	c.mu.Lock()
	answer := c.unacked[m]
	delete(c.unacked, m)
	c.mu.Unlock()
	if answer == nil {
		return // already resolved by a failed publish
	}
	if errors.Is(err, jetstream.ErrNoStreamResponse) { // the stream is gone, so every later message would fail too
		c.failure.Fail(fmt.Errorf("publish to %s: %w", m.Subject, err))
	}
	if err != nil {
		var serverErr *jetstream.APIError
		refused := errors.As(err, &serverErr)
		err = &driver.PublishError{Cause: err.Error(), Refused: refused, Err: err}
	}
	answer.Resolve(err)
	c.window.Leave(1)
}
