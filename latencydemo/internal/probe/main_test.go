package probe

import (
	"context"
	"crypto/tls"
	"fmt"
	"testing"
	"time"

	"go.uber.org/goleak"

	"felix/internal/felix/transport"
	_ "felix/internal/testkit/hermetic"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// identity contains the TLS configurations of server and client for one certificate.
type identity struct{ server, client *tls.Config }

func newIdentity(t testing.TB) identity {
	t.Helper()
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	var id identity
	if id.server, err = transport.ServerTLS(certPEM, keyPEM); err != nil {
		t.Fatal(err)
	}
	if id.client, err = transport.ClientTLS(transport.ClientTLSOptions{CAPEM: certPEM, ServerName: "localhost"}); err != nil {
		t.Fatal(err)
	}
	return id
}

// bench is a probe with its publishers and subscribers.
type bench struct {
	relay *Relay // nil without a relay
	pubs  *Publishers
	subs  *Subscribers
}

// shape describes a bench.
type shape struct {
	network            Network
	publishers, fanout int // for a single stream; without a relay, each publisher has its own stream
	pubConns           int
	echo, join, oneHop bool
	// endpoint returns the transport configuration for each party: first relay, then subscribers, then
	// publishers. If nil, real sockets are used.
	endpoint func() transport.Config
	addr     string
}

func open(t testing.TB, s shape) *bench {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	id := newIdentity(t)
	if s.endpoint == nil {
		s.endpoint = func() transport.Config { return transport.Config{} }
		s.addr = "127.0.0.1:0"
	}
	streams := 1
	pairs := make([][]int, s.publishers)
	for i := range pairs {
		pairs[i] = []int{0}
		if s.oneHop {
			pairs[i], streams = []int{i}, s.publishers
		}
	}
	listen := Config{Network: s.network, Addr: s.addr, TLS: id.server, Transport: s.endpoint()}
	dial := Config{Network: s.network, TLS: id.client}
	b := &bench{}
	var err error
	subs := SubscribersConfig{Config: listen, Listen: true, Streams: streams, Fanout: s.fanout, Echo: s.echo}
	if !s.oneHop {
		if b.relay, err = StartRelay(RelayConfig{Config: listen, Streams: streams, Fanout: s.fanout, Echo: s.echo}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := b.relay.Close(); err != nil {
				t.Errorf("Relay.Close: %v", err)
			}
		})
		dial.Addr = b.relay.Addr()
		subs.Config, subs.Listen = dial, false
		subs.Conns, subs.Transport = s.fanout, s.endpoint()
	}
	if b.subs, err = OpenSubscribers(ctx, subs); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.subs.Close(); err != nil {
			t.Errorf("Subscribers.Close: %v", err)
		}
	})
	if s.oneHop {
		dial.Addr = b.subs.Addr()
	}
	dial.Conns, dial.Transport = s.pubConns, s.endpoint()
	if b.pubs, err = OpenPublishers(ctx, PublishersConfig{Config: dial, Streams: pairs, Echo: s.echo, CoalesceWrites: s.join}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond) // without a relay, nobody reads any more
		defer cancel()
		_ = b.pubs.Close(ctx) // tests that check the result have closed it already
	})
	return b
}

// publish publishes copies of existing payloads.
func publish(ctx context.Context, p *Publisher, stream int, payloads [][]byte) (*Ack, error) {
	sizes := make([]int, len(payloads))
	for i, payload := range payloads {
		sizes[i] = len(payload)
	}
	return p.PublishFunc(ctx, stream, sizes, func(rooms [][]byte) {
		for i, room := range rooms {
			copy(room, payloads[i])
		}
	})
}

// message returns the n-th payload of a publisher, with size bytes.
func message(publisher, n, size int) []byte {
	p := fmt.Appendf(nil, "%d/%d/", publisher, n)
	for len(p) < size {
		p = append(p, byte(len(p)))
	}
	return p
}
