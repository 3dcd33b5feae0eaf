package trial

import (
	"net"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/transport"
)

// connEnd is one end of a connection, as reported by the process that owns that end.
type connEnd struct {
	transport.Timeline
	process string
	here    bool     // whether the process runs on this machine
	peer    *connEnd // the other end; nil if unknown
	record  runrecord.Conn

	// peerDropped counts the packets of this end that the receive queue of the peer's connection
	// dropped. It is nil if unknown.
	peerDropped *int64
}

// atMark returns the counters at the end of the warm-up (the mark), or all zeros if there is no
// such snapshot.
func (e *connEnd) atMark() *transport.ConnStats {
	if e.Marked == nil {
		return &transport.ConnStats{}
	}
	return e.Marked
}

// ends returns all ends of connections that the processes of the trial have reported.
func (j *judgement) ends() []*connEnd {
	clients := slices.Concat(j.endsIn("publisher", j.results.pubs), j.endsIn("subscriber", j.results.subs))
	broker := j.endsIn("broker", j.results.broker)
	if j.External != nil { // an external broker also reports the connections of unrelated clients
		broker = slices.DeleteFunc(broker, func(e *connEnd) bool { return peerOf(e, clients) == nil })
	}
	return append(clients, broker...)
}

// endsIn returns the connection ends in the result of a role: "publisher", "subscriber" or "broker".
func (j *judgement) endsIn(role string, result *roleResult) []*connEnd {
	if result == nil {
		return nil
	}
	process := j.processOf(role)
	here := !result.Process.Elsewhere
	if j.machines != nil { // on several machines, a process is local only if it shares this machine's clock
		here = here && j.machines.sharesLeadersClock(process)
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
	matchesAny := func(ip net.IP) bool { return ip == nil || ip.IsUnspecified() }
	ipA, ipB := net.ParseIP(hostA), net.ParseIP(hostB)
	return matchesAny(ipA) || matchesAny(ipB) || ipA.Equal(ipB)
}

// connRecord converts the statistics of one end to the record format. The counters exclude the
// warm-up.
func connRecord(e *connEnd) runrecord.Conn {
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

		PacketsSent:     increase(final.PacketsSent, atMark.PacketsSent),
		PacketsReceived: increase(final.PacketsReceived, atMark.PacketsReceived),
		PacketsLost:     increase(final.PacketsLost, atMark.PacketsLost),
		BytesSent:       increase(final.BytesSent, atMark.BytesSent),
		BytesReceived:   increase(final.BytesReceived, atMark.BytesReceived),
		DatagramsSent:   increasePtr(final.DatagramsSent, atMark.DatagramsSent),
		SendCalls:       increasePtr(final.SendCalls, atMark.SendCalls),
		SendErrors:      map[string]uint64{},
	}
	for name, total := range final.SendErrors {
		if n := total - atMark.SendErrors[name]; n > 0 {
			c.SendErrors[name] = n
		}
	}
	return c
}
