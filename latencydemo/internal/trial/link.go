package trial

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"time"

	"felix/internal/cli"
	"felix/internal/link"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/settings"
	"felix/internal/workload"
)

// With --link, a separate process (the link) simulates a slow or lossy network between the clients and the server. For QUIC, the
// link is a proxy that forwards datagrams. For TCP, it is a network device with two addresses: the server listens on one
// address, and the clients dial the other.

// startTCPLink starts the link if the trial needs one for TCP. Call it before starting the server, which must listen on the
// link's address.
func (t *trial) startTCPLink(ctx context.Context) (err error) {
	if t.Case.Link != (workload.Link{}) && !t.overQUIC() {
		t.tcpLink, err = t.startLinkProcess(ctx, "")
	}
	return err
}

// routeThroughLink redirects the clients to the link, and starts the link first in the case of QUIC. It does nothing if the
// trial has no link or the server is not listening yet.
func (t *trial) routeThroughLink(ctx context.Context) error {
	a := t.access
	if t.Case.Link == (workload.Link{}) || a.Addr == "" {
		return nil
	}
	host, port, err := net.SplitHostPort(a.Addr)
	if err != nil {
		return fmt.Errorf("link: %w", err)
	}
	if t.tcpLink != nil {
		a.Addr = net.JoinHostPort(t.tcpLink.Addr, port)
		return nil
	}
	ready, err := t.startLinkProcess(ctx, a.Addr)
	if err != nil {
		return err
	}
	// The clients' connections will show the link's address. Keep the server's address, which is needed to find its process.
	if b, ok := t.broker.(*externalBroker); ok {
		if server, err := net.ResolveUDPAddr("udp", a.Addr); err == nil {
			b.server = server.String()
		}
	}
	if a.ServerName == "" {
		a.ServerName = host // the certificate names the server, not the link
	}
	a.Addr = ready.Addr
	return nil
}

// startLinkProcess starts the link process. server is the address to forward QUIC datagrams to, or "" for TCP.
func (t *trial) startLinkProcess(ctx context.Context, server string) (*readyLine, error) {
	c, ready, err := t.startChild(ctx, runrecord.LinkProcess, roleDoc{Access: &access{Addr: server}})
	if err != nil {
		return nil, fmt.Errorf("link: %w", err)
	}
	t.link = c
	return ready, nil
}

// linkWorker runs the simulated network inside the link process.
type linkWorker struct{ simulatedNetwork }

// simulatedNetwork is a *link.Link over QUIC, or a *link.Device over TCP.
type simulatedNetwork interface {
	Stats() link.Stats
	Reset()
	Close() error
}

// openLink opens the link, and returns the addresses for clients and server.
func (r *role) openLink() (side, *readyLine, error) {
	l := r.plan.Case.Link // each direction has half of the round trip; Loss is in percent
	path := link.Path{Delay: l.RTT / 2, Jitter: l.Jitter, Rate: l.BytesPerSec(), Queue: l.QueueBytes(), Loss: l.Loss / 100}
	if r.plan.overQUIC() {
		n, err := link.Start(link.Config{Server: r.doc.Access.Addr, Up: path, Down: path, Seed: r.plan.Sizes.Seed})
		if err != nil {
			return nil, nil, err
		}
		return linkWorker{n}, &readyLine{Addr: n.Addr()}, nil
	}
	n, err := link.OpenDevice(path, path, r.plan.Sizes.Seed)
	if err != nil {
		return nil, nil, err
	}
	return linkWorker{n}, &readyLine{Addr: n.Far().String(), Listen: n.Near().String()}, nil
}

// mark resets the link's statistics at the end of the warm-up.
func (p linkWorker) mark(context.Context, int64) error {
	p.Reset()
	return nil
}

func (p linkWorker) stop(context.Context) (*roleResult, error) {
	stats := p.Stats()
	return &roleResult{Link: &stats}, p.Close()
}

// recordLink adds the link's statistics since the warm-up to r, and warns if the link could not keep up with the load.
func (t *trial) recordLink(r *runrecord.Record) {
	if t.results.link == nil || !t.reachedMeasuring() {
		return
	}
	stats := t.results.link.Link
	r.Link = &runrecord.Link{Up: linkDirection(stats.Up), Down: linkDirection(stats.Down)}
	t.warnIfLinkLate("the broker", r.Link.Up)
	t.warnIfLinkLate("the clients", r.Link.Down)
	quicDrops, tcpDrops := t.linkSocketDrops(), stats.Unread
	if n := quicDrops + tcpDrops; n > 0 {
		t.warn(runrecord.SlowLinkWarning+": the kernel dropped %d datagrams before the link could read them", n)
	}
}

func linkDirection(c link.Counts) runrecord.LinkDirection {
	d := runrecord.LinkDirection{
		Datagrams: int64(c.Received), Bytes: int64(c.Bytes),
		DroppedLoss: int64(c.Lost), DroppedQueue: int64(c.QueueFull), MaxQueueBytes: c.MaxQueue,
	}
	if n := int64(c.Forwarded); n > 0 {
		meanDelay, meanLate := c.DelayNanos/n, c.LateNanos/n
		d.DelayNs, d.LateNs = &meanDelay, &meanLate
	}
	return d
}

// warnIfLinkLate warns if a busy machine made the link send datagrams much later than it should.
func (t *trial) warnIfLinkLate(receiver string, d runrecord.LinkDirection) {
	oneWayDelay := t.Case.Link.RTT / 2
	limit := max(500*time.Microsecond, time.Duration(0.1*float64(oneWayDelay)))
	if late := time.Duration(optional.OrZero(d.LateNs)); late > limit {
		t.warn(runrecord.SlowLinkWarning+
			": on average it sent datagrams to %s %v too late, so delays are longer than --link says",
			receiver, late.Round(10*time.Microsecond))
	}
}

// linkSocketDrops returns how many datagrams the kernel dropped because a socket of the QUIC link was full. The link's sockets
// are found as the remote addresses of the clients' and the broker's connections.
func (t *trial) linkSocketDrops() (n uint64) {
	ports := map[uint16]bool{}
	for _, e := range t.ends() {
		if remote, err := netip.ParseAddrPort(e.Final.Remote); err == nil {
			ports[remote.Port()] = true
		}
	}
	for port := range ports {
		n += t.thisMachine().UDP.Drops[int(port)]
	}
	return n
}

// linkDropped returns how many packets sent by the connection end e were dropped by the link, or nil if that is unknown. The
// link counts per client socket, so connections that share a socket also share a count.
func (t *trial) linkDropped(e *connEnd) *int64 {
	if t.results.link == nil {
		return nil
	}
	byClient := t.results.link.Link.Dropped
	if dropped, ok := byClient[addrOf(e)]; ok { // this end is the client
		return new(int64(dropped.Up))
	}
	if e.peer != nil {
		if dropped, ok := byClient[addrOf(e.peer)]; ok {
			return new(int64(dropped.Down))
		}
	}
	return nil
}

// addrOf returns the local address of e, or the zero value if the address is unknown.
func addrOf(e *connEnd) netip.AddrPort {
	addr, _ := netip.ParseAddrPort(e.Final.Local)
	return addr
}

// checkLink returns an error if the requested link cannot be simulated on this machine.
func (p *Plan) checkLink() error {
	if p.Case.Link == (workload.Link{}) || p.overQUIC() {
		return nil // a link over QUIC needs only sockets
	}
	if x := p.External; x != nil {
		if a, err := net.ResolveTCPAddr("tcp", x.Addr); err != nil || !a.IP.IsLoopback() {
			return cli.Usagef("leave --link out, or measure a server on this machine",
				"--link %s over %s: the server at %s must run on this machine, at a loopback address",
				p.Case.Link, p.Case.Transport, x.Addr)
		}
	}
	if err := link.CheckDevice(); err != nil {
		return cli.Usagef("run it as root on Linux, or leave --link or --transport out",
			"--link %s over %s: only a network device can delay TCP: %w", p.Case.Link, p.Case.Transport, err)
	}
	return nil
}

// linkReceiver describes the flow-control windows of one receiving side of the link: the broker, or all subscribers together.
type linkReceiver struct {
	name         string
	copies       int // copies received of each published message
	conns        int
	streams      int
	connWindow   int64 // maximum bytes per round trip on one connection
	streamWindow int64 // maximum bytes per round trip on one stream
}

// windowWarning returns a warning if the receive windows of the broker or the subscribers are too small to fill the link.
// Otherwise it returns "".
func (p *Plan) windowWarning() string {
	c := &p.Case
	if c.Link.RTT == 0 || !p.overQUIC() || c.LatencyKind() == workload.KindLatency {
		return "" // a trial that measures a latency does not try to fill the link
	}
	pubConns, subConns := c.PubConns*c.TenantCount(), c.SubConns*c.TenantCount()
	broker := linkReceiver{
		name: "the broker", copies: 1, conns: pubConns, streams: pubConns * c.PubStreamsPerConn,
		connWindow: p.brokerConnWindow(), streamWindow: p.brokerStreamWindow(),
	}
	subscribers := linkReceiver{
		name: "the subscribers", copies: c.Fanout, conns: subConns, streams: c.Subscribers(),
		connWindow: p.Transport.ConnRecvWindow, streamWindow: p.Transport.StreamRecvWindow,
	}
	return cmp.Or(broker.windowWarning(c), subscribers.windowWarning(c))
}

func (r linkReceiver) windowWarning(c *workload.Case) string {
	neededRate := float64(cmp.Or(c.Link.Rate, workload.MaxLinkRate)) / 8 // bits/s to bytes/s
	if c.Load == workload.LoadOpen {
		neededRate = min(neededRate, c.Rate*float64(c.MessageBytes()*r.copies))
	}
	// Both streams and connections have windows. The kind with the smaller total limits the traffic.
	kind, setting, n, window := "stream", "stream_recv_window", r.streams, r.streamWindow
	if int64(r.conns)*r.connWindow < int64(r.streams)*r.streamWindow {
		kind, setting, n, window = "connection", "conn_recv_window", r.conns, r.connWindow
	}
	ratePerWindow := float64(window) / c.Link.RTT.Seconds() // bytes/s
	if float64(n)*ratePerWindow >= neededRate {
		return ""
	}
	return fmt.Sprintf("a %s window of %s carries at most %.0f MB/s at %v: "+
		"%d %s(s) to %s cannot fill the link; raise %s with --transport-set",
		kind, settings.FormatSize(window), ratePerWindow/1e6, c.Link.RTT, n, kind, r.name, setting)
}
