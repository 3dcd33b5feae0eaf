package broker

import (
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
)

// A lossless subscription whose client has died would hold up its publishers until its connection has ended, and with a handover
// for as long again. By default, their acks time out after as long as a connection does. So the broker gives up such a subscription a
// little sooner than the connection, but only while it blocks its stream.

// A silence is the time for which a client has owed the broker a sign of life. Only Broker.watch uses it.
type silence struct {
	length time.Duration

	// What the connection showed when the silence began.
	answeredAt     time.Time
	received, sent uint64 // packets
}

// look returns the length of the silence. elapsed is the time since the last call.
func (s *silence) look(c *conn, elapsed time.Duration) time.Duration {
	stats := c.quic.ConnectionStats()
	now := silence{answeredAt: c.quic.AnsweredAt(), received: stats.PacketsReceived, sent: stats.PacketsSent}
	// A client that does not reconnect may be quiet for its keep-alive time, and owes nothing until it is sent a packet.
	heard := now.received != s.received || now.sent == s.sent && !c.ended()
	if c.redials.Load() {
		heard = !now.answeredAt.Equal(s.answeredAt)
	}
	if heard {
		*s = now
	} else {
		s.length += elapsed
	}
	return s.length
}

// endSilentBlockers ends the subscriptions that hold up publishers, if their client has been silent for nine tenths of the idle
// timeout. elapsed is the time since the last call, by which the silence may be longer than it has been counted.
func (c *conn) endSilentBlockers(elapsed time.Duration) {
	if c.broker.cfg.SubscriberQueuePolicy != PolicyBlock || c.silence.look(c, elapsed)+elapsed <= c.quic.IdleTimeout()/10*9 {
		return
	}
	for _, s := range c.subscriptions() {
		if s.holdsUpPublishers(c) {
			c.broker.warn("subscription ended: it blocks its stream, and its client does not answer",
				"remote", c.remote, "tenant", c.tenantName(), "stream", s.stream.scope.String())
			s.send.CancelWrite(quic.StreamErrorCode(transport.CodeSilent))
		}
	}
}

// holdsUpPublishers reports whether the subscription is still on c, and a publish waits for room in its queue, or for memory of
// which it holds some.
func (s *subscription) holdsUpPublishers(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.conn == c && (s.queue.blocked != nil || s.held.batches > 0 && s.stream.tenant.subscribers.waiters.Load() > 0)
}
