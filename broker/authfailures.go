package broker

import (
	"time"

	"felix/internal/transport"
)

// failureWindow is the period in which failed authentications are counted.
const failureWindow = time.Minute

// failureDelay delays the reply to a failed authentication once the client's address has exceeded
// Config.AuthFailuresPerAddr.
const failureDelay = time.Second

// handleAuthFailure counts and logs a refused authentication. If the client's address has failed
// too often, handleAuthFailure sleeps for failureDelay and then closes the connection, unless
// another stream of the connection has authenticated.
//
// Clients with valid tokens are not slowed down, even if they share the address with an attacker.
// Streams that have authenticated stay open, even if their token has expired since.
func (s *clientStream) handleAuthFailure(tenant string, err error) {
	b := s.conn.broker
	b.authFailures.Add(1)
	b.warn("authentication refused", "remote", s.conn.remote, "tenant", tenant, "cause", err)
	if !b.connLimits.countAuthFailure(s.conn) {
		return
	}
	select {
	case <-time.After(failureDelay):
		if s.conn.tenant.Load() == nil {
			s.conn.closeOverLimit(transport.CodeAuth, "max failed authentications per address exceeded")
		}
	case <-s.conn.gone:
	case <-b.stopping.Done():
	}
}

// countAuthFailure counts a failed authentication and reports whether the address of c has exceeded
// maxFailures.
func (l *connLimits) countAuthFailure(c *conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.hosts[c.host]
	now := time.Now()
	if now.Sub(h.windowStart) >= failureWindow {
		h.failures = 0
		h.windowStart = now
	}
	h.failures++
	return h.failures > l.maxFailures
}
