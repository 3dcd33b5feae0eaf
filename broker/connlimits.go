package broker

import (
	"net/netip"
	"sync"
	"time"
)

// connLimits caps the number of connections, so that no single address or tenant can lock the other
// clients out.
//
// A connection is pending until one of its streams has authenticated. Pending connections are
// limited per address and in total, and the oldest is closed when a limit is reached. A flood of
// pending connections therefore neither blocks new clients nor displaces authenticated ones.
//
// Authenticated connections are limited per address and tenant, so tenants behind one address do
// not compete. Half of MaxConns is reserved in equal shares for the tenants. Any tenant may borrow
// from the other half.
type connLimits struct {
	max         int // Config.MaxConns
	maxPerAddr  int // Config.MaxConnsPerAddr
	maxFailures int // Config.AuthFailuresPerAddr
	share       int // connections reserved for each tenant
	lendable    int // unreserved connections, which any tenant may borrow

	mu      sync.Mutex
	hosts   map[netip.Prefix]*host
	pending chain[conn]    // oldest first, linked by conn.pendingLink
	tenants map[string]int // authenticated connections of each tenant that has a share
	lent    int            // authenticated connections that are beyond their tenant's share
}

// A host is one client address: an IPv4 address or an IPv6 /64.
type host struct {
	open          int            // connections, including those that are being closed
	pending       chain[conn]    // oldest first, linked by conn.hostPendingLink
	authenticated map[string]int // number of connections by tenant
	failures      int            // failed authentications in the current failureWindow
	windowStart   time.Time      // start of the current failureWindow
}

// failureWindow is the period in which failed authentications are counted.
const failureWindow = time.Minute

func newConnLimits(cfg *Config) *connLimits {
	l := &connLimits{
		max: cfg.MaxConns, maxPerAddr: cfg.MaxConnsPerAddr, maxFailures: cfg.AuthFailuresPerAddr,
		tenants: make(map[string]int), hosts: make(map[netip.Prefix]*host),
	}
	for _, s := range cfg.Streams {
		l.tenants[s.Tenant] = 0
	}
	for _, s := range cfg.Caches {
		l.tenants[s.Tenant] = 0
	}
	if len(l.tenants) > 0 {
		l.share = l.max / 2 / len(l.tenants)
	}
	l.lendable = l.max - l.share*len(l.tenants)
	return l
}

// add registers a new, pending connection. If that exceeds a limit, add returns the oldest pending
// connection, which the caller must close, and the reason. Otherwise oldest is nil.
func (l *connLimits) add(c *conn) (oldest *conn, why string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.hosts[c.host]
	if h == nil {
		h = &host{authenticated: make(map[string]int)}
		l.hosts[c.host] = h
	}
	h.open++
	switch {
	case h.pending.n >= l.maxPerAddr:
		oldest, why = h.pending.first(), "max connections per address exceeded"
	case l.pending.n >= l.max:
		oldest, why = l.pending.first(), "max connections exceeded"
	}
	if oldest != nil {
		oldest.unlinkPending()
	}
	l.pending.pushBack(c, &c.pendingLink)
	h.pending.pushBack(c, &c.hostPendingLink)
	return oldest, why
}

// unlinkPending removes c from both pending lists, if it is in them. The caller must hold connLimits.mu.
func (c *conn) unlinkPending() {
	c.pendingLink.unlink()
	c.hostPendingLink.unlink()
}

// admit moves a pending connection to the tenant's count after one of its streams has
// authenticated. It returns "" on success, or the reason for refusing the connection. Calls for
// later streams of an admitted connection do nothing.
func (l *connLimits) admit(c *conn, tenant string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.tenant.Load() != nil {
		return "" // another stream has authenticated before, so the connection is counted
	}
	if c.pendingLink.in == nil {
		return "max connections exceeded" // add has already evicted this connection
	}
	h := l.hosts[c.host]
	if h.authenticated[tenant] >= l.maxPerAddr {
		return "max connections per address exceeded"
	}
	borrows := l.beyondShare(tenant, l.tenants[tenant]+1)
	if borrows && l.lent >= l.lendable {
		return "max connections exceeded"
	}
	c.unlinkPending()
	c.tenant.Store(&tenant)
	h.authenticated[tenant]++
	if _, hasShare := l.tenants[tenant]; hasShare {
		l.tenants[tenant]++
	}
	if borrows {
		l.lent++
	}
	return ""
}

// beyondShare reports whether a tenant's nth connection is beyond its share. Tenants without a
// stream or cache have no share.
func (l *connLimits) beyondShare(tenant string, nth int) bool {
	_, hasShare := l.tenants[tenant]
	return !hasShare || nth > l.share
}

// remove removes a connection that has ended.
func (l *connLimits) remove(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.unlinkPending()
	h := l.hosts[c.host]
	h.open--
	if tenant := c.tenant.Load(); tenant != nil {
		if h.authenticated[*tenant]--; h.authenticated[*tenant] == 0 {
			delete(h.authenticated, *tenant)
		}
		// The tenant returns a borrowed slot first, whichever of its connections has ended.
		if l.beyondShare(*tenant, l.tenants[*tenant]) {
			l.lent--
		}
		if _, hasShare := l.tenants[*tenant]; hasShare {
			l.tenants[*tenant]--
		}
	}
	if h.idle() {
		delete(l.hosts, c.host)
	}
}

// countAuthFailure counts a failed authentication and reports whether the address of c has exceeded
// maxFailures.
func (l *connLimits) countAuthFailure(c *conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	h, now := l.hosts[c.host], time.Now()
	if now.Sub(h.windowStart) >= failureWindow {
		h.failures, h.windowStart = 0, now
	}
	h.failures++
	return h.failures > l.maxFailures
}

// agePending adds elapsed to the age of every pending connection, and returns the connections that
// are older than timeout. It also forgets idle hosts.
func (l *connLimits) agePending(elapsed, timeout time.Duration) (expired []*conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p := l.pending.head; p != nil; p = p.next {
		c := p.owner
		c.pendingFor += elapsed
		if c.pendingFor > timeout {
			expired = append(expired, c)
		}
	}
	for key, h := range l.hosts {
		if h.idle() {
			delete(l.hosts, key)
		}
	}
	return expired
}

// idle reports whether the host can be forgotten: it has no connections and no recent failures.
func (h *host) idle() bool {
	return h.open == 0 && time.Since(h.windowStart) >= failureWindow
}
