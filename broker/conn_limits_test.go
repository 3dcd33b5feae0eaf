package broker

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/felix/wire"
)

// TestConnectionsThatMadeRoom closes two connections of one address to make room for another
// address. The end of the second one once failed, because the address had been forgotten after the
// first.
func TestConnectionsThatMadeRoom(t *testing.T) {
	g := newConnLimits(&Config{MaxConns: 2, MaxConnsPerAddr: 2, AuthFailuresPerAddr: 1})
	from := func(addr string) *conn { return &conn{host: netip.MustParsePrefix(addr)} }
	a, b := from("10.0.0.1/32"), from("10.0.0.1/32")
	g.add(a)
	g.add(b)
	for _, first := range []*conn{a, b} {
		if gone, _ := g.add(from("10.0.0.2/32")); gone != first {
			t.Errorf("%p gave way, want the oldest, %p", gone, first)
		}
	}
	g.remove(a)
	if g.admit(b, "t1", "") == "" {
		t.Error("a connection that has given way was admitted")
	}
	g.countAuthFailure(b)
	g.remove(b)
}

// TestPlacesOfEndedConnections checks that a tenant can use all places again after its
// connections have ended. It was once refused at half of them, because an ended connection always
// counted as one within the tenant's share.
func TestPlacesOfEndedConnections(t *testing.T) {
	g := newConnLimits(&Config{MaxConns: 8, MaxConnsPerAddr: 100, Streams: []wire.Scope{{Tenant: "t1"}}})
	var open []*conn
	join := func() {
		c := &conn{host: netip.MustParsePrefix("10.0.0.1/32")}
		g.add(c)
		if why := g.admit(c, "t1", ""); why != "" {
			t.Fatalf("with %d connections open: %s", len(open), why)
		}
		open = append(open, c)
	}
	for range 8 {
		join()
	}
	for range 20 {
		g.remove(open[0])
		open = open[1:]
		join()
	}
	for _, c := range open {
		g.remove(c)
	}
	if g.lent != 0 || g.tenants["t1"] != 0 {
		t.Errorf("%d places lent, %d taken, and nobody is there", g.lent, g.tenants["t1"])
	}
}

// Clients can come from ever new addresses, so the broker must forget them. But reconnecting must not
// clear the failures of an address.
func TestAddressesAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newConnLimits(&Config{MaxConns: 8, MaxConnsPerAddr: 8, AuthFailuresPerAddr: 1})
		join := func() *conn {
			c := &conn{host: netip.MustParsePrefix("10.0.0.1/32")}
			g.add(c)
			return c
		}
		wantHosts := func(want int, when string) {
			t.Helper()
			g.agePending(0, time.Hour)
			if got := len(g.hosts); got != want {
				t.Fatalf("%s: %d addresses are known, want %d", when, got, want)
			}
		}
		g.remove(join())
		wantHosts(0, "after a connection has ended")

		c := join()
		g.countAuthFailure(c)
		g.remove(c)
		time.Sleep(failureWindow - time.Nanosecond)
		wantHosts(1, "within a minute of a failure")
		time.Sleep(time.Nanosecond)
		wantHosts(0, "a minute after a failure")
	})
}

func TestPlacesOfOneAddress(t *testing.T) {
	g := newConnLimits(&Config{MaxConns: 8, MaxConnsPerAddr: 2})
	join := func() (c *conn, admitted bool) {
		c = &conn{host: netip.MustParsePrefix("10.0.0.1/32")}
		g.add(c)
		return c, g.admit(c, "t1", "") == ""
	}
	first, _ := join()
	join()
	g.remove(first)
	if _, admitted := join(); !admitted {
		t.Error("the place of an ended connection is not free")
	}
	if _, admitted := join(); admitted {
		t.Error("the end of one connection freed two places")
	}
}
