package transport

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A peer holds the traffic counters for one remote address on one UDP socket. Any goroutine may read
// the counters. Only the reader, the single goroutine that reads the socket, counts received datagrams.
type peer struct {
	// Receive side. Except for removed, these fields are written only by the reader.
	received      atomic.Uint64 // datagrams
	receivedBytes atomic.Uint64
	removed       atomic.Bool   // deleted from the peerTable; later datagrams belong to a new peer
	queue         queueEstimate // backlog in quic-go, for recvGate; used only by the reader

	_ [64]byte // padding: the reader and the senders run on different cores and should not share a cache line

	// Send side.
	sendCalls     atomic.Uint64 // successful send system calls
	datagramsSent atomic.Uint64
	gsoRefused    atomic.Bool // the route's device cannot segment, so quic-go sends single packets
	getsMessages  atomic.Bool // see SendsMessages
	sending       sendMeter
	merger        atomic.Pointer[merger] // combines send calls; nil if merging is off
	packetSize    packetSizeEstimate

	errorsMu    sync.Mutex        // guards errorCounts
	errorCounts map[string]uint64 // failed send calls by error name, such as EMSGSIZE; nil if none

	conns atomic.Pointer[[]peerConn] // established connections to this address; copy-on-write

	// Guarded by the lock of the peerTable.
	created   time.Time
	connCount int  // includes connections whose handshake is in progress
	inexact   bool // datagrams may be missing, or belong to an earlier connection
	mixed     bool // several connections have used this peer at the same time
}

// peerConn is the subset of Conn that a peer uses.
type peerConn interface {
	bytesTaken() int64 // bytes consumed from quic-go's receive queue
	path() pathState
}

// pathState is a snapshot of a connection's congestion control state.
type pathState struct {
	cwnd int64         // congestion window in bytes
	rtt  time.Duration // smoothed round-trip time
}

// path returns the state of the peer's only connection. ok is false before the handshake completes, and
// when several connections share the peer's address.
func (p *peer) path() (state pathState, ok bool) {
	conns := p.conns.Load()
	if conns == nil || len(*conns) != 1 {
		return pathState{}, false
	}
	return (*conns)[0].path(), true
}

// countSent records a successful send call of n bytes. The call was split into datagrams of segment
// bytes each, or was a single datagram if segment is 0.
func (p *peer) countSent(n, segment int) {
	p.sendCalls.Add(1)
	if segment <= 0 {
		p.datagramsSent.Add(1)
		p.packetSize.observeUnsegmented(uint32(n))
		return
	}
	p.datagramsSent.Add(uint64((n + segment - 1) / segment)) // round up: the last datagram may be shorter
	p.packetSize.observeSegmented(uint32(segment))
}

// segmented reports whether a send call with several packets has succeeded.
func (p *peer) segmented() bool { return p.datagramsSent.Load() > p.sendCalls.Load() }

// mtu returns the size of a full packet in bytes, or 0 if none has been sent.
func (p *peer) mtu() int { return p.packetSize.bytes() }

// mtuIsLowerBound reports whether a full packet may be larger than mtu says.
func (p *peer) mtuIsLowerBound() bool { return p.packetSize.isLowerBound() }

// flush sends the packets that the peer's merger has buffered, if any.
func (p *peer) flush() {
	if m := p.merger.Load(); m != nil {
		m.flush()
	}
}

// countSendError records a failed send call, whose segment size was 0 if it had none.
func (p *peer) countSendError(err error, segment int) {
	if segment > 0 && errors.Is(err, syscall.EIO) { // quic-go's own test; it does not tell the outcome
		p.gsoRefused.Store(true)
		p.packetSize.endSegments()
	}
	name := errnoName(err)
	p.errorsMu.Lock()
	defer p.errorsMu.Unlock()
	if p.errorCounts == nil {
		p.errorCounts = make(map[string]uint64)
	}
	p.errorCounts[name]++
}

// sendErrors returns a copy of the error counts, or nil if no call has failed.
func (p *peer) sendErrors() map[string]uint64 {
	p.errorsMu.Lock()
	defer p.errorsMu.Unlock()
	return maps.Clone(p.errorCounts)
}

// A packetSizeEstimate infers the size of a full packet from the send calls to one remote address.
//
// With segmentation offload, quic-go passes exactly that size as the segment size. Without it, the
// size is that of the largest datagram. However, path MTU discovery also sends larger probes, which
// may never arrive, so a larger size counts only once it has been sent too often to be a probe. Small
// messages never fill a packet, so after a larger probe that size is only a lower bound.
type packetSizeEstimate struct {
	segment atomic.Uint32 // latest UDP_SEGMENT size; 0 if never set

	// Sizes of datagrams sent without UDP_SEGMENT.
	confirmed      atomic.Uint32 // largest size that was not a probe
	candidate      atomic.Uint32 // a larger size that may still be a probe
	candidateCount atomic.Uint32 // number of datagrams sent with the candidate size
	largest        atomic.Uint32 // probes included
}

// mtuProbeTries is the maximum number of probes that path MTU discovery sends for one packet size. A
// size that is sent more often than that must be one that the path carries.
const mtuProbeTries = 3

// bytes returns the size of a full packet, or 0 if none has been sent.
func (e *packetSizeEstimate) bytes() int {
	if segment := e.segment.Load(); segment > 0 {
		return int(segment)
	}
	return int(e.confirmed.Load())
}

// isLowerBound reports whether a probe was larger than bytes says, and may have passed.
func (e *packetSizeEstimate) isLowerBound() bool {
	return e.segment.Load() == 0 && e.largest.Load() > e.confirmed.Load()
}

// endSegments notes that later send calls will tell no segment size.
func (e *packetSizeEstimate) endSegments() {
	e.confirmed.Store(max(e.confirmed.Load(), e.segment.Load()))
	e.segment.Store(0)
}

// observeSegmented records the segment size of a send call.
func (e *packetSizeEstimate) observeSegmented(segment uint32) {
	if e.segment.Load() != segment {
		e.segment.Store(segment)
	}
}

// observeUnsegmented records the size of a datagram that was sent without a segment size.
func (e *packetSizeEstimate) observeUnsegmented(size uint32) {
	confirmed := e.confirmed.Load()
	if size <= confirmed || size < minPacketSize {
		return // nothing new, or not a full packet
	}
	if size > e.largest.Load() {
		e.largest.Store(size)
	}
	if confirmed == 0 { // trust the first full packet at once, because quic-go never reduces the size
		e.confirmed.Store(size)
		return
	}
	if e.candidate.Load() != size {
		e.candidate.Store(size)
		e.candidateCount.Store(1)
		return
	}
	if e.candidateCount.Add(1) > mtuProbeTries {
		e.confirmed.Store(size)
	}
}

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
