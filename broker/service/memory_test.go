package service_test

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"felix/broker/service"
	"felix/internal/felix/transport"
)

// TestMemorySum checks that the sum uses the limits of the single subscriptions and connections, or
// the common limit if that is less.
func TestMemorySum(t *testing.T) {
	const mib = 1 << 20
	m := service.MemoryUse{
		RingBytes: 10 * mib, SubscriberQueueSize: 64 * mib, SubscriberEgress: 256 * mib, SubscriberTotal: 512 * mib,
		ReceiveWindow: 20 * mib,
	}
	for _, tt := range []struct {
		subscriptions, subscribers, connections int
		egress                                  int64
	}{
		{0, 0, 0, 0},
		{0, 0, 3, 0},
		{1, 1, 1, 64 + 256},
		{3, 1, 1, 3*64 + 256},
		{4, 1, 1, 512}, // equal to the common limit
		{2, 2, 2, 512}, // the single limits would allow 640
	} {
		m.Subscriptions, m.Subscribers, m.Connections, m.Streams = tt.subscriptions, tt.subscribers, tt.connections, tt.connections
		want := (10 + 96 + tt.egress + 2*20*int64(tt.connections)) * mib
		if m.Egress() != tt.egress*mib || m.Sum() != want {
			t.Errorf("%d subscriptions on %d of %d connections: %d, sum %d; want %d, %d", tt.subscriptions, tt.subscribers, tt.connections,
				m.Egress()/mib, m.Sum()/mib, tt.egress, want/mib)
		}
	}
}

// TestMemorySumOfClients checks that the sum includes clients that have not published or subscribed
// yet.
func TestMemorySumOfClients(t *testing.T) {
	const mib = 1 << 20
	m := service.MemoryUse{
		CacheBytes: 64 * mib, UnfinishedBytes: 512 * mib, IngressBytes: 64 * mib, ConnIngressBytes: 16 * mib,
		ReceiveWindow: 20 * mib, ConnBytes: 1 * mib, StreamBytes: 2 * mib, HandshakeBytes: 3 * mib, SubscriptionBytes: 4 * mib,
	}
	for _, tt := range []struct {
		connections, streams, handshakes, subscriptions int
		want                                            int64
	}{
		{0, 0, 0, 0, 0},
		{0, 0, 5, 0, 15},
		{1, 0, 0, 0, 512 + 16 + 1},
		{10, 7, 1, 0, 512 + 64 + 10 + 7*2*20 + 14 + 3}, // three connections have no stream
		{2, 7, 0, 3, 512 + 32 + 2 + 2*2*20 + 14 + 12},
	} {
		m.Connections, m.Streams, m.Handshakes, m.Subscriptions = tt.connections, tt.streams, tt.handshakes, tt.subscriptions
		if got := m.Sum()/mib - 96 - 64; got != tt.want {
			t.Errorf("%d connections, %d streams, %d handshakes: %d MiB, want %d", tt.connections, tt.streams, tt.handshakes, got, tt.want)
		}
	}
}

// TestMemoryOfManyTenants checks the sum when a tenant's share is smaller than the largest frame.
// Each tenant may still hold one such frame.
func TestMemoryOfManyTenants(t *testing.T) {
	const mib = 1 << 20
	for _, tt := range []struct {
		tenants         int
		ingress, egress int64 // MiB
	}{
		{1, 64, 512},
		{2, 64, 512},                    // shares of 16 and 128 MiB
		{64, 64 + 64*31/2, 512 + 64*12}, // shares of 0.5 and 4 MiB, frames of 16 MiB
	} {
		var streams []string
		for i := range tt.tenants {
			streams = append(streams, fmt.Sprintf("t%d/default/latency", i))
		}
		o, _ := newOptions(t, "streams="+strings.Join(streams, ","))
		s, err := service.New(o)
		if err != nil {
			t.Fatal(err)
		}
		if m := s.Memory(); m.IngressBytes != tt.ingress*mib || m.SubscriberTotal != tt.egress*mib {
			t.Errorf("%d tenants: %d and %d MiB, want %d and %d", tt.tenants, m.IngressBytes/mib, m.SubscriberTotal/mib, tt.ingress, tt.egress)
		}
		if _, err := s.Stop(ended()); err != nil {
			t.Error(err)
		}
	}
}

// brokerd prints this text as its promise. Each figure differs from the others, so that a swap shows.
func TestMemoryText(t *testing.T) {
	const kib, mib = 1 << 10, 1 << 20
	m := service.MemoryUse{
		RingBytes: 3 * mib, CacheBytes: 1 * mib, SubscriberQueueSize: 2 * mib, SubscriberEgress: 3 * mib, SubscriberTotal: 4 * mib,
		ConnIngressBytes: 5 * mib, IngressBytes: 6 * mib, ReceiveWindow: 4 * mib, UnfinishedBytes: 9 * mib,
		ConnBytes: 10 * kib, StreamBytes: 11 * kib, SubscriptionBytes: 12 * kib, HandshakeBytes: 13 * kib,
	}
	const want = "memory limit 100 MiB" +
		", plus 2 MiB per subscription and 3 MiB per connection with subscriptions (at most 4 MiB)" +
		", plus 5 MiB of publishes per connection (at most 6 MiB)" +
		", plus at most 10 MiB for clients that reconnect" +
		", plus 8 MiB of unread data per connection" +
		", plus 9 MiB of unfinished frames while there is a connection" +
		", plus 10 KiB per connection, 11 KiB per client stream, 12 KiB per subscription and 13 KiB per handshake"
	if got := m.String(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// A client with too much unread data may stay while the heap has room, and must go when it is full. The test fills
// the heap itself. The attack "crumbs" of scripts/task neighbour does it with unread data.
func TestFullHeapClosesUnreadConnections(t *testing.T) { testFullHeap(t) }

// With a quic-go whose pieces cannot be counted, there was no protection at all.
func TestFullHeapWithUntestedQUIC(t *testing.T) {
	version := transport.QUICVersion
	t.Cleanup(func() { transport.QUICVersion = version })
	transport.QUICVersion = "v0.1.0"
	testFullHeap(t)
}

func testFullHeap(t *testing.T) {
	t.Helper()
	o, _ := newOptions(t, "ring_max_bytes=128MiB", "max_frame_bytes=1MiB", "unfinished_max_bytes=2MiB",
		"conn_recv_window=6MiB", "stream_recv_window=1MiB", "auth_timeout_ms=60000")
	o.LimitMemory = true
	s, ready := start(t, o)
	c := dialUnread(t, s, ready)

	select {
	case <-c.Context().Done():
		t.Fatalf("closed although the heap has room: %v", context.Cause(c.Context()))
	case <-time.After(300 * time.Millisecond):
	}

	ballast := make([]byte, s.Memory().Sum()-8<<20) // below the limit, so that the broker acts in time
	defer runtime.KeepAlive(ballast)
	wantClosedForUnreadData(t, c)
}

// GOMEMLIMIT switched the protection off. Here it is far below the broker's own limit, and must count instead.
func TestGOMEMLIMITKeepsTheProtection(t *testing.T) {
	const limit = 256 << 20
	t.Setenv("GOMEMLIMIT", "256MiB")
	previous := debug.SetMemoryLimit(limit) // the runtime reads the variable only at its start
	t.Cleanup(func() { debug.SetMemoryLimit(previous) })
	o, _ := newOptions(t, "unfinished_max_bytes=1GiB", "conn_recv_window=6MiB", "stream_recv_window=1MiB", "auth_timeout_ms=60000")
	o.LimitMemory = true
	runtime.GC()
	s, ready := start(t, o)
	c := dialUnread(t, s, ready)
	defer runtime.KeepAlive(make([]byte, limit/4*3))
	wantClosedForUnreadData(t, c)
	if got := debug.SetMemoryLimit(-1); got != limit {
		t.Errorf("the runtime's limit is %d, want the user's %d", got, limit)
	}
}

func wantClosedForUnreadData(t *testing.T, c *transport.Conn) {
	t.Helper()
	select {
	case <-c.Context().Done():
	case <-time.After(time.Minute):
		t.Fatal("the connection is still open")
	}
	if cause := context.Cause(c.Context()); !strings.Contains(cause.Error(), "max memory for unread data") {
		t.Errorf("closed by %v", cause)
	}
}

// The runtime's limit must follow the clients, and stay half a window per connection below the limit that brokerd prints.
func TestMemoryLimitFollowsTheClients(t *testing.T) {
	o, _ := newOptions(t, "conn_recv_window=100MiB", "auth_timeout_ms=60000")
	o.LimitMemory = true
	s, ready := start(t, o)
	dialUnread(t, s, ready)
	m := s.Memory()
	m.Connections, m.Streams = 1, 16
	want := m.Sum() - 50<<20
	end := time.Now().Add(30 * time.Second)
	for poll := time.Tick(10 * time.Millisecond); debug.SetMemoryLimit(-1) != want; <-poll {
		if time.Now().After(end) {
			t.Fatalf("limit %d, want %d", debug.SetMemoryLimit(-1), want)
		}
	}
}

// dialUnread opens a connection and sends small pieces that the broker does not read for a minute. The broker lets only 16
// streams authenticate at a time, and waits 5 s for each.
func dialUnread(t *testing.T, s *service.Service, ready service.Ready) *transport.Conn {
	t.Helper()
	tlsConf, err := transport.ClientTLS(transport.ClientTLSOptions{CAPEM: s.CertPEM()})
	if err != nil {
		t.Fatal(err)
	}
	c, err := transport.Dial(t.Context(), ready.Addr, tlsConf, transport.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close(transport.CodeDone, "") })
	const blockers, filled = 12 * 16, 200
	var streams []io.Writer
	for range blockers + filled {
		stream, err := c.OpenStreamSync(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		streams = append(streams, stream)
	}
	// The pieces take 64 MiB. The broker tolerates about 40: the allowance, and an eighth of its limit.
	poll := time.Tick(time.Millisecond)
	for range 200 {
		sent := c.ConnectionStats().BytesSent
		for _, stream := range streams[blockers:] {
			if _, err := stream.Write(make([]byte, 128)); err != nil {
				t.Fatal(err)
			}
		}
		// QUIC joins the pieces of a stream unless it has sent the earlier one.
		for c.ConnectionStats().BytesSent < sent+filled*128 && c.Context().Err() == nil {
			<-poll
		}
	}
	return c
}
