package broker

import (
	"net/netip"
	"sync"
	"time"

	"felix/broker/internal/chain"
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
//
// The broker calls add for a new connection, admit when it authenticates, and remove when it ends.
type connLimits struct {
	maxConns    int // Config.MaxConns
	maxPerAddr  int // Config.MaxConnsPerAddr
	maxFailures int // Config.AuthFailuresPerAddr
	share       int // connections reserved for each tenant
	lendable    int // unreserved connections, which any tenant may borrow

	mu      sync.Mutex
	hosts   map[netip.Prefix]*host
	pending chain.List[conn] // oldest first, linked by conn.pendingLink
	tenants map[string]int   // authenticated connections of each tenant that has a share
	lent    int              // authenticated connections that are beyond their tenant's share
}

// A host is one client address: an IPv4 address or an IPv6 /64.
type host struct {
	open          int              // connections, including those that are being closed
	pending       chain.List[conn] // oldest first, linked by conn.hostPendingLink
	authenticated map[string]int   // number of connections by tenant
	failures      int              // failed authentications in the current failureWindow
	windowStart   time.Time        // start of the current failureWindow
}

// The reasons that a client is given when its connection is closed or refused.
const (
	tooManyConns        = "max connections exceeded"
	tooManyConnsPerAddr = "max connections per address exceeded"
)

func newConnLimits(cfg *Config) *connLimits {
	tenants := make(map[string]int)
	for _, s := range cfg.Streams {
		tenants[s.Tenant] = 0
	}
	for _, s := range cfg.Caches {
		tenants[s.Tenant] = 0
	}
	share := 0
	if len(tenants) > 0 {
		share = cfg.MaxConns / 2 / len(tenants)
	}
	return &connLimits{
		maxConns:    cfg.MaxConns,
		maxPerAddr:  cfg.MaxConnsPerAddr,
		maxFailures: cfg.AuthFailuresPerAddr,
		share:       share,
		lendable:    cfg.MaxConns - share*len(tenants),
		hosts:       make(map[netip.Prefix]*host),
		tenants:     tenants,
	}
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
	case h.pending.Len() >= l.maxPerAddr:
		oldest, why = h.pending.First(), tooManyConnsPerAddr
	case l.pending.Len() >= l.maxConns:
		oldest, why = l.pending.First(), tooManyConns
	}
	if oldest != nil {
		oldest.unlinkPending()
	}
	l.pending.PushBack(c, &c.pendingLink)
	h.pending.PushBack(c, &c.hostPendingLink)
	return oldest, why
}

// unlinkPending removes c from both pending lists, if it is in them. The caller must hold connLimits.mu.
func (c *conn) unlinkPending() {
	c.pendingLink.Unlink()
	c.hostPendingLink.Unlink()
}

// admit moves a pending connection to the tenant's count after one of its streams has
// authenticated. It returns "" on success, or the reason for refusing the connection. Calls for
// later streams of an admitted connection do nothing.
func (l *connLimits) admit(c *conn, tenant string) (whyRefused string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.tenant.Load() != nil {
		return "" // another stream has authenticated before, so the connection is counted
	}
	if !c.pendingLink.Linked() {
		return tooManyConns // add has already evicted this connection
	}
	h := l.hosts[c.host]
	if h.authenticated[tenant] >= l.maxPerAddr {
		return tooManyConnsPerAddr
	}
	if !l.takeSlot(tenant) {
		return tooManyConns
	}
	c.unlinkPending()
	c.tenant.Store(&tenant)
	h.authenticated[tenant]++
	return ""
}

// remove removes a connection that has ended.
func (l *connLimits) remove(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.unlinkPending()
	h := l.hosts[c.host]
	h.open--
	if tenant := c.tenant.Load(); tenant != nil {
		h.removeAuthenticated(*tenant)
		l.returnSlot(*tenant)
	}
	if h.idle() {
		delete(l.hosts, c.host)
	}
}

// takeSlot counts one more connection of the tenant: against its share if that has room, and
// otherwise as borrowed. It returns false if nothing is left to borrow. A tenant without a stream
// or cache has no share, so it always borrows. The caller must hold l.mu.
func (l *connLimits) takeSlot(tenant string) bool {
	conns, hasShare := l.tenants[tenant]
	if !hasShare || conns >= l.share {
		if l.lent >= l.lendable {
			return false
		}
		l.lent++
	}
	if hasShare {
		l.tenants[tenant]++
	}
	return true
}

// returnSlot undoes takeSlot. The tenant returns a borrowed slot first, whichever of its
// connections has ended. The caller must hold l.mu.
func (l *connLimits) returnSlot(tenant string) {
	conns, hasShare := l.tenants[tenant]
	if !hasShare || conns > l.share {
		l.lent--
	}
	if hasShare {
		l.tenants[tenant]--
	}
}

// agePending adds elapsed to the age of every pending connection, and returns the connections that
// are older than timeout. It also forgets idle hosts.
func (l *connLimits) agePending(elapsed, timeout time.Duration) (expired []*conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p := l.pending.Head(); p != nil; p = p.Next() {
		c := p.Owner()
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

// removeAuthenticated counts one connection less for the tenant.
func (h *host) removeAuthenticated(tenant string) {
	h.authenticated[tenant]--
	if h.authenticated[tenant] == 0 {
		delete(h.authenticated, tenant)
	}
}

// idle reports whether the host can be forgotten: it has no connections and no recent failures.
func (h *host) idle() bool {
	return h.open == 0 && time.Since(h.windowStart) >= failureWindow
}
