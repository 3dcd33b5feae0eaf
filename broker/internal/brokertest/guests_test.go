package brokertest

import (
	"bytes"
	"context"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"felix/broker"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/internal/testkit/racetest"
)

// behindNAT is like run, but has 20 clients that share one IP address.
func behindNAT(t *testing.T, name string, cfg broker.Config, f func(t *testing.T, n *Net)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			cfg.Verifier = anyTenant{}
			n := Start(t, cfg, Options{Hosts: 20, OneAddress: true})
			f(t, n)
			n.Close()
		})
	})
}

// join connects and authenticates. The broker may refuse the connection.
func join(n *Net, tenant string) *transport.Conn {
	c := n.Dial()
	s := n.Open(c)
	s.Message(wire.Auth{TenantID: tenant, Token: "good"})
	settle()
	return c
}

func wantOpen(t *testing.T, c *transport.Conn, what string) {
	t.Helper()
	if err := c.Context().Err(); err != nil {
		t.Errorf("%s was closed: %v", what, err)
	}
}

func TestConnectionsPerAddress(t *testing.T) {
	cfg := broker.Config{MaxConnsPerAddr: 3, Streams: []wire.Scope{{Tenant: "t2", Namespace: "default", Stream: "demo"}}}
	behindNAT(t, "authenticated", cfg, func(t *testing.T, n *Net) {
		var mine []*transport.Conn
		for range 3 {
			mine = append(mine, join(n, Tenant))
		}
		wantClosed(t, join(n, Tenant), transport.CodeLimit, "max connections per address exceeded")
		for _, c := range mine {
			wantOpen(t, c, "one within the limit")
		}
		wantOpen(t, join(n, "t2"), "the neighbour behind the same address")
		mine[0].Close(transport.CodeDone, "")
		settle()
		wantOpen(t, join(n, Tenant), "one that takes the place of another")
	})
	// When there are too many connections that have not authenticated, the oldest is closed.
	behindNAT(t, "strangers", cfg, func(t *testing.T, n *Net) {
		member := join(n, Tenant)
		var idle []*transport.Conn
		for range 5 {
			idle = append(idle, n.Dial())
			wait(10)
		}
		settle()
		for _, c := range idle[:2] {
			wantClosed(t, c, transport.CodeLimit, "max connections per address exceeded")
		}
		for _, c := range idle[2:] {
			wantOpen(t, c, "one of the newest three")
		}
		wantOpen(t, join(n, Tenant), "a client in the flood")
		wantOpen(t, member, "an authenticated client")
	})
	run(t, "of many addresses", broker.Config{MaxConnsPerAddr: 1, Verifier: anyTenant{}}, func(t *testing.T, n *Net) {
		for range 5 {
			wantOpen(t, join(n, Tenant), "the only client of its address")
		}
	})
}

// TestConnectionsInAll checks that a tenant with very many connections cannot take the share of the
// others.
func TestConnectionsInAll(t *testing.T) {
	cfg := broker.Config{MaxConns: 8, Streams: []wire.Scope{{Tenant: "t2", Namespace: "default", Stream: "demo"}}}
	behindNAT(t, "tenants", cfg, func(t *testing.T, n *Net) {
		for range 6 {
			wantOpen(t, join(n, "t2"), "a connection within the limit")
		}
		wantClosed(t, join(n, "t2"), transport.CodeLimit, "max connections exceeded")
		for range 2 {
			wantOpen(t, join(n, Tenant), "the other tenant")
		}
		wantClosed(t, join(n, Tenant), transport.CodeLimit, "max connections exceeded")
	})
	behindNAT(t, "strangers", cfg, func(t *testing.T, n *Net) {
		first := n.Dial()
		for range 8 {
			wait(10)
			n.Dial()
		}
		wantClosed(t, first, transport.CodeLimit, "max connections exceeded")
	})
}

// TestConnectionsMustAuthenticate checks AuthTimeout. A connection that opened no stream once
// stayed open for as long as its client liked.
func TestConnectionsMustAuthenticate(t *testing.T) {
	for _, tt := range []struct {
		cfg      broker.Config
		from, to time.Duration
	}{
		{broker.Config{}, 10 * time.Second, 13 * time.Second},
		{broker.Config{AuthTimeout: time.Minute}, time.Minute, 63 * time.Second},
	} {
		run(t, tt.to.String(), tt.cfg, func(t *testing.T, n *Net) {
			c, member := n.Dial(), n.Dial()
			s := n.Control(member)
			began := time.Now()
			timeout := n.Broker.Config().AuthTimeout.String()
			wantClosed(t, c, transport.CodeAuth, "not authenticated within "+timeout)
			if took := time.Since(began); took < tt.from || took > tt.to {
				t.Errorf("closed after %v, want %v to %v", took, tt.from, tt.to)
			}
			pass(time.Hour / 2) // its token lasts for an hour
			s.PublishAcked(1, Demo, "x")
			s.Want(wire.PublishAck{RequestID: 1, OK: true})
		})
	}
}

func TestFailedAuthentications(t *testing.T) {
	behindNAT(t, "of one address", broker.Config{AuthFailuresPerAddr: 3}, func(t *testing.T, n *Net) {
		try := func(c *transport.Conn) *Stream {
			s := n.Open(c)
			s.Message(wire.Auth{TenantID: Tenant, Token: "guess"})
			return s
		}
		c := n.Dial()
		for range 3 {
			began := time.Now()
			try(c).Want(wire.Error{Message: "auth failed"})
			if took := time.Since(began); took > 100*time.Millisecond {
				t.Errorf("refused after %v, want it at once", took)
			}
		}
		began := time.Now()
		try(c)
		good := time.Now()
		n.ControlAs(n.Dial(), Tenant, "good") // from the same address
		if took := time.Since(good); took > 100*time.Millisecond {
			t.Errorf("a good token took %v, want it at once", took)
		}
		wantClosed(t, c, transport.CodeAuth, "max failed authentications per address exceeded")
		if took := time.Since(began); took < time.Second {
			t.Errorf("closed after %v, want 1 s", took)
		}
		pass(time.Minute)
		try(n.Dial()).Want(wire.Error{Message: "auth failed"}) // failures of the last minute no longer count
	})
}

// TestFailedAuthenticationsBesideLiveStreams checks that a client can use an expired token again
// and again without losing the streams that it has.
func TestFailedAuthenticationsBesideLiveStreams(t *testing.T) {
	run(t, "of one connection", broker.Config{AuthFailuresPerAddr: 3}, func(t *testing.T, n *Net) {
		c := n.Dial()
		live := n.Control(c)
		for range 5 {
			s := n.Open(c)
			s.Message(wire.Auth{TenantID: Tenant, Token: "expired"})
			s.Want(wire.Error{Message: "auth failed"})
		}
		live.PublishAcked(1, Demo, "x")
		live.Want(wire.PublishAck{RequestID: 1, OK: true})
	})
}

// slowVerifier needs 100 ms for each token.
type slowVerifier struct{ anyTenant }

func (v slowVerifier) Verify(tenant, token string) (*broker.Grant, error) {
	time.Sleep(100 * time.Millisecond)
	return v.anyTenant.Verify(tenant, token)
}

// TestTokensBesideThoseOfOthers checks that a client does not wait for all tokens that other
// clients sent before. It once did.
func TestTokensBesideThoseOfOthers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // so that the broker verifies one token at a time
	run(t, "48 tokens on 3 connections", broker.Config{Verifier: slowVerifier{}}, func(t *testing.T, n *Net) {
		for range 3 {
			c := n.Dial()
			for range 16 {
				n.Open(c).Message(wire.Auth{TenantID: "t2", Token: "guess"})
			}
		}
		wait(10)
		began := time.Now()
		n.ControlAs(n.Dial(), Tenant, "good")
		if took := time.Since(began); took > time.Second {
			t.Errorf("a client was let in after %v, want one token of each connection before its own", took)
		}
	})
}

// TestStreamsThatAuthenticate checks that the broker serves at most 16 streams of a connection at a
// time before they have authenticated.
func TestStreamsThatAuthenticate(t *testing.T) {
	run(t, "silent", broker.Config{}, func(t *testing.T, n *Net) {
		c := n.Dial()
		for range 500 {
			n.Open(c).Raw([]byte("F"))
		}
		wait(100)
		if got := n.Broker.Stats().ClientStreams; got > 16 {
			t.Errorf("%d streams are being read, want at most 16", got)
		}
	})
	run(t, "waiting at a shutdown", broker.Config{}, func(t *testing.T, n *Net) {
		c := n.Dial()
		for range 50 {
			n.Open(c).Raw([]byte("F"))
			publishOnly, err := c.OpenUniStreamSync(t.Context())
			n.must(err)
			publishOnly.Write([]byte("F"))
		}
		wait(100)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := n.Broker.Shutdown(ctx); err != nil {
			t.Errorf("Shutdown: %v", err)
		}
	})
	run(t, "honest", broker.Config{}, func(t *testing.T, n *Net) {
		c := n.Dial()
		var streams []*Stream
		for range 500 {
			s := n.Open(c)
			s.Message(wire.Auth{TenantID: Tenant, Token: n.Token()})
			streams = append(streams, s)
		}
		for _, s := range streams {
			s.Want(wire.OK{})
		}
	})
}

// TestRepeatedWarnings checks that many refused clients lead to few log lines. The log once had one
// line for each.
func TestRepeatedWarnings(t *testing.T) {
	var log bytes.Buffer
	run(t, "refused tokens", broker.Config{AuthFailuresPerAddr: 10_000, LogRepeats: 5, Logger: slog.New(slog.NewTextHandler(&log, nil))}, func(t *testing.T, n *Net) {
		c := n.Dial()
		n.Control(c)
		for range 1000 {
			s := n.Open(c)
			s.Message(wire.Auth{TenantID: Tenant, Token: "guess"})
			s.Want(wire.Error{Message: "auth failed"})
		}
		pass(time.Minute)
	})
	lines := strings.Split(strings.TrimSpace(log.String()), "\n")
	if last := lines[len(lines)-1]; len(lines) != 6 || !strings.Contains(last, `msg="authentication refused" repeated=995 within=10s remote=1.0.0.2:5000`) {
		t.Errorf("%d lines, the last is %s", len(lines), last)
	}
}

// The default limits must leave room for a bench with fanout 500, whose clients all connect from one address.
func TestDefaultsAdmitFanout500(t *testing.T) {
	racetest.HeavyButRaced(t)
	racetest.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		const clients = 500 + 1
		n := Start(t, broker.Config{}, Options{Hosts: clients, OneAddress: true})
		for range clients {
			n.Control(n.Dial())
		}
		if got := n.Broker.Stats().Connections; got != clients {
			t.Errorf("%d connections, want %d", got, clients)
		}
	})
}
