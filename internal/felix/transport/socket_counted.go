package transport

import (
	"net"
	"runtime"
	"sync"
	"syscall"
	"time"

	"golang.org/x/net/ipv4"
)

// A countedConn wraps the UDP socket given to quic-go, in order to count datagrams and system calls. It
// intercepts WriteMsgUDP and ReadBatch. Because *net.UDPConn is embedded, quic-go still uses
// segmentation offload (GSO), ECN and batched reads. Counting costs a few atomic additions per call,
// too little to show in a throughput measurement.
//
// Three optional features sit between quic-go and the kernel. A merger combines writes into fewer
// system calls, a groReader splits the datagrams that the kernel has merged, and a recvGate delays
// reads. Without them, writes and reads pass straight through to the socket.
type countedConn struct {
	*net.UDPConn
	calls socketCalls // makes the system calls
	peers peerTable   // counters per remote address
	reads WakeupMeter // counts read system calls and their datagrams and bytes

	gro     *groReader // splits datagrams that the kernel has merged; nil if receive offload is off
	gate    *recvGate  // delays reads while quic-go's queue is full; a nil gate does nothing
	ids     *connIDs   // of a listener that sends stateless resets; otherwise nil
	hideGSO bool       // make quic-go believe that the socket lacks segmentation offload

	acksLast bool // let other goroutines run before an ack is sent
}

// isAck guesses from the size of an encrypted packet for p whether it only acknowledges something. The ack of a publish is as
// large as a small message, so only the use of the connection tells those two apart.
func (p *peer) isAck(packetBytes int) bool {
	const smallestMessage, largestPublishAck = 50, 99
	return packetBytes < smallestMessage || packetBytes <= largestPublishAck && !p.getsMessages.Load()
}

// SendsMessages says that this end of c sends messages, and not only acks, which may have to wait for the messages of other
// connections. A dialled connection is known to do so.
func SendsMessages(c *Conn) {
	if c.peer != nil {
		c.peer.getsMessages.Store(true)
	}
}

func newCountedConn(conn *net.UDPConn) *countedConn {
	return &countedConn{UDPConn: conn, calls: netCalls{conn, ipv4.NewPacketConn(conn)}}
}

// socketCalls makes the system calls that read and write a socket.
type socketCalls interface {
	batchReader
	msgWriter
}

type msgWriter interface {
	WriteMsgUDP(b, oob []byte, addr *net.UDPAddr) (n, oobn int, err error)
}

// netCalls leaves the system calls to packages net and ipv4. The latter also reads IPv6.
type netCalls struct {
	msgWriter
	batchReader
}

// SyscallConn gives quic-go access to the socket, which it uses to set options and detect offloads.
func (c *countedConn) SyscallConn() (syscall.RawConn, error) {
	raw, err := c.UDPConn.SyscallConn()
	if err == nil && c.hideGSO {
		raw = unsegmented{raw}
	}
	return raw, err
}

// WriteMsgUDP sends b as one datagram or, if oob specifies a segment size, as several datagrams of that
// size. If writes to addr are being merged, the datagrams may be buffered and sent with a later write.
// See merger for how errors are handled in that case.
func (c *countedConn) WriteMsgUDP(b, oob []byte, addr *net.UDPAddr) (n, oobn int, err error) {
	p := c.peers.forSend(addrPort(addr))
	if c.acksLast && p.isAck(len(b)) && runtime.GOMAXPROCS(0) == 1 {
		// A delivery that is ready should leave first. With several
		// threads the two leave together, and a yield only lengthens the tail.
		runtime.Gosched()
	}
	if m := p.merger.Load(); m != nil {
		err = m.write(b, oob, addr)
	} else {
		err = c.send(p, b, oob, addr)
	}
	if err != nil {
		return 0, 0, err
	}
	return len(b), len(oob), nil
}

// newMerger returns a merger that combines consecutive writes to p into fewer system calls.
func (c *countedConn) newMerger(p *peer) *merger {
	send := func(b, oob []byte, addr *net.UDPAddr) error { return c.send(p, b, oob, addr) }
	return &merger{send: send, segmented: p.segmented}
}

// send makes one system call and updates p's counters.
func (c *countedConn) send(p *peer, b, oob []byte, addr *net.UDPAddr) error {
	began := time.Now()
	n, _, err := c.calls.WriteMsgUDP(b, oob, addr)
	if err != nil {
		p.countSendError(err, segmentSize(oob))
	} else {
		p.countSent(n, segmentSize(oob))
		if state, ok := p.path(); ok { // ok only if p has exactly one connection
			p.sending.record(n, time.Since(began), state)
		}
	}
	c.gate.wakeReader()
	return err
}

// ReadBatch returns the datagrams that have arrived. It blocks until there is at least one. quic-go
// calls it from a single goroutine.
func (c *countedConn) ReadBatch(ms []ipv4.Message, flags int) (int, error) {
	c.gate.wait()
	n, err := c.read(ms, flags)
	if err == nil {
		c.countReceived(ms[:n])
		c.ids.padStale(ms[:n])
	}
	return n, err
}

// read returns datagrams left over from the previous system call, if any, and otherwise reads from the
// kernel.
func (c *countedConn) read(ms []ipv4.Message, flags int) (int, error) {
	if c.gro != nil {
		if n := c.gro.take(ms); n > 0 {
			return n, nil
		}
	}
	for {
		n, err := c.readKernel(ms, flags)
		if err != nil && temporaryICMP(err) {
			continue // the error is transient, but quic-go would treat it as fatal for the socket
		}
		return n, err
	}
}

// readKernel makes one system call and records the number of datagrams and bytes read.
func (c *countedConn) readKernel(ms []ipv4.Message, flags int) (int, error) {
	if c.gro != nil {
		return c.readWithGRO(ms, flags)
	}
	return c.readWithoutGRO(ms, flags)
}

// readWithGRO may read more datagrams than ms holds. The rest stay in c.gro for the next read.
func (c *countedConn) readWithGRO(ms []ipv4.Message, flags int) (int, error) {
	datagrams, bytes, err := c.gro.read(flags)
	if err != nil {
		return 0, err
	}
	c.reads.Record(uint64(datagrams), uint64(bytes))
	return c.gro.take(ms), nil
}

func (c *countedConn) readWithoutGRO(ms []ipv4.Message, flags int) (int, error) {
	n, err := c.calls.ReadBatch(ms, flags)
	if err != nil {
		return n, err
	}
	bytes := 0
	for i := range ms[:n] {
		bytes += ms[i].N
	}
	c.reads.Record(uint64(n), uint64(bytes))
	return n, nil
}

// countReceived updates the per-address counters for datagrams passed to quic-go. Bulk data arrives as
// consecutive datagrams from one address, so each such sequence is counted in a single update.
func (c *countedConn) countReceived(ms []ipv4.Message) {
	for len(ms) > 0 {
		from := addrPort(ms[0].Addr)
		bytes := ms[0].N
		n := 1 // length of the sequence
		for n < len(ms) && addrPort(ms[n].Addr) == from {
			bytes += ms[n].N
			n++
		}
		p := c.peers.countReceived(from, uint64(n), uint64(bytes))
		c.gate.checkPeer(p)
		ms = ms[n:]
	}
}

// SendStats accumulates statistics over a connection's send system calls. The round-trip time and the
// congestion window change constantly, so both are sampled at every call and weighted by the bytes
// sent. For example, RTTSum / Bytes is the byte-weighted mean round-trip time in nanoseconds.
// Keeping sums instead of means allows Sub to give the statistics of any interval.
type SendStats struct {
	Bytes   uint64 `json:"bytes"`
	CallsNs uint64 `json:"calls_ns"` // total time spent in send calls
	// CongestionEvents counts how often the congestion window became smaller.
	CongestionEvents uint64 `json:"congestion_events"`

	RTTSum  float64 `json:"rtt_sum"`  // sum of bytes sent * round-trip time in nanoseconds
	CwndSum float64 `json:"cwnd_sum"` // sum of bytes sent * congestion window in bytes
}

// Sub subtracts an earlier snapshot, leaving the statistics for the interval between the two.
func (s *SendStats) Sub(earlier SendStats) {
	s.Bytes -= earlier.Bytes
	s.CallsNs -= earlier.CallsNs
	s.CongestionEvents -= earlier.CongestionEvents
	s.RTTSum -= earlier.RTTSum
	s.CwndSum -= earlier.CwndSum
}

// A sendMeter accumulates SendStats for one remote address. Locking is negligible: it takes
// nanoseconds, whereas a send call takes microseconds.
type sendMeter struct {
	mu       sync.Mutex
	stats    SendStats
	lastCwnd int64 // congestion window at the latest call
}

// record adds a successful send call, given the connection's state after the call.
func (m *sendMeter) record(bytes int, elapsed time.Duration, state pathState) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stats.Bytes += uint64(bytes)
	m.stats.CallsNs += uint64(elapsed)
	m.stats.RTTSum += float64(bytes) * float64(state.rtt)
	m.stats.CwndSum += float64(bytes) * float64(state.cwnd)
	if state.cwnd < m.lastCwnd {
		m.stats.CongestionEvents++
	}
	m.lastCwnd = state.cwnd
}

// timeInCalls returns the total duration of completed send calls, or 0 if m is nil.
func (m *sendMeter) timeInCalls() time.Duration {
	if m == nil {
		return 0
	}
	return time.Duration(m.snapshot().CallsNs)
}

// snapshot returns the statistics so far.
func (m *sendMeter) snapshot() SendStats {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.stats
}
