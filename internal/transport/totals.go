package transport

import "maps"

// Totals are sums over all connections of one role since the monitor began, including ended ones.
type Totals struct {
	Conns                                     uint64 // connections begun
	Open                                      uint64 // connections still open
	PacketsSent, PacketsReceived, PacketsLost uint64
	BytesSent, BytesReceived                  uint64
	DatagramsSent, SendCalls, SendErrors      uint64 // 0 if the sockets have no counts
}

func (t *Totals) add(s ConnStats) {
	t.Conns++
	if !s.Closed {
		t.Open++
	}
	t.PacketsSent += s.PacketsSent
	t.PacketsReceived += s.PacketsReceived
	t.PacketsLost += s.PacketsLost
	t.BytesSent += s.BytesSent
	t.BytesReceived += s.BytesReceived
	for _, n := range s.SendErrors {
		t.SendErrors += n
	}
	if s.DatagramsSent != nil {
		t.DatagramsSent += *s.DatagramsSent
		t.SendCalls += *s.SendCalls
	}
}

// Totals returns the sums by role. They include connections that Timelines has forgotten, so they
// never decrease when connections end and can be exported as counters.
func (m *Monitor) Totals() map[string]Totals {
	m.mu.Lock()
	defer m.mu.Unlock()
	sums := maps.Clone(m.endedTotals)
	for t := range m.live {
		role := sums[t.conn.cfg.Role]
		role.add(t.withLastCounts(t.conn.Stats()))
		sums[t.conn.cfg.Role] = role
	}
	return sums
}
