package transport

import "time"

// A Timeline is the history of one connection's statistics, as recorded by a Monitor.
type Timeline struct {
	// Interval is the time between two samples. It is 0 if only the final state was recorded.
	Interval time.Duration `json:"interval_ns"`
	// Socket and SocketMarked describe the socket at the times of Final and Marked. If several
	// connections share the socket, the counters cover all of them.
	Socket       SocketInfo  `json:"socket"`
	SocketMarked *SocketInfo `json:"socket_marked,omitempty"`
	// Samples holds up to 2,048 snapshots, oldest first. When the limit is reached, every other sample
	// is dropped and the interval doubles.
	Samples []ConnStats `json:"samples,omitempty"`
	// Marked is the state at the last call to Monitor.Mark, for example at the start of a measurement.
	// If the connection had already ended, Marked equals Final. It is nil if Mark has not been called
	// since the connection began.
	Marked *ConnStats `json:"marked,omitempty"`
	// Final is the current state, or the last one if the connection has ended.
	Final ConnStats `json:"final"`
}

// timeline is the compact, mutable form of a Timeline. Its fields are guarded by Monitor.mu.
type timeline struct {
	conn     *Conn  // nil after the connection has ended
	seq      uint64 // creation order within the monitor
	began    time.Time
	interval time.Duration // changed only by the connection's goroutine
	samples  []sample

	lastCounts   ConnStats // latest snapshot that included the socket's counters
	marked       *ConnStats
	socketMarked *SocketInfo
	final        ConnStats  // set when the connection ends
	socket       SocketInfo // set when the connection ends
}

const maxSamples = 2048

// add appends a sample. If the timeline is full, add first drops every other sample and doubles the
// interval.
func (t *timeline) add(s ConnStats) {
	if len(t.samples) >= maxSamples {
		kept := t.samples[:0]
		// Keeping the even indexes drops the newest sample, so s also follows at twice the old interval.
		for i := 0; i < len(t.samples); i += 2 {
			kept = append(kept, t.samples[i])
		}
		clear(t.samples[len(kept):])
		t.samples = kept
		t.interval *= 2
	}
	t.samples = append(t.samples, t.compact(s))
}

// withLastCounts returns s with missing send counters replaced by their last known values, so that
// totals never decrease. The counters go missing when the socket can no longer attribute datagrams to
// this connection.
func (t *timeline) withLastCounts(s ConnStats) ConnStats {
	if s.SendCalls != nil {
		t.lastCounts = s
		return s
	}
	last := t.lastCounts
	s.DatagramsSent, s.SendCalls, s.SendErrors = last.DatagramsSent, last.SendCalls, last.SendErrors
	return s
}

// A sample is a ConnStats without the fields that never change. Including referenced data, it takes 190
// bytes instead of 400.
type sample struct {
	offset                                    time.Duration // offset from timeline.began
	cwnd                                      int64
	rttMin, rttSmoothed, rttLatest            time.Duration
	packetsSent, packetsReceived, packetsLost uint64
	bytesSent, bytesReceived, bytesLost       uint64
	sendErrors                                map[string]uint64
	sending                                   *SendStats
	held                                      *Held

	// Socket counters. The two flags stand in for the nil pointers of ConnStats.
	datagramsSent, sendCalls           uint64
	datagramsReceived, bytesHandedOver uint64
	sentKnown, receivedKnown           bool
	mtu                                int32 // 0 if unknown
}

// compact converts a snapshot to its stored form.
func (t *timeline) compact(s ConnStats) sample {
	c := sample{
		offset: s.At.Sub(t.began), cwnd: s.CwndBytes,
		rttMin: s.RTTMin, rttSmoothed: s.RTTSmoothed, rttLatest: s.RTTLatest,
		packetsSent: s.PacketsSent, packetsReceived: s.PacketsReceived, packetsLost: s.PacketsLost,
		bytesSent: s.BytesSent, bytesReceived: s.BytesReceived, bytesLost: s.BytesLost,
		sendErrors: s.SendErrors, sending: s.Sending, held: s.Held,
	}
	if s.MTUBytes != nil {
		c.mtu = int32(*s.MTUBytes)
	}
	if s.DatagramsSent != nil {
		c.sentKnown = true
		c.datagramsSent, c.sendCalls = *s.DatagramsSent, *s.SendCalls
	}
	if s.DatagramsReceived != nil {
		c.receivedKnown = true
		c.datagramsReceived, c.bytesHandedOver = *s.DatagramsReceived, *s.BytesHandedOver
	}
	return c
}

// expand is the reverse of compact. The fields that never change come from final.
func (t *timeline) expand(c sample, final ConnStats) ConnStats {
	s := ConnStats{
		At: t.began.Add(c.offset), CwndBytes: c.cwnd,
		RTTMin: c.rttMin, RTTSmoothed: c.rttSmoothed, RTTLatest: c.rttLatest,
		PacketsSent: c.packetsSent, PacketsReceived: c.packetsReceived, PacketsLost: c.packetsLost,
		BytesSent: c.bytesSent, BytesReceived: c.bytesReceived, BytesLost: c.bytesLost,
		SendErrors: c.sendErrors, Sending: c.sending, Held: c.held,

		ID: final.ID, Pair: final.Pair, Role: final.Role, Local: final.Local, Remote: final.Remote,
		SharedSocket: final.SharedSocket, Unavailable: final.Unavailable,
	}
	if c.mtu > 0 {
		s.MTUBytes = new(int(c.mtu))
	}
	if c.sentKnown {
		s.DatagramsSent, s.SendCalls = new(c.datagramsSent), new(c.sendCalls)
	}
	if c.receivedKnown {
		s.DatagramsReceived, s.BytesHandedOver = new(c.datagramsReceived), new(c.bytesHandedOver)
	}
	return s
}
