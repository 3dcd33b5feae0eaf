package service_test

import (
	"context"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"felix/broker/service"
	"felix/internal/transport"
)

// A client with too much unread data may stay while the heap has room, and must go when it is full. The test fills
// the heap itself. The attack "crumbs" of scripts/task neighbour does it with unread data.
func TestFullHeapClosesUnreadConnections(t *testing.T) {
	if os.Getenv("GOMEMLIMIT") != "" {
		t.Skip("GOMEMLIMIT is set")
	}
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

	ballast := make([]byte, s.Memory().Sum()+64<<20)
	defer runtime.KeepAlive(ballast)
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
	if os.Getenv("GOMEMLIMIT") != "" {
		t.Skip("GOMEMLIMIT is set")
	}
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
