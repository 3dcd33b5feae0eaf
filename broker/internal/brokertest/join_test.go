package brokertest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/client/endpoint"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// A plain client writes many publishes at once. Each stream's subscriber gets its messages in their order, each publish with a
// request id gets its ack, and the publishes without one pass the ingress together.
func TestPublishesOfOneReadAreJoined(t *testing.T) {
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 3))
		streams := scopes(2)
		cfg := broker.Config{Streams: streams, EventBatchMaxEvents: 8 << rng.IntN(4), MaxFrameBytes: 4096 << rng.IntN(4)}
		run(t, fmt.Sprint(seed), cfg, func(t *testing.T, n *Net) {
			c := n.Dial()
			control := n.Control(c)
			var events []*Stream
			for _, scope := range streams {
				_, ev := n.Subscribe(c, control, scope, nil)
				events = append(events, ev)
			}
			const publishes = 300
			var frames []byte
			var ids []uint64
			want, to := make([][]string, len(streams)), 0
			for i := range uint64(publishes) {
				if rng.IntN(20) == 0 {
					to = 1 - to
				}
				b := wire.PublishBatch{Scope: streams[to]}
				texts := slices.Repeat([]string{fmt.Sprintf("%*d", rng.IntN(300), i)}, []int{1, 1, 1, 1, 1, 1, 3, 0}[rng.IntN(8)])
				if b.Payloads = Bytes(texts); rng.IntN(30) == 0 {
					b.Acked, b.AckMode, b.RequestID, ids = true, wire.AckPerBatch, i, append(ids, i)
				}
				frames, want[to] = b.Append(frames), append(want[to], texts...)
			}
			control.Raw(frames)
			for _, id := range ids {
				control.Want(wire.PublishAck{RequestID: id, OK: true})
			}
			got := make([][]string, len(streams))
			for i, ev := range events {
				for len(got[i]) < len(want[i]) {
					b, err := ev.Batch()
					if err != nil || len(b.Payloads) > cfg.EventBatchMaxEvents || wire.TailLen(b.Payloads) > cfg.MaxFrameBytes {
						t.Fatalf("a frame of %d messages and %d bytes, error %v", len(b.Payloads), wire.TailLen(b.Payloads), err)
					}
					for _, p := range b.Payloads {
						got[i] = append(got[i], string(p))
					}
				}
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("(-published +delivered):\n%s", diff)
			}
			var batches uint64
			for _, loop := range n.Broker.Stats().Wakeups {
				if loop.Place == "publish_inline" || loop.Place == "publish_executor" {
					batches += loop.Items
				}
			}
			if batches == 0 || 2*batches > publishes {
				t.Errorf("%d publishes passed the ingress in %d batches", publishes, batches)
			}
		})
	}
}

// A malformed frame behind sound ones ends the QUIC stream only after these are published.
func TestJoiningStopsAtAMalformedPublish(t *testing.T) {
	run(t, "a count too high", broker.Config{}, func(t *testing.T, n *Net) {
		c := n.Dial()
		control := n.Control(c)
		_, ev := n.Subscribe(c, control, Demo, nil)
		malformed := Batch(Demo, "c")
		malformed[len(malformed)-wire.TailLen(Bytes([]string{"c"}))] = 1
		p := n.Control(c)
		p.Raw(slices.Concat(Batch(Demo, "a"), Batch(Demo, "b"), malformed, Batch(Demo, "d")))
		p.WantReset(endpoint.CodeProtocol)
		control.Publish(Demo, "e")
		ev.WantEvents(new(uint64(0)), "a", "b")
		ev.WantEvents(new(uint64(2)), "e")
	})
}

// However the publishes are spread over the reads, a subscriber that is behind gets full frames.
func TestJoinedPublishesFillTheEventFrames(t *testing.T) {
	const maxEvents, perRead, reads = 20, 12, 10
	cfg := broker.Config{EventBatchMaxEvents: maxEvents, EventBatchMaxDelay: time.Hour}
	run(t, "reads of 12", cfg, func(t *testing.T, n *Net) {
		c := n.DialConfig(transport.Config{StreamRecvWindow: 64 << 10, ConnRecvWindow: 1 << 20})
		_, ev := n.Subscribe(c, n.Control(c), Demo, nil)
		p := n.Control(n.Dial())
		p.Publish(Demo, strings.Repeat("L", 300_000)) // blocks the writer
		for range reads {
			settle()
			p.Raw(slices.Repeat(Batch(Demo, "s"), perRead))
		}
		settle()
		want := append([]int{1}, slices.Repeat([]int{maxEvents}, perRead*reads/maxEvents)...)
		var got []int
		for range want {
			b, err := ev.Batch()
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, len(b.Payloads))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("events in each frame (-want +got):\n%s", diff)
		}
	})
}
