package transport

import (
	"net/netip"
	"slices"
	"sync"
	"time"
)

// A peerTable maps the remote addresses of one UDP socket to peers, which hold the traffic counters and
// the connections for an address.
//
// A connection calls register when it begins, attach after its handshake, and unregister when it ends.
//
// Datagrams can arrive before a connection registers. So that the counters include the handshake, the
// reader (the goroutine that reads the socket) creates a peer for every unknown address. Such a peer is
// "unclaimed" until a connection registers it. Anybody can send datagrams, so the number of unclaimed
// peers is limited.
type peerTable struct {
	// A dialled socket that is not shared has only this peer, and does not use byAddr. On other sockets,
	// sole is nil.
	sole     *peer
	soleAddr netip.AddrPort

	// newMerger creates the merger that combines a peer's send calls. If nil, calls are not merged.
	newMerger func(*peer) *merger

	byAddr sync.Map // netip.AddrPort -> *peer; lookups take no lock
	stray  peer     // counts the traffic of addresses that have no peer

	mu           sync.Mutex
	unclaimed    int       // number of unclaimed peers in byAddr
	inexactUntil time.Time // peers created before this time may have lost their first counts

	// One-entry lookup cache, because bulk data arrives as consecutive datagrams from one address. Only
	// the reader uses these fields.
	lastAddr netip.AddrPort
	last     *peer
}

const (
	// maxUnclaimedPeers is the number of unclaimed peers at which the table is swept.
	maxUnclaimedPeers = 4096
	// unclaimedLife is the age at which a peer is no longer expected to get a connection, because
	// any handshake would have finished.
	unclaimedLife = 30 * time.Second
)

// setSole registers the only connection of an unshared dialled socket.
func (t *peerTable) setSole(addr netip.AddrPort) *peer {
	t.sole = &peer{connCount: 1}
	t.soleAddr = addr
	return t.sole
}

// register returns the peer for a new connection. The peer's counters include the handshake.
func (t *peerTable) register(addr netip.AddrPort) *peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.getOrCreateLocked(addr)
	if p.connCount == 0 {
		t.unclaimed--
		// A peer that is older than a handshake may have counted late packets of an earlier connection.
		if time.Since(p.created) >= unclaimedLife {
			p.inexact = true
		}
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
	wasLastConn := p.connCount == 0
	if wasLastConn && p != t.sole { // the sole peer is not in byAddr
		t.removeLocked(addr, p)
	}
	t.mu.Unlock()
	if m := p.merger.Load(); m != nil && wasLastConn {
		m.stop() // outside the lock, because stop sends packets
	}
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
	t.last = p
	t.lastAddr = addr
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

// getOrCreate returns the peer for addr. It takes the lock only if it has to create the peer.
func (t *peerTable) getOrCreate(addr netip.AddrPort) *peer {
	if p, ok := t.byAddr.Load(addr); ok {
		return p.(*peer)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.getOrCreateLocked(addr)
}

// getOrCreateLocked returns the peer for addr, creating it if necessary. The caller must hold t.mu.
func (t *peerTable) getOrCreateLocked(addr netip.AddrPort) *peer {
	if p, ok := t.byAddr.Load(addr); ok {
		return p.(*peer)
	}
	now := time.Now()
	if t.unclaimed >= maxUnclaimedPeers {
		t.sweepLocked(now)
	}
	p := &peer{created: now, inexact: now.Before(t.inexactUntil)}
	t.byAddr.Store(addr, p)
	t.unclaimed++
	return p
}

// sweepLocked evicts expired peers that never got a connection. If many recent unclaimed peers
// remain, the socket is being flooded. They are then evicted as well, although some may still be in a
// handshake and will lose their first counts.
func (t *peerTable) sweepLocked(now time.Time) {
	t.removeUnclaimedLocked(now, unclaimedLife)
	flooded := t.unclaimed >= maxUnclaimedPeers/2
	if flooded {
		t.removeUnclaimedLocked(now, 0) // whatever their age
		t.inexactUntil = now.Add(unclaimedLife)
	}
}

// removeUnclaimedLocked removes the unclaimed peers that are at least as old as age.
func (t *peerTable) removeUnclaimedLocked(now time.Time, age time.Duration) {
	t.byAddr.Range(func(addr, value any) bool {
		p := value.(*peer)
		if p.connCount == 0 && now.Sub(p.created) >= age {
			t.removeLocked(addr.(netip.AddrPort), p)
			t.unclaimed--
		}
		return true
	})
}

func (t *peerTable) removeLocked(addr netip.AddrPort, p *peer) {
	p.removed.Store(true)
	t.byAddr.Delete(addr)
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
