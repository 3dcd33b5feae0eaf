package measure

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"
	"sync"
	"sync/atomic"
)

// Point is a moment on the path of a traced message. The points are in the order of the path.
type Point uint8

// The points. Those up to PointFanout belong to the message, the others to one delivery of it. The first two times are in
// the message itself, in the Stamp at its beginning.
const (
	PointIntended      Point = iota // the message was due
	PointSent                       // the client got the message
	PointClientWrite                // the client begins to write the message to QUIC
	PointClientWritten              // the client's write has returned
	PointBrokerRead                 // the broker has read the whole frame
	PointFanout                     // the broker begins to offer the message to subscriptions
	PointBrokerWrite                // the broker begins to write the message to QUIC
	PointBrokerWritten              // the broker's write has returned
	PointArrived                    // the subscriber's client has read the whole frame
	PointReceived                   // the application has the message

	// pointDue is when the message was due, as the subscriber read in its Stamp. A Journey has it as Due.
	pointDue

	numPoints = int(PointReceived) + 1 // without pointDue
)

// TracerConfig says which messages a Tracer follows.
type TracerConfig struct {
	Tag uint32 // of the run, as in the Stamp of its messages
	// A message is traced if its sequence number is a multiple of Every. It must be the same in every process of a run.
	Every uint64
	// Events bounds the number of events that are kept. When they no longer fit, the Tracer forgets every second
	// traced message, as often as necessary. So the rest still covers the whole run.
	Events int
}

// Tracer records when traced messages were at which point. Several goroutines may use it. A message that is not
// traced costs neither a lock nor an allocation.
type Tracer struct {
	tag      uint32
	every    divisor
	halvings atomic.Uint32 // how often every second traced message was forgotten

	mu     sync.Mutex
	events []traceEvent // its capacity is TracerConfig.Events and never grows
	lost   uint64       // events that found no room
}

type traceEvent struct {
	id, subscription uint64
	at               int64
	point            Point
}

// NewTracer returns a Tracer that has recorded nothing yet.
func NewTracer(cfg TracerConfig) (*Tracer, error) {
	if cfg.Every < 1 || cfg.Events < 1 {
		return nil, fmt.Errorf("tracer: every %d messages, room for %d events: want at least 1 each", cfg.Every,
			cfg.Events)
	}
	return &Tracer{tag: cfg.Tag, every: newDivisor(cfg.Every), events: make([]traceEvent, 0, cfg.Events)}, nil
}

// Sample reports whether a message is traced, and returns its id. Messages of the warm-up or of another run are not.
func (t *Tracer) Sample(payload []byte) (id uint64, ok bool) {
	if len(payload) < StampLen {
		return 0, false
	}
	// Most messages fail this test, so read only the sequence number for it.
	seq := binary.BigEndian.Uint64(payload[8:]) & MaxSeq
	if !t.every.divides(seq) {
		return 0, false
	}
	s, err := ParseStamp(payload)
	if err != nil || s.Tag != t.tag || s.Phase != PhaseMeasure {
		return 0, false
	}
	return t.id(s)
}

// id returns the id of a message whose sequence number is a multiple of Every: 16 bits for the publisher, 16 for the
// stream, and 32 for the index of the message among the traced ones. ok is false if the message is not traced after all.
func (t *Tracer) id(s Stamp) (id uint64, ok bool) {
	index := s.Seq / t.every.by
	if index > math.MaxUint32 {
		return 0, false
	}
	id = uint64(s.Publisher)<<48 | uint64(s.Stream)<<32 | index
	if !kept(id, t.halvings.Load()) {
		return 0, false
	}
	return id, true
}

// splitID undoes id. The sequence number is index times the Tracer's Every.
func splitID(id uint64) (publisher, stream uint16, index uint64) {
	return uint16(id >> 48), uint16(id >> 32), id & math.MaxUint32
}

// kept reports whether a message is still traced after so many halvings. Each of them forgets every second index that is
// left. So a kept index has that many zero bits at its end, and an id ends with the index.
func kept(id uint64, halvings uint32) bool { return id&(1<<halvings-1) == 0 }

// SampleSent does what Sample does, for a message that the client has just got. If the message is traced, it also records
// the two times in its Stamp.
func (t *Tracer) SampleSent(payload []byte) (id uint64, ok bool) {
	if id, ok = t.Sample(payload); ok {
		s, _ := ParseStamp(payload) // Sample has checked the stamp
		t.Event(id, PointIntended, 0, s.Intended)
		t.Event(id, PointSent, 0, s.Sent)
	}
	return id, ok
}

// recordDelivery records a delivery, if the message is traced.
func (t *Tracer) recordDelivery(s Stamp, sub uint64, now int64) {
	if !t.every.divides(s.Seq) {
		return
	}
	if id, ok := t.id(s); ok {
		t.Event(id, pointDue, sub, s.Intended)
		t.Event(id, PointReceived, sub, now)
	}
}

// Event records that a traced message was at point p, at a time of the machine's monotonic clock. sub is the
// subscription; it is 0 up to PointFanout.
func (t *Tracer) Event(id uint64, p Point, sub uint64, at int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	// After 32 halvings, only index 0 is left: the first message of each publisher and stream.
	for len(t.events) == cap(t.events) && t.halvings.Load() < 32 {
		t.forgetHalf()
	}
	switch {
	case !kept(id, t.halvings.Load()): // forgotten since Sample
	case len(t.events) == cap(t.events):
		t.lost++
	default:
		t.events = append(t.events, traceEvent{id, sub, at, p})
	}
}

// forgetHalf forgets every second traced message, with all its events.
func (t *Tracer) forgetHalf() {
	halvings := t.halvings.Add(1)
	n := 0
	for _, e := range t.events {
		if kept(e.id, halvings) {
			t.events[n] = e
			n++
		}
	}
	t.events = t.events[:n]
}

// TraceResult is what a Tracer recorded.
type TraceResult struct {
	// Halvings is how often the Tracer forgot every second message.
	Halvings uint32 `json:"halvings"`
	// Lost counts events that were dropped because the Tracer's buffer was full and could not be thinned out any more.
	Lost uint64 `json:"lost"`
	// Packed holds the events, 25 bytes each: id of the message, subscription, time (8 bytes each, big-endian) and
	// point. JoinTraces reads it.
	Packed []byte `json:"packed"`
}

const packedEvent = 8 + 8 + 8 + 1 // bytes

// Result returns what was recorded so far, nil for a nil Tracer.
func (t *Tracer) Result() *TraceResult {
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	r := &TraceResult{Halvings: t.halvings.Load(), Lost: t.lost, Packed: make([]byte, 0, packedEvent*len(t.events))}
	for _, e := range t.events {
		r.Packed = binary.BigEndian.AppendUint64(r.Packed, e.id)
		r.Packed = binary.BigEndian.AppendUint64(r.Packed, e.subscription)
		r.Packed = binary.BigEndian.AppendUint64(r.Packed, uint64(e.at))
		r.Packed = append(r.Packed, byte(e.point))
	}
	return r
}

// events unpacks the events.
func (r *TraceResult) events() []traceEvent {
	events := make([]traceEvent, 0, len(r.Packed)/packedEvent)
	for p := r.Packed; len(p) >= packedEvent; p = p[packedEvent:] {
		events = append(events, traceEvent{
			id: binary.BigEndian.Uint64(p), subscription: binary.BigEndian.Uint64(p[8:]),
			at: int64(binary.BigEndian.Uint64(p[16:])), point: Point(p[24]),
		})
	}
	return events
}

// divisor finds multiples of a number with one multiplication. Every received message is tested, and a division would
// cost ten times as much (Granlund and Montgomery 1994, section 9).
type divisor struct {
	by      uint64
	inverse uint64 // inverse of the odd part of by, modulo 2^64
	twos    int    // how often 2 divides by
	most    uint64 // the largest quotient
}

func newDivisor(by uint64) divisor {
	twos := bits.TrailingZeros64(by)
	odd := by >> twos
	inverse := odd // right in its lowest 3 bits; each step doubles the number of right bits
	for range 5 {
		inverse *= 2 - odd*inverse
	}
	return divisor{by: by, inverse: inverse, twos: twos, most: math.MaxUint64 / by}
}

// divides reports whether n is a multiple. Then the expression on the left is the quotient, and otherwise it is larger than
// any quotient.
func (d divisor) divides(n uint64) bool { return bits.RotateLeft64(n*d.inverse, -d.twos) <= d.most }
