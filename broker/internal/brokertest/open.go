package brokertest

import (
	"context"

	"felix/broker"
	"felix/client"
	"felix/client/endpoint"
	"felix/internal/felix/wire"
)

// Open opens a bidirectional stream and does not authenticate.
func (n *Net) Open(c *endpoint.Conn) *Stream {
	n.TB.Helper()
	s, err := c.OpenStreamSync(context.Background())
	n.must(err)
	return &Stream{TB: n.TB, Bidi: s, Recv: s}
}

// Control opens a bidirectional stream for requests and authenticates it with Token. It advertises all
// protocol flags, so the broker includes base offsets in event frames.
func (n *Net) Control(c *endpoint.Conn) *Stream {
	n.TB.Helper()
	s := n.Open(c)
	flags := wire.KnownFlags
	s.Message(wire.Auth{TenantID: Tenant, Token: n.Token(), ClientFlags: &flags})
	if got := s.Next(); got != (wire.AuthOK{ServerFlags: wire.KnownFlags}) {
		n.TB.Fatalf("auth: got %#v, want auth_ok", got)
	}
	return s
}

// ControlAs is like Control, but uses the given tenant and token, and advertises no flags.
func (n *Net) ControlAs(c *endpoint.Conn, tenant, token string) *Stream {
	n.TB.Helper()
	s := n.Open(c)
	s.Message(wire.Auth{TenantID: tenant, Token: token})
	if got := s.Next(); got != (wire.OK{}) {
		n.TB.Fatalf("auth: got %#v, want ok", got)
	}
	return s
}

// PublishOnly opens a unidirectional stream and sends its auth message.
func (n *Net) PublishOnly(c *endpoint.Conn, token string) *Stream {
	n.TB.Helper()
	send, err := c.OpenUniStreamSync(context.Background())
	n.must(err)
	s := &Stream{TB: n.TB, Send: send}
	s.Message(wire.Auth{TenantID: Tenant, Token: token})
	return s
}

// Subscribe subscribes to scope, sending the request on the control stream. It returns the subscription
// id and the event stream, whose opening hello message has already been consumed.
func (n *Net) Subscribe(c *endpoint.Conn, control *Stream, scope broker.Scope, start *client.Start) (uint64, *Stream) {
	n.TB.Helper()
	control.Message(wire.Subscribe{Scope: scope, Start: start})
	reply := control.Next()
	subscribed, ok := reply.(wire.Subscribed)
	if !ok {
		n.TB.Fatalf("subscribe: got %#v, want subscribed", reply)
	}
	events := n.Events(c)
	events.Want(wire.EventStreamHello{SubscriptionID: subscribed.SubscriptionID})
	return subscribed.SubscriptionID, events
}

// Events accepts the next event stream. It fails the test if none arrives within a minute.
func (n *Net) Events(c *endpoint.Conn) *Stream {
	n.TB.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	s, err := c.AcceptUniStream(ctx)
	n.must(err)
	return &Stream{TB: n.TB, Recv: s, Uni: s}
}
