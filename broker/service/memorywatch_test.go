package service_test

import (
	"context"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"felix/broker/service"
	"felix/internal/transport"
)

// A client with unread data may stay while the heap is within the limit, and must go when it is not. The test fills the heap
// itself. The attack "crumbs" of scripts/task neighbour does it with unread data.
func TestFullHeapClosesUnreadConnections(t *testing.T) {
	if os.Getenv("GOMEMLIMIT") != "" {
		t.Skip("GOMEMLIMIT is set")
	}
	o, _ := newOptions(t, "ring_max_bytes=16MiB", "max_frame_bytes=1MiB", "unfinished_max_bytes=2MiB",
		"conn_recv_window=1MiB", "stream_recv_window=1MiB", "auth_timeout_ms=60000")
	o.LimitMemory = true
	s, ready := start(t, o)
	c := dialUnread(t, s, ready)

	select {
	case <-c.Context().Done():
		t.Fatalf("closed with an empty heap: %v", context.Cause(c.Context()))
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

// dialUnread opens a connection and sends data that the broker does not read for a minute. The broker lets only 16 streams
// authenticate at a time, and waits 5 s for each.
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
	const streams = 12*16 + 1
	for i := range streams {
		stream, err := c.OpenStreamSync(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if i < streams-1 {
			continue // the last stream opens all before it
		}
		if _, err := stream.Write(make([]byte, 200_000)); err != nil {
			t.Fatal(err)
		}
	}
	return c
}
