package runplan

import (
	"cmp"
	"fmt"
	"net"

	"felix/internal/cli"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/small/quantity"
	"felix/latencydemo/internal/link"
)

// With --link, a separate process (the link) simulates a slow or lossy network between the clients and the server. For QUIC, the
// link is a proxy that forwards datagrams. For TCP, it is a network device with two addresses: the server listens on one
// address, and the clients dial the other.

// HasLink reports whether the trial runs over a simulated network.
func (p *Plan) HasLink() bool { return p.Case.Link != (levels.Link{}) }

// checkLink returns an error if the requested link cannot be simulated on this machine.
func (p *Plan) checkLink() error {
	if !p.HasLink() || p.Traits.QUIC {
		return nil // a link over QUIC needs only sockets
	}
	protocol := p.Case.System.String()
	if p.Case.Probe != workload.ProbeNone {
		protocol = p.Case.Transport.String()
	}
	if p.External != nil {
		server, err := net.ResolveTCPAddr("tcp", p.External.Addr)
		if err != nil || !server.IP.IsLoopback() {
			return cli.Usagef("leave --link out, or measure a server on this machine",
				"--link %s over %s: the server at %s must run on this machine, at a loopback address",
				p.Case.Link, protocol, p.External.Addr)
		}
	}
	if err := link.CheckDevice(); err != nil {
		return cli.Usagef("run it as root on Linux, or leave --link or --transport out",
			"--link %s over %s: only a network device can delay TCP: %w",
			p.Case.Link, protocol, err)
	}
	return nil
}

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
		connWindow:   p.BrokerConnWindow(),
		streamWindow: p.BrokerStreamWindow(),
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
	if w.count == 0 || float64(w.count)*bytesPerSecEach >= r.neededBytesPerSec(c) {
		return ""
	}
	return fmt.Sprintf("a %s window of %s carries at most %.0f MB/s at %v: "+
		"%d %s(s) to %s cannot fill the link; raise %s with --transport-set",
		w.kind, quantity.FormatSize(w.bytes), bytesPerSecEach/1e6, c.Link.RTT,
		w.count, w.kind, r.name, w.setting)
}

// neededBytesPerSec returns the rate of the link, or the rate of a scheduled load if that is lower.
func (r linkReceiver) neededBytesPerSec(c *workload.Case) float64 {
	linkBitsPerSec := cmp.Or(c.Link.Rate, levels.MaxLinkRate) // a Rate of 0 means no limit
	linkBytesPerSec := float64(linkBitsPerSec) / 8
	if c.Load != workload.LoadOpen {
		return linkBytesPerSec
	}
	loadBytesPerSec := c.PeakRate() * float64(c.MessageBytes()*r.copies)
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
