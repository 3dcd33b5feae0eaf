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

// maxConns bounds the connections in the record. The busiest are kept.
const maxConns = 24

// recordConnections adds the connections to the record, and says what lost their packets. It warns of connections that did not
// work.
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
	// The busiest connection comes first, to represent the run. An average would hide its state behind idle
	// connections.
	slices.SortStableFunc(ends, func(a, b *connEnd) int { return int(b.record.BytesSent - a.record.BytesSent) })
	r.Conns = []runrecord.Conn{}
	t.wireBytes(r, ends)
	for i, e := range ends {
		if i == maxConns {
			r.Trimmed = append(r.Trimmed, "conns beyond the busiest")
			break
		}
		e.record.Busiest = i == 0
		r.Conns = append(r.Conns, e.record)
		t.warnOfConn(e)
	}
}

// connEnd is one end of a connection, as its process has reported it.
type connEnd struct {
	transport.Timeline
	process string
	here    bool     // the process runs on this machine
	peer    *connEnd // the other end; nil if unknown
	record  runrecord.Conn

	peerDropped *int64 // what droppedByPeer returns for this end
}

// atMark returns the counts at the end of the warm-up. They are all zero if this end was not marked.
func (e *connEnd) atMark() *transport.ConnStats { return cmp.Or(e.Marked, &transport.ConnStats{}) }

// ends returns all ends of connections that the processes of the trial have reported.
func (t *trial) ends() []*connEnd {
	clients := slices.Concat(t.endsIn("publisher", t.results.pubs), t.endsIn("subscriber", t.results.subs))
	broker := t.endsIn("broker", t.results.broker)
	if t.External != nil { // it also reports the connections of other clients
		broker = slices.DeleteFunc(broker, func(e *connEnd) bool { return peerOf(e, clients) == nil })
	}
	return append(clients, broker...)
}

func (t *trial) endsIn(role string, result *roleResult) []*connEnd {
	if result == nil {
		return nil
	}
	process := t.processOf(role)
	here := !result.Process.Elsewhere
	if t.ranks != nil { // a trial on several machines, whose clocks differ
		here = here && t.ranks.clockOf(process) == nil
	}
	var out []*connEnd
	for _, c := range result.Conns {
		out = append(out, &connEnd{Timeline: c, process: process, here: here})
	}
	return out
}

// peerOf returns the other end of a connection, nil if unknown.
func peerOf(e *connEnd, all []*connEnd) *connEnd {
	for _, o := range all {
		if o != e && sameConn(o.Final, e.Final) {
			return o
		}
	}
	return nil
}

// sameConn reports whether two ends belong to one connection. It compares their Pair, which no other connection has.
// If an end has no Pair, it compares addresses.
func sameConn(a, b transport.ConnStats) bool {
	if a.Pair != "" && b.Pair != "" {
		return a.Pair == b.Pair
	}
	return sameSocket(a.Local, b.Remote) && sameSocket(a.Remote, b.Local)
}

// sameSocket compares two UDP addresses of this machine. A client's socket is bound to every address, but the broker
// sees the one address that packets came from. Then only the ports are compared.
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

// connRecord returns the record of one end. Its counts are those since the mark, which is the moment at which the warm-up ended
// and the measurement began.
func connRecord(e *connEnd) runrecord.Conn {
	f, was := e.Final, e.atMark()
	c := runrecord.Conn{
		ID: e.process + "/" + f.ID, Process: e.process, Role: f.Role, Local: f.Local, Remote: f.Remote,
		MTUBytes: f.MTUBytes, CwndBytes: f.CwndBytes,
		RTTMinNs: int64(f.RTTMin), RTTSmoothedNs: int64(f.RTTSmoothed), RTTLatestNs: int64(f.RTTLatest),
		PacketsSent: increase(f.PacketsSent, was.PacketsSent), PacketsReceived: increase(f.PacketsReceived, was.PacketsReceived),
		PacketsLost: increase(f.PacketsLost, was.PacketsLost), BytesSent: increase(f.BytesSent, was.BytesSent),
		BytesReceived: increase(f.BytesReceived, was.BytesReceived),
		DatagramsSent: increasePtr(f.DatagramsSent, was.DatagramsSent), SendCalls: increasePtr(f.SendCalls, was.SendCalls),
		SendErrors: map[string]uint64{}, SharedSocket: f.SharedSocket, Samples: len(e.Samples), CloseReason: f.CloseReason,
	}
	for name, n := range f.SendErrors {
		if n -= was.SendErrors[name]; n > 0 {
			c.SendErrors[name] = n
		}
	}
	return c
}

// increase returns how much a count has grown, or by how much it has shrunk, as a negative number.
func increase(now, was uint64) int64 { return int64(now) - int64(was) }

func increasePtr(now, was *uint64) *int64 {
	if now == nil { // nobody counts
		return nil
	}
	n := int64(*now)
	if was != nil {
		n -= int64(*was)
	}
	return &n
}

// writeBlocked returns how long the stream writes of this end took, in ns. Most of that is waiting. It returns nil if
// the time is not known for this connection alone.
func (t *trial) writeBlocked(e *connEnd, all []*connEnd) *int64 {
	for _, o := range all {
		if o != e && o.process == e.process && o.Final.Remote == e.Final.Remote && o.Final.Local == e.Final.Local {
			return nil // the connections share a socket, so their subscriptions cannot be told apart by address
		}
	}
	onlyConn := t.Case.PubConns*t.Case.TenantCount() == 1 // of the publishers, who count all their connections together
	switch {
	case e.Final.Role == "broker" && t.results.counters != nil:
		ns := t.results.counters.writeNsTo(e.Final.Remote) - t.warmupCounters.writeNsTo(e.Final.Remote)
		return &ns
	case e.Final.Role == "publisher" && onlyConn && t.results.pubs.Publisher != nil:
		return new(t.results.pubs.Publisher.BlockedWriteNs)
	}
	return nil
}

// writeNsTo returns how long the broker's writes to a client's address took, 0 if c is nil.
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

// explainLosses finds out what lost the packets that each end sent.
func (t *trial) explainLosses(ends []*connEnd) {
	lossyConns := map[string]int{} // by address of a socket: how many connections lose packets on the way to it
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

// droppedByPeer returns how many packets of this end the QUIC connection at the other end dropped, because its own queue was
// full. These are the packets read from the socket, minus those that the connection handled. It returns nil if the socket does
// not count.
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

// lostBeforePeer returns how many packets of this end were lost, without those that droppedByPeer counts.
func (e *connEnd) lostBeforePeer() int64 {
	return max(0, e.record.PacketsLost) - optional.OrZero(e.peerDropped)
}

// maxDatagram is the most bytes that the kernel joins into one datagram.
const maxDatagram = 64 << 10

// lostBy divides the packets that an end lost by cause: the queue of the peer's connection, the peer's kernel because the
// socket was full, and the path for the rest. lossyConns is how many connections lose packets on the way to that socket. The
// kernel counts drops per socket. So with several such connections, the shares of the kernel and the path stay unknown.
func (t *trial) lostBy(e *connEnd, lossyConns int) *runrecord.LostBy {
	by := &runrecord.LostBy{OwnQueue: e.peerDropped}
	dropped, known := t.droppedByKernel(e.peer)
	if !known || dropped > 0 && lossyConns > 1 {
		return by
	}
	// The kernel can join packets into one datagram (GRO): 5 dropped datagrams were 60 lost packets. How many is unknown. So
	// only losses that the drops cannot explain are charged to the path.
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

// droppedByKernel returns how many datagrams the kernel dropped in the measurement because the socket of this end was full. For
// a machine on which nobody counts, the number is unknown.
func (t *trial) droppedByKernel(e *connEnd) (n int64, known bool) {
	addr, err := netip.ParseAddrPort(e.Final.Local)
	machine := t.machineResultOf(e.process)
	if err != nil || machine == nil {
		return 0, false
	}
	drops, known := machine.UDP.Drops[int(addr.Port())]
	return int64(drops), known
}

// warnOfConn warns if a connection did not work as it should.
func (t *trial) warnOfConn(e *connEnd) {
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

// minSilence is the shortest silence that causes a warning. A healthy peer acknowledges several times sooner.
const minSilence = 2 * time.Second

// silence returns the longest time since the mark in which a connection sent packets and received nothing.
func silence(c *transport.Timeline) (longest time.Duration) {
	const minSent = 3                 // a closing connection sends one packet and gets no answer
	var lastHeard transport.ConnStats // the state when something new had arrived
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

// wireBytes records how many bytes all ends sent together. It records nothing if that is unknown: over TCP, and with a
// broker that does not tell.
func (t *trial) wireBytes(r *runrecord.Record, ends []*connEnd) {
	if !t.overQUIC() || len(ends) == 0 || !t.reachedMeasuring() {
		return
	}
	var n int64
	for _, e := range ends {
		if e.peer == nil {
			return // nobody knows what the other end sent
		}
		n += e.record.BytesSent
	}
	r.Rates.WireBytesSent = &n
	if r.Rates.WindowNs > 0 {
		r.Rates.WireBytesPerSec = new(float64(n) / (float64(r.Rates.WindowNs) / 1e9))
	}
}
