package transport

import (
	"context"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/qlog"
	"github.com/quic-go/quic-go/qlogwriter"
)

// Held breaks down a connection's lifetime by the reason that it was held back from sending. The
// durations add up to the age of the connection. When several reasons apply at once, the time is
// charged to the first one listed.
type Held struct {
	// Congestion is the time during which the congestion window was full, or the pacer was delaying
	// packets to spread them over the round trip.
	Congestion time.Duration `json:"congestion_ns"`
	// ConnCredit and StreamCredit are the times spent waiting for flow control credit, which the peer
	// grants as it reads, for the whole connection and per stream.
	ConnCredit   time.Duration `json:"conn_credit_ns"`
	StreamCredit time.Duration `json:"stream_credit_ns"`
	// NothingToSend is the time without data to send, up to the most recent data sent. Idle is the time
	// without data to send since then.
	NothingToSend time.Duration `json:"nothing_to_send_ns"`
	Idle          time.Duration `json:"idle_ns"`
	// Socket is the time spent waiting for send system calls.
	Socket time.Duration `json:"socket_ns"`
	// Working is the remaining time, spent packing and encrypting packets or waiting for a processor.
	Working time.Duration `json:"working_ns"`

	DataBlocked       uint64 `json:"data_blocked"`        // DATA_BLOCKED frames sent
	StreamDataBlocked uint64 `json:"stream_data_blocked"` // STREAM_DATA_BLOCKED frames sent
	Timeouts          uint64 `json:"timeouts"`            // probe timeouts: an acknowledgement was late or lost

	// The frames by which the peer has said that it waits for credit, including those that it has repeated.
	PeerDataBlocked       uint64 `json:"peer_data_blocked"`
	PeerStreamDataBlocked uint64 `json:"peer_stream_data_blocked"`
}

// Since returns the difference between h and an earlier snapshot of the same connection.
func (h Held) Since(earlier Held) Held {
	// Sending data moves the Idle time so far into NothingToSend. If that happened between the
	// snapshots, h.NothingToSend includes earlier.Idle, and all of h.Idle is new.
	nothingToSend := h.NothingToSend - earlier.NothingToSend - earlier.Idle
	idle := h.Idle
	if nothingToSend < 0 { // no data was sent
		nothingToSend = 0
		idle = h.Idle - earlier.Idle
	}
	return Held{
		Congestion:        h.Congestion - earlier.Congestion,
		ConnCredit:        h.ConnCredit - earlier.ConnCredit,
		StreamCredit:      h.StreamCredit - earlier.StreamCredit,
		NothingToSend:     nothingToSend,
		Idle:              idle,
		Socket:            h.Socket - earlier.Socket,
		Working:           h.Working - earlier.Working,
		DataBlocked:       h.DataBlocked - earlier.DataBlocked,
		StreamDataBlocked: h.StreamDataBlocked - earlier.StreamDataBlocked,
		Timeouts:          h.Timeouts - earlier.Timeouts,

		PeerDataBlocked:       h.PeerDataBlocked - earlier.PeerDataBlocked,
		PeerStreamDataBlocked: h.PeerStreamDataBlocked - earlier.PeerStreamDataBlocked,
	}
}

// A diagnosis derives Held from quic-go's tracer events. No event states why quic-go stops sending, so
// the reason is inferred from the events that precede a pause:
//   - The congestion window is full when the bytes in flight reach the window size.
//   - Credit is exhausted from a DATA_BLOCKED or STREAM_DATA_BLOCKED frame until the peer grants more.
//   - There is nothing more to send if the last packet was not full.
//
// It works like a set of stopwatches, one per duration in Held, of which exactly one is running. Each
// event adds the elapsed time to the running one, updates the state, and chooses which runs next.
//
// quic-go emits an event per packet, which reduces throughput by 16 %.
type diagnosis struct {
	mu        sync.Mutex
	held      Held
	reason    *time.Duration // the running stopwatch: points to a field of held
	lastEvent time.Time      // held accounts for all time up to here

	// Time spent in send system calls.
	sendCalls   *sendMeter    // nil if the socket has no counters
	timeInCalls time.Duration // the meter's total at lastEvent

	// Sending state.
	moreToSend bool      // the last packet was full, so there is probably more to send
	lastData   time.Time // when new stream data was last sent
	inFlight   int       // bytes sent but not acknowledged

	// Flow control state.
	connBlocked   bool
	connCredit    int64                         // highest connection-level limit granted by the peer
	streamBlocked map[quic.StreamID]struct{}    // streams waiting for credit
	streams       map[quic.StreamID]streamState // every stream seen so far

	pacer pacer // predicts when quic-go delays packets although the window is not full
	// pacerNow is the current time as far as the pacer is concerned. quic-go reads its clock once and
	// then packs all the packets that are allowed at that instant; this estimates when it last did so.
	pacerNow time.Time
}

// streamState is the per-stream state needed to distinguish new frames from retransmissions.
type streamState struct {
	sent   int64 // bytes sent so far
	credit int64 // highest stream-level limit granted by the peer
	ended  bool  // a FIN or a reset was sent
}

const (
	// maxPackingGap is the maximum time between two packets that are packed back to back. A longer gap
	// means that the connection waited for something.
	maxPackingGap = 20 * time.Microsecond
	// idleAfter is how long to expect more data after a full packet. If no data follows within that
	// time, the data just happened to fill the packet exactly, and the connection is idle.
	idleAfter = 10 * time.Millisecond
)

func newDiagnosis() *diagnosis {
	now := time.Now()
	d := &diagnosis{
		lastEvent:     now,
		pacerNow:      now,
		streamBlocked: make(map[quic.StreamID]struct{}),
		streams:       make(map[quic.StreamID]streamState),
	}
	d.reason = &d.held.Idle
	d.pacer.packetSize = minPacketSize
	return d
}

// watchSends sets the meter from which the time spent in send system calls is read.
func (d *diagnosis) watchSends(calls *sendMeter) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sendCalls = calls
}

// RecordEvent updates the diagnosis. quic-go calls it for every event.
func (d *diagnosis) RecordEvent(e qlogwriter.Event) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	d.countTime(now) // charge the elapsed time to the old reason, before the event changes it
	switch e := e.(type) {
	case qlog.PacketSent:
		d.packetSent(e)
	case qlog.PacketReceived:
		d.packetReceived(e)
		d.pacerNow = now
	case qlog.MetricsUpdated:
		d.inFlight = e.BytesInFlight
		d.pacer.window = e.CongestionWindow
		d.pacer.rtt = e.SmoothedRTT
	case qlog.CongestionStateUpdated:
		d.pacer.setCongestionState(e.State)
	case qlog.TimerUpdated:
		if e.Type == qlog.TimerEventTypeExpired && e.TimerType == qlog.TimerTypePTO {
			d.held.Timeouts++
		}
	}
	d.reason = d.currentReason()
}

// countTime charges the time since the last event to the current reason.
func (d *diagnosis) countTime(now time.Time) {
	elapsed := now.Sub(d.lastEvent)
	paused := elapsed > maxPackingGap
	timeInCalls := d.sendCalls.timeInCalls()

	// A pause is unexpected if nothing was known to hold the connection back.
	unexpectedPause := paused && d.reason == &d.held.Working
	switch {
	case !unexpectedPause:
		*d.reason += elapsed
	case now.Sub(d.lastData) > idleAfter: // there was no more data after all
		d.reason = &d.held.Idle
		d.held.Idle += elapsed
	default: // the connection waited for send calls or for a processor
		inCalls := min(elapsed, timeInCalls-d.timeInCalls)
		d.held.Socket += inCalls
		d.held.Working += elapsed - inCalls
	}

	if paused {
		d.pacerNow = now
	}
	d.lastEvent = now
	d.timeInCalls = timeInCalls
}

// packetSent infers from an outgoing packet whether there is more data to send and whether credit is
// exhausted. Stale frames, which quic-go retransmits after a loss, are ignored.
func (d *diagnosis) packetSent(e qlog.PacketSent) {
	var newData, blocked bool
	for _, f := range e.Frames {
		switch f := f.Frame.(type) {
		case *qlog.StreamFrame:
			if d.streamFrameSent(f) {
				newData = true
			}
		case *qlog.ResetStreamFrame:
			d.streamResetSent(f.StreamID)
		case *qlog.DataBlockedFrame:
			stale := int64(f.MaximumData) < d.connCredit
			if !stale {
				blocked = true
				d.connBlocked = true
				d.held.DataBlocked++
			}
		case *qlog.StreamDataBlockedFrame:
			s := d.streams[f.StreamID]
			stale := s.ended || int64(f.MaximumStreamData) < s.credit
			if !stale {
				blocked = true
				d.streamBlocked[f.StreamID] = struct{}{}
				d.held.StreamDataBlocked++
			}
		}
	}
	if newData {
		d.newDataSent(e.Raw.Length, blocked)
	}
	d.pacer.sent(e.Raw.Length, d.pacerNow)
}

// streamFrameSent updates the stream's state, and reports whether f carries data not sent before.
func (d *diagnosis) streamFrameSent(f *qlog.StreamFrame) (newData bool) {
	s := d.streams[f.StreamID]
	if end := f.Offset + f.Length; end > s.sent {
		s.sent = end
		newData = true
	}
	if f.Fin {
		s.ended = true
	}
	d.streams[f.StreamID] = s
	return newData
}

// streamResetSent ends a stream, which then no longer waits for credit.
func (d *diagnosis) streamResetSent(id quic.StreamID) {
	s := d.streams[id]
	s.ended = true
	d.streams[id] = s
	delete(d.streamBlocked, id)
}

// newDataSent ends the idle period and predicts whether more data follows. blocked says whether the
// same packet reported a lack of credit.
func (d *diagnosis) newDataSent(packetSize int, blocked bool) {
	d.lastData = d.lastEvent // countTime has just set lastEvent to the current time
	d.held.NothingToSend += d.held.Idle
	d.held.Idle = 0

	d.pacer.packetSize = max(d.pacer.packetSize, packetSize) // the largest packet so far defines "full"
	full := packetSize == d.pacer.packetSize
	d.moreToSend = full && !blocked
}

// packetReceived records newly granted credit. A connection or stream that was blocked has more data to
// send.
func (d *diagnosis) packetReceived(e qlog.PacketReceived) {
	for _, f := range e.Frames {
		switch f := f.Frame.(type) {
		case *qlog.DataBlockedFrame:
			d.held.PeerDataBlocked++
		case *qlog.StreamDataBlockedFrame:
			d.held.PeerStreamDataBlocked++
		case *qlog.MaxDataFrame:
			if d.connBlocked {
				d.moreToSend = true
				d.connBlocked = false
			}
			d.connCredit = max(d.connCredit, int64(f.MaximumData))
		case *qlog.MaxStreamDataFrame:
			if _, waited := d.streamBlocked[f.StreamID]; waited {
				d.moreToSend = true
				delete(d.streamBlocked, f.StreamID)
			}
			s := d.streams[f.StreamID]
			s.credit = max(s.credit, int64(f.MaximumStreamData))
			d.streams[f.StreamID] = s
		}
	}
}

// currentReason returns the field of d.held to which time should now be charged. The cases are in order
// of precedence.
func (d *diagnosis) currentReason() *time.Duration {
	switch {
	case d.inFlight >= d.pacer.window && d.inFlight > 0: // the window is 0 until quic-go reports it
		return &d.held.Congestion
	case d.connBlocked:
		return &d.held.ConnCredit
	case !d.moreToSend && len(d.streamBlocked) > 0:
		return &d.held.StreamCredit
	case !d.moreToSend:
		return &d.held.Idle
	case d.pacer.delays(d.pacerNow):
		return &d.held.Congestion
	}
	return &d.held.Working
}

// result returns an up-to-date copy of d.held, or nil if d is nil.
func (d *diagnosis) result() *Held {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.countTime(time.Now())
	return new(d.held)
}

// A diagnosis is installed as a connection's tracer. The diagnosis travels in the connection's
// context, where both quic-go's tracer hook and newConn can find it.

type diagnosisKey struct{} // context key

// withDiagnosis returns a context for a new connection, carrying a fresh diagnosis.
func withDiagnosis(ctx context.Context) context.Context {
	return context.WithValue(ctx, diagnosisKey{}, newDiagnosis())
}

// diagnosisOf returns the diagnosis stored in ctx, or nil.
func diagnosisOf(ctx context.Context) *diagnosis {
	d, _ := ctx.Value(diagnosisKey{}).(*diagnosis)
	return d
}

// traceDiagnosis implements quic.Config.Tracer. quic-go calls it once per connection.
func traceDiagnosis(ctx context.Context, _ bool, _ quic.ConnectionID) qlogwriter.Trace {
	if d := diagnosisOf(ctx); d != nil {
		return d
	}
	return nil // not d, because a nil *diagnosis would not be a nil Trace
}

// AddProducer implements qlogwriter.Trace.
func (d *diagnosis) AddProducer() qlogwriter.Recorder { return d }

// Close does nothing: the result is still needed when the connection has ended.
func (d *diagnosis) Close() error { return nil }

// A pacer mirrors quic-go's internal pacer, which emits no events, in order to predict when packets are
// being delayed. Rather than send a whole congestion window at once, quic-go spreads the packets over
// the round trip, at a rate somewhat above one window per round trip. Congestion control can therefore
// hold a connection back although its window is not full.
//
// The model is a token bucket: a budget of bytes refills at the pacing rate, and each packet drains it.
// For example, a window of 100 kB and a round trip of 10 ms give a rate of 12.5 kB per millisecond
// outside slow start, and a bucket of 25 kB.
type pacer struct {
	window      int           // congestion window in bytes
	rtt         time.Duration // smoothed round-trip time
	inSlowStart bool          // congestion control is in slow start
	packetSize  int           // size of a full packet, taken to be the largest packet so far

	budget   float64 // bytes left in the bucket at lastSent
	lastSent time.Time
}

const (
	// The bucket holds the bytes that accrue in pacerBurstTime, but at least minBurstPackets full packets.
	pacerBurstTime  = 2 * time.Millisecond
	minBurstPackets = 10

	// The pacing rate, in congestion windows per round trip.
	normalPacingGain    = 1.25
	slowStartPacingGain = 2.0
)

// setCongestionState records a change of congestion control state.
func (p *pacer) setCongestionState(s qlog.CongestionState) {
	if s == qlog.CongestionStateApplicationLimited {
		return // having little to send leaves the pacing rate unchanged
	}
	p.inSlowStart = s == qlog.CongestionStateSlowStart
}

// rate returns the pacing rate in bytes per nanosecond.
func (p *pacer) rate() float64 {
	gain := normalPacingGain
	if p.inSlowStart {
		gain = slowStartPacingGain
	}
	rtt := max(p.rtt, time.Microsecond) // p.rtt is 0 until quic-go reports it
	return gain * float64(p.window) / float64(rtt)
}

// capacity returns the size of the bucket in bytes.
func (p *pacer) capacity() float64 {
	burstBytes := p.rate() * float64(pacerBurstTime)
	minBytes := minBurstPackets * float64(p.packetSize)
	return max(burstBytes, minBytes)
}

// available returns the number of bytes that may be sent at once at the given time.
func (p *pacer) available(now time.Time) float64 {
	if p.lastSent.IsZero() {
		return p.capacity() // the bucket starts full
	}
	refill := p.rate() * float64(now.Sub(p.lastSent))
	return min(p.capacity(), p.budget+refill)
}

// sent deducts a packet from the budget.
func (p *pacer) sent(bytes int, now time.Time) {
	p.budget = max(0, p.available(now)-float64(bytes))
	p.lastSent = now
}

// delays reports whether the next full packet must wait.
func (p *pacer) delays(now time.Time) bool { return p.available(now) < float64(p.packetSize) }
