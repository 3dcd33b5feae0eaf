package brokertest

import (
	"context"
	"errors"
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

// A subscriber that had exited without a word held up a stop for all its time, and then made it fail. It does fail if
// messages have not reached that subscriber.
func TestShutdownDoesNotWaitForTheVanished(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		name    string
		absent  time.Duration // before the stop
		late    bool          // the messages are published after the subscriber has fallen silent
		during  func(*accountant, *mutedHost)
		want    time.Duration
		wantErr error
	}{
		{name: "just left", absent: s, want: 3 * s},
		{name: "left long ago", absent: 25 * s, want: 3 * s},
		{name: "times out meanwhile", absent: 28500 * time.Millisecond, want: s},
		{name: "left before its messages", absent: s, late: true, want: 10 * s, wantErr: broker.ErrUnconfirmed},
		{name: "times out before its messages", absent: 28500 * time.Millisecond, late: true, want: s, wantErr: broker.ErrUnconfirmed},
		{name: "leaves during the stop", during: func(_ *accountant, h *mutedHost) { pass(5 * s); h.muted.Store(true) }, want: 8 * s},
		{name: "slow reader", during: func(a *accountant, _ *mutedHost) { pass(20 * s); a.read() }, want: 20 * s},
		{name: "slow reader behind an outage", absent: s, late: true, want: 20 * s, during: func(a *accountant, h *mutedHost) {
			pass(9 * s)
			h.muted.Store(false)
			pass(11 * s)
			a.read()
		}},
	} {
		run(t, tt.name, broker.Config{}, func(t *testing.T, n *Net) {
			a, host := n.mutableAccountant()
			host.muted.Store(tt.late)
			n.Control(n.Dial()).Publish(Demo, "a", "b")
			wait(100)
			host.muted.Store(tt.absent > 0)
			pass(tt.absent)
			began, done := time.Now(), n.beginShutdown(25*s)
			if tt.during != nil {
				tt.during(a, host)
				if !host.muted.Load() && !a.last.End {
					t.Error("a living subscriber was cut off")
				}
			}
			if err := <-done; !errors.Is(err, tt.wantErr) || time.Since(began).Truncate(s) != tt.want {
				t.Errorf("Shutdown = %v after %v, want %v after %v", err, time.Since(began), tt.wantErr, tt.want)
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
		ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second) // less than the broker would wait for one subscriber
		defer cancel()
		if discarded, err := n.Broker.Shutdown(ctx); discarded == 0 || errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Shutdown = %d, %v, want the unsent deliveries before the deadline", discarded, err)
		}
		if diff := cmp.Diff(uint64(sent), <-got); diff != "" {
			t.Errorf("messages of the other subscriber (-want +got):\n%s", diff)
		}
	})
}
