package trial

import (
	"context"
	"fmt"
	"net"

	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/target/sut"
)

// startTCPLink starts the link if the trial needs one for TCP. Call it before starting the server, which must listen on the
// link's address.
func (s *system) startTCPLink(ctx context.Context) (err error) {
	if s.sides.plan.HasLink() && !s.sides.plan.Traits.QUIC {
		s.tcpLink, err = s.startLinkProcess(ctx, "")
	}
	return err
}

// routeThroughLink redirects the clients to the link, and starts the link first in the case of QUIC. It does nothing if the
// trial has no link or the server is not listening yet.
func (s *system) routeThroughLink(ctx context.Context) error {
	a := s.access
	if !s.sides.plan.HasLink() || a.Addr == "" {
		return nil
	}
	_, port, err := net.SplitHostPort(a.Addr)
	if err != nil {
		return fmt.Errorf("link: %w", err)
	}
	a.ServerName = a.NameAt(a.Addr) // the certificate names the server, not the link
	if s.tcpLink != nil {
		a.Addr = net.JoinHostPort(s.tcpLink.Addr, port)
		if s.sides.plan.External != nil {
			return sut.CheckBehindLink(s.sides.plan, s.tcpLink.Listen, port)
		}
		return nil
	}
	ready, err := s.startLinkProcess(ctx, a.Addr)
	if err != nil {
		return err
	}
	if shared, ok := s.sides.broker.(sut.SharedBroker); ok {
		shared.BehindLink(a.Addr)
	}
	a.Addr = ready.Addr
	return nil
}

// routeToSubscribers points the publishers directly at subscribers that listen on addr. It does nothing if addr is "", which
// means that a broker or a relay stands between them.
func (s *system) routeToSubscribers(ctx context.Context, addr string) error {
	if addr == "" {
		return nil
	}
	s.access.Addr = addr
	s.access.Listen = nil
	return s.routeThroughLink(ctx)
}

// startLinkProcess starts the link process. server is the address to forward QUIC datagrams to, or "" for TCP.
func (s *system) startLinkProcess(ctx context.Context, server string) (*role.ReadyLine, error) {
	c, ready, err := s.sides.startChild(ctx, runrecord.LinkProcess, role.Doc{Access: &role.Access{Addr: server}})
	if err != nil {
		return nil, fmt.Errorf("link: %w", err)
	}
	s.sides.link = c
	return ready, nil
}
