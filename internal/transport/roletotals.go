package transport

import "maps"

// Totals sums the statistics of all connections, open or ended, that have the same Config.Role label
// (for example "publisher").
type Totals struct {
	Conns uint64 // connections ever opened
	Open  uint64 // connections still open

	// Counted by quic-go.
	PacketsSent     uint64
	PacketsReceived uint64
	PacketsLost     uint64
	BytesSent       uint64
	BytesReceived   uint64

	// Counted at the UDP sockets; 0 if the sockets have no counters.
	DatagramsSent uint64
	SendCalls     uint64 // successful send system calls
	SendErrors    uint64 // failed send system calls
}

// Totals returns the totals since the monitor was created, keyed by role. They include ended
// connections, even those that Timelines no longer reports.
func (m *Monitor) Totals() map[string]Totals {
	m.mu.Lock()
	defer m.mu.Unlock()
	byRole := maps.Clone(m.endedTotals)
	for line := range m.live {
		role := line.conn.cfg.Role
		stats := line.carrySendCounters(line.conn.Stats())
		totals := byRole[role]
		totals.add(stats)
		byRole[role] = totals
	}
	return byRole
}

// add includes one connection's statistics in the totals.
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

// carrySendCounters remembers the send counters of s or, if s lacks them, fills in the ones last
// remembered. The counters go missing when the socket can no longer attribute datagrams to this
// connection, and the totals must not decrease when that happens.
func (t *timeline) carrySendCounters(s ConnStats) ConnStats {
	if s.SendCalls != nil {
		t.lastCounts = s
		return s
	}
	s.DatagramsSent = t.lastCounts.DatagramsSent
	s.SendCalls = t.lastCounts.SendCalls
	s.SendErrors = t.lastCounts.SendErrors
	return s
}
