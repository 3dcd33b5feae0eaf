package broker

import (
	"context"
	"errors"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
)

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

// awaitConfirmations waits until no subscription is in doubt whose connection lives.
func awaitConfirmations(ctx context.Context, subs []*subscription) error {
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultConfirmTimeout)
		defer cancel()
	}
	for _, s := range subs {
		for s.writtenInDoubt() > 0 && s.conn.quic.Context().Err() == nil {
			select {
			case <-time.After(confirmPollInterval):
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	return nil
}

// writtenInDoubt returns the number of written messages, or 0 if the client has read them or wants no more.
// A client with notices stops the stream after the last one. Any other gets a FIN, and returns the
// stream's credit when it has read that far. Credit does not name its stream, so all must be back.
func (s *subscription) writtenInDoubt() uint64 {
	c := s.conn
	if clientIsDone(s.send.Context()) || clientIsDone(c.quic.Context()) {
		return 0
	}
	finished := errors.Is(context.Cause(s.send.Context()), quic.ErrStreamClosed)
	if finished && c.fullUniCredit > 0 && c.quic.UniStreamCredit() >= c.fullUniCredit {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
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

// drainedSubscriptions returns the subscriptions that have ended since the broker began to stop.
func (b *Broker) drainedSubscriptions() []*subscription {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.drained
}

// countUnconfirmed counts and logs the subscriptions that are in doubt after their connections have closed.
func (b *Broker) countUnconfirmed() Unconfirmed {
	var u Unconfirmed
	for _, s := range b.drainedSubscriptions() {
		if written := s.writtenInDoubt(); written > 0 {
			u.Subscriptions++
			u.Written += written
			b.warn("end not confirmed", "remote", s.conn.remote, "stream", s.stream.scope.String())
		}
	}
	return u
}

// lingerForReplies gives the clients time to read their last replies, which nothing confirms. These
// were written before the given time.
func lingerForReplies(ctx context.Context, open []*conn, written time.Time) {
	const roundTrips = 3 // enough to repeat a lost packet
	for _, c := range open {
		select {
		case <-time.After(resetLinger + roundTrips*c.rtt() - time.Since(written)):
		case <-c.gone:
		case <-ctx.Done():
		}
	}
}
