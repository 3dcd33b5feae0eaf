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
	maxEndedSamples       = 64 << 10 // across all ended connections (13 MB)

	// The first connections get room for their samples at once, so that a measurement of half a minute need not allocate any.
	roomyTimelines, roomForSamples = 32, 128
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

// Open returns the connections that have not ended, in no particular order.
func (m *Monitor) Open() (conns []*Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for t := range m.live {
		conns = append(conns, t.conn)
	}
	return conns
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

// SamplesOf returns the samples of the connections with the given IDs, by ID. It omits those that it does not know.
func (m *Monitor) SamplesOf(ids []string) map[string][]ConnStats {
	m.mu.Lock()
	defer m.mu.Unlock()
	samples := map[string][]ConnStats{}
	for _, t := range slices.AppendSeq(slices.Clone(m.ended), maps.Keys(m.live)) {
		id := t.final.ID
		if t.conn != nil {
			id = t.conn.id
		}
		if slices.Contains(ids, id) {
			samples[id] = t.toTimeline(true).Samples
		}
	}
	return samples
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
			out.Samples[i] = expand(s, t.began.Add(s.offset), out.Final)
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
	if m.interval > 0 && t.seq <= roomyTimelines {
		t.samples = make([]sample, 0, roomForSamples)
	}
	m.live[t] = struct{}{}
	return t
}

// add records a sample and returns the delay until the next sample.
func (m *Monitor) add(c *Conn) time.Duration {
	s, _ := c.sample()
	t := c.timeline
	s.offset = time.Since(t.began)
	m.mu.Lock()
	defer m.mu.Unlock()
	pause := t.interval
	if len(m.live) > crowdOfConns {
		pause = t.pauseAfter(s)
	}
	t.add(s, samplesForEach(len(m.live)))
	return max(pause, t.interval)
}

// crowdOfConns is the number of open connections beyond which idle ones are sampled less often. With a thousand of them, the
// samples would cost twice as much CPU time as their pings.
const crowdOfConns = 100

// pauseAfter returns the time from the new sample s to the next. It doubles while the connection carries nothing but pings.
func (t *timeline) pauseAfter(s sample) time.Duration {
	const fewPingsBytes, mostIntervals = 512, 16
	if len(t.samples) == 0 {
		return t.interval
	}
	last := &t.samples[len(t.samples)-1]
	if moved := s.bytesSent - last.bytesSent + s.bytesReceived - last.bytesReceived; moved > fewPingsBytes {
		return t.interval
	}
	return min(2*(s.offset-last.offset), mostIntervals*t.interval)
}

// close ends a timeline with the final statistics of the connection and its socket.
func (m *Monitor) close(t *timeline, final ConnStats, socket SocketInfo) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.live, t)
	t.conn = nil
	t.final = final
	t.socket = socket
	t.samples = append([]sample(nil), t.samples...) // frees the unused room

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

// A Timeline is the history of one connection's statistics, as recorded by a Monitor.
type Timeline struct {
	// Interval is the time between two samples, except while a connection idles among many. It is 0 if only the final state
	// was recorded.
	Interval time.Duration `json:"interval_ns"`
	// Socket and SocketMarked describe the socket at the times of Final and Marked. If several
	// connections share the socket, the counters cover all of them.
	Socket       SocketInfo  `json:"socket"`
	SocketMarked *SocketInfo `json:"socket_marked,omitempty"`
	// Samples holds up to 2,048 snapshots, oldest first, and as few as 128 among many connections. When the
	// limit is reached, every other sample is dropped and the interval doubles.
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

// samplesForEach returns the length of a full timeline among so many open connections. It is even.
func samplesForEach(conns int) int {
	const ofAll, fewest = 4 * maxSamples, 128
	return min(max(ofAll/max(1, conns), fewest), maxSamples) &^ 1
}

// add appends a sample, making room for it if the timeline has reached the limit.
func (t *timeline) add(s sample, limit int) {
	if len(t.samples) >= limit {
		t.halveResolution()
	}
	t.samples = append(t.samples, s)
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
