package transport

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// Monitor records the statistics of connections over time. Set it in Config.Monitor; several
// endpoints can use the same one. It has no goroutine: each connection records its own samples.
type Monitor struct {
	interval time.Duration // between two samples of a connection; 0: only when it ends

	mu   sync.Mutex
	seq  uint64                 // connections so far
	live map[*timeline]struct{} // of open connections

	ended        []*timeline       // ordered by when they ended
	endedSamples int               // samples in ended
	forgotten    uint64            // timelines removed from ended
	endedTotals  map[string]Totals // by role; includes forgotten connections
}

const (
	defaultSampleInterval = 250 * time.Millisecond
	maxEndedTimelines     = 1024
	maxEndedSamples       = 64 << 10 // of all ended connections together (12 MB)
)

// NewMonitor returns a monitor that samples each connection at the interval and when it ends. If
// interval is 0, it is 250 ms. If it is negative, connections are only sampled when they end.
func NewMonitor(interval time.Duration) *Monitor {
	if interval == 0 {
		interval = defaultSampleInterval
	}
	return &Monitor{
		interval:    max(interval, 0),
		live:        make(map[*timeline]struct{}),
		endedTotals: make(map[string]Totals),
	}
}

// open starts the timeline of a connection.
func (m *Monitor) open(c *Conn) *timeline {
	t := &timeline{conn: c, interval: m.interval, began: time.Now()}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seq++
	t.seq = m.seq
	m.live[t] = struct{}{}
	return t
}

// add records a sample and returns the time until the next one.
func (m *Monitor) add(t *timeline, s ConnStats) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	t.add(s)
	return t.interval
}

// close ends a timeline with the final statistics of the connection and its socket.
func (m *Monitor) close(t *timeline, final ConnStats, socket SocketInfo) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.live, t)
	t.conn, t.final, t.socket = nil, final, socket
	t.samples = slices.Clip(t.samples)
	totals := m.endedTotals[final.Role]
	totals.add(t.withLastCounts(final)) // final may lack the socket's counts
	m.endedTotals[final.Role] = totals

	m.ended = append(m.ended, t)
	m.endedSamples += len(t.samples)
	if len(m.ended) > maxEndedTimelines {
		m.endedSamples -= len(m.ended[0].samples)
		m.ended = slices.Delete(m.ended, 0, 1)
		m.forgotten++
	}
	for _, oldest := range m.ended { // the oldest lose their samples first
		if m.endedSamples <= maxEndedSamples {
			break
		}
		m.endedSamples -= len(oldest.samples)
		oldest.samples = nil
	}
}

// Mark stores the current statistics of all connections. The difference to later statistics shows
// what happened since, for example in one phase of a run. A later Mark replaces the earlier one.
func (m *Monitor) Mark() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for t := range m.live {
		t.marked, t.socketMarked = new(t.conn.Stats()), new(t.conn.SocketInfo())
	}
	for _, t := range m.ended {
		t.marked, t.socketMarked = &t.final, &t.socket
	}
}

// Timelines returns the history of all open connections and of the last 1,024 that ended, ordered
// by when they began. The caller must not change the maps in it and what its pointers refer to.
func (m *Monitor) Timelines() []Timeline { return m.timelines(true) }

// Finals returns the same as Timelines, but without samples.
func (m *Monitor) Finals() []Timeline { return m.timelines(false) }

func (m *Monitor) timelines(withSamples bool) []Timeline {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := slices.AppendSeq(slices.Clone(m.ended), maps.Keys(m.live))
	slices.SortFunc(all, func(a, b *timeline) int { return cmp.Compare(a.seq, b.seq) })
	out := make([]Timeline, 0, len(all))
	for _, t := range all {
		final, socket := t.final, t.socket
		if t.conn != nil { // still open
			final, socket = t.conn.Stats(), t.conn.SocketInfo()
		}
		line := Timeline{Interval: t.interval, Socket: socket, Final: final}
		if t.marked != nil {
			line.Marked, line.SocketMarked = new(*t.marked), new(*t.socketMarked)
		}
		if withSamples {
			line.Samples = make([]ConnStats, len(t.samples))
			for i, s := range t.samples {
				line.Samples[i] = t.expand(s, final) // the fields that never change come from final
			}
		}
		out = append(out, line)
	}
	return out
}

// Forgotten returns how many ended connections are missing in Timelines.
func (m *Monitor) Forgotten() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.forgotten
}
