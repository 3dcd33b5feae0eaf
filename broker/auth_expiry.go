package broker

import (
	"bytes"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// A stream or subscription whose grant has expired goes on with the longest grant of its tenant that the connection has seen, or
// else ends. So a client renews its token by showing a new one, in datagrams (wire.AuthOK.Renews) or on one more stream.

var errExpired = &refusal{code: transport.CodeExpired, message: wire.MessageExpired}

func (g *Grant) expired(now time.Time) bool { return !g.until.IsZero() && !now.Before(g.until) }

// remainingMs is wire.AuthOK.ExpiresMs.
func (g *Grant) remainingMs() uint64 {
	if g.until.IsZero() {
		return 0
	}
	return uint64(max(1, time.Until(g.until).Milliseconds()))
}

// serveRenewal is the transport.RequestHandler of the connection.
func (c *conn) serveRenewal(request []byte, reply func([]byte)) {
	if !c.renewals.add() { // the connection has ended
		return
	}
	go func() {
		defer c.renewals.done()
		reply(wire.AppendMessage(nil, c.renew(request)))
	}()
}

// renew takes the token in the frame of an Auth, and returns the reply.
func (c *conn) renew(frame []byte) wire.Message {
	_, body, _ := wire.ReadFrame(bytes.NewReader(frame), authFrameBytes) // an empty body does not parse
	m, _ := wire.ParseMessage(body)
	auth, isAuth := m.(wire.Auth)
	if !isAuth {
		return wire.Error{Message: "auth required"}
	}
	grant, err := c.verifyToken(auth)
	if err != nil {
		c.handleAuthFailure(auth.TenantID, err)
		return wire.Error{Message: errAuthFailed.message}
	}
	c.noteGrant(grant)
	return wire.AuthOK{ExpiresMs: grant.remainingMs()}
}

// noteGrant takes that of a token which the client has shown.
func (c *conn) noteGrant(g *Grant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, longest := range c.grants {
		if longest.tenant == g.tenant {
			if g.until.IsZero() || longest.expired(g.until) {
				c.grants[i] = g
			}
			return
		}
	}
	c.grants = append(c.grants, g)
}

// renewal returns the grant that replaces an expired one, or nil. The caller must hold c.mu.
func (c *conn) renewal(old *Grant, now time.Time) *Grant {
	for _, g := range c.grants {
		if g.tenant == old.tenant && !g.expired(now) {
			return g
		}
	}
	return nil
}

// renewOrEnd looks after the expired grants of the connection. A subscription that waits for a handover gets nothing meanwhile,
// and shows a new token then.
func (c *conn) renewOrEnd(now time.Time) {
	if c.ended() {
		return
	}
	var expired *Grant
	c.mu.Lock()
	for s := range c.streams {
		if old := s.granted.Load(); old != nil && old.expired(now) {
			renewed := c.renewal(old, now)
			if s.granted.Store(renewed); renewed == nil && !c.draining {
				expired = old
				s.cutOff.Store(errExpired)
				s.recv.SetReadDeadline(longAgo)
			}
		}
	}
	for _, s := range c.subs {
		if s == nil {
			continue
		}
		if old := s.grant.Load(); old != nil && old.expired(now) {
			renewed := c.renewal(old, now)
			if renewed == nil || !renewed.Allows(ActionSubscribe, s.stream.scope) {
				expired, renewed = old, nil
				s.send.CancelWrite(quic.StreamErrorCode(transport.CodeExpired))
			}
			s.grant.Store(renewed)
		}
	}
	c.mu.Unlock()
	if expired != nil {
		c.broker.warn("streams ended: "+wire.MessageExpired, "remote", c.remote, "tenant", expired.tenant)
	}
}

// takeRenewal makes the reader use the grant that renewOrEnd has left. It returns errExpired if there is none.
func (s *clientStream) takeRenewal() error {
	renewed := s.granted.Load()
	if renewed == nil {
		return errExpired
	}
	s.grant, s.routes = renewed, nil // it may allow less
	return nil
}
