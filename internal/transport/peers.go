package transport

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// A peerTable maps the remote addresses of one UDP socket to peers, which hold the traffic counters and
// the connections for an address.
//
// A connection calls register when it begins, attach after its handshake, and unregister when it ends.
// The reader (the goroutine that reads the socket) also creates peers for unknown addresses, so that
// the counters include the handshake.
type peerTable struct {
	// sole is the only peer of an unshared dialled socket, and nil on other sockets. Packets from
	// addresses other than soleAddr are counted as stray.
	sole     *peer
	soleAddr netip.AddrPort

	// newMerger creates the merger that combines a peer's send calls. If nil, calls are not merged.
	newMerger func(*peer) *merger

	byAddr sync.Map // netip.AddrPort -> *peer; lookups take no lock
	stray  peer     // catch-all for addresses without a peer

	mu           sync.Mutex
	unregistered int       // number of peers in byAddr without a connection
	inexactUntil time.Time // peers created before this time may have lost their first counts

	// One-entry lookup cache, because bulk data arrives as consecutive datagrams from one address. Only
	// the reader uses these fields.
	lastAddr netip.AddrPort
	last     *peer
}

// countReceived counts datagrams from addr and returns its peer. Only the reader may call it.
func (t *peerTable) countReceived(addr netip.AddrPort, datagrams, bytes uint64) *peer {
	p := t.forReceive(addr)
	p.received.Add(datagrams)
	p.receivedBytes.Add(bytes)
	return p
}

// forReceive returns the peer for a source address, creating the peer if necessary.
func (t *peerTable) forReceive(addr netip.AddrPort) *peer {
	if t.sole != nil {
		if addr != t.soleAddr {
			return &t.stray
		}
		return t.sole
	}
	if t.last != nil && t.lastAddr == addr && !t.last.removed.Load() {
		return t.last
	}
	p := t.getOrCreate(addr)
	t.last, t.lastAddr = p, addr
	return p
}

// forSend returns the peer for a destination address. It never creates a peer.
func (t *peerTable) forSend(addr netip.AddrPort) *peer {
	if t.sole != nil {
		return t.sole
	}
	if p, ok := t.byAddr.Load(addr); ok {
		return p.(*peer)
	}
	return &t.stray
}

func (t *peerTable) getOrCreate(addr netip.AddrPort) *peer {
	if p, ok := t.byAddr.Load(addr); ok {
		return p.(*peer)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.createLocked(addr)
}

// createLocked returns the peer for addr, creating it if necessary. The caller must hold t.mu.
func (t *peerTable) createLocked(addr netip.AddrPort) *peer {
	if p, ok := t.byAddr.Load(addr); ok {
		return p.(*peer)
	}
	now := time.Now()
	if t.unregistered >= maxUnregisteredPeers {
		t.sweepLocked(now)
	}
	p := &peer{created: now, inexact: now.Before(t.inexactUntil)}
	t.byAddr.Store(addr, p)
	t.unregistered++
	return p
}

const (
	// maxUnregisteredPeers limits the peers without a connection. A listener receives packets from
	// addresses that have no connection yet, and that may never get one.
	maxUnregisteredPeers = 4096
	// unregisteredLife is the age at which a peer is no longer expected to get a connection, because
	// any handshake would have finished.
	unregisteredLife = 30 * time.Second
)

// sweepLocked evicts expired peers that never got a connection. If many recent unregistered peers
// remain, the socket is being flooded. They are then evicted as well, although some may still be in a
// handshake and will lose their first counts.
func (t *peerTable) sweepLocked(now time.Time) {
	t.removeUnregisteredLocked(now, unregisteredLife)
	if t.unregistered >= maxUnregisteredPeers/2 {
		t.removeUnregisteredLocked(now, 0)
		t.inexactUntil = now.Add(unregisteredLife)
	}
}

// removeUnregisteredLocked removes the peers without a connection that are at least as old as age.
func (t *peerTable) removeUnregisteredLocked(now time.Time, age time.Duration) {
	t.byAddr.Range(func(addr, value any) bool {
		if p := value.(*peer); p.connCount == 0 && now.Sub(p.created) >= age {
			t.removeLocked(addr.(netip.AddrPort), p)
			t.unregistered--
		}
		return true
	})
}

func (t *peerTable) removeLocked(addr netip.AddrPort, p *peer) {
	p.removed.Store(true)
	t.byAddr.Delete(addr)
}

// setSole registers the only connection of an unshared dialled socket.
func (t *peerTable) setSole(addr netip.AddrPort) *peer {
	t.sole, t.soleAddr = &peer{connCount: 1}, addr
	return t.sole
}

// register returns the peer for a new connection. The peer's counters include the handshake.
func (t *peerTable) register(addr netip.AddrPort) *peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.createLocked(addr)
	if p.connCount == 0 {
		t.unregistered--
		// A peer that is older than a handshake may have counted late packets of an earlier
		// connection.
		p.inexact = p.inexact || time.Since(p.created) >= unregisteredLife
	} else {
		p.mixed = true
	}
	p.connCount++
	return p
}

// attach links a registered connection to p after the handshake, so that p can query the connection's
// state.
func (t *peerTable) attach(p *peer, c peerConn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var conns []peerConn
	if old := p.conns.Load(); old != nil {
		conns = slices.Clone(*old) // copy-on-write: other goroutines may be reading the old slice
	}
	conns = append(conns, c)
	p.conns.Store(&conns)
	if t.newMerger != nil && p.merger.Load() == nil {
		p.merger.Store(t.newMerger(p))
	}
}

// unregister removes an ended connection, and removes p with its last connection. c is nil if the
// connection was never attached.
func (t *peerTable) unregister(addr netip.AddrPort, p *peer, c peerConn) {
	t.mu.Lock()
	if old := p.conns.Load(); old != nil && c != nil {
		remaining := slices.DeleteFunc(slices.Clone(*old), func(o peerConn) bool { return o == c })
		p.conns.Store(&remaining)
	}
	p.connCount--
	last := p.connCount == 0
	if last && p != t.sole { // the sole peer is not in byAddr
		t.removeLocked(addr, p)
	}
	t.mu.Unlock()
	if m := p.merger.Load(); m != nil && last {
		m.stop() // outside the lock, because stop sends packets
	}
}

// isMixed reports whether several connections were counted together.
func (t *peerTable) isMixed(p *peer) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return p.mixed
}

// whyInexact returns the reason why p's counters do not describe exactly one connection, or "" if they
// do.
func (t *peerTable) whyInexact(p *peer) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case p.mixed:
		return "several connections share the socket and the peer's address"
	case p.inexact:
		return "too many unknown addresses sent to the socket: the connection's first datagrams may not be counted"
	}
	return ""
}

// addrPort converts an address to a table key. An IPv4 address and its IPv4-mapped IPv6 form have the
// same key.
func addrPort(addr net.Addr) netip.AddrPort {
	udp, ok := addr.(*net.UDPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	ap := udp.AddrPort()
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
}
