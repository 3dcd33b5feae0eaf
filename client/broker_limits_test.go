package client

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/quic-go/quic-go"

	"felix/broker"
	"felix/internal/felix/transport"
)

func wantTooLong(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, ErrTooLong) || !strings.Contains(err.Error(), "the broker's max_frame_bytes") {
		t.Errorf("got %v, want ErrTooLong with the name of the setting", err)
	}
}

// Such a publish used to end with a bare error code, and the broker logged nothing.
func TestPublishAboveTheBrokersLimit(t *testing.T) {
	for _, tt := range []struct {
		encoding  Encoding
		mode      AckMode
		wantAlone bool // the next batch does not fail with it
	}{
		{EncodingBinary, AckPerBatch, true},
		{EncodingBinary, AckNone, false},
		{EncodingJSON, AckPerBatch, false},
	} {
		t.Run(fmt.Sprint(tt.encoding, "/", tt.mode), func(t *testing.T) {
			var log strings.Builder
			cfg := broker.Config{MaxFrameBytes: 8 << 10, Logger: slog.New(slog.NewTextHandler(&log, nil))}
			brokered(t, time.Millisecond, cfg, func(c *Config) { c.Encoding = tt.encoding }, func(t *testing.T, _ *broker.Broker, c *Client) {
				ctx := within(t, time.Minute)
				p := must(c.NewPublisher(ctx))
				err := must(p.Publish(ctx, demo, [][]byte{make([]byte, 9<<10)}, tt.mode)).Wait(ctx)
				next, nextErr := p.Publish(ctx, demo, payloads("next"), AckPerBatch)
				if nextErr == nil {
					nextErr = next.Wait(ctx)
				}
				if tt.mode == AckNone {
					err = nextErr
				}
				if wantTooLong(t, err); (nextErr == nil) != tt.wantAlone {
					t.Errorf("the next batch has the error %v", nextErr)
				}
			})
			if !strings.Contains(log.String(), "frame above max_frame_bytes refused") {
				t.Errorf("the broker's log is\n%s", &log)
			}
		})
	}
}

func TestPublishAboveTheLimitOfAnEarlierRelease(t *testing.T) {
	resets := func(f *fakeStream) {
		_, _, _ = f.publish()
		f.s.CancelWrite(quic.StreamErrorCode(transport.CodeLimit))
	}
	publishing(t, resets, nil, func(t *testing.T, p *Publisher) {
		ctx := within(t, time.Minute)
		wantTooLong(t, must(p.Publish(ctx, demo, payloads("x"), AckPerBatch)).Wait(ctx))
	})
}

// Publishes that were joined for one broker wait for the next, whose limit is lower. Each has the outcome that it has alone.
func TestJoinedPublishesMeetALowerLimit(t *testing.T) {
	for _, mode := range []AckMode{AckPerBatch, AckNone} {
		onSite(t, func(c *Config) { c.Reconnect = &Reconnect{} }, func(t *testing.T, s *site) {
			ctx := within(t, time.Minute)
			p := must(s.client.NewPublisher(ctx))
			s.crash()
			pass(time.Second)
			must(p.Publish(ctx, demo, payloads("holds up the writer"), mode))
			pass(time.Second)

			var acks []*Ack
			var want, got []bool
			accepted := uint64(1)
			for i := range 30 {
				size, tooLong := 300, i == 7 && mode != AckNone
				if want = append(want, tooLong); tooLong {
					size = 5000
				} else {
					accepted++
				}
				acks = append(acks, must(p.Publish(ctx, demo, [][]byte{make([]byte, size)}, mode)))
			}
			s.maxFrameBytes = 4096
			s.start()
			for _, a := range acks {
				err := a.Wait(ctx)
				if got = append(got, err != nil); err != nil {
					wantTooLong(t, err)
				}
			}
			if err := p.Close(ctx); err != nil || acks[0].frame != acks[20].frame {
				t.Errorf("%s: Close returns %v, or the publishes were not joined", mode, err)
			}
			if diff := cmp.Diff(want, got) + cmp.Diff(accepted, s.broker.Stats().Flow.AcceptedMsgs); diff != "" {
				t.Errorf("%s: refusals, and accepted messages (-want +got):\n%s", mode, diff)
			}
		})
	}
}

// A subscriber used to end at such a frame, and to meet it again from its position.
func TestFrameAboveTheSubscribersLimit(t *testing.T) {
	const large = 100 // together more than a replay gets ahead
	for _, policy := range []Policy{PolicyBlock, PolicyDropNew} {
		for _, reconnect := range []*Reconnect{nil, {}} {
			t.Run(fmt.Sprint(policy, "/", reconnect != nil), func(t *testing.T) {
				bubble(t, time.Millisecond, func(t *testing.T, n *network) {
					_, stop := serve(t, n.listen(t, transport.Config{}), broker.Config{AckOnCommit: true})
					defer stop()
					ctx, cfg := within(t, time.Minute), n.config()
					cfg.MaxFrameBytes, cfg.SubQueuePolicy, cfg.Reconnect = 16<<10, policy, reconnect
					wide, narrow := n.dial(t, n.config()), n.dial(t, cfg)
					defer wide.Close(ctx)
					defer narrow.Close(ctx)
					from := newSource(t, wide)
					from.send(1, 1, 10)
					from.send(large/2, 2, 45_000)
					from.send(1, 1, 10)
					s := must(narrow.Subscribe(ctx, demo, SubscribeOptions{Start: Start{Kind: StartEarliest}, Notices: true}))
					wantReading(t, readUpTo(t, s, large+2, 0), reading{2, large})
					from.send(1, 3, 45_000) // no message follows it
					wantReading(t, readUpTo(t, s, large+5, 0), reading{0, 3})
				})
			})
		}
	}
}

// The parts of a frame take one place in the subscription's queue, so a low frame limit does not shrink that queue. A very large
// frame takes several, so that the limit still bounds the memory.
func TestPartsOfAFrameShareItsPlace(t *testing.T) {
	const capacity, frames = 4, 6
	for name, tt := range map[string]struct {
		policy   Policy
		messages int // in a frame
		want     reading
	}{
		"drop_new": {PolicyDropNew, 60, reading{4 * 60, 2 * 60}},
		"drop_old": {PolicyDropOld, 60, reading{4 * 60, 2 * 60}},
		"large":    {PolicyDropNew, 1000, reading{4 * 128, frames*1000 - 4*128}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, time.Millisecond, func(t *testing.T, n *network) {
				_, stop := serve(t, n.listen(t, transport.Config{}), broker.Config{AckOnCommit: true})
				defer stop()
				ctx, cfg := within(t, time.Minute), n.config()
				cfg.MaxFrameBytes, cfg.SubQueuePolicy, cfg.SubQueueCapacity = 1024, tt.policy, capacity
				wide, narrow := n.dial(t, n.config()), n.dial(t, cfg)
				defer wide.Close(ctx)
				defer narrow.Close(ctx)
				s := must(narrow.Subscribe(ctx, demo, SubscribeOptions{Notices: true}))
				newSource(t, wide).send(frames, tt.messages, 1000)
				pass(time.Second)
				wantReading(t, readUpTo(t, s, frames*tt.messages, 0), tt.want)
			})
		})
	}
}

// These calls used to return a raw error of QUIC.
func TestRequestsDuringTheDrain(t *testing.T) {
	lagging := func(c *Config) { c.SubQueuePolicy, c.Transport.StreamRecvWindow = PolicyBlock, 32<<10 }
	brokered(t, 400*time.Millisecond, broker.Config{}, lagging, func(t *testing.T, b *broker.Broker, c *Client) {
		ctx := within(t, time.Minute)
		subscribe(t, c)
		newSource(t, c).send(30, 1, 20_000)
		go b.Shutdown(ctx)
		pass(time.Second)
		_, onOldStream := c.Subscribe(ctx, demo, SubscribeOptions{})
		_, onNewStream := c.Subscribe(ctx, demo, SubscribeOptions{})
		_, _, ofCache := c.CacheGet(ctx, demo, "k")
		for _, err := range []error{onOldStream, onNewStream, ofCache} {
			_, words, _ := strings.Cut(fmt.Sprint(err), ": ")
			if diff := cmp.Diff("the broker is shutting down", words); diff != "" || !errors.Is(err, ErrShuttingDown) {
				t.Errorf("got %v, want ErrShuttingDown (-want +got):\n%s", err, diff)
			}
		}
		pass(30 * time.Second)
	})
}
