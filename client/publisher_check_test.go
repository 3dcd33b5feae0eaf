package client

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
)

// The broker does not answer a publish without acks, so a typing mistake in the stream's name lost everything in silence.
func TestPublishWithoutAcksToAnUnknownStream(t *testing.T) {
	mistyped := Scope{Tenant: demo.Tenant, Namespace: demo.Namespace, Stream: "dmeo"}
	for name, tt := range map[string]struct {
		change  func(*Config)
		onAck   bool
		flushes [][]Scope // what is published before each Flush
		want    []bool    // whether each Flush, and then Close, returns ErrUnknownStream
	}{
		"a known stream":     {flushes: [][]Scope{{demo}, {demo}}, want: []bool{false, false, false}},
		"each time":          {flushes: [][]Scope{{demo, mistyped, demo}, {demo}, {mistyped}, {}}, want: []bool{true, false, true, false, true}},
		"with ack_on_commit": {onAck: true, flushes: [][]Scope{{demo, mistyped}}, want: []bool{true, true}},
		"as JSON": {
			change: func(c *Config) { c.Encoding = EncodingJSON }, flushes: [][]Scope{{mistyped, demo}}, want: []bool{true, true},
		},
		"over several QUIC streams": {
			change:  func(c *Config) { c.PublishStreamsPerConn, c.PublishSharding = 3, ShardRoundRobin },
			flushes: [][]Scope{{mistyped, mistyped, mistyped, demo}, {demo}}, want: []bool{true, false, true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			change := func(c *Config) {
				if c.Logger = slog.New(slog.NewTextHandler(&log, nil)); tt.change != nil {
					tt.change(c)
				}
			}
			brokered(t, 10*time.Millisecond, broker.Config{AckOnCommit: tt.onAck}, change, func(t *testing.T, b *broker.Broker, c *Client) {
				ctx := within(t, time.Hour)
				p := must(c.NewPublisher(ctx))
				var got []bool
				note := func(err error) {
					if got = append(got, err != nil); err != nil && !errors.Is(err, ErrUnknownStream) {
						t.Errorf("got %v, want ErrUnknownStream", err)
					}
				}
				var known uint64
				for _, scopes := range tt.flushes {
					for _, scope := range scopes {
						if must(p.Publish(ctx, scope, payloads("x"), AckNone)); scope == demo {
							known++
						}
					}
					note(p.Flush(ctx))
					pass(time.Minute)
				}
				note(p.Close(ctx))
				if diff := cmp.Diff(tt.want, got) + cmp.Diff(known, b.Stats().Flow.AcceptedMsgs); diff != "" {
					t.Errorf("errors, and accepted messages (-want +got):\n%s", diff)
				}
			})
			if lines := strings.Count(log.String(), "\n"); tt.want[0] != (lines == 1 && strings.Contains(log.String(), "dmeo")) || lines > 1 {
				t.Errorf("the log is\n%s", &log)
			}
		})
	}
}

// A check costs one Flush a round trip, and no batch anything. Behind a subscriber that blocks, it waits without a timeout.
func TestStreamCheckHoldsNothingUp(t *testing.T) {
	const rtt = 100 * time.Millisecond
	other := Scope{Tenant: demo.Tenant, Namespace: demo.Namespace, Stream: "other"}
	cfg := broker.Config{
		Streams: []Scope{other}, PubIngressWait: true, PubQueueDepth: 1, PubWorkers: 1, SubscriberQueueCapacity: 1, SubscriberLaneQueueDepth: 1,
		SubscriberQueuePolicy: broker.PolicyBlock, SubscriberLaneQueuePolicy: broker.PolicyBlock,
	}
	change := func(c *Config) { c.SubQueuePolicy, c.Transport.StreamRecvWindow = PolicyBlock, 8<<10 }
	brokered(t, rtt, cfg, change, func(t *testing.T, _ *broker.Broker, c *Client) {
		ctx := within(t, time.Hour)
		s, p := subscribe(t, c), must(c.NewPublisher(ctx))
		var waited []time.Duration
		for range 2 {
			begin := time.Now()
			written := must(p.Publish(ctx, demo, payloads("x"), AckNone))
			if err := errors.Join(p.Flush(ctx), written.Err()); err != nil {
				t.Fatal(err)
			}
			waited = append(waited, written.At().Sub(begin).Round(rtt), time.Since(begin).Round(rtt))
		}
		if diff := cmp.Diff([]time.Duration{0, rtt, 0, 0}, waited); diff != "" {
			t.Errorf("times until the write and the end of Flush (-want +got):\n%s", diff)
		}
		for range 10 {
			must(p.Publish(ctx, demo, [][]byte{make([]byte, 20_000)}, AckNone))
		}
		must(p.Publish(ctx, other, payloads("x"), AckNone))
		pass(3 * defaultAckTimeout)
		s.Close()
		if err := p.Close(ctx); err != nil {
			t.Error(err)
		}
	})
}
