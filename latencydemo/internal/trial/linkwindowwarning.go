package trial

import (
	"cmp"
	"fmt"

	"felix/internal/settings"
	"felix/internal/workload"
)

// windowWarning returns a warning if the receive windows of the broker or the subscribers are too
// small to fill the simulated network (the link). Otherwise it returns "".
//
// A sender can send at most one flow-control window per round trip. For example, a window of 1 MB
// carries at most 20 MB/s if a round trip takes 50 ms.
func (p *Plan) windowWarning() string {
	c := &p.Case
	if c.Link.RTT == 0 || !p.Traits.QUIC {
		return ""
	}
	if c.LatencyKind() == workload.KindLatency {
		return "" // a trial that measures a latency does not try to fill the link
	}
	pubConns := c.PubConns * c.TenantCount()
	broker := linkReceiver{
		name:         "the broker",
		copies:       1,
		conns:        pubConns,
		streams:      pubConns * c.PubStreamsPerConn,
		connWindow:   p.brokerConnWindow(),
		streamWindow: p.brokerStreamWindow(),
	}
	subscribers := linkReceiver{
		name:         "the subscribers",
		copies:       c.Fanout,
		conns:        c.SubConns * c.TenantCount(),
		streams:      c.Subscribers(),
		connWindow:   p.Transport.ConnRecvWindow,
		streamWindow: p.Transport.StreamRecvWindow,
	}
	if warning := broker.windowWarning(c); warning != "" {
		return warning
	}
	return subscribers.windowWarning(c)
}

// linkReceiver is one receiving side of the link: the broker, or all subscribers together.
type linkReceiver struct {
	name         string
	copies       int // copies received of each published message
	conns        int
	streams      int
	connWindow   int64 // maximum bytes per round trip on one connection
	streamWindow int64 // maximum bytes per round trip on one stream
}

// windowWarning returns a warning if r's windows carry less than the case c needs, and otherwise "".
func (r linkReceiver) windowWarning(c *workload.Case) string {
	w := r.limitingWindows()
	bytesPerSecEach := float64(w.bytes) / c.Link.RTT.Seconds()
	if float64(w.count)*bytesPerSecEach >= r.neededBytesPerSec(c) {
		return ""
	}
	return fmt.Sprintf("a %s window of %s carries at most %.0f MB/s at %v: "+
		"%d %s(s) to %s cannot fill the link; raise %s with --transport-set",
		w.kind, settings.FormatSize(w.bytes), bytesPerSecEach/1e6, c.Link.RTT,
		w.count, w.kind, r.name, w.setting)
}

// neededBytesPerSec returns the rate of the link, or the rate of a scheduled load if that is lower.
func (r linkReceiver) neededBytesPerSec(c *workload.Case) float64 {
	linkBitsPerSec := cmp.Or(c.Link.Rate, workload.MaxLinkRate) // a Rate of 0 means no limit
	linkBytesPerSec := float64(linkBitsPerSec) / 8
	if c.Load != workload.LoadOpen {
		return linkBytesPerSec
	}
	loadBytesPerSec := c.Rate * float64(c.MessageBytes()*r.copies)
	return min(linkBytesPerSec, loadBytesPerSec)
}

// windowSet is all of a receiver's windows of one kind.
type windowSet struct {
	kind    string // "stream" or "connection"
	setting string // the setting that sizes them
	count   int
	bytes   int64 // of each window
}

// limitingWindows returns r's stream windows or its connection windows, whichever are smaller in
// total.
func (r linkReceiver) limitingWindows() windowSet {
	connTotal := int64(r.conns) * r.connWindow
	streamTotal := int64(r.streams) * r.streamWindow
	if connTotal < streamTotal {
		return windowSet{kind: "connection", setting: "conn_recv_window", count: r.conns, bytes: r.connWindow}
	}
	return windowSet{kind: "stream", setting: "stream_recv_window", count: r.streams, bytes: r.streamWindow}
}
