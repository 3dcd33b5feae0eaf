package trial

import (
	"context"
	"fmt"
	"net"

	"felix/internal/cli"
	"felix/internal/link"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// With --link, a separate process (the link) simulates a slow or lossy network between the clients and the server. For QUIC, the
// link is a proxy that forwards datagrams. For TCP, it is a network device with two addresses: the server listens on one
// address, and the clients dial the other.

// hasLink reports whether the trial runs over a simulated network.
func (p *Plan) hasLink() bool { return p.Case.Link != (workload.Link{}) }

// checkLink returns an error if the requested link cannot be simulated on this machine.
func (p *Plan) checkLink() error {
	if !p.hasLink() || p.Traits.QUIC {
		return nil // a link over QUIC needs only sockets
	}
	if p.External != nil {
		server, err := net.ResolveTCPAddr("tcp", p.External.Addr)
		if err != nil || !server.IP.IsLoopback() {
			return cli.Usagef("leave --link out, or measure a server on this machine",
				"--link %s over %s: the server at %s must run on this machine, at a loopback address",
				p.Case.Link, p.Case.Transport, p.External.Addr)
		}
	}
	if err := link.CheckDevice(); err != nil {
		return cli.Usagef("run it as root on Linux, or leave --link or --transport out",
			"--link %s over %s: only a network device can delay TCP: %w",
			p.Case.Link, p.Case.Transport, err)
	}
	return nil
}

// startTCPLink starts the link if the trial needs one for TCP. Call it before starting the server, which must listen on the
// link's address.
func (t *trial) startTCPLink(ctx context.Context) (err error) {
	if t.hasLink() && !t.Traits.QUIC {
		t.tcpLink, err = t.startLinkProcess(ctx, "")
	}
	return err
}

// routeThroughLink redirects the clients to the link, and starts the link first in the case of QUIC. It does nothing if the
// trial has no link or the server is not listening yet.
func (t *trial) routeThroughLink(ctx context.Context) error {
	a := t.access
	if !t.hasLink() || a.Addr == "" {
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
	if shared, ok := t.broker.(sharedBroker); ok {
		shared.behindLink(a.Addr)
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

// openLink runs in the link process. It opens the link, and returns the address that the clients
// must dial and, for TCP, the address on which the server must listen.
func (r *role) openLink() (side, *readyLine, error) {
	path := oneWayPath(r.plan.Case.Link)
	seed := r.plan.Sizes.Seed
	if r.plan.Traits.QUIC {
		proxy, err := link.Start(link.Config{Server: r.doc.Access.Addr, Up: path, Down: path, Seed: seed})
		if err != nil {
			return nil, nil, err
		}
		return linkWorker{proxy}, &readyLine{Addr: proxy.Addr()}, nil
	}
	device, err := link.OpenDevice(path, path, seed)
	if err != nil {
		return nil, nil, err
	}
	return linkWorker{device}, &readyLine{Addr: device.Far().String(), Listen: device.Near().String()}, nil
}

// oneWayPath returns the properties of each of the two directions of l.
func oneWayPath(l workload.Link) link.Path {
	return link.Path{
		Delay:  l.RTT / 2,
		Jitter: l.Jitter,
		Rate:   l.BytesPerSec(),
		Queue:  l.QueueBytes(),
		Loss:   l.Loss / 100, // percent to fraction
	}
}

// mark resets the link's statistics at the end of the warm-up.
func (p linkWorker) mark(context.Context, int64) error {
	p.Reset()
	return nil
}

// stop closes the link and returns its statistics since the mark.
func (p linkWorker) stop(context.Context) (*roleResult, error) {
	stats := p.Stats()
	return &roleResult{Link: &stats}, p.Close()
}
