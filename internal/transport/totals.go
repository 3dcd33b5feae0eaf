package transport

import "maps"

// Totals sums the statistics of all connections, open or ended, that have the same Config.Role label
// (for example "publisher").
type Totals struct {
	Conns                                     uint64 // connections ever opened
	Open                                      uint64 // connections still open
	PacketsSent, PacketsReceived, PacketsLost uint64
	BytesSent, BytesReceived                  uint64
	DatagramsSent, SendCalls, SendErrors      uint64 // 0 if the sockets have no counters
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

// Totals returns the totals since the monitor was created, keyed by role. They include ended
// connections, even those that Timelines no longer reports.
func (m *Monitor) Totals() map[string]Totals {
	m.mu.Lock()
	defer m.mu.Unlock()
	sums := maps.Clone(m.endedTotals)
	for t := range m.live {
		role := t.conn.cfg.Role
		totals := sums[role]
		totals.add(t.withLastCounts(t.conn.Stats()))
		sums[role] = totals
	}
	return sums
}
