package broker

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"felix/broker/internal/chain"
	"felix/broker/internal/frames"
	"felix/internal/felix/transport"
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
// A client's new connection may exceed these limits by as many as it has lost, until those are gone; see conn.admit.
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
	pending chain.List[conn]      // oldest first, linked by conn.pendingLink
	tenants map[string]int        // authenticated connections of each tenant that has a share
	lent    int                   // authenticated connections that are beyond their tenant's share
	clients map[clientKey][]*conn // authenticated connections of the clients that have given a name
}

type clientKey struct{ tenant, name string }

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
		clients:     make(map[clientKey][]*conn),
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

// admit is connLimits.admit for the connection of a client, whose name may be "". If a limit refuses it, the broker closes
// those of the client on which the heartbeats have stopped. Their subscriptions wait for a handover, which needs the new connection.
func (c *conn) admit(tenant, client string) (whyRefused string) {
	l := c.broker.connLimits
	if whyRefused = l.admit(c, tenant, client); whyRefused == "" || client == "" {
		return whyRefused
	}
	for _, old := range l.connsOf(clientKey{tenant, client}) {
		if old.redials.Load() && time.Since(old.quic.AnsweredAt()) > transport.RedialPeriod+old.quic.Deadline() {
			_ = old.quic.CloseWithError(transport.CodeSilent, "no heartbeats, and another connection needs the place") // it may have ended
		}
	}
	return l.admit(c, tenant, client)
}

func (l *connLimits) connsOf(client clientKey) []*conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.clients[client])
}

// admit moves a pending connection to the tenant's count after one of its streams has
// authenticated. It returns "" on success, or the reason for refusing the connection. Calls for
// later streams of an admitted connection do nothing.
//
// The client's own ended connections do not count, up to as many as the limit. So no limit is exceeded by open connections, and
// none more than twice by all.
func (l *connLimits) admit(c *conn, tenant, client string) (whyRefused string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.tenant.Load() != nil {
		return "" // another stream has authenticated before, so the connection is counted
	}
	if !c.pendingLink.Linked() {
		return tooManyConns // add has already evicted this connection
	}
	h, key := l.hosts[c.host], clientKey{tenant, client}
	var ended, endedHere int
	for _, old := range l.clients[key] {
		if old.ended() {
			if ended++; old.host == c.host {
				endedHere++
			}
		}
	}
	if h.authenticated[tenant]-min(endedHere, l.maxPerAddr) >= l.maxPerAddr {
		return tooManyConnsPerAddr
	}
	if !l.takeSlot(tenant, min(ended, l.lendable)) {
		return tooManyConns
	}
	if c.client = client; client != "" {
		l.clients[key] = append(l.clients[key], c)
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
		key := clientKey{*tenant, c.client}
		if l.clients[key] = slices.DeleteFunc(l.clients[key], func(other *conn) bool { return other == c }); len(l.clients[key]) == 0 {
			delete(l.clients, key)
		}
	}
	if h.idle() {
		delete(l.hosts, c.host)
	}
}

// takeSlot counts one more connection of the tenant: against its share if that has room, and
// otherwise as borrowed. It returns false if nothing is left to borrow, with so many uncounted. A tenant without a stream
// or cache has no share, so it always borrows. The caller must hold l.mu.
func (l *connLimits) takeSlot(tenant string, uncounted int) bool {
	conns, hasShare := l.tenants[tenant]
	if !hasShare || conns >= l.share {
		if l.lent-uncounted >= l.lendable {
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
func (c *conn) handleAuthFailure(tenant string, err error) {
	b := c.broker
	b.authFailures.Add(1)
	b.warn("authentication refused", "remote", c.remote, "tenant", tenant, "cause", err)
	if !b.connLimits.countAuthFailure(c) {
		return
	}
	select {
	case <-time.After(failureDelay):
		if c.tenant.Load() == nil {
			c.closeOverLimit(transport.CodeAuth, "max failed authentications per address exceeded")
		}
	case <-c.gone:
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

// startWatch starts the watchdog goroutine, which enforces two timeouts: AuthTimeout for
// connections that do not authenticate, and FrameTimeout for clients that stall in the middle of a
// frame. It also ends the streams of expired tokens, and the subscriptions of silent clients that hold up publishers. A single
// polling goroutine avoids a timer per stream. It exits when Shutdown or Close begins. The caller must hold b.mu.
func (b *Broker) startWatch() {
	if b.watchEnded != nil {
		return // already started for another listener
	}
	b.watchEnded = make(chan struct{})
	go func() {
		defer close(b.watchEnded)
		b.watch()
	}()
}

// checksPerTimeout is the number of checks during the shorter of the two timeouts. A timeout is
// therefore detected at most an eighth of that period late.
const checksPerTimeout = 8

// watch is the watchdog goroutine.
func (b *Broker) watch() {
	// Each check counts as one interval, however much time has really passed. Otherwise clients
	// would be blamed for the time in which the broker itself was suspended.
	interval := min(b.cfg.FrameTimeout, b.cfg.AuthTimeout) / checksPerTimeout
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-b.stopping.Done():
			return
		case <-tick.C:
		}
		b.closeUnauthenticated(interval)
		for _, c := range b.openConns() {
			c.endSlowStreams(interval)
			c.renewOrEnd(time.Now())
			c.endSilentBlockers(interval)
		}
	}
}

// closeUnauthenticated closes the connections that have not authenticated within AuthTimeout.
// elapsed is the time since the last call.
func (b *Broker) closeUnauthenticated(elapsed time.Duration) {
	timeout := b.cfg.AuthTimeout
	overdue := b.connLimits.agePending(elapsed, timeout)
	for _, c := range overdue {
		c.closeOverLimit(transport.CodeAuth, "not authenticated within "+timeout.String())
	}
}

// endSlowStreams ends the streams whose client has stalled in the middle of a frame. elapsed is the
// time since the last call.
func (c *conn) endSlowStreams(elapsed time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waitingPublishes.Load() > 0 {
		// While a publish waits for room, its stream is not read. All streams of the connection
		// share the flow-control credit, so the client may be unable to send on the others too.
		for s := range c.streams {
			s.watched = frames.Watch{} // restart the timeout
		}
		return
	}
	for s := range c.streams {
		why := s.watched.Look(&s.in, elapsed, c.broker.cfg.FrameTimeout)
		if why == "" {
			continue // the client is fast enough
		}
		if c.draining {
			continue // shutdown has already stopped the readers
		}
		// Set cutOff first: the expired deadline wakes the reader, which then reads cutOff.
		s.cutOff.Store(&refusal{code: transport.CodeLimit, message: why})
		s.recv.SetReadDeadline(longAgo)
	}
}
