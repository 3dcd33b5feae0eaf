package transport

import "time"

// Timeline is the history of one connection, as a Monitor recorded it.
type Timeline struct {
	// Interval is the time between two samples. It is 0 if only the final state was recorded.
	Interval time.Duration `json:"interval_ns"`
	// Socket describes the socket at the time of Final, and SocketMarked at the time of Marked. If
	// several connections share the socket, its counts include all of them.
	Socket       SocketInfo  `json:"socket"`
	SocketMarked *SocketInfo `json:"socket_marked,omitempty"`
	// Samples are ordered by time. There are at most 2,048: when the limit is reached, every second
	// one is removed and the interval doubles.
	Samples []ConnStats `json:"samples,omitempty"`
	// Marked is the state when Monitor.Mark was last called, for example as a measurement began. If
	// the connection had already ended, it is the final state. It is nil if there was no Mark since
	// the connection began.
	Marked *ConnStats `json:"marked,omitempty"`
	// Final is the current state, or the last one if the connection has ended.
	Final ConnStats `json:"final"`
}

// timeline is what a Monitor keeps of a connection, to make a Timeline. The monitor's lock guards
// the fields.
type timeline struct {
	conn     *Conn  // nil after the connection has ended
	seq      uint64 // numbers the connections of the monitor
	began    time.Time
	interval time.Duration // changed only by the connection's goroutine
	samples  []sample

	lastCounts   ConnStats // the last statistics with the socket's counts
	marked       *ConnStats
	socketMarked *SocketInfo
	final        ConnStats  // set when the connection ends
	socket       SocketInfo // set when the connection ends
}

const maxSamples = 2048

// add appends a sample. If there are too many, it first removes every second one.
func (t *timeline) add(s ConnStats) {
	if len(t.samples) >= maxSamples {
		kept := t.samples[:0]
		for i := 0; i < len(t.samples); i += 2 { // removes the last one: s has twice the distance too
			kept = append(kept, t.samples[i])
		}
		clear(t.samples[len(kept):])
		t.samples = kept
		t.interval *= 2
	}
	t.samples = append(t.samples, t.compact(s))
}

// withLastCounts returns s. If s lacks the socket's counts, because the socket can no longer tell
// the connection's datagrams from others, it adds the last known ones. So totals do not decrease.
func (t *timeline) withLastCounts(s ConnStats) ConnStats {
	if s.SendCalls != nil {
		t.lastCounts = s
		return s
	}
	last := t.lastCounts
	s.DatagramsSent, s.SendCalls, s.SendErrors = last.DatagramsSent, last.SendCalls, last.SendErrors
	return s
}

// sample is a ConnStats without the fields that never change. With what it refers to, it takes 190
// bytes instead of 400.
type sample struct {
	after                                     time.Duration // since the timeline began
	cwnd                                      int64
	rttMin, rttSmoothed, rttLatest            time.Duration
	packetsSent, packetsReceived, packetsLost uint64
	bytesSent, bytesReceived, bytesLost       uint64
	sendErrors                                map[string]uint64
	sending                                   *SendStats
	held                                      *Held

	// From the socket. ConnStats has nil for what is not known.
	datagramsSent, sendCalls           uint64
	datagramsReceived, bytesHandedOver uint64
	sentKnown, receivedKnown           bool
	mtu                                int32 // 0: not known
}

func (t *timeline) compact(s ConnStats) sample {
	c := sample{
		after: s.At.Sub(t.began), cwnd: s.CwndBytes,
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
		At: t.began.Add(c.after), CwndBytes: c.cwnd,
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
