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

// timeline is what a Monitor stores for one connection, and converts to a Timeline on request. Its
// fields are guarded by Monitor.mu.
type timeline struct {
	conn  *Conn  // nil after the connection has ended
	seq   uint64 // creation order within the monitor
	began time.Time

	interval time.Duration // changed only by the connection's goroutine
	samples  []sample

	lastCounts ConnStats // latest snapshot that included the socket's counters, for Totals

	// Set by Monitor.Mark.
	marked       *ConnStats
	socketMarked *SocketInfo

	// Set when the connection ends.
	final  ConnStats
	socket SocketInfo
}

const maxSamples = 2048

// add appends a sample, making room for it if the timeline is full.
func (t *timeline) add(s ConnStats) {
	if len(t.samples) >= maxSamples {
		t.halveResolution()
	}
	t.samples = append(t.samples, t.compact(s))
}

// halveResolution drops every other sample and doubles the interval. The newest sample is among those
// dropped, so the spacing stays even: of samples at 0, 1, 2 and 3 s, those at 0 and 2 s remain, and
// the one being added is at 4 s.
func (t *timeline) halveResolution() {
	kept := t.samples[:0]
	for i := 0; i < len(t.samples); i += 2 {
		kept = append(kept, t.samples[i])
	}
	clear(t.samples[len(kept):])
	t.samples = kept
	t.interval *= 2
}

// A sample is the form in which a timeline stores a ConnStats. It omits the fields that never change,
// and so takes 190 bytes instead of 400, including referenced data.
//
// A new counter in ConnStats needs a field here and a line in both compact and expand.
// TestCompactSampleKeepsEveryField fails otherwise.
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
	sending         *SendStats
	held            *Held

	// Socket counters, stored as values instead of the pointers that ConnStats has.
	datagramsSent     uint64
	sendCalls         uint64
	datagramsReceived uint64
	bytesHandedOver   uint64
	sentKnown         bool  // whether datagramsSent and sendCalls are valid
	receivedKnown     bool  // whether datagramsReceived and bytesHandedOver are valid
	mtu               int32 // 0 if unknown
}

// compact converts a snapshot to its stored form.
func (t *timeline) compact(s ConnStats) sample {
	stored := sample{
		offset:          s.At.Sub(t.began),
		cwnd:            s.CwndBytes,
		rttMin:          s.RTTMin,
		rttSmoothed:     s.RTTSmoothed,
		rttLatest:       s.RTTLatest,
		packetsSent:     s.PacketsSent,
		packetsReceived: s.PacketsReceived,
		packetsLost:     s.PacketsLost,
		bytesSent:       s.BytesSent,
		bytesReceived:   s.BytesReceived,
		bytesLost:       s.BytesLost,
		sendErrors:      s.SendErrors,
		sending:         s.Sending,
		held:            s.Held,
	}
	if s.MTUBytes != nil {
		stored.mtu = int32(*s.MTUBytes)
	}
	if s.DatagramsSent != nil {
		stored.sentKnown = true
		stored.datagramsSent = *s.DatagramsSent
		stored.sendCalls = *s.SendCalls
	}
	if s.DatagramsReceived != nil {
		stored.receivedKnown = true
		stored.datagramsReceived = *s.DatagramsReceived
		stored.bytesHandedOver = *s.BytesHandedOver
	}
	return stored
}

// expand is the reverse of compact. The fields that never change come from final.
func (t *timeline) expand(stored sample, final ConnStats) ConnStats {
	s := ConnStats{
		At:              t.began.Add(stored.offset),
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
		Sending:         stored.sending,
		Held:            stored.held,

		ID:           final.ID,
		Pair:         final.Pair,
		Role:         final.Role,
		Local:        final.Local,
		Remote:       final.Remote,
		SharedSocket: final.SharedSocket,
		Unavailable:  final.Unavailable,
	}
	if stored.mtu > 0 {
		s.MTUBytes = new(int(stored.mtu))
	}
	if stored.sentKnown {
		s.DatagramsSent = new(stored.datagramsSent)
		s.SendCalls = new(stored.sendCalls)
	}
	if stored.receivedKnown {
		s.DatagramsReceived = new(stored.datagramsReceived)
		s.BytesHandedOver = new(stored.bytesHandedOver)
	}
	return s
}
