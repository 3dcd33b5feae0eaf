package measure

import "encoding/binary"

// TraceResult holds the times at which sampled messages passed through one process, as recorded by its
// Tracer.
type TraceResult struct {
	// Halvings is the number of times that the Tracer halved its sample.
	Halvings uint32 `json:"halvings"`
	// Lost counts events that were dropped because the Tracer's buffer was full and could not be thinned out any more.
	Lost uint64 `json:"lost"`
	// Packed holds the events, 25 bytes each: id of the message, subscription, time (8 bytes each, big-endian) and
	// point. JoinTraces reads it.
	Packed []byte `json:"packed"`
}

// The layout of one event in TraceResult.Packed. The message id is at offset 0.
const (
	eventSubscriptionOffset = 8
	eventTimeOffset         = 16
	eventPointOffset        = 24
	packedEventLen          = 25
)

// Result returns what was recorded so far, or nil if t is nil.
func (t *Tracer) Result() *TraceResult {
	if t == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	r := &TraceResult{
		Halvings: t.halvings.Load(),
		Lost:     t.lost,
		Packed:   make([]byte, 0, packedEventLen*len(t.events)),
	}
	for _, e := range t.events {
		r.Packed = binary.BigEndian.AppendUint64(r.Packed, e.id)
		r.Packed = binary.BigEndian.AppendUint64(r.Packed, e.subscription)
		r.Packed = binary.BigEndian.AppendUint64(r.Packed, uint64(e.at))
		r.Packed = append(r.Packed, byte(e.point))
	}
	return r
}

// events decodes r.Packed.
func (r *TraceResult) events() []traceEvent {
	events := make([]traceEvent, 0, len(r.Packed)/packedEventLen)
	for p := r.Packed; len(p) >= packedEventLen; p = p[packedEventLen:] {
		events = append(events, traceEvent{
			id:           binary.BigEndian.Uint64(p),
			subscription: binary.BigEndian.Uint64(p[eventSubscriptionOffset:]),
			at:           int64(binary.BigEndian.Uint64(p[eventTimeOffset:])),
			point:        Point(p[eventPointOffset]),
		})
	}
	return events
}
