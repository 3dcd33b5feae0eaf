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

// With --link, a process of its own simulates a slow network between clients and server: the link. Over QUIC, it forwards
// datagrams. Over TCP, it is a network device. The server listens at the address of one end, and clients dial the other end.

// startTCPLink starts a link over TCP. It comes before the server, which must listen at the link's address.
func (t *trial) startTCPLink(ctx context.Context) (err error) {
	if t.Case.Link != (workload.Link{}) && !t.overQUIC() {
		t.tcpLink, err = t.startLinkProcess(ctx, "")
	}
	return err
}

// routeThroughLink makes clients dial the link instead of the server. It does nothing without a link, or if nobody listens yet.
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
	// The clients' connections now show the link's address. The trial needs the server's own to find its process.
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

// startLinkProcess starts the process of the link. server is the address to which a link over QUIC forwards; "" for TCP.
func (t *trial) startLinkProcess(ctx context.Context, server string) (*readyLine, error) {
	c, ready, err := t.startChild(ctx, runrecord.LinkProcess, roleDoc{Access: &access{Addr: server}})
	if err != nil {
		return nil, fmt.Errorf("link: %w", err)
	}
	t.link = c
	return ready, nil
}

// linkWorker is the link inside its own process.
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

func (p linkWorker) mark(context.Context, int64) error {
	p.Reset()
	return nil
}

func (p linkWorker) stop(context.Context) (*roleResult, error) {
	stats := p.Stats()
	return &roleResult{Link: &stats}, p.Close()
}

// recordLink records what the link did since the warm-up, and warns if the link was too slow for the load.
func (t *trial) recordLink(r *runrecord.Record) {
	if t.results.link == nil || !t.reachedMeasuring() {
		return
	}
	stats := t.results.link.Link
	r.Link = &runrecord.Link{Up: linkDirection(stats.Up), Down: linkDirection(stats.Down)}
	t.warnOfLateLink("the broker", r.Link.Up)
	t.warnOfLateLink("the clients", r.Link.Down)
	if n := t.unreadByLink() + stats.Unread; n > 0 { // the first is for QUIC, the second for TCP
		t.warn(runrecord.SlowLinkWarning+": the kernel dropped %d datagrams before the link could read them", n)
	}
}

func linkDirection(c link.Counts) runrecord.LinkDirection {
	d := runrecord.LinkDirection{
		Datagrams: int64(c.Received), Bytes: int64(c.Bytes),
		DroppedLoss: int64(c.Lost), DroppedQueue: int64(c.QueueFull), MaxQueueBytes: c.MaxQueue,
	}
	if n := int64(c.Forwarded); n > 0 {
		delay, late := c.DelayNanos/n, c.LateNanos/n // means
		d.DelayNs, d.LateNs = &delay, &late
	}
	return d
}

// warnOfLateLink warns if a busy machine made the link send datagrams much later than it should.
func (t *trial) warnOfLateLink(receiver string, d runrecord.LinkDirection) {
	limit := max(500*time.Microsecond, time.Duration(0.1*float64(t.Case.Link.RTT/2))) // 10 % of the delay of one direction
	if late := time.Duration(optional.OrZero(d.LateNs)); late > limit {
		t.warn(runrecord.SlowLinkWarning+": on average it sent datagrams to %s %v too late, so delays are longer than --link says",
			receiver, late.Round(10*time.Microsecond))
	}
}

// unreadByLink returns how many datagrams the kernel dropped because a socket of a link over QUIC was full. To the clients and
// the broker, these sockets are the remote ends of their connections.
func (t *trial) unreadByLink() (n uint64) {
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

// linkDropped returns how many packets from this end of a connection the link dropped, nil if unknown. The link counts by the
// address of the client's socket. So connections that share a socket have one count.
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

// addrOf returns the address of the socket of an end, or the zero value if it is unknown.
func addrOf(e *connEnd) netip.AddrPort {
	addr, _ := netip.ParseAddrPort(e.Final.Local)
	return addr
}

// checkLink returns an error if this process cannot carry the case over its link.
func (p *Plan) checkLink() error {
	if p.Case.Link == (workload.Link{}) || p.overQUIC() {
		return nil // a link over QUIC needs only sockets
	}
	if x := p.External; x != nil {
		if a, err := net.ResolveTCPAddr("tcp", x.Addr); err != nil || !a.IP.IsLoopback() {
			return cli.Usagef("leave --link out, or measure a server on this machine",
				"--link %s over %s: the server at %s must run on this machine, at a loopback address", p.Case.Link, p.Case.Transport, x.Addr)
		}
	}
	if err := link.CheckDevice(); err != nil {
		return cli.Usagef("run it as root on Linux, or leave --link or --transport out",
			"--link %s over %s: only a network device can delay TCP: %w", p.Case.Link, p.Case.Transport, err)
	}
	return nil
}

// linkReceiver is the broker, or all subscribers together, as the receiver of messages over the link.
type linkReceiver struct {
	name                     string
	copies                   int // of each message
	conns, streams           int
	connWindow, streamWindow int64 // bytes that QUIC sends in one round trip, at most
}

// windowWarning returns a warning if the receive windows of the broker or the subscribers cannot fill the link, otherwise "".
func (p *Plan) windowWarning() string {
	c := &p.Case
	if c.Link.RTT == 0 || !p.overQUIC() || c.LatencyKind() == workload.KindLatency {
		return "" // a trial that measures a latency does not try to fill the link
	}
	pubConns, subConns := c.PubConns*c.TenantCount(), c.SubConns*c.TenantCount()
	broker := linkReceiver{
		"the broker", 1, pubConns, pubConns * c.PubStreamsPerConn, p.brokerConnWindow(), p.brokerStreamWindow(),
	}
	subscribers := linkReceiver{
		"the subscribers", c.Fanout, subConns, c.Subscribers(), p.Transport.ConnRecvWindow, p.Transport.StreamRecvWindow,
	}
	return cmp.Or(broker.windowWarning(c), subscribers.windowWarning(c))
}

func (to linkReceiver) windowWarning(c *workload.Case) string {
	need := float64(cmp.Or(c.Link.Rate, workload.MaxLinkRate)) / 8 // bytes/s
	if c.Load == workload.LoadOpen {
		need = min(need, c.Rate*float64(c.MessageBytes()*to.copies))
	}
	// Streams and connections have windows of their own. Those with the smaller sum limit the traffic.
	kind, setting, n, window := "stream", "stream_recv_window", to.streams, to.streamWindow
	if int64(to.conns)*to.connWindow < int64(to.streams)*to.streamWindow {
		kind, setting, n, window = "connection", "conn_recv_window", to.conns, to.connWindow
	}
	perWindow := float64(window) / c.Link.RTT.Seconds() // bytes/s
	if float64(n)*perWindow >= need {
		return ""
	}
	return fmt.Sprintf("a %s window of %s carries at most %.0f MB/s at %v: "+
		"%d %s(s) to %s cannot fill the link; raise %s with --transport-set",
		kind, settings.FormatSize(window), perWindow/1e6, c.Link.RTT, n, kind, to.name, setting)
}
