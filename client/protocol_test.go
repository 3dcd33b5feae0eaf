package client

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
)

func TestUnclearStartIsRefused(t *testing.T) {
	brokered(t, 10*time.Millisecond, broker.Config{}, nil, func(t *testing.T, _ *broker.Broker, c *Client) {
		for start, want := range map[Start]string{
			{Offset: 5}:                      "start with Offset 5 and Kind latest: set Kind to StartOffset",
			{Kind: StartEarliest, Offset: 5}: "start with Offset 5 and Kind earliest: set Kind to StartOffset",
			{Kind: 9}:                        "start with Kind 9: want StartLatest, StartEarliest or StartOffset",
		} {
			_, err := c.Subscribe(within(t, time.Minute), demo, SubscribeOptions{Start: start})
			if diff := cmp.Diff("subscribe t1/default/demo: "+want, fmt.Sprint(err)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		}
	})
}
