package client

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
)

// errorKind is what an application can learn from an error without reading its text.
type errorKind struct{ Refused, Overloaded, UnknownStream, Uncommitted bool }

func kindOf(err error) errorKind {
	return errorKind{
		Refused:       errors.As(err, new(*PublishError)) || errors.As(err, new(*BrokerError)),
		Overloaded:    errors.Is(err, ErrOverloaded),
		UnknownStream: errors.Is(err, ErrUnknownStream),
		Uncommitted:   errors.Is(err, ErrUncommitted),
	}
}

func TestUnknownStreamIsToldApart(t *testing.T) {
	unknown := Scope{Tenant: "t1", Namespace: "default", Stream: "overloaded: typo"}
	for _, encoding := range []Encoding{EncodingBinary, EncodingJSON} {
		brokered(t, 10*time.Millisecond, broker.Config{}, func(c *Config) { c.Encoding = encoding }, func(t *testing.T, _ *broker.Broker, c *Client) {
			ctx := within(t, time.Minute)
			p, err := c.NewPublisher(ctx)
			if err != nil {
				t.Fatal(err)
			}
			ack, err := p.Publish(ctx, unknown, payloads("x"), AckPerBatch)
			if err != nil {
				t.Fatal(err)
			}
			_, missing := c.Subscribe(ctx, unknown, SubscribeOptions{})
			_, forbidden := c.Subscribe(ctx, Scope{Tenant: "t2", Namespace: "default", Stream: "demo"}, SubscribeOptions{})
			got := []errorKind{kindOf(ack.Wait(ctx)), kindOf(missing), kindOf(forbidden)}
			want := []errorKind{{Refused: true, UnknownStream: true}, {Refused: true, UnknownStream: true}, {Refused: true}}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", encoding, diff)
			}
		})
	}
}

// A subscriber that does not read holds up a broker with AckOnCommit. Afterwards it gets exactly what was not refused.
func TestOnlyWhatNeverArrivesIsRefused(t *testing.T) {
	const sent, size = 16, 20_000
	for name, cfg := range map[string]broker.Config{
		"queue": {PubQueueDepth: 2, PubWorkers: 1},
		"bytes": {PubConnInflightBytes: 3 * size},
	} {
		cfg.AckOnCommit = true
		cfg.SubscriberQueuePolicy, cfg.SubscriberQueueCapacity = broker.PolicyBlock, 1
		cfg.SubscriberLaneQueuePolicy, cfg.SubscriberLaneQueueDepth = broker.PolicyBlock, 1
		narrow := func(c *Config) {
			c.SubQueuePolicy = PolicyBlock
			c.Transport.StreamRecvWindow, c.Transport.ConnRecvWindow = 32<<10, 64<<10
		}
		brokered(t, 10*time.Millisecond, cfg, narrow, func(t *testing.T, _ *broker.Broker, c *Client) {
			ctx, s := within(t, 5*time.Minute), subscribe(t, c)
			p, err := c.NewPublisher(ctx)
			if err != nil {
				t.Fatal(err)
			}
			kinds := map[errorKind]uint64{}
			for range sent {
				ack, err := p.Publish(ctx, demo, [][]byte{make([]byte, size)}, AckPerBatch)
				if err != nil {
					t.Fatal(err)
				}
				kinds[kindOf(ack.Wait(ctx))]++
			}
			acked, late, refused := kinds[errorKind{}], kinds[errorKind{Uncommitted: true}], kinds[errorKind{Refused: true, Overloaded: true}]
			if late == 0 || refused == 0 || acked+late+refused != sent {
				t.Errorf("%s: outcomes %+v, want only acks, and some uncommitted and overloaded", name, kinds)
			}
			var arrived, countedRefused uint64
			for ev, err := s.Next(within(t, time.Second)); err == nil; ev, err = s.Next(within(t, time.Second)) {
				arrived += uint64(len(ev.Payloads))
			}
			stats := p.Stats()
			for _, n := range stats.Refused {
				countedRefused += n
			}
			want, got := []uint64{acked + late, acked, late, refused}, []uint64{arrived, stats.Acked, stats.Uncommitted, countedRefused}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s: arrived, and counted as acked, uncommitted and refused (-want +got):\n%s", name, diff)
			}
			if err := p.Close(ctx); err != nil {
				t.Error(err)
			}
		})
	}
}
