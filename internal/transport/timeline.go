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
