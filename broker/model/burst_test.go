package model_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/client"
	"felix/internal/testkit/racetest"
)

// The rule: with the broker's settings as shipped, a subscriber that keeps up gets all of a burst of single messages, except those
// that are above its frame limit by themselves. It does not matter who has joined them on the way, as long as the batches that
// wait for its congestion window fit into checkpoint 5.

func TestSubscriberGetsTheWholeBurst(t *testing.T) { runBursts(t, 12) }

func TestSubscriberGetsTheWholeBurstAtLength(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	runBursts(t, 200)
}

func runBursts(t *testing.T, seeds uint64) {
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, drawBurst(rand.New(rand.NewPCG(seed, 11))).play)
		})
	}
}

// Each of these bursts has once broken the rule.
func TestSubscriberGetsTheWholeOfKnownBursts(t *testing.T) {
	for name, b := range map[string]burst{
		"joined batches fill checkpoint 5": {publishers: 1, messages: 15_000, sizes: []int{100}, warm: true},
		"frames above the limit":           {publishers: 1, messages: 50, sizes: []int{1000}, mode: client.AckPerBatch, frameLimit: 4096},
		"a replay of packs":                {publishers: 1, messages: 500, sizes: []int{100}, frameLimit: 1024, replays: true},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, b.play) })
	}
}

// A burst is published as fast as the client takes it.
type burst struct {
	publishers, messages int   // the messages of each
	sizes                []int // in turn
	mode                 client.AckMode
	warm                 bool // the publishers' congestion windows are open, and the subscriber's is not

	frameLimit int  // of the subscriber
	replays    bool // it comes after the burst
}

func drawBurst(r *rand.Rand) burst {
	b := burst{
		publishers: pick(r, 1, 1, 4), mode: pick(r, client.AckNone, client.AckPerBatch), warm: pick(r, false, true),
		frameLimit: pick(r, 0, 1024, 4096), replays: r.IntN(4) == 0,
	}
	b.messages, b.sizes = pick(r, 5, 50, 200)/b.publishers, pick(r, []int{1000}, []int{16, 300}, []int{100, 100, 2000, 100, 5000})
	if !b.replays && r.IntN(2) == 0 {
		b.messages, b.sizes = pick(r, 8_000, 15_000)/b.publishers, pick(r, []int{16}, []int{100}, []int{16, 200})
	}
	return b
}

// fits reports whether the subscriber can take a message of this size in a frame of its own.
func (b burst) fits(size int) bool {
	const offsetCountAndLength = 8 + 4 + 4
	return b.frameLimit == 0 || size+offsetCountAndLength <= b.frameLimit
}

// publish sends the burst from all publishers at once, and returns when the broker has accepted it.
func (b burst) publish(ctx context.Context, w *world, publishers []*client.Publisher) {
	var publishing sync.WaitGroup
	for i, p := range publishers {
		publishing.Go(func() {
			for n := range b.messages {
				payload := make([]byte, b.sizes[n%len(b.sizes)])
				binary.BigEndian.PutUint64(payload, uint64(i)<<32|uint64(n))
				if _, err := p.Publish(ctx, orders, [][]byte{payload}, b.mode); err != nil {
					w.t.Error(err)
					return
				}
			}
		})
	}
	publishing.Wait()
	time.Sleep(time.Second)
}

func (b burst) play(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	w := newWorld(t, broker.Config{})
	w.streamWindow, w.connWindow = 0, 0
	w.start()
	defer w.stop(time.Minute)
	from, err := w.dial(ctx, client.Config{})
	w.must(err)
	defer from.Close(ctx)
	publishers := make([]*client.Publisher, b.publishers)
	for i := range publishers {
		publishers[i], err = from.NewPublisher(ctx)
		w.must(err)
	}
	if b.warm {
		b.publish(ctx, w, publishers)
	}

	// In simulated time, a whole congestion window arrives at once. Only with PolicyBlock is the application sure to keep up with it.
	config := client.Config{MaxFrameBytes: b.frameLimit}
	if b.publishers*b.messages > 200 {
		// The clock stands still while a publisher runs. With more threads, the kernel would decide how often its worker cuts a
		// frame short, and so how many batches the burst has.
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
		config.SubQueuePolicy = client.PolicyBlock
	}
	to, err := w.dial(ctx, config)
	w.must(err)
	defer to.Close(ctx)
	sub, err := to.Subscribe(ctx, orders, client.SubscribeOptions{Notices: true})
	w.must(err)
	if b.replays {
		position := sub.Position()
		sub.Close()
		b.publish(ctx, w, publishers)
		sub, err = to.Subscribe(ctx, orders, client.SubscribeOptions{Notices: true, From: position})
		w.must(err)
	} else {
		var publishing sync.WaitGroup
		defer publishing.Wait()
		publishing.Go(func() { b.publish(ctx, w, publishers) })
	}

	type counts struct{ Delivered, Missed int }
	var want, got counts
	for n := range b.messages {
		if b.fits(b.sizes[n%len(b.sizes)]) {
			want.Delivered += b.publishers
		} else {
			want.Missed += b.publishers
		}
	}
	next := make([]uint32, b.publishers)
	for got.Delivered+got.Missed < b.publishers*b.messages {
		events, err := sub.Next(ctx)
		w.must(err)
		got.Delivered, got.Missed = got.Delivered+len(events.Payloads), got.Missed+int(events.Missed)
		for _, payload := range events.Payloads {
			i, n := binary.BigEndian.Uint32(payload), binary.BigEndian.Uint32(payload[4:])
			if n < next[i] || len(payload) != b.sizes[int(n)%len(b.sizes)] {
				t.Fatalf("message %d of publisher %d has %d bytes, and %d was next", n, i, len(payload), next[i])
			}
			next[i] = n + 1
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%+v (-want +got):\n%s%+v", b, diff, w.broker.Stats().Checkpoints)
	}
}
