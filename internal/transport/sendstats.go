package transport

import (
	"sync"
	"time"
)

// SendStats accumulates statistics over a connection's send system calls. The round-trip time and the
// congestion window change constantly, so both are sampled at every call and weighted by the bytes
// sent. For example, RTTSum / Bytes is the byte-weighted mean round-trip time in nanoseconds.
// Keeping sums instead of means allows Sub to give the statistics of any interval.
type SendStats struct {
	Bytes   uint64 `json:"bytes"`
	CallsNs uint64 `json:"calls_ns"` // total time spent in send calls
	// CongestionEvents counts how often the congestion window became smaller.
	CongestionEvents uint64 `json:"congestion_events"`

	RTTSum  float64 `json:"rtt_sum"`  // sum of bytes sent * round-trip time in nanoseconds
	CwndSum float64 `json:"cwnd_sum"` // sum of bytes sent * congestion window in bytes
}

// Sub subtracts an earlier snapshot, leaving the statistics for the interval between the two.
func (s *SendStats) Sub(earlier SendStats) {
	s.Bytes -= earlier.Bytes
	s.CallsNs -= earlier.CallsNs
	s.CongestionEvents -= earlier.CongestionEvents
	s.RTTSum -= earlier.RTTSum
	s.CwndSum -= earlier.CwndSum
}

// A sendMeter accumulates SendStats for one remote address. Locking is negligible: it takes
// nanoseconds, whereas a send call takes microseconds.
type sendMeter struct {
	mu       sync.Mutex
	stats    SendStats
	lastCwnd int64 // congestion window at the latest call
}

// record adds a successful send call, given the connection's state after the call.
func (m *sendMeter) record(bytes int, elapsed time.Duration, state pathState) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stats.Bytes += uint64(bytes)
	m.stats.CallsNs += uint64(elapsed)
	m.stats.RTTSum += float64(bytes) * float64(state.rtt)
	m.stats.CwndSum += float64(bytes) * float64(state.cwnd)
	if state.cwnd < m.lastCwnd {
		m.stats.CongestionEvents++
	}
	m.lastCwnd = state.cwnd
}

// timeInCalls returns the total duration of completed send calls, or 0 if m is nil.
func (m *sendMeter) timeInCalls() time.Duration {
	if m == nil {
		return 0
	}
	return time.Duration(m.snapshot().CallsNs)
}

// snapshot returns the statistics so far.
func (m *sendMeter) snapshot() SendStats {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.stats
}
