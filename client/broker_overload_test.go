package client

import (
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/internal/felix/transport"
)

// The broker acks a publish on admission, so no window of the client can bound what the broker has queued. The
// sockets are real, because the simulated network brings too few publishes at a time.
func TestDefaultsDoNotOverrunTheBroker(t *testing.T) {
	const streams, messages = 200, 40_000
	var scopes []Scope
	for i := range streams {
		scopes = append(scopes, Scope{Tenant: "t1", Namespace: "default", Stream: strconv.Itoa(i)})
	}
	payload := [][]byte{make([]byte, 100)}
	for name, shards := range map[string]int{"executors": 0, "shards": 2} {
		t.Run(name, func(t *testing.T) {
			serverTLS, clientTLS := identity(t)
			l, err := transport.Listen("127.0.0.1:0", serverTLS, transport.Config{})
			if err != nil {
				t.Fatal(err)
			}
			_, stop := serve(t, l, broker.Config{Streams: scopes, CoreShards: shards})
			defer stop()
			ctx := within(t, time.Minute)
			c, err := Dial(ctx, Config{Addr: l.Addr().String(), TLS: clientTLS, Tenant: "t1", Token: "secret"})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close(ctx)
			for _, scope := range scopes {
				if _, err := c.Subscribe(ctx, scope, SubscribeOptions{}); err != nil {
					t.Fatal(err)
				}
			}
			p, err := c.NewPublisher(ctx)
			if err != nil {
				t.Fatal(err)
			}
			for i := range messages {
				if _, err := p.Publish(ctx, scopes[i%streams], payload, AckPerBatch); err != nil {
					t.Fatal(err)
				}
			}
			if err := p.Close(ctx); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(map[string]uint64{}, p.Stats().Refused); diff != "" {
				t.Errorf("refused of %d messages (-want +got):\n%s", messages, diff)
			}
		})
	}
}
