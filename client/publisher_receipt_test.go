package client

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// After a clean stop, Flush and Close called all batches without acks unconfirmed, although they had arrived.
func TestStopConfirmsWhatItHasRead(t *testing.T) {
	type outcome struct {
		FlushFails        bool
		Batches, Messages uint64 // unconfirmed
	}
	for name, tt := range map[string]struct {
		end  func(s *site, publish func())
		want outcome
	}{
		"stop":                              {func(s *site, _ func()) { s.stop() }, outcome{}},
		"one batch on its way":              {func(s *site, publish func()) { publish(); s.stop() }, outcome{true, 1, 2}},
		"crash":                             {func(s *site, _ func()) { s.crash() }, outcome{}},
		"a crash with one batch on its way": {func(s *site, publish func()) { publish(); s.crash() }, outcome{true, 1, 2}},
	} {
		for _, encoding := range []Encoding{EncodingBinary, EncodingJSON} {
			t.Run(fmt.Sprint(name, "/", encoding), func(t *testing.T) {
				onSite(t, func(c *Config) { c.Reconnect, c.Encoding = &Reconnect{}, encoding }, func(t *testing.T, s *site) {
					ctx := within(t, time.Hour)
					p := must(s.client.NewPublisher(ctx))
					for _, mode := range []AckMode{AckNone, AckPerBatch, AckNone, AckNone, AckNone} {
						must(p.Publish(ctx, demo, payloads("a", "b"), mode))
					}
					pass(time.Second)
					tt.end(s, func() { must(p.Publish(ctx, demo, payloads("a", "b"), AckNone)) })
					got := outcome{FlushFails: p.Flush(ctx) != nil}
					if u, ok := errors.AsType[*UnconfirmedError](p.Close(ctx)); ok {
						got.Batches, got.Messages = u.Batches, u.Messages
					}
					if diff := cmp.Diff(tt.want, got); diff != "" {
						t.Errorf("(-want +got):\n%s", diff)
					}
				})
			})
		}
	}
}
