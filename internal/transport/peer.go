package transport

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

// A peer holds the traffic counters for one remote address on one UDP socket, and infers the packet
// size in use. The receive counters are written only by the reader, the single goroutine that reads the
// socket. Any goroutine may read the counters.
type peer struct {
	// Receive side. Except for removed, these fields are written only by the reader.
	received      atomic.Uint64 // datagrams
	receivedBytes atomic.Uint64
	removed       atomic.Bool   // deleted from the peerTable; later datagrams belong to a new peer
	queue         queueEstimate // backlog in quic-go, for recvGate; used only by the reader

	_ [64]byte // padding: the reader and the senders run on different cores and should not share a cache line

	sendCalls     atomic.Uint64 // successful send system calls
	datagramsSent atomic.Uint64
	sending       sendMeter
	merger        atomic.Pointer[merger] // combines send calls; nil if merging is off

	// State for inferring the packet size; see mtu.
	segment        atomic.Uint32 // latest UDP_SEGMENT size; 0 if never set
	singleSize     atomic.Uint32 // largest confirmed size among datagrams sent without UDP_SEGMENT
	candidateSize  atomic.Uint32 // unconfirmed larger size, possibly a path MTU probe
	candidateCount atomic.Uint32 // number of datagrams sent with candidateSize

	mu          sync.Mutex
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
		p.updateSingleSize(uint32(n))
		return
	}
	p.datagramsSent.Add(uint64((n + segment - 1) / segment)) // round up: the last datagram may be shorter
	if p.segment.Load() != uint32(segment) {
		p.segment.Store(uint32(segment))
	}
}

// mtuProbeTries is the maximum number of probes that path MTU discovery sends for one packet size. A
// size that is sent more often than that must be one that the path carries.
const mtuProbeTries = 3

// updateSingleSize infers the packet size from an unsegmented datagram of n bytes. The first full-size
// datagram is trusted immediately, because quic-go never reduces the size. A larger size is trusted
// only once it has been sent too often to be a probe.
func (p *peer) updateSingleSize(n uint32) {
	known := p.singleSize.Load()
	switch {
	case n <= known || n < minPacketSize: // not larger than the known size, or not a full packet
	case known == 0:
		p.singleSize.Store(n)
	case p.candidateSize.Load() != n:
		p.candidateSize.Store(n)
		p.candidateCount.Store(1)
	case p.candidateCount.Add(1) > mtuProbeTries:
		p.singleSize.Store(n)
	}
}

// segmented reports whether a send call with several packets has succeeded.
func (p *peer) segmented() bool { return p.datagramsSent.Load() > p.sendCalls.Load() }

// mtu returns the size of a full packet in bytes, or 0 if none has been sent. With segmentation
// offload, quic-go passes exactly that size as the segment size.
func (p *peer) mtu() int {
	if seg := p.segment.Load(); seg > 0 {
		return int(seg)
	}
	return int(p.singleSize.Load())
}

func (p *peer) countSendError(err error) {
	name := errnoName(err)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.errorCounts == nil {
		p.errorCounts = make(map[string]uint64)
	}
	p.errorCounts[name]++
}

// sendErrors returns a copy of the error counts, or nil if no call has failed.
func (p *peer) sendErrors() map[string]uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.errorCounts)
}
