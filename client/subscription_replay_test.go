package client

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
)

// The client dropped a part of a replay that the broker still held, because it arrived faster than any application reads.
func TestReplayGoesAtTheReadersPace(t *testing.T) {
	const replayed, batch, work = 25_000, 50, 10 * time.Microsecond
	type outcome struct{ ReplayWhole, LiveWhole bool }
	for _, tt := range []struct {
		name   string
		policy Policy
		live   int           // messages that follow the replay at once
		pause  time.Duration // before the first call of Next
		shared bool
		want   outcome
	}{
		{name: "drop_new", policy: PolicyDropNew, live: 5000, want: outcome{true, true}},
		{name: "drop_old", policy: PolicyDropOld, live: 5000, want: outcome{true, true}},
		{name: "a reader that never catches up", policy: PolicyDropOld, live: 3 * replayed, want: outcome{ReplayWhole: true}},
		{name: "a late reader", policy: PolicyDropNew, pause: 20 * time.Second, want: outcome{true, true}},
		{name: "a late reader beside another", policy: PolicyDropNew, pause: 20 * time.Second, shared: true, want: outcome{LiveWhole: true}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			change := func(c *Config) { c.SubQueuePolicy, c.SubQueueCapacity, c.EventConnPool = tt.policy, 16, 1 }
			cfg := broker.Config{LogCapacity: replayed, SubscriberQueueCapacity: 4096}
			brokered(t, time.Millisecond, cfg, change, func(t *testing.T, _ *broker.Broker, c *Client) {
				ctx := within(t, time.Minute)
				p, err := c.NewPublisher(ctx)
				if err != nil {
					t.Fatal(err)
				}
				send := func(messages int) {
					for range messages / batch {
						publish(t, p, AckPerBatch, make([]string, batch)...)
					}
					if err := p.Flush(ctx); err != nil {
						t.Fatal(err)
					}
				}
				if send(replayed); tt.shared {
					subscribe(t, c)
				}
				s, err := c.Subscribe(ctx, demo, SubscribeOptions{Start: Start{Kind: StartEarliest}, Notices: true})
				if err != nil {
					t.Fatal(err)
				}
				send(tt.live)
				pass(tt.pause)
				var old, live int
				for s.Position().Offset < uint64(replayed+tt.live) {
					_, ev := next(t, s)
					if pass(time.Duration(len(ev.Payloads)) * work); ev.BaseOffset < replayed {
						old += len(ev.Payloads)
					} else {
						live += len(ev.Payloads)
					}
				}
				if diff := cmp.Diff(tt.want, outcome{old == replayed, live == tt.live}); diff != "" {
					t.Errorf("%d old and %d live messages (-want +got):\n%s", old, live, diff)
				}
			})
		})
	}
}
