package transport

import "time"

// A sample holds the fields of ConnStats that change, in half the room. Taking one allocates nothing on a sound connection. That
// happens by the clock, so its garbage would make a message seem to cost more on a slower machine.
type sample struct {
	offset time.Duration // since timeline.began

	cwnd            int64
	rttMin          time.Duration
	rttSmoothed     time.Duration
	rttLatest       time.Duration
	packetsSent     uint64
	packetsReceived uint64
	packetsLost     uint64
	bytesSent       uint64
	bytesReceived   uint64
	bytesLost       uint64
	sendErrors      map[string]uint64
	held            *Held

	// Socket counters, stored as values instead of the pointers that ConnStats has.
	sending           SendStats
	datagramsSent     uint64
	sendCalls         uint64
	datagramsReceived uint64
	bytesHandedOver   uint64
	sentKnown         bool // whether sending, datagramsSent and sendCalls are valid
	receivedKnown     bool // whether datagramsReceived and bytesHandedOver are valid
	mtuIsLowerBound   bool
	mtu               int32 // 0 if unknown
}

// sample reads the counters. It leaves out those of the socket unless they describe this connection alone, and then says why.
func (c *Conn) sample() (s sample, whyInexact string) {
	stats := c.ConnectionStats()
	s = sample{
		cwnd:            int64(stats.CongestionWindow),
		rttMin:          stats.MinRTT,
		rttSmoothed:     stats.SmoothedRTT,
		rttLatest:       stats.LatestRTT,
		packetsSent:     stats.PacketsSent,
		packetsReceived: stats.PacketsReceived,
		packetsLost:     stats.PacketsLost,
		bytesSent:       stats.BytesSent,
		bytesReceived:   stats.BytesReceived,
		bytesLost:       stats.BytesLost,
		held:            c.diagnosis.result(),
	}
	if c.peer == nil {
		return s, ""
	}
	whyInexact = c.whySocketStatsInexact()
	// Connections that were counted together share a network path, so the packet size is valid for each.
	if whyInexact == "" || c.sock.udp.peers.isMixed(c.peer) {
		s.mtu, s.mtuIsLowerBound = int32(c.peer.mtu()), c.peer.mtuIsLowerBound()
	}
	if whyInexact == "" {
		s.sentKnown, s.datagramsSent, s.sendCalls = true, c.peer.datagramsSent.Load(), c.peer.sendCalls.Load()
		s.sendErrors, s.sending = c.peer.sendErrors(), c.peer.sending.snapshot()
		s.receivedKnown = receiveCounted // false on systems where reads bypass the counters
		s.datagramsReceived, s.bytesHandedOver = c.peer.received.Load(), c.peer.receivedBytes.Load()
	}
	return s, whyInexact
}

// expand returns the public form of a sample. The fields that never change come from fixed.
func expand(stored sample, at time.Time, fixed ConnStats) ConnStats {
	s := ConnStats{
		At:              at,
		CwndBytes:       stored.cwnd,
		RTTMin:          stored.rttMin,
		RTTSmoothed:     stored.rttSmoothed,
		RTTLatest:       stored.rttLatest,
		PacketsSent:     stored.packetsSent,
		PacketsReceived: stored.packetsReceived,
		PacketsLost:     stored.packetsLost,
		BytesSent:       stored.bytesSent,
		BytesReceived:   stored.bytesReceived,
		BytesLost:       stored.bytesLost,
		SendErrors:      stored.sendErrors,
		Held:            stored.held,

		ID:           fixed.ID,
		Pair:         fixed.Pair,
		Role:         fixed.Role,
		Local:        fixed.Local,
		Remote:       fixed.Remote,
		SharedSocket: fixed.SharedSocket,
		Unavailable:  fixed.Unavailable,
	}
	if stored.mtu > 0 {
		s.MTUBytes, s.MTUIsLowerBound = new(int(stored.mtu)), stored.mtuIsLowerBound
	}
	if stored.sentKnown {
		s.DatagramsSent = new(stored.datagramsSent)
		s.SendCalls = new(stored.sendCalls)
		s.Sending = new(stored.sending)
	}
	if stored.receivedKnown {
		s.DatagramsReceived = new(stored.datagramsReceived)
		s.BytesHandedOver = new(stored.bytesHandedOver)
	}
	return s
}
