package client

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// An older broker takes renewals only on streams, and only with the keys that it had when the connection began.
func TestAFailedRenewalMakesTheClientDial(t *testing.T) {
	for name, tt := range map[string]struct {
		reconnects bool
		issuerErr  error // at the first renewal, which the broker refuses otherwise
		wantConns  int
	}{
		"with Reconnect":          {true, nil, 2},
		"without it":              {false, nil, 1},
		"if TokenFunc has failed": {true, errors.New("down"), 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 10*time.Millisecond, func(t *testing.T, n *network) {
				const life = time.Minute
				b := &fakeBroker{
					auth: func(a wire.Auth) wire.Message {
						if a.Token == "refused" {
							return wire.Error{Message: "auth failed"}
						}
						return wire.AuthOK{ServerFlags: wire.KnownFlags, Heartbeats: true, ExpiresMs: uint64(life.Milliseconds())}
					},
					stream: func(f *fakeStream) {
						f.conn.StartHeartbeat(0)
						_, _ = io.Copy(io.Discard, f.s)
					},
				}
				defer n.fake(t, b, transport.Config{})()
				var calls atomic.Int32
				cfg := n.config()
				cfg.Token, cfg.TokenFunc = "", func(context.Context) (string, error) {
					if calls.Add(1) == 2 {
						return "refused", tt.issuerErr
					}
					return "valid", nil
				}
				if tt.reconnects {
					cfg.Reconnect = &Reconnect{}
				}
				c := n.dial(t, cfg)
				pass(3 * life)
				c.Close(within(t, time.Second))
				b.mu.Lock()
				defer b.mu.Unlock()
				if diff := cmp.Diff(tt.wantConns, len(b.conns)); diff != "" {
					t.Errorf("connections (-want +got):\n%s", diff)
				}
			})
		})
	}
}
