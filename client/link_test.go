package client

import (
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/internal/felix/transport"
)

func drain[T any](c chan T) (all []T) {
	for len(c) > 0 {
		all = append(all, <-c)
	}
	return all
}

// One restart used to call OnLoss for each of nine streams, and nothing said that the client was back.
func TestAnOutageIsToldOnce(t *testing.T) {
	var log strings.Builder
	calls := make(chan string, 100)
	onSite(t, func(c *Config) {
		c.PublishConnPool, c.PublishStreamsPerConn, c.Logger = 4, 2, slog.New(slog.NewTextHandler(&log, nil))
		c.Reconnect = &Reconnect{OnLoss: func(error) { calls <- "lost" }, OnBack: func() { calls <- "back" }}
	}, func(t *testing.T, s *site) {
		must(s.client.NewPublisher(within(t, time.Minute)))
		for _, end := range []func(){s.stop, s.crash} {
			end()
			calls <- "start"
			s.start()
			pass(2 * time.Second)
		}
	})
	if diff := cmp.Diff([]string{"lost", "start", "back", "lost", "start", "back"}, drain(calls)); diff != "" {
		t.Errorf("calls (-want +got):\n%s", diff)
	}
	want := regexp.MustCompile(`(?s)"disconnected from the broker" reason="the broker is shutting down".*"reconnected to the broker"`)
	if got := log.String(); !want.MatchString(got) || strings.Contains(got, "error code") || strings.Contains(got, "worker") {
		t.Errorf("the log is\n%s", got)
	}
}

// A subscription used to resume only when Next had come to the end of the old stream, too late for a replay.
func TestSubscriptionResumesUnread(t *testing.T) {
	for _, tt := range []struct {
		policy   Policy
		capacity int
		want     string
	}{
		{PolicyBlock, 1, "0 1 (end) restarted 2 3 4 5 6 7 (end) restarted 8"},
		{PolicyDropNew, 3, "0 1 (end) restarted 2 missed:5 (end) restarted missed:1"},
		{PolicyDropOld, 3, "missed:2 (end) restarted missed:4 6 7 (end) restarted 8"},
		{PolicyDropOld, 1, "missed:2 (end) restarted missed:6 (end) restarted 8"},
	} {
		t.Run(fmt.Sprint(tt.policy, "/", tt.capacity), func(t *testing.T) {
			onSite(t, func(c *Config) {
				c.SubQueuePolicy, c.SubQueueCapacity, c.Reconnect = tt.policy, tt.capacity, &Reconnect{}
			}, func(t *testing.T, s *site) {
				from := s.sub.Position()
				s.publish(2)
				for _, count := range []int{6, 1} {
					s.stop()
					s.start()
					pass(2 * time.Second)
					s.publish(count)
				}
				if got := s.sub.Position(); got != from {
					t.Errorf("the position has moved from %v to %v without a call of Next", from, got)
				}
				wantStory(t, s.sub, tt.want)
			})
		})
	}
}

// The broker knows nothing of wire.Series, and holds the first batch for longer than the ack timeout.
func TestLateBatchIsNotOvertaken(t *testing.T) {
	bubble(t, 10*time.Millisecond, func(t *testing.T, n *network) {
		executed := make(chan string, 2)
		var held atomic.Bool
		defer n.fake(t, &fakeBroker{stream: func(f *fakeStream) {
			for b, _, err := f.publish(); err == nil; b, _, err = f.publish() {
				if !held.Swap(true) {
					pass(42 * time.Second)
				}
				executed <- string(b.Payloads[0])
				f.ack(b.RequestID, "")
			}
		}}, transport.Config{})()
		cfg := n.config()
		cfg.Reconnect = &Reconnect{}
		ctx := within(t, time.Minute)
		c := n.dial(t, cfg)
		defer c.Close(ctx)
		p := must(c.NewPublisher(ctx))
		oldErr := must(p.Publish(ctx, demo, payloads("old"), AckPerBatch)).Wait(ctx)
		newErr := must(p.Publish(ctx, demo, payloads("new"), AckPerBatch)).Wait(ctx)
		if !errors.As(oldErr, new(*WorkerError)) || newErr != nil {
			t.Errorf("the acks have %v and %v, want only the first to fail", oldErr, newErr)
		}
		if diff := cmp.Diff([]string{"old", "new"}, drain(executed)); diff != "" {
			t.Errorf("executed (-want +got):\n%s", diff)
		}
	})
}

// A slow link must not be taken for a dead one.
func TestSoundConnectionsAreKept(t *testing.T) {
	for _, rtt := range []time.Duration{time.Millisecond, 70 * time.Millisecond, 900 * time.Millisecond} {
		bubble(t, rtt, func(t *testing.T, n *network) {
			_, stop := serve(t, n.listen(t, transport.Config{}), broker.Config{})
			defer stop()
			cfg := n.config()
			cfg.Reconnect = &Reconnect{OnLoss: func(err error) { t.Errorf("round trip of %v: %v", rtt, err) }}
			ctx := within(t, time.Hour)
			c := n.dial(t, cfg)
			defer c.Close(ctx)
			must(c.NewPublisher(ctx))
			pass(time.Minute)
			if got := n.sockets.Load(); got != 2 {
				t.Errorf("round trip of %v: %d sockets were opened, want one for each connection", rtt, got)
			}
		})
	}
}
