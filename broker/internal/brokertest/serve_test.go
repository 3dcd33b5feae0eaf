package brokertest

import (
	"context"
	"errors"
	"testing"
	"time"

	"felix/broker"
	"felix/internal/felix/transport"
)

// Accept may return a connection although its context has ended. Serve once neither served nor
// closed such a connection, so its client got no answer.
func TestServeKeepsWhatItHasAccepted(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cert, key, err := transport.DevelopmentCertificate(time.Now())
	must(err)
	serverTLS, err := transport.ServerTLS(cert, key)
	must(err)
	clientTLS, err := transport.ClientTLS(transport.ClientTLSOptions{CAPEM: cert})
	must(err)
	l, err := transport.Listen("127.0.0.1:0", serverTLS, transport.Config{})
	must(err)
	defer l.Close()
	b, err := broker.New(broker.Config{})
	must(err)
	defer b.Close()
	c, err := transport.Dial(t.Context(), l.Addr().String(), clientTLS, transport.Config{})
	must(err)
	defer c.Close(transport.CodeDone, "")

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for l.Handshakes() > 0 { // Accept chooses at random between the connection and the context
		if err := b.Serve(ended, l); !errors.Is(err, context.Canceled) {
			t.Fatalf("Serve = %v, want context.Canceled", err)
		}
		time.Sleep(time.Millisecond) // the handshake needs a processor too
	}
	if got := b.Stats().Connections; got != 1 {
		t.Errorf("the broker serves %d connections, want 1", got)
	}
}
