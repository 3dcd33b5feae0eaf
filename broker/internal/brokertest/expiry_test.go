package brokertest

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"felix/broker"
	"felix/client"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/internal/testkit/faults"
)

// TestExpiryWhileConnected lets a token or the certificate expire while a connection is in use. New ones must be
// refused. The token ends its streams, and the certificate does not.
func TestExpiryWhileConnected(t *testing.T) {
	// Without keep-alive packets, and with few checks of idle clients, the test can simulate a year in a moment.
	silent := transport.Config{IdleTimeout: -1, ProgressTimeout: -1, KeepAlive: -1}
	inUse := func(t *testing.T, wait time.Duration, wantErr error, after func(t *testing.T, n *Net, cfg client.Config)) {
		synctest.Test(t, func(t *testing.T) {
			n := Start(t, broker.Config{AuthTimeout: wait / 8, FrameTimeout: wait / 8}, Options{Server: silent})
			defer n.Close()
			cfg := client.Config{Addr: n.Addr, TLS: n.TLS, Tenant: Tenant, Token: n.Token(), PublishConnPool: 1, EventConnPool: 1, Transport: silent}
			cfg.Transport.ListenPacket = func(string, string) (net.PacketConn, error) { return n.Host(), nil }
			if wantErr == nil {
				cfg.TokenFunc = func(context.Context) (string, error) {
					return broker.MintToken(n.Key, KeyID, Tenant, AllPerms, time.Now(), wait)
				}
			}
			ctx := context.Background()
			c, err := client.Dial(ctx, cfg)
			n.must(err)
			defer func() { n.must(c.Close(ctx)) }()
			pub, err := c.NewPublisher(ctx)
			n.must(err)
			sub, err := c.Subscribe(ctx, Demo, client.SubscribeOptions{})
			n.must(err)

			time.Sleep(wait)
			ack, err := pub.Publish(ctx, Demo, [][]byte{[]byte("late")}, wire.AckPerBatch)
			if err == nil {
				err = ack.Wait(ctx)
			}
			events, subErr := sub.Next(ctx)
			if arrived := len(events.Payloads) == 1; !errors.Is(err, wantErr) || !errors.Is(subErr, wantErr) || arrived != (wantErr == nil) {
				t.Errorf("the publish has %v, and the subscriber %q and %v, want %v for both", err, events.Payloads, subErr, wantErr)
			}
			after(t, n, cfg)
		})
	}
	faults.Run(t, "broker/internal/brokertest", map[string]func(*testing.T){
		"a token expires while it is in use": func(t *testing.T) {
			inUse(t, 2*time.Hour, client.ErrTokenExpired, func(t *testing.T, n *Net, cfg client.Config) {
				_, err := client.Dial(context.Background(), cfg)
				var refused *client.AuthError
				if !errors.As(err, &refused) || refused.Expired.IsZero() || !strings.Contains(err.Error(), "the token expired at 2000-01-01T01:00:00Z") {
					t.Errorf("Dial with the old token = %v, want a refusal that says when it expired", err)
				}
			})
		},
		"the certificate expires while connections are in use": func(t *testing.T) {
			inUse(t, 2*365*24*time.Hour, nil, func(t *testing.T, n *Net, cfg client.Config) {
				if _, err := client.Dial(context.Background(), cfg); !errors.Is(err, client.ErrCertificate) || !strings.Contains(err.Error(), "expired") {
					t.Errorf("Dial = %v, want ErrCertificate that says expired", err)
				}
			})
		},
	})
}
