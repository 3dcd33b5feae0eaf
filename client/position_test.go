package client

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// Next keeps a loss to itself until a message follows. The position passed that loss meanwhile, so a program
// that stored it from another goroutine never heard of the loss.
func TestPositionMovesWhenNextReturns(t *testing.T) {
	for want, lose := range map[string]func(*site){
		"missed:2 3": func(s *site) { s.publish(3); next(s.t, s.sub) },
		"restarted 0": func(s *site) {
			s.crash()
			s.start()
			s.sub = must(s.client.Subscribe(within(s.t, time.Minute), demo, SubscribeOptions{From: s.sub.Position()}))
		},
	} {
		t.Run(want, func(t *testing.T) {
			onSite(t, func(c *Config) { c.SubQueuePolicy, c.SubQueueCapacity = PolicyDropNew, 1 }, func(t *testing.T, s *site) {
				lose(s)
				before, told := s.sub.Position(), make(chan string)
				go func() { told <- story(t, s.sub) }()
				pass(time.Second)
				if diff := cmp.Diff(before, s.sub.Position()); diff != "" {
					t.Errorf("position while Next waits (-want +got):\n%s", diff)
				}
				s.publish(1)
				if got := <-told; got != want || s.sub.Position().Offset != uint64(s.published) {
					t.Errorf("Next says %q and leaves %v, want %q and offset %d", got, s.sub.Position(), want, s.published)
				}
			})
		})
	}
}

func TestStoredPositionKnowsItsStream(t *testing.T) {
	onSite(t, func(*Config) {}, func(t *testing.T, s *site) {
		s.publish(2)
		next(t, s.sub)
		var stored Position
		if err := json.Unmarshal(must(json.Marshal(s.sub.Position())), &stored); err != nil {
			t.Fatal(err)
		}
		ctx := within(t, time.Hour)
		if _, err := s.client.Subscribe(ctx, typo, SubscribeOptions{From: stored}); !errors.Is(err, ErrForeignPosition) {
			t.Errorf("Subscribe to another stream = %v, want ErrForeignPosition", err)
		}
		withoutStream := Position{Life: stored.Life, Offset: stored.Offset}
		for _, from := range []Position{stored, withoutStream} {
			wantStory(t, must(s.client.Subscribe(ctx, demo, SubscribeOptions{From: from})), "1")
		}
	})
}
