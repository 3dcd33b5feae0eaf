package transport

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// A Monitor records a timeline of periodic statistics samples for each connection. Set it in
// Config.Monitor; several endpoints may share one Monitor. It runs no goroutine: each connection
// records its own samples.
//
// Two limits bound the memory of ended connections. Beyond maxEndedTimelines, the oldest timeline is
// discarded. Beyond maxEndedSamples, the oldest timelines lose their samples but keep their final
// statistics.
type Monitor struct {
	interval time.Duration // initial sampling interval; if 0, a connection is sampled only when it ends

	mu   sync.Mutex
	seq  uint64                 // number of connections seen so far
	live map[*timeline]struct{} // timelines of open connections

	ended        []*timeline       // timelines of ended connections, in order of ending
	endedSamples int               // total number of samples in the ended timelines
	forgotten    uint64            // number of ended timelines discarded
	endedTotals  map[string]Totals // keyed by Config.Role; includes forgotten connections
}

const (
	defaultSampleInterval = 250 * time.Millisecond
	maxEndedTimelines     = 1024
	maxEndedSamples       = 64 << 10 // across all ended connections (12 MB)
)

// NewMonitor returns a monitor that samples each connection periodically and when the connection ends.
// A zero interval means 250 ms. A negative interval disables periodic sampling.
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

// Mark saves the current statistics of every connection as a baseline, for example at the start of a
// measurement. The baseline is reported as Timeline.Marked. Each call replaces the previous baseline.
func (m *Monitor) Mark() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for t := range m.live {
		t.marked = new(t.conn.Stats())
		t.socketMarked = new(t.conn.SocketInfo())
	}
	for _, t := range m.ended {
		t.marked = &t.final
		t.socketMarked = &t.socket
	}
}

// Timelines returns the histories of all open connections and of the 1,024 most recently ended ones, in
// order of creation. The maps and pointer targets in the result are shared and must not be modified.
func (m *Monitor) Timelines() []Timeline { return m.timelines(true) }

// Finals is like Timelines but omits the samples.
func (m *Monitor) Finals() []Timeline { return m.timelines(false) }

func (m *Monitor) timelines(withSamples bool) []Timeline {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := slices.AppendSeq(slices.Clone(m.ended), maps.Keys(m.live))
	slices.SortFunc(all, func(a, b *timeline) int { return cmp.Compare(a.seq, b.seq) })
	out := make([]Timeline, 0, len(all))
	for _, t := range all {
		out = append(out, t.toTimeline(withSamples))
	}
	return out
}

// toTimeline returns the public form of t. For an open connection, Final holds the current statistics.
// The caller must hold the monitor's lock.
func (t *timeline) toTimeline(withSamples bool) Timeline {
	out := Timeline{Interval: t.interval, Socket: t.socket, Final: t.final}
	if t.conn != nil { // still open
		out.Final = t.conn.Stats()
		out.Socket = t.conn.SocketInfo()
	}
	if t.marked != nil {
		out.Marked = new(*t.marked)
		out.SocketMarked = new(*t.socketMarked)
	}
	if withSamples {
		out.Samples = make([]ConnStats, len(t.samples))
		for i, s := range t.samples {
			out.Samples[i] = t.expand(s, out.Final) // the fields that never change come from Final
		}
	}
	return out
}

// Forgotten returns the number of ended connections whose timelines have been discarded.
func (m *Monitor) Forgotten() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.forgotten
}

// The methods below are called by each connection: open once, add for every sample, and close once.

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

// add records a sample and returns the delay until the next sample.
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
	t.conn = nil
	t.final = final
	t.socket = socket
	t.samples = slices.Clip(t.samples)

	totals := m.endedTotals[final.Role]
	totals.add(t.carrySendCounters(final)) // the final statistics may lack the socket's counters
	m.endedTotals[final.Role] = totals

	m.ended = append(m.ended, t)
	m.endedSamples += len(t.samples)
	m.trimEndedLocked()
}

// trimEndedLocked enforces the limits on ended timelines, oldest first. The caller must hold m.mu.
func (m *Monitor) trimEndedLocked() {
	if len(m.ended) > maxEndedTimelines {
		m.endedSamples -= len(m.ended[0].samples)
		m.ended = slices.Delete(m.ended, 0, 1)
		m.forgotten++
	}
	for _, oldest := range m.ended {
		if m.endedSamples <= maxEndedSamples {
			break
		}
		m.endedSamples -= len(oldest.samples)
		oldest.samples = nil
	}
}
