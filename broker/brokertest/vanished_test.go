package brokertest

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/internal/felix/transport"
)

// A mutedHost loses all that it sends while muted is set.
type mutedHost struct {
	net.PacketConn
	muted atomic.Bool
}

func (h *mutedHost) WriteTo(p []byte, to net.Addr) (int, error) {
	if h.muted.Load() {
		return len(p), nil
	}
	return h.PacketConn.WriteTo(p, to)
}

// mutableAccountant returns a subscriber that sends no pings of its own, and its host.
func (n *Net) mutableAccountant() (*accountant, *mutedHost) {
	host := &mutedHost{PacketConn: n.hosts[0]}
	n.hosts[0] = host
	cfg := narrow
	cfg.KeepAlive = -1
	return n.accountant(cfg, nil), host
}

// A subscriber that had exited without a word held up a stop for all its time, and then made it fail.
func TestShutdownDoesNotWaitForTheVanished(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		name   string
		absent time.Duration // before the stop
		during func(*accountant, *mutedHost)
		want   time.Duration
	}{
		{name: "just left", absent: s, want: 3 * s},
		{name: "left long ago", absent: 25 * s, want: 3 * s},
		{name: "times out meanwhile", absent: 28500 * time.Millisecond, want: s},
		{"leaves during the stop", 0, func(_ *accountant, h *mutedHost) { pass(5 * s); h.muted.Store(true) }, 8 * s},
		{"slow reader", 0, func(a *accountant, _ *mutedHost) { pass(20 * s); a.read() }, 20 * s},
		{"slow reader behind an outage", s, func(a *accountant, h *mutedHost) {
			pass(2 * s)
			h.muted.Store(false)
			pass(18 * s)
			a.read()
		}, 20 * s},
	} {
		run(t, tt.name, broker.Config{}, func(t *testing.T, n *Net) {
			a, host := n.mutableAccountant()
			host.muted.Store(tt.absent > 0)
			n.Control(n.Dial()).Publish(Demo, "a", "b")
			wait(100)
			pass(tt.absent)
			began, done := time.Now(), n.beginShutdown(25*s)
			if tt.during != nil {
				tt.during(a, host)
				if !host.muted.Load() && !a.last.End {
					t.Error("a living subscriber was cut off")
				}
			}
			if err := <-done; err != nil || time.Since(began).Truncate(s) != tt.want {
				t.Errorf("Shutdown = %v after %v, want nil after %v", err, time.Since(began), tt.want)
			}
		})
	}
}

func TestVanishedSubscriberBlocksNoOther(t *testing.T) {
	run(t, "lossless", stalling(broker.Config{PubIngressWait: true}), func(t *testing.T, n *Net) {
		const sent = 10
		_, host := n.mutableAccountant()
		host.muted.Store(true)
		living, p := n.accountant(transport.Config{}, nil), n.Control(n.Dial())
		for range sent {
			p.Publish(Demo, strings.Repeat("x", 100_000))
		}
		settle()
		got := make(chan uint64)
		go func() { living.read(); got <- living.got }()
		if discarded, err := n.Broker.Shutdown(context.Background()); discarded == 0 || err != nil {
			t.Errorf("Shutdown = %d, %v, want the unsent deliveries and no error", discarded, err)
		}
		if diff := cmp.Diff(uint64(sent), <-got); diff != "" {
			t.Errorf("messages of the other subscriber (-want +got):\n%s", diff)
		}
	})
}
