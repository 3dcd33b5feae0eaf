package recorder

import (
	"cmp"
	"slices"

	"felix/internal/felix/transport"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
)

// maxConns is the number of the busiest connection ends that the record of a trial keeps, beside the worst of each hop.
const maxConns = 24

// connEnds returns the ends of the trial's QUIC connections, each with its record, which includes the causes of lost packets. busiest
// has up to maxConns of them, in the order of the bytes sent.
func (j *job) connEnds() (ends, busiest []*ConnEnd) {
	ends = j.ends()

	// What each end reports about itself.
	index, windowNs := indexOf(ends), j.windowNs()
	for _, e := range ends {
		if i := index.PeerOf(&e.Final); i >= 0 {
			e.peer = ends[i]
		}
		e.Record = connRecord(e)
		addSending(e, windowNs)
		e.Record.Held = heldRecord(e)
	}

	// What follows from comparing the ends, which needs the records of all of them.
	j.explainLosses(ends)
	j.addWriteBlocked(ends)
	for _, e := range ends {
		e.Record.LinkDropped = j.linkDropped(e)
		if e.peer != nil {
			e.Record.Peer = new(e.peer.Record.ID)
		}
	}
	if busiest = byBytesSent(ends); len(busiest) > 0 {
		busiest[0].Record.Busiest = true
	}
	return ends, busiest[:min(len(busiest), maxConns)]
}

func byBytesSent(ends []*ConnEnd) []*ConnEnd {
	return slices.SortedStableFunc(slices.Values(ends), func(a, b *ConnEnd) int { return cmp.Compare(b.Record.BytesSent, a.Record.BytesSent) })
}

// conns returns the ends of the busiest connections and of the worst of each hop, and a note for Record.Trimmed if there are others.
func (j *job) conns() (kept []runrecord.Conn, trimmed []string) {
	all := runrecord.Record{Case: runrecord.Case{Case: j.Case}}
	for _, e := range byBytesSent(j.ConnEnds) {
		all.Conns = append(all.Conns, e.Record)
	}
	for _, line := range j.tcpLines() {
		all.Conns = append(all.Conns, line.Conn)
	}
	all.MarkWorstConns()
	if all.KeepConns(maxConns) {
		return all.Conns, []string{"conns beyond the busiest"}
	}
	return all.Conns, []string{} // encoded as [] rather than null
}

// udp returns the kernel's counters on this machine, or nil if they are unknown or the trial uses TCP.
func (j *job) udp() *runrecord.UDP {
	udp := udpRecord(j.Machine.UDP)
	if udp == nil || !j.Traits.QUIC {
		return nil
	}
	for _, e := range j.ConnEnds {
		if e.CountedHere() {
			udp.SendCalls = new(optional.OrZero(udp.SendCalls) + *e.Record.SendCalls)
		}
	}
	return udp
}

// wireBytes returns the bytes sent by all ends. They are unknown over TCP, and with a broker that does not report its connections.
func (j *job) wireBytes() *int64 {
	if !j.Traits.QUIC || len(j.ConnEnds) == 0 || !j.ReachedMeasuring() {
		return nil
	}
	var n int64
	for _, e := range j.ConnEnds {
		if e.peer == nil {
			return nil // the bytes sent by the other end are unknown
		}
		n += e.Record.BytesSent
	}
	return &n
}

// addWriteBlocked enters the time that each end spent in stream writes, most of which is waiting. It stays nil if the
// time cannot be attributed to that connection alone.
func (j *job) addWriteBlocked(ends []*ConnEnd) {
	type route struct{ process, local, remote string }
	endsOn := map[route]int{} // more than 1 if connections share a socket
	for _, e := range ends {
		endsOn[route{e.process, e.Final.Local, e.Final.Remote}]++
	}
	total, warmup := j.Results.Counters.WriteNsByClient(), j.WarmupCounters.WriteNsByClient()
	// The publishers report one total for all their connections.
	onePublisherConn := j.Case.PubConns*j.Case.TenantCount() == 1 && !j.has(workload.PublishingSubscribers)
	for _, e := range ends {
		switch end := &e.Final; {
		case endsOn[route{e.process, end.Local, end.Remote}] > 1: // the subscriptions of such connections cannot be told apart
		case end.Role == "broker" && total != nil:
			e.Record.WriteBlockedNs = new(total[end.Remote] - warmup[end.Remote])
		case end.Role == "publisher" && onePublisherConn && j.Results.Pubs.Publisher != nil:
			e.Record.WriteBlockedNs = new(j.Results.Pubs.Publisher.BlockedWriteNs)
		}
	}
}

// explainLosses sets LostBy, the lost packets by cause, in the record of every end. A packet can be
// lost in three places on its way to the peer:
//
//	network path -> socket buffer in the kernel -> receive queue of the QUIC connection
//
// The last two have counters, and the path is blamed for the rest. For example, if 100 packets were
// lost, the queue dropped 30 and the kernel 50, then the path lost 20.
func (j *job) explainLosses(ends []*ConnEnd) {
	lossyConns := map[string]int{} // per socket, how many connections lose packets sent to it
	for _, e := range ends {
		if e.peer == nil {
			continue
		}
		e.peerDropped, e.Record.WarmupLosses = droppedByPeer(e), warmupLosses(e)
		if e.lostBeforePeer() > 0 {
			lossyConns[e.peer.Final.Local]++
		}
	}
	for _, e := range ends {
		if e.peer == nil {
			e.Record.LostBy = &runrecord.LostBy{}
		} else {
			e.Record.LostBy = j.lostBy(e, lossyConns[e.peer.Final.Local])
		}
	}
}

// droppedByPeer returns how many of e's packets the peer's QUIC connection dropped because its
// receive queue was full. It returns nil if the peer's socket has no counters.
func droppedByPeer(e *ConnEnd) *int64 {
	peer, atMark := e.peer.Final, e.peer.atMark()
	if peer.DatagramsReceived == nil {
		return nil
	}
	readFromSocket := *role.IncreasePtr(peer.DatagramsReceived, atMark.DatagramsReceived)
	handled := role.Increase(peer.PacketsReceived, atMark.PacketsReceived)
	if peer.Closed && !e.Final.Closed { // e has closed it since, and quic-go does not count the packet that says so
		handled++
	}
	unhandled := max(0, readFromSocket-handled)
	lost := max(0, e.Record.PacketsLost)
	return new(min(unhandled, lost))
}

// warmupLosses counts as droppedByPeer does, up to the mark.
func warmupLosses(e *ConnEnd) *runrecord.WarmupLosses {
	lost, peer := int64(e.atMark().PacketsLost), e.peer.atMark()
	if lost <= 0 || peer.DatagramsReceived == nil {
		return nil
	}
	unhandled := max(0, int64(*peer.DatagramsReceived)-int64(peer.PacketsReceived))
	return &runrecord.WarmupLosses{Packets: lost, OwnQueue: min(unhandled, lost)}
}

// lostBeforePeer returns how many of e's packets were lost before they reached the peer's QUIC connection.
func (e *ConnEnd) lostBeforePeer() int64 {
	return max(0, e.Record.PacketsLost) - optional.OrZero(e.peerDropped)
}

// lostBy splits e's lost packets by cause, and leaves unknown shares nil. lossyConns is the number
// of connections that lose packets sent to the peer's socket.
func (j *job) lostBy(e *ConnEnd, lossyConns int) *runrecord.LostBy {
	by := &runrecord.LostBy{OwnQueue: e.peerDropped}
	datagrams, known := j.droppedByKernel(e.peer)
	ambiguous := datagrams > 0 && lossyConns > 1 // the kernel counts per socket, not per connection
	if !known || ambiguous {
		return by
	}
	// Assume full datagrams, so that the path is blamed only for what the kernel cannot explain.
	packets := datagrams * maxPacketsPerDatagram(e)
	kernel := min(e.lostBeforePeer(), packets)
	by.Kernel = &kernel
	if e.peerDropped != nil {
		by.Path = new(e.lostBeforePeer() - kernel)
	}
	return by
}

// maxPacketsPerDatagram returns how many of e's packets the peer's kernel may count as a single
// datagram. With generic receive offload (GRO), the kernel coalesces an unknown number of packets:
// 5 dropped datagrams once meant 60 lost packets.
func maxPacketsPerDatagram(e *ConnEnd) int64 {
	const maxCoalescedBytes = 64 << 10
	coalesces := optional.OrZero(e.peer.Socket.GRO)
	if !coalesces || e.Record.MTUBytes == nil {
		return 1
	}
	return maxCoalescedBytes / int64(*e.Record.MTUBytes)
}

// droppedByKernel returns how many datagrams the kernel dropped during the measurement because e's socket buffer was full. known
// is false if e's machine reported no counter for the socket.
func (j *job) droppedByKernel(e *ConnEnd) (n int64, known bool) {
	addr, machine := addrOf(e), j.machineResultOf(e.process)
	if !addr.IsValid() || machine == nil {
		return 0, false
	}
	drops, known := machine.UDP.Drops[int(addr.Port())]
	return int64(drops), known
}

// ConnEnd is one end of a connection, as reported by the process that owns that end.
type ConnEnd struct {
	transport.Timeline
	process string
	here    bool     // whether the process runs on this machine
	peer    *ConnEnd // the other end; nil if unknown
	Record  runrecord.Conn

	// peerDropped counts the packets of this end that the receive queue of the peer's connection
	// dropped. It is nil if unknown.
	peerDropped *int64
}

// CountedHere reports whether e counts its send calls, and makes them to this machine's kernel.
func (e *ConnEnd) CountedHere() bool { return e.here && e.Record.SendCalls != nil }

// atMark returns the counters at the end of the warm-up (the mark), or all zeros if there is no
// such snapshot.
func (e *ConnEnd) atMark() *transport.ConnStats {
	return cmp.Or(e.Marked, &transport.ConnStats{})
}

// ends returns all ends of connections that the processes of the trial have reported.
func (j *job) ends() []*ConnEnd {
	clients := slices.Concat(j.endsIn("publisher", j.Results.Pubs), j.endsIn("subscriber", j.Results.Subs))
	broker := j.endsIn("broker", j.Results.Broker)
	if j.External != nil { // an external broker also reports the connections of unrelated clients
		ours := indexOf(clients)
		broker = slices.DeleteFunc(broker, func(e *ConnEnd) bool { return ours.PeerOf(&e.Final) < 0 })
	}
	return append(clients, broker...)
}

// endsIn returns the connection ends in the result of a role: "publisher", "subscriber" or "broker".
func (j *job) endsIn(role string, result *role.Result) []*ConnEnd {
	if result == nil {
		return nil
	}
	process := j.ProcessOf(role)
	here := !result.Process.Elsewhere
	if j.Machines != nil { // on several machines, a process is local only if it shares this machine's clock
		here = here && j.Machines.SharesLeadersClock(process)
	}
	var out []*ConnEnd
	for _, c := range result.Conns {
		out = append(out, &ConnEnd{Timeline: c, process: process, here: here})
	}
	return out
}

func indexOf(ends []*ConnEnd) *role.EndIndex {
	var index role.EndIndex
	for _, e := range ends {
		index.Add(&e.Final)
	}
	return &index
}

// connRecord converts the statistics of one end to the record format. The counters exclude the
// warm-up.
func connRecord(e *ConnEnd) runrecord.Conn {
	final, atMark := e.Final, e.atMark()
	c := runrecord.Conn{
		ID:           e.process + "/" + final.ID,
		Process:      e.process,
		Role:         final.Role,
		Local:        final.Local,
		Remote:       final.Remote,
		SharedSocket: final.SharedSocket,
		Samples:      len(e.Samples),
		CloseReason:  final.CloseReason,

		MTUBytes:      final.MTUBytes,
		CwndBytes:     final.CwndBytes,
		RTTMinNs:      int64(final.RTTMin),
		RTTSmoothedNs: int64(final.RTTSmoothed),
		RTTLatestNs:   int64(final.RTTLatest),

		PacketsSent:     role.Increase(final.PacketsSent, atMark.PacketsSent),
		PacketsReceived: role.Increase(final.PacketsReceived, atMark.PacketsReceived),
		PacketsLost:     role.Increase(final.PacketsLost, atMark.PacketsLost),
		BytesSent:       role.Increase(final.BytesSent, atMark.BytesSent),
		BytesReceived:   role.Increase(final.BytesReceived, atMark.BytesReceived),
		DatagramsSent:   role.IncreasePtr(final.DatagramsSent, atMark.DatagramsSent),
		SendCalls:       role.IncreasePtr(final.SendCalls, atMark.SendCalls),
		SendErrors:      map[string]uint64{},
	}
	for name, total := range final.SendErrors {
		if n := total - atMark.SendErrors[name]; n > 0 {
			c.SendErrors[name] = n
		}
	}
	return c
}
