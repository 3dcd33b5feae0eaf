package transport

import "time"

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
