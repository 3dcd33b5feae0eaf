package trial

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"time"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/transport"
)

// maxConns is the maximum number of connection ends in the record of a trial. The busiest ends are kept.
const maxConns = 24

// recordConnections adds the statistics of the trial's QUIC connections to r, including the causes of lost packets. It also
// warns about connections that misbehaved.
func (t *trial) recordConnections(r *runrecord.Record) {
	ends := t.ends()
	for _, e := range ends {
		e.peer = peerOf(e, ends)
		e.record = connRecord(e)
		recordSending(e, r.Rates.WindowNs)
		e.record.Held = heldRecord(e)
	}
	t.judgeDiagnosis(r, ends)
	r.Host.Interface = interfaceRecord(ends)
	if t.otherSystem == nil { // other systems use TCP
		r.UDP = udpRecord(t.thisMachine().UDP)
	}
	t.compareWithKernel(r.UDP, ends)
	t.explainLosses(ends)
	for _, e := range ends {
		e.record.LinkDropped = t.linkDropped(e)
		e.record.WriteBlockedNs = t.writeBlocked(e, ends)
		if e.peer != nil {
			e.record.Peer = new(e.peer.record.ID)
		}
	}
	// The busiest connection comes first and represents the trial. An average would be diluted by idle connections.
	slices.SortStableFunc(ends, func(a, b *connEnd) int { return int(b.record.BytesSent - a.record.BytesSent) })
	r.Conns = []runrecord.Conn{}
	t.recordWireBytes(r, ends)
	for i, e := range ends {
		if i == maxConns {
			r.Trimmed = append(r.Trimmed, "conns beyond the busiest")
			break
		}
		e.record.Busiest = i == 0
		r.Conns = append(r.Conns, e.record)
		t.warnAboutConn(e)
	}
}

// connEnd is one end of a connection, as reported by the process that owns that end.
type connEnd struct {
	transport.Timeline
	process string
	here    bool     // whether the process runs on this machine
	peer    *connEnd // the other end; nil if unknown
	record  runrecord.Conn

	peerDropped *int64 // cached result of droppedByPeer; nil if unknown
}

// atMark returns the counters at the end of the warm-up (the mark), or all zeros if there is no such snapshot.
func (e *connEnd) atMark() *transport.ConnStats { return cmp.Or(e.Marked, &transport.ConnStats{}) }

// ends returns all ends of connections that the processes of the trial have reported.
func (t *trial) ends() []*connEnd {
	clients := slices.Concat(t.endsIn("publisher", t.results.pubs), t.endsIn("subscriber", t.results.subs))
	broker := t.endsIn("broker", t.results.broker)
	if t.External != nil { // an external broker also reports the connections of unrelated clients
		broker = slices.DeleteFunc(broker, func(e *connEnd) bool { return peerOf(e, clients) == nil })
	}
	return append(clients, broker...)
}

// endsIn returns the connection ends in the result of a role: "publisher", "subscriber" or "broker".
func (t *trial) endsIn(role string, result *roleResult) []*connEnd {
	if result == nil {
		return nil
	}
	process := t.processOf(role)
	here := !result.Process.Elsewhere
	if t.ranks != nil { // on several machines, a process is local only if it shares this machine's clock
		here = here && t.ranks.clockOf(process) == nil
	}
	var out []*connEnd
	for _, c := range result.Conns {
		out = append(out, &connEnd{Timeline: c, process: process, here: here})
	}
	return out
}

// peerOf returns the other end of e's connection, or nil if that end is not in all.
func peerOf(e *connEnd, all []*connEnd) *connEnd {
	for _, o := range all {
		if o != e && sameConn(o.Final, e.Final) {
			return o
		}
	}
	return nil
}

// sameConn reports whether two ends belong to the same connection. It compares Pair, an identifier that is unique to a
// connection and equal at both ends. If either end has no Pair, it compares addresses.
func sameConn(a, b transport.ConnStats) bool {
	if a.Pair != "" && b.Pair != "" {
		return a.Pair == b.Pair
	}
	return sameSocket(a.Local, b.Remote) && sameSocket(a.Remote, b.Local)
}

// sameSocket reports whether two UDP addresses of this machine name the same socket. A client binds to the wildcard address,
// while the broker sees a specific source address. So if either IP is unspecified, only the ports are compared.
func sameSocket(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	if errA != nil || errB != nil || portA != portB {
		return false
	}
	ipA, ipB := net.ParseIP(hostA), net.ParseIP(hostB)
	if ipA == nil || ipB == nil || ipA.IsUnspecified() || ipB.IsUnspecified() {
		return true
	}
	return ipA.Equal(ipB)
}

// connRecord converts the statistics of one end to the record format. The counters exclude the warm-up.
func connRecord(e *connEnd) runrecord.Conn {
	final, base := e.Final, e.atMark()
	c := runrecord.Conn{
		ID: e.process + "/" + final.ID, Process: e.process, Role: final.Role, Local: final.Local, Remote: final.Remote,
		MTUBytes: final.MTUBytes, CwndBytes: final.CwndBytes,
		RTTMinNs: int64(final.RTTMin), RTTSmoothedNs: int64(final.RTTSmoothed), RTTLatestNs: int64(final.RTTLatest),
		SendErrors: map[string]uint64{}, SharedSocket: final.SharedSocket,
		Samples: len(e.Samples), CloseReason: final.CloseReason,

		PacketsSent:     increase(final.PacketsSent, base.PacketsSent),
		PacketsReceived: increase(final.PacketsReceived, base.PacketsReceived),
		PacketsLost:     increase(final.PacketsLost, base.PacketsLost),
		BytesSent:       increase(final.BytesSent, base.BytesSent),
		BytesReceived:   increase(final.BytesReceived, base.BytesReceived),
		DatagramsSent:   increasePtr(final.DatagramsSent, base.DatagramsSent),
		SendCalls:       increasePtr(final.SendCalls, base.SendCalls),
	}
	for name, n := range final.SendErrors {
		if n -= base.SendErrors[name]; n > 0 {
			c.SendErrors[name] = n
		}
	}
	return c
}

// increase returns now-was as a signed number, which is negative if the counter has decreased.
func increase(now, was uint64) int64 { return int64(now) - int64(was) }

// increasePtr is like increase for optional counters. It returns nil if now is nil, and treats a nil was as 0.
func increasePtr(now, was *uint64) *int64 {
	if now == nil {
		return nil
	}
	n := int64(*now)
	if was != nil {
		n -= int64(*was)
	}
	return &n
}

// writeBlocked returns the time, in ns, that e spent in stream writes, most of which is waiting. It returns nil if the time
// cannot be attributed to this connection alone.
func (t *trial) writeBlocked(e *connEnd, all []*connEnd) *int64 {
	for _, o := range all {
		sameAddrs := o.Final.Remote == e.Final.Remote && o.Final.Local == e.Final.Local
		if o != e && o.process == e.process && sameAddrs {
			return nil // the connections share a socket, so their subscriptions cannot be told apart by address
		}
	}
	// The publishers report one total for all their connections, which is of use only if there is a single connection.
	singlePubConn := t.Case.PubConns*t.Case.TenantCount() == 1
	switch {
	case e.Final.Role == "broker" && t.results.counters != nil:
		ns := t.results.counters.writeNsTo(e.Final.Remote) - t.warmupCounters.writeNsTo(e.Final.Remote)
		return &ns
	case e.Final.Role == "publisher" && singlePubConn && t.results.pubs.Publisher != nil:
		return new(t.results.pubs.Publisher.BlockedWriteNs)
	}
	return nil
}

// writeNsTo returns the time that the broker spent writing to the client at remote, or 0 if c is nil.
func (c *serverCounts) writeNsTo(remote string) (ns int64) {
	if c == nil {
		return 0
	}
	for _, s := range c.Subscriptions {
		if s.Remote == remote {
			ns += s.WriteNs
		}
	}
	return ns
}

// explainLosses sets LostBy, the lost packets by cause, in the record of every end.
func (t *trial) explainLosses(ends []*connEnd) {
	lossyConns := map[string]int{} // per socket address, the number of connections that lose packets sent to that socket
	for _, e := range ends {
		if e.peer == nil {
			continue
		}
		e.peerDropped = droppedByPeer(e)
		if e.lostBeforePeer() > 0 {
			lossyConns[e.peer.Final.Local]++
		}
	}
	for _, e := range ends {
		e.record.LostBy = &runrecord.LostBy{}
		if e.peer != nil {
			e.record.LostBy = t.lostBy(e, lossyConns[e.peer.Final.Local])
		}
	}
}

// droppedByPeer returns how many of e's packets the peer's QUIC connection dropped because its receive queue was full: the
// packets read from the peer's socket, minus the packets that the connection handled. It returns nil if the peer's socket has no
// counters.
func droppedByPeer(e *connEnd) *int64 {
	peer, atMark := e.peer.Final, e.peer.atMark()
	if peer.DatagramsReceived == nil {
		return nil
	}
	read := *increasePtr(peer.DatagramsReceived, atMark.DatagramsReceived)
	handled := increase(peer.PacketsReceived, atMark.PacketsReceived)
	dropped := min(max(0, e.record.PacketsLost), max(0, read-handled))
	return &dropped
}

// lostBeforePeer returns how many of e's packets were lost before they reached the peer's QUIC connection.
func (e *connEnd) lostBeforePeer() int64 {
	return max(0, e.record.PacketsLost) - optional.OrZero(e.peerDropped)
}

// maxDatagram is the maximum size of a datagram that the kernel coalesces from several packets.
const maxDatagram = 64 << 10

// lostBy splits e's lost packets by cause: the receive queue of the peer's connection, the peer's socket buffer in the kernel,
// and the network path for the rest. lossyConns is the number of connections that lose packets sent to the peer's socket. The
// kernel counts drops per socket, so with several such connections the shares of kernel and path are unknown.
func (t *trial) lostBy(e *connEnd, lossyConns int) *runrecord.LostBy {
	by := &runrecord.LostBy{OwnQueue: e.peerDropped}
	dropped, known := t.droppedByKernel(e.peer)
	ambiguous := dropped > 0 && lossyConns > 1
	if !known || ambiguous {
		return by
	}
	// With GRO, the kernel coalesces an unknown number of packets into one datagram: 5 dropped datagrams once meant 60 lost
	// packets. Assume the maximum, so that the path is blamed only for losses that the kernel's drops cannot explain.
	if gro := e.peer.Socket.GRO; gro != nil && *gro && e.record.MTUBytes != nil {
		dropped *= maxDatagram / int64(*e.record.MTUBytes)
	}
	kernel := min(e.lostBeforePeer(), dropped)
	by.Kernel = &kernel
	if e.peerDropped != nil {
		by.Path = new(e.lostBeforePeer() - kernel)
	}
	return by
}

// droppedByKernel returns how many datagrams the kernel dropped during the measurement because e's socket buffer was full. known
// is false if e's machine reported no counter for the socket.
func (t *trial) droppedByKernel(e *connEnd) (n int64, known bool) {
	addr, err := netip.ParseAddrPort(e.Final.Local)
	machine := t.machineResultOf(e.process)
	if err != nil || machine == nil {
		return 0, false
	}
	drops, known := machine.UDP.Drops[int(addr.Port())]
	return int64(drops), known
}

// warnAboutConn warns if a connection stopped making progress, went silent, or had send errors.
func (t *trial) warnAboutConn(e *connEnd) {
	id := e.record.ID
	if e.Final.NoProgress {
		t.warn("connection %s ended because its full packets did not arrive (MTU black hole?): "+
			"try --transport-set packet_size=1200 --transport-set mtu_discovery=false", id)
	}
	atClient := e.Final.Role != "broker"
	if silent := silence(&e.Timeline); silent >= minSilence && atClient {
		t.warn("connection %s received nothing for %v, although it sent packets: the broker or the network failed",
			id, silent.Round(100*time.Millisecond))
	}
	for name, n := range e.record.SendErrors {
		t.warn("connection %s: %d send calls failed with %s", id, n, name)
	}
}

// minSilence is the shortest silence that causes a warning. A healthy peer acknowledges packets several times faster.
const minSilence = 2 * time.Second

// silence returns the longest period after the warm-up in which a connection sent packets but received none.
func silence(c *transport.Timeline) (longest time.Duration) {
	const minSent = 3                 // a closing connection sends one packet and gets no answer
	var lastHeard transport.ConnStats // the snapshot in which PacketsReceived last changed
	if c.Marked != nil {
		lastHeard = *c.Marked
	} else if len(c.Samples) > 0 {
		lastHeard = c.Samples[0]
	}
	for _, s := range append(slices.Clip(c.Samples), c.Final) {
		switch {
		case s.At.Before(lastHeard.At): // sampled before the mark
		case s.PacketsReceived != lastHeard.PacketsReceived:
			lastHeard = s
		case s.PacketsSent >= lastHeard.PacketsSent+minSent:
			longest = max(longest, s.At.Sub(lastHeard.At))
		}
	}
	return longest
}

// recordWireBytes records the total number of bytes sent by all ends. It records nothing if the total is unknown, which is the
// case over TCP and with a broker that does not report its connections.
func (t *trial) recordWireBytes(r *runrecord.Record, ends []*connEnd) {
	if !t.overQUIC() || len(ends) == 0 || !t.reachedMeasuring() {
		return
	}
	var n int64
	for _, e := range ends {
		if e.peer == nil {
			return // the bytes sent by the other end are unknown
		}
		n += e.record.BytesSent
	}
	r.Rates.WireBytesSent = &n
	if r.Rates.WindowNs > 0 {
		r.Rates.WireBytesPerSec = new(float64(n) / (float64(r.Rates.WindowNs) / 1e9))
	}
}
