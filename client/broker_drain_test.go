package client

import (
	"context"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
)

// What a subscriber no longer wants is not lost, so brokerd has no reason to fail.
func TestLeavingDuringTheDrain(t *testing.T) {
	type outcome struct{ Discarded, Failed bool }
	lagging := func(c *Config) { // gets 32 KiB in a round trip of 400 ms
		c.SubQueuePolicy = PolicyBlock
		c.Transport.StreamRecvWindow, c.Transport.ConnRecvWindow = 32<<10, 64<<10
	}
	for _, tt := range []struct {
		name  string
		leave func(context.Context, *Client, *Subscription)
		want  outcome
	}{
		{"closes its subscription", func(_ context.Context, _ *Client, s *Subscription) { s.Close() }, outcome{}},
		{"closes its client", func(ctx context.Context, c *Client, _ *Subscription) { c.Close(ctx) }, outcome{}},
		{"stays", func(context.Context, *Client, *Subscription) {}, outcome{Discarded: true, Failed: true}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			brokered(t, 400*time.Millisecond, broker.Config{}, lagging, func(t *testing.T, b *broker.Broker, c *Client) {
				s := subscribe(t, c)
				p, err := c.NewPublisher(within(t, time.Minute))
				if err != nil {
					t.Fatal(err)
				}
				for range 50 {
					if _, err := p.Publish(within(t, time.Minute), demo, [][]byte{make([]byte, 20_000)}, AckPerBatch); err != nil {
						t.Fatal(err)
					}
				}
				if err := p.Close(within(t, time.Minute)); err != nil {
					t.Fatal(err)
				}
				got := make(chan outcome)
				go func() {
					discarded, err := b.Shutdown(within(t, 4*time.Second))
					got <- outcome{Discarded: discarded > 0, Failed: err != nil}
				}()
				pass(time.Second)
				tt.leave(within(t, time.Minute), c, s)
				if diff := cmp.Diff(tt.want, <-got); diff != "" {
					t.Errorf("Shutdown (-want +got):\n%s", diff)
				}
			})
		})
	}
}
