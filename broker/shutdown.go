package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
)

// Shutdown stops the broker gracefully. It stops accepting connections and requests, fans out the
// publishes already read, and flushes every subscription. It then waits until the subscribers have
// read everything (for 25 s at most if ctx has no deadline), and closes all connections with
// endpoint.CodeShutdown. If ctx leaves too little time, Shutdown discards the remaining messages and
// its error matches the context's. If written messages may not have arrived, it matches ErrUnconfirmed.
// A client that has all its messages and answers no packet for 3 s has left, as if it had closed its connection. If
// messages wait for a silent client, Shutdown gives them up after endpoint.Config.ProgressTimeout, or half of its time.
// Meanwhile a client that reconnects can still connect, to go on with its subscriptions and to learn the fate of its publishes.
//
// discarded counts the lost deliveries: messages in a subscription's queues or in an unfinished
// write, and messages of accepted publishes that were not fanned out. What was left for a subscriber
// that has closed its subscription or connection without an error is not lost.
func (b *Broker) Shutdown(ctx context.Context) (discarded uint64, err error) {
	b.expectLateClients(ctx)
	b.mu.Lock()
	b.closed = true
	before := b.discarded
	b.mu.Unlock()
	b.beginStop()
	open := b.openConns()

	err = b.drain(ctx, open)
	b.closeConns()
	unconfirmed, unwanted := b.countUnconfirmed(), b.countUnwanted()
	b.Close()
	b.mu.Lock()
	defer b.mu.Unlock()
	if unconfirmed.Subscriptions > 0 {
		b.unconfirmed = unconfirmed
		if err == nil {
			err = ErrUnconfirmed
		} else {
			err = fmt.Errorf("%w: %w", ErrUnconfirmed, err)
		}
	}
	discarded = b.discarded - before
	return discarded - min(discarded, unwanted), err // some may have left before this call, during an earlier one
}

// expectLateClients lets clients connect during the drain, if the broker keeps something for them.
func (b *Broker) expectLateClients(ctx context.Context) {
	keeps := slices.ContainsFunc(b.tenants, func(t *tenantUse) bool {
		ledgers, _ := t.ledgers.usage()
		return ledgers > 0
	})
	var silence time.Duration
	for _, c := range b.openConns() {
		keeps, silence = keeps || len(c.handovers()) > 0, max(silence, c.patience(ctx))
	}
	if keeps {
		b.lateSilence.Store(new(max(silence, maxSilence)))
	}
}

// Close closes all connections immediately, with endpoint.CodeShutdown, and waits until all their
// goroutines have ended. It discards queued messages and counts them.
func (b *Broker) Close() error {
	b.mu.Lock()
	b.closed = true
	b.mu.Unlock()
	b.beginStop()
	b.closeConns()
	<-b.ingress.whenEmpty() // no publish can be blocked now, because all subscriptions have ended
	b.stopShards()
	b.awaitWatchEnd()
	b.flushDropLogs()
	b.warnings.close()
	b.clearRings()
	for _, t := range b.tenants {
		t.ledgers.clear()
	}
	b.mu.Lock()
	b.drained = nil
	b.mu.Unlock()
	return nil
}

// closeConns closes all connections and waits for their goroutines.
func (b *Broker) closeConns() {
	allServed := b.serving.close()
	b.abandonPublishes()
	var closing sync.WaitGroup
	for _, c := range b.openConns() {
		closing.Go(func() { c.quic.Close(transport.CodeShutdown, errShuttingDown.Error()) })
	}
	closing.Wait()
	b.endKeeping()
	<-allServed
}

// maxFlushReserve caps the part of Shutdown's deadline that is reserved for flushing subscriptions.
const maxFlushReserve = 2 * time.Second

// drain finishes the pending publishes and flushes the subscriptions, so that Shutdown can close
// the connections without losing messages.
func (b *Broker) drain(ctx context.Context, open []*conn) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	drained := make(chan struct{})
	defer close(drained)
	// Stop all connections before waiting for any: a publish of one connection may be blocked by a
	// subscription of another.
	for _, c := range open {
		c.stopReading()
		subs := c.subscriptions()
		noteArrivals(subs) // now, before the end of a subscription waits behind its messages
		watching.Go(func() { c.closeIfVanished(subs, c.patience(ctx), drained) })
	}
	publishCtx, cancel := withFlushReserve(ctx)
	defer cancel()
	publishErr := b.finishPublishes(publishCtx, open)
	if publishErr != nil {
		b.abandonPublishes()
		<-b.ingress.whenEmpty() // so that the last notices count all that is abandoned
	}
	if err := await(ctx, b.drainSubscriptions()); err != nil {
		return err
	}
	flushed, resumed := time.Now(), b.resumedLedgers.Load()
	if err := awaitConfirmations(ctx, b.drainedSubscriptions()); err != nil {
		return err
	}
	b.lingerForReplies(ctx, flushed, resumed)
	return publishErr
}

// drainSubscriptions makes every subscription flush its queues and write its end. The
// returned channel is closed when all have done so.
func (b *Broker) drainSubscriptions() <-chan struct{} {
	written := b.writers.close()
	b.mu.Lock()
	subs := slices.Collect(maps.Keys(b.liveSubs))
	b.mu.Unlock()
	for _, sub := range subs {
		sub.drain()
	}
	return written
}

const (
	// maxSilence is how long a client that has all its messages may be silent during a shutdown, besides the round trip.
	maxSilence   = 3 * time.Second
	pingInterval = 250 * time.Millisecond
)

// patience returns how long messages may wait for a silent client. It leaves half of the time to the subscribers that such
// a client holds up.
func (c *conn) patience(ctx context.Context) time.Duration {
	patience := defaultConfirmTimeout / 2
	if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
		patience = time.Until(deadline) / 2
	}
	if timeout := c.quic.ProgressTimeout(); timeout > 0 {
		patience = min(patience, timeout)
	}
	return max(patience, maxSilence)
}

// closeIfVanished pings the client until done is closed, and closes the connection if the answers stop. Without
// pings, a subscriber that is slow to read would be as silent as one whose process has exited.
// Subscriptions that wait for another connection get as long as those of a silent one.
func (c *conn) closeIfVanished(subs []*subscription, patience time.Duration, done <-chan struct{}) {
	subs = slices.DeleteFunc(subs, func(s *subscription) bool { return s.handover != nil }) // these come and go
	pulse, gone := c.quic.Pulse(), c.gone
	// The silence is counted in pings and not by the clock, so that a pause of the broker is not held against the client.
	for silence, limit := time.Duration(0), patience; silence < limit+c.rtt(); {
		if !c.quic.Ping() && len(c.handovers()) == 0 {
			return
		}
		select {
		case <-time.After(pingInterval):
		case <-gone:
			gone = nil
			continue
		case <-done:
			return
		}
		silence += pingInterval
		if now := c.quic.Pulse(); now != pulse {
			pulse, silence = now, 0
		}
		if limit = patience; noteArrivals(append(c.handovers(), subs...)) {
			limit = maxSilence
		}
	}
	c.vanished.Store(true)
	c.broker.warn("client does not answer, and counts as gone", "remote", c.remote, "tenant", c.tenantName())
	c.quic.CloseWithError(transport.CodeShutdown, errShuttingDown.Error())
	c.abandonHandovers()
}

// subscriptions returns those that are live.
func (c *conn) subscriptions() (subs []*subscription) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.subs {
		if s != nil {
			subs = append(subs, s)
		}
	}
	return subs
}

// noteArrivals updates subscription.arrived, and reports whether the client has all the messages that it will ever be owed.
func noteArrivals(subs []*subscription) (complete bool) {
	complete = true
	for _, s := range subs {
		s.mu.Lock()
		written, ended := s.written, s.ended
		s.mu.Unlock()
		if s.send.Acked() {
			s.arrived.Store(written)
		}
		complete = complete && (ended && s.arrived.Load() == written || clientIsDone(s.send.Context()))
	}
	return complete
}

// hasVanished reports whether the connection has ended because the client no longer answered.
func (c *conn) hasVanished() bool {
	return c.vanished.Load() || errors.As(context.Cause(c.quic.Context()), new(*quic.IdleTimeoutError))
}

// withFlushReserve returns a context that ends before ctx does. A client that reads no acks, or a
// subscriber that does not read, can block a publish until the deadline. So the last quarter of the
// time, up to maxFlushReserve, is reserved for the subscriptions.
func withFlushReserve(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline {
		return ctx, func() {}
	}
	reserved := min(maxFlushReserve, time.Until(deadline)/4)
	return context.WithDeadline(ctx, deadline.Add(-reserved))
}

// finishPublishes waits until every publish that was read has been fanned out.
func (b *Broker) finishPublishes(ctx context.Context, open []*conn) error {
	for _, c := range open {
		if err := await(ctx, c.stopReading()); err != nil {
			return err
		}
	}
	return await(ctx, b.ingress.whenEmpty())
}

// await waits until done is closed or ctx ends. If both have happened, it returns nil.
func await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	default:
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// awaitWatchEnd waits until the watch goroutine has exited, if it was ever started.
func (b *Broker) awaitWatchEnd() {
	b.mu.Lock()
	watchEnded := b.watchEnded
	b.mu.Unlock()
	if watchEnded != nil {
		<-watchEnded
	}
}

// abandonPublishes refuses new publishes, and makes the streams discard and count the accepted ones.
func (b *Broker) abandonPublishes() {
	b.ingress.close()
	for _, s := range b.streamList {
		s.abandon()
	}
}

// clearRings drops the messages that the streams keep for replay.
func (b *Broker) clearRings() {
	for _, s := range b.streamList {
		s.mu.Lock()
		before := s.ring.bytes.Load()
		s.ring.clear()
		b.countRingBytes(s, -before)
		s.mu.Unlock()
	}
}

// countDiscarded counts the deliveries lost when an accepted publish is abandoned during shutdown.
func (b *Broker) countDiscarded(deliveries uint64) {
	b.mu.Lock()
	b.discarded += deliveries
	b.mu.Unlock()
}

// Closing a connection discards what the client has received but not yet read. So a message that is
// written is not safe until its subscriber has confirmed the end of the subscription.

// ErrUnconfirmed is matched by the error of Shutdown if messages that were written may not have arrived.
// Stats.Unconfirmed has the numbers.
var ErrUnconfirmed = errors.New("subscribers have not confirmed that they read everything")

// Unconfirmed counts the subscriptions that Shutdown ended without a sign that they were read to the end.
type Unconfirmed struct {
	Subscriptions int `json:"subscriptions"`
	// Written counts all messages ever written to them. The broker cannot know how many were read.
	Written uint64 `json:"written"`
}

const (
	// defaultConfirmTimeout limits the wait for subscribers if the context of Shutdown has no deadline.
	defaultConfirmTimeout = 25 * time.Second
	confirmPollInterval   = 10 * time.Millisecond
)

// awaitConfirmations waits until no subscription is in doubt whose client can still confirm it.
func awaitConfirmations(ctx context.Context, subs []*subscription) error {
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultConfirmTimeout)
		defer cancel()
	}
	for _, s := range subs {
		for s.writtenInDoubt() > 0 && s.canConfirm() {
			select {
			case <-time.After(confirmPollInterval):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	return nil
}

func (s *subscription) canConfirm() bool {
	if s.handover != nil {
		return s.send.Context().Err() == nil
	}
	return s.connection().quic.Context().Err() == nil
}

// writtenInDoubt returns the number of written messages, or 0 if the client has read them, has left with them or wants no more.
// A client with notices stops the stream after the last one. Any other gets a FIN, and returns the
// stream's credit when it has read that far. Credit does not name its stream, so all must be back.
func (s *subscription) writtenInDoubt() uint64 {
	c := s.connection()
	if clientIsDone(s.send.Context()) || clientIsDone(c.quic.Context()) {
		return 0
	}
	finished := errors.Is(context.Cause(s.send.Context()), quic.ErrStreamClosed)
	if finished && c.fullUniCredit > 0 && c.quic.UniStreamCredit() >= c.fullUniCredit {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.hasVanished() && s.arrived.Load() == s.written {
		return 0
	}
	return s.written
}

// clientIsDone reports whether the client has ended the stream or connection of ctx without an error.
func clientIsDone(ctx context.Context) bool {
	cause := context.Cause(ctx)
	if stopped, ok := errors.AsType[*quic.StreamError](cause); ok {
		return stopped.Remote && stopped.ErrorCode == quic.StreamErrorCode(transport.CodeDone)
	}
	closed, ok := errors.AsType[*quic.ApplicationError](cause)
	return ok && closed.Remote && closed.ErrorCode == transport.CodeDone
}

// drainedSubscriptions returns the subscriptions that have ended since the broker began to stop, or only wait to hear of their end.
func (b *Broker) drainedSubscriptions() []*subscription {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.AppendSeq(slices.Clone(b.drained), maps.Keys(b.liveSubs))
}

// countUnconfirmed counts and logs the subscriptions that are in doubt after their connections have closed.
func (b *Broker) countUnconfirmed() Unconfirmed {
	var u Unconfirmed
	for _, s := range b.drainedSubscriptions() {
		if written := s.writtenInDoubt(); written > 0 {
			u.Subscriptions++
			u.Written += written
			b.warn("end not confirmed", "remote", s.connection().remote, "stream", s.stream.scope.String())
		}
	}
	return u
}

// countUnwanted counts what was discarded because its subscriber has closed. The connections must have ended: until
// then, a write can fail before its cause is known.
func (b *Broker) countUnwanted() (deliveries uint64) {
	for _, s := range b.drainedSubscriptions() {
		if clientIsDone(s.send.Context()) || clientIsDone(s.connection().quic.Context()) {
			s.mu.Lock()
			deliveries += s.discarded
			s.mu.Unlock()
		}
	}
	return deliveries
}

// lingerForReplies gives the clients time to read their last replies, which nothing confirms. These
// were written before the given time, when so many ledgers had been resumed. A publisher that is changing its connection gets
// up to maxSilence to ask for its replies again.
func (b *Broker) lingerForReplies(ctx context.Context, written time.Time, resumed uint64) {
	const roundTrips = 3 // enough to repeat a lost packet
	for end := time.Now().Add(maxSilence); ; written = time.Now() {
		for _, c := range b.openConns() {
			select {
			case <-time.After(resetLinger + roundTrips*c.rtt() - time.Since(written)):
			case <-c.gone:
			case <-ctx.Done():
			}
		}
		expected := slices.ContainsFunc(b.tenants, func(t *tenantUse) bool { return t.ledgers.expectReturn() })
		before := resumed
		if resumed = b.resumedLedgers.Load(); !expected && resumed == before || ctx.Err() != nil || time.Now().After(end) {
			return
		}
		time.Sleep(confirmPollInterval)
	}
}
