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
}

// Since returns the difference between h and an earlier snapshot of the same connection.
func (h Held) Since(earlier Held) Held {
	// If data was sent between the snapshots, earlier.Idle has since been moved into NothingToSend.
	nothingToSend, idle := h.NothingToSend-earlier.NothingToSend-earlier.Idle, h.Idle
	if nothingToSend < 0 { // no data was sent
		nothingToSend, idle = 0, h.Idle-earlier.Idle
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
	}
}

// A diagnosis derives Held from quic-go's tracer events. No event states why quic-go stops sending, so
// the reason is inferred from the events that precede a pause:
//   - The congestion window is full when the bytes in flight reach the window size.
//   - Credit is exhausted from a DATA_BLOCKED or STREAM_DATA_BLOCKED frame until the peer grants more.
//   - There is nothing more to send if the last packet was not full.
//
// quic-go emits an event per packet, which reduces throughput by 16 %.
type diagnosis struct {
	mu          sync.Mutex
	held        Held
	lastEvent   time.Time
	reason      *time.Duration // the field of held to which the time since lastEvent is charged
	timeInCalls time.Duration  // total time in send system calls as of lastEvent
	sendCalls   *sendMeter     // source of timeInCalls; nil if the socket has no counters

	moreToSend bool      // the last packet was full, so there is probably more to send
	lastData   time.Time // when new stream data was last sent
	inFlight   int       // bytes sent but not acknowledged

	// Flow control state.
	connBlocked   bool
	connCredit    int64                         // highest connection-level limit granted by the peer
	streamBlocked map[quic.StreamID]struct{}    // streams waiting for credit
	streams       map[quic.StreamID]streamState // every stream seen so far

	pacer pacer // predicts when quic-go delays packets although the window is not full
	// clockRead estimates when quic-go last read its clock. quic-go reads the clock once and then packs
	// all the packets that the pacer allows at that instant.
	clockRead time.Time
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
		clockRead:     now,
		streamBlocked: make(map[quic.StreamID]struct{}),
		streams:       make(map[quic.StreamID]streamState),
	}
	d.reason = &d.held.Idle
	d.pacer.packetSize = minPacketSize
	return d
}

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

// watchSends sets the meter from which the time spent in send system calls is read.
func (d *diagnosis) watchSends(calls *sendMeter) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sendCalls = calls
}

// AddProducer implements qlogwriter.Trace.
func (d *diagnosis) AddProducer() qlogwriter.Recorder { return d }

// Close does nothing: the result is still needed when the connection has ended.
func (d *diagnosis) Close() error { return nil }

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
		d.clockRead = now
	case qlog.MetricsUpdated:
		d.inFlight, d.pacer.window, d.pacer.rtt = e.BytesInFlight, e.CongestionWindow, e.SmoothedRTT
	case qlog.CongestionStateUpdated:
		d.pacer.enter(e.State)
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
	if paused && d.reason == &d.held.Working {
		if now.Sub(d.lastData) > idleAfter {
			d.reason = &d.held.Idle
		} else { // the connection waited for send calls or for a processor
			inCalls := min(elapsed, timeInCalls-d.timeInCalls)
			d.held.Socket += inCalls
			elapsed -= inCalls
		}
	}
	*d.reason += elapsed
	if paused {
		d.clockRead = now
	}
	d.lastEvent, d.timeInCalls = now, timeInCalls
}

// packetSent infers from an outgoing packet whether there is more data to send and whether credit is
// exhausted. Stale frames, which quic-go retransmits after a loss, are ignored.
func (d *diagnosis) packetSent(e qlog.PacketSent) {
	newData, blocked := false, false
	for _, f := range e.Frames {
		switch f := f.Frame.(type) {
		case *qlog.StreamFrame:
			s := d.streams[f.StreamID]
			if end := f.Offset + f.Length; end > s.sent {
				s.sent, newData = end, true
			}
			s.ended = s.ended || f.Fin
			d.streams[f.StreamID] = s
		case *qlog.ResetStreamFrame:
			s := d.streams[f.StreamID]
			s.ended = true
			d.streams[f.StreamID] = s
			delete(d.streamBlocked, f.StreamID)
		case *qlog.DataBlockedFrame:
			if int64(f.MaximumData) >= d.connCredit { // a lower limit marks a stale frame
				d.connBlocked, blocked = true, true
				d.held.DataBlocked++
			}
		case *qlog.StreamDataBlockedFrame:
			if s := d.streams[f.StreamID]; !s.ended && int64(f.MaximumStreamData) >= s.credit {
				d.streamBlocked[f.StreamID], blocked = struct{}{}, true
				d.held.StreamDataBlocked++
			}
		}
	}
	if newData {
		d.lastData = d.lastEvent // countTime has just set lastEvent to the current time
		d.held.NothingToSend += d.held.Idle
		d.held.Idle = 0
		d.pacer.packetSize = max(d.pacer.packetSize, e.Raw.Length) // the largest packet so far defines "full"
		d.moreToSend = !blocked && e.Raw.Length == d.pacer.packetSize
	}
	d.pacer.sent(e.Raw.Length, d.clockRead)
}

// packetReceived records newly granted credit. A connection or stream that was blocked has more data to
// send.
func (d *diagnosis) packetReceived(e qlog.PacketReceived) {
	for _, f := range e.Frames {
		switch f := f.Frame.(type) {
		case *qlog.MaxDataFrame:
			d.moreToSend = d.moreToSend || d.connBlocked
			d.connBlocked = false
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
	case d.pacer.delays(d.clockRead):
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
