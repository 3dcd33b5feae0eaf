package jetstream

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// publisherConn publishes asynchronously over one connection and matches each ack to the batch of
// its message. Several publishers may share it.
//
// A publisher calls enter once per batch, and then publish for each message. The client library
// calls resolve when the message is acknowledged or has failed.
type publisherConn struct {
	js       jetstream.JetStream
	failure  *driver.Failure // ends the trial
	trial    *driver.Trial
	subjects []string // by stream

	window  driver.Window // limits the number of unacknowledged messages
	enterMu sync.Mutex    // serialises window.Enter: two batches that each hold part of the window could deadlock

	stopWatch func()

	mu      sync.Mutex // guards the following fields
	sent    uint64     // messages
	unacked map[*nats.Msg]unackedMessage
}

type unackedMessage struct {
	number uint64         // on its connection
	answer *driver.Answer // of its batch
}

// dialPublisher opens a connection for publishing, which reports its errors to failure.
func dialPublisher(
	ctx context.Context, t *driver.Trial, s *driver.Server, o *clientOptions, failure *driver.Failure,
) (_ *publisherConn, err error) {
	hooks := natsserver.Hooks{
		Ping:     o.ping,
		OnError:  failure.Fail,
		OnClosed: func(err error) { failure.Fail(fmt.Errorf("the connection to the server ended: %w", err)) },
	}
	c := &publisherConn{
		failure: failure, trial: t, subjects: s.Streams, window: make(driver.Window, o.window), unacked: map[*nats.Msg]unackedMessage{},
	}
	onAck := func(_ jetstream.JetStream, m *nats.Msg, _ *jetstream.PubAck) { c.resolve(m, nil) }
	onError := func(_ jetstream.JetStream, m *nats.Msg, err error) { c.resolve(m, err) }
	c.js, err = natsserver.DialJetStream(ctx, t, s, hooks,
		jetstream.WithPublishAsyncMaxPending(2*o.window), // high enough that c.window is the effective limit
		jetstream.WithPublishAsyncAckHandler(onAck),
		jetstream.WithPublishAsyncErrHandler(onError))
	if err != nil {
		return nil, err
	}
	c.stopWatch = s.Watch(o.ack, driver.Watched{State: c.oldestUnacked, Expire: c.giveUp})
	return c, nil
}

func (c *publisherConn) close() {
	c.stopWatch()
	c.js.Conn().Close()
}

// oldestUnacked is what the ack timeout watches. A message that went to a failed leader gets no answer, even if later ones do.
// The time that a message waits behind others does not count.
func (c *publisherConn) oldestUnacked() (number uint64, waiting bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	number = c.sent
	for _, m := range c.unacked {
		number = min(number, m.number)
	}
	return number, len(c.unacked) > 0
}

// giveUp fails the connection, and every message that waits for its ack.
func (c *publisherConn) giveUp(err error) {
	c.failure.Fail(fmt.Errorf("no ack: %w", err))
	c.mu.Lock()
	waiting := slices.Collect(maps.Keys(c.unacked))
	c.mu.Unlock()
	for _, m := range waiting {
		c.resolve(m, err)
	}
}

// enter reserves room for n messages in the window, blocking until enough acks have arrived.
func (c *publisherConn) enter(ctx context.Context, n int) error {
	c.enterMu.Lock()
	defer c.enterMu.Unlock()
	return c.window.Enter(ctx, n)
}

// publish sends m without waiting for its ack. The outcome is reported to answer.
func (c *publisherConn) publish(m *nats.Msg, answer *driver.Answer) {
	c.mu.Lock()
	c.sent++
	c.unacked[m] = unackedMessage{c.sent, answer}
	c.mu.Unlock()
	// Disable retries, because the next batch overwrites the payload.
	_, err := c.js.PublishMsgAsync(m, jetstream.WithRetryAttempts(0), jetstream.WithStallWait(time.Minute))
	if err != nil {
		c.resolve(m, err)
	}
}

// resolve reports the outcome of m to its batch and frees its slot in the window. err is nil if the server stored m.
func (c *publisherConn) resolve(m *nats.Msg, err error) {
	c.mu.Lock()
	answer := c.unacked[m].answer
	delete(c.unacked, m)
	c.mu.Unlock()
	if answer == nil {
		return // already resolved by a failed publish, or by giveUp
	}
	if errors.Is(err, jetstream.ErrNoStreamResponse) && c.failure.Err() == nil { // every later message would fail too
		failure := fmt.Errorf("publish to %s: %w", m.Subject, err)
		mayAsk := !workload.Has(&c.trial.Case, workload.PlannedOutage) // asking would add to the stop that is measured
		if mayAsk && c.streamIsGone(m.Subject) {
			failure = driver.Permanent(fmt.Errorf("%w; the server says that the stream is gone", failure))
		}
		c.failure.Fail(failure)
	}
	if err != nil {
		var serverErr *jetstream.APIError
		refused := errors.As(err, &serverErr)
		err = &driver.PublishError{Cause: err.Error(), Refused: refused, Err: err}
	}
	answer.Resolve(err)
	c.window.Leave(1)
}

// streamIsGone reports whether the server says that it has no stream for a subject. A stream that only lacks a leader answers
// no publish either. It asks twice, in case the server was just shutting down.
func (c *publisherConn) streamIsGone(subject string) bool {
	const between, patience = 250 * time.Millisecond, 2 * time.Second
	i := slices.IndexFunc(c.subjects, func(own string) bool { return strings.HasPrefix(subject+".", own+".") })
	if i < 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	notFound := func() bool {
		_, err := streamStoring(ctx, c.js, c.trial, c.subjects[i])
		return errors.Is(err, jetstream.ErrStreamNotFound)
	}
	if !notFound() {
		return false
	}
	time.Sleep(between)
	return notFound()
}
