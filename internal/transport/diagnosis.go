package transport

import (
	"context"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/qlog"
	"github.com/quic-go/quic-go/qlogwriter"
)

// Held tells what held a connection back from sending since it began. Its times add up to the life
// of the connection. If several things held it back at once, the first of them in this list counts.
type Held struct {
	// Congestion is the time in which the congestion window was full, or in which congestion control
	// delayed packets to spread them over the round trip.
	Congestion time.Duration `json:"congestion_ns"`
	// The peer grants credit while it reads: for the whole connection, and for each stream.
	ConnCredit   time.Duration `json:"conn_credit_ns"`
	StreamCredit time.Duration `json:"stream_credit_ns"`
	// NothingToSend ends with the last data that was sent. Idle is the time since then.
	NothingToSend time.Duration `json:"nothing_to_send_ns"`
	Idle          time.Duration `json:"idle_ns"`
	// Socket is the time in which the connection waited for a send call.
	Socket time.Duration `json:"socket_ns"`
	// Working is the rest: the connection packed and encrypted packets, or waited for a processor.
	Working time.Duration `json:"working_ns"`

	DataBlocked       uint64 `json:"data_blocked"`        // DATA_BLOCKED frames sent
	StreamDataBlocked uint64 `json:"stream_data_blocked"` // STREAM_DATA_BLOCKED frames sent
	Timeouts          uint64 `json:"timeouts"`            // probe timeouts: an acknowledgement was late or lost
}

// Since returns what held the connection back since an earlier state.
func (h Held) Since(earlier Held) Held {
	// If data was sent since then, the earlier idle time is now a part of NothingToSend.
	nothing, idle := h.NothingToSend-earlier.NothingToSend-earlier.Idle, h.Idle
	if nothing < 0 { // no data was sent
		nothing, idle = 0, h.Idle-earlier.Idle
	}
	return Held{
		Congestion:        h.Congestion - earlier.Congestion,
		ConnCredit:        h.ConnCredit - earlier.ConnCredit,
		StreamCredit:      h.StreamCredit - earlier.StreamCredit,
		NothingToSend:     nothing,
		Idle:              idle,
		Socket:            h.Socket - earlier.Socket,
		Working:           h.Working - earlier.Working,
		DataBlocked:       h.DataBlocked - earlier.DataBlocked,
		StreamDataBlocked: h.StreamDataBlocked - earlier.StreamDataBlocked,
		Timeouts:          h.Timeouts - earlier.Timeouts,
	}
}

// diagnosis derives Held from the events that quic-go reports to a tracer. No event says why
// quic-go stops sending. But the events before a pause tell:
//   - The congestion window is full if as many bytes are in flight.
//   - The peer's credit is used up when a frame says so, until the peer grants more.
//   - If the last packet was not full, there was nothing more to send.
//
// quic-go makes an event of every packet, which costs 16 % of the throughput.
type diagnosis struct {
	mu          sync.Mutex
	held        Held
	lastEvent   time.Time
	reason      *time.Duration // the field of held that gets the time since lastEvent
	timeInCalls time.Duration  // time in send calls until lastEvent
	sendCalls   *sendMeter     // measures that time; nil if the socket has no counts

	moreToSend bool      // the last packet was full, so there is probably more to send
	lastData   time.Time // when the last data was sent
	inFlight   int       // bytes sent but not acknowledged

	// Credit of the peer. A stream is in streamBlocked while it waits for credit.
	connBlocked   bool
	connCredit    int64 // the most that the peer has granted since the connection began
	streamBlocked map[quic.StreamID]struct{}
	streams       map[quic.StreamID]streamState // of all streams since the connection began

	pacer pacer // tells when congestion control delays packets although the window is not full
	// clockRead is when quic-go has probably read its clock. It reads it once, and then packs all
	// packets that the pacer allows at this time.
	clockRead time.Time
}

// streamState is what a diagnosis remembers of a stream, to tell new frames from those that are
// sent again.
type streamState struct {
	sent   int64 // bytes sent so far
	credit int64 // the most that the peer has granted since the stream began
	ended  bool  // the last data or a reset was sent
}

const (
	// packingGap is the most time between two packets that were packed one right after the other.
	// After a longer pause the connection has waited for something.
	packingGap = 20 * time.Microsecond
	// A full packet promises more data. If none was sent for idleAfter, the data just happened to fill
	// the packet.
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
	d.reason, d.pacer.packet = &d.held.Idle, minPacketSize
	return d
}

type diagnosisKey struct{} // context key

// withDiagnosis returns the context for a new connection that is to be diagnosed.
func withDiagnosis(ctx context.Context) context.Context {
	return context.WithValue(ctx, diagnosisKey{}, newDiagnosis())
}

// diagnosisOf returns the diagnosis of the connection with this context, or nil.
func diagnosisOf(ctx context.Context) *diagnosis {
	d, _ := ctx.Value(diagnosisKey{}).(*diagnosis)
	return d
}

// traceDiagnosis is the Tracer of quic.Config. quic-go calls it for each connection, to learn who
// gets its events.
func traceDiagnosis(ctx context.Context, _ bool, _ quic.ConnectionID) qlogwriter.Trace {
	if d := diagnosisOf(ctx); d != nil {
		return d
	}
	return nil // not d, because a nil *diagnosis would not be a nil Trace
}

// watchSends makes the diagnosis see the send calls of the connection.
func (d *diagnosis) watchSends(calls *sendMeter) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sendCalls = calls
}

// AddProducer returns the recorder of a connection's events.
func (d *diagnosis) AddProducer() qlogwriter.Recorder { return d }

// Close does nothing: the result is still needed when the connection has ended.
func (d *diagnosis) Close() error { return nil }

// RecordEvent updates the diagnosis. quic-go calls it for every event.
func (d *diagnosis) RecordEvent(e qlogwriter.Event) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	d.countTime(now) // first, because the event changes what holds the connection back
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

// countTime adds the time since the last event to what held the connection back.
func (d *diagnosis) countTime(now time.Time) {
	took := now.Sub(d.lastEvent)
	paused := took > packingGap
	timeInCalls := d.sendCalls.timeInCalls()
	if paused && d.reason == &d.held.Working {
		if now.Sub(d.lastData) > idleAfter {
			d.reason = &d.held.Idle
		} else { // it waited for send calls, or for a processor
			inCalls := min(took, timeInCalls-d.timeInCalls)
			d.held.Socket += inCalls
			took -= inCalls
		}
	}
	*d.reason += took
	if paused {
		d.clockRead = now
	}
	d.lastEvent, d.timeInCalls = now, timeInCalls
}

// packetSent learns from a packet whether there is more to send and whether credit is missing.
// Frames can be old: quic-go sends them again if their packet was lost.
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
			if int64(f.MaximumData) >= d.connCredit { // otherwise the peer has granted more since then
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
		d.lastData = d.lastEvent // which is now
		d.held.NothingToSend, d.held.Idle = d.held.NothingToSend+d.held.Idle, 0
		d.pacer.packet = max(d.pacer.packet, e.Raw.Length) // the largest so far is a full one
		d.moreToSend = !blocked && e.Raw.Length == d.pacer.packet
	}
	d.pacer.sent(e.Raw.Length, d.clockRead)
}

// packetReceived notes new credit. Whoever waited for it has more to send.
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

// currentReason returns the field of held for what holds the connection back now. If there are
// several reasons, the first case counts.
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

// result returns what held the connection back until now. It returns nil if d is nil.
func (d *diagnosis) result() *Held {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.countTime(time.Now())
	return new(d.held)
}
