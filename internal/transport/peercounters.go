package transport

import (
	"maps"
	"sync"
	"sync/atomic"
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

// flush sends the packets that the peer's merger has buffered, if any.
func (p *peer) flush() {
	if m := p.merger.Load(); m != nil {
		m.flush()
	}
}

// countSendError records a failed send call.
func (p *peer) countSendError(err error) {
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
