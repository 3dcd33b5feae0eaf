package client

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/internal/felix/wire"
)

// stageCounts is a Trace of the client or the broker that follows every third message, and counts the events of each stage.
type stageCounts[S comparable] struct {
	mu     sync.Mutex
	events map[S]int
}

func (*stageCounts[S]) Sample(payload []byte) (uint64, bool) {
	id := binary.BigEndian.Uint64(payload)
	return id, id%3 == 0
}

func (c *stageCounts[S]) Event(_ uint64, stage S, _ uint64, _ time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events[stage]++
}

func numbered(i, size int) [][]byte {
	payload := make([]byte, size)
	binary.BigEndian.PutUint64(payload, uint64(i))
	return [][]byte{payload}
}

// Single messages that pass a broker and a subscriber one by one also pass them in a burst, however small their limits are.
// Counters and traces are those of single publishes.
func TestBurstsOfSingleMessages(t *testing.T) {
	const messages, traced = 900, 300
	for seed := range uint64(12) {
		rng := rand.New(rand.NewPCG(seed, 2))
		ofBroker, ofClient := &stageCounts[broker.Stage]{events: map[broker.Stage]int{}}, &stageCounts[Stage]{events: map[Stage]int{}}
		mode := wire.AckMode(seed % 3)
		cfg := broker.Config{
			PubIngressWait: true, SubscriberQueuePolicy: broker.PolicyBlock, SubscriberLaneQueuePolicy: broker.PolicyBlock,
			MaxFrameBytes:           []int{0, 4096}[rng.IntN(2)],
			EventBatchMaxBytes:      []int{0, 700}[rng.IntN(2)],
			SubscriberQueueCapacity: []int{0, 5}[rng.IntN(2)],
			AckOnCommit:             rng.IntN(2) == 0,
			Trace:                   ofBroker,
		}
		change := func(c *Config) {
			c.SubQueuePolicy, c.Trace = PolicyBlock, ofClient
			c.MaxFrameBytes = []int{0, 4096}[seed/3%2]
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			brokered(t, 10*time.Millisecond, cfg, change, func(t *testing.T, b *broker.Broker, c *Client) {
				ctx := within(t, time.Minute)
				s, p := subscribe(t, c), must(c.NewPublisher(ctx))
				var acks []*Ack
				for i := range messages {
					acks = append(acks, must(p.Publish(ctx, demo, numbered(i, 8+rng.IntN(200)), mode)))
				}
				for i := uint64(0); i < messages; {
					for _, payload := range must(s.Next(ctx)).Payloads {
						if got := binary.BigEndian.Uint64(payload); got != i {
							t.Fatalf("message %d, want %d", got, i)
						}
						i++
					}
				}
				for _, a := range acks {
					if err := a.Wait(ctx); err != nil {
						t.Fatal(err)
					}
				}
				if err := p.Close(ctx); err != nil {
					t.Fatal(err)
				}
				st, acked := p.Stats(), messages*min(1, uint64(mode))
				got := []uint64{st.Batches, st.WrittenBatches, st.WriterWakeups.Items, b.Stats().Flow.AcceptedMsgs, st.AckedBatches, st.Acked}
				if diff := cmp.Diff([]uint64{messages, messages, messages, messages, acked, acked}, got); diff != "" {
					t.Errorf("counters (-want +got):\n%s", diff)
				}
				if 2*st.WrittenFrames > messages {
					t.Errorf("%d messages took %d frames", messages, st.WrittenFrames)
				}
			})
			wantOfBroker := map[broker.Stage]int{
				broker.StageRead: traced, broker.StageFanout: traced, broker.StageWrite: traced, broker.StageWritten: traced,
			}
			wantOfClient := map[Stage]int{StageWrite: traced, StageWritten: traced, StageArrived: traced}
			if diff := cmp.Diff(wantOfBroker, ofBroker.events) + cmp.Diff(wantOfClient, ofClient.events); diff != "" {
				t.Errorf("traced stages (-want +got):\n%s", diff)
			}
		})
	}
}

// Behind a subscriber that does not read, the broker's queues hold as many batches as their settings say. Joined publishes are one
// batch, except in a lossless broker.
func TestPlacesOfJoinedPublishesInTheBroker(t *testing.T) {
	const mostJoined = 64
	change := func(c *Config) {
		c.SubQueuePolicy = PolicyBlock
		c.Transport.StreamRecvWindow, c.Transport.ConnRecvWindow = 8<<10, 64<<10
	}
	type span struct{ least, most uint64 } // messages
	for _, tt := range []struct {
		lossless               bool
		batch, slots, capacity int
		at4, at5               span // the publish that checkpoint 5 blocks counts there
	}{
		{false, 1, 10, 20, span{10 * mostJoined / 2, 10 * mostJoined}, span{21 * mostJoined / 2, 21 * mostJoined}},
		{false, 40, 10, 20, span{10 * 40, 10 * 40}, span{21 * 40, 21 * 40}},
		{true, 1, 100, 200, span{100, 100 + mostJoined}, span{201, 200 + mostJoined}},
		{true, 40, 10, 20, span{10 * 40, 10 * 40}, span{21 * 40, 21 * 40}},
	} {
		cfg := broker.Config{
			PubIngressWait: tt.lossless, SubscriberQueuePolicy: broker.PolicyBlock, SubscriberLaneQueuePolicy: broker.PolicyBlock,
			SubscriberQueueCapacity: tt.capacity, SubscriberLaneQueueDepth: 1, PubQueueDepth: tt.slots, PubWorkers: 1,
		}
		brokered(t, 10*time.Millisecond, cfg, change, func(t *testing.T, b *broker.Broker, c *Client) {
			ctx := within(t, time.Minute)
			s, p := subscribe(t, c), must(c.NewPublisher(ctx))
			defer s.Close()
			batch := make([][]byte, tt.batch)
			for i := range batch {
				batch[i] = make([]byte, 40)
			}
			for range 20_000 / tt.batch {
				must(p.Publish(ctx, demo, batch, AckNone))
			}
			pass(time.Second)
			st := b.Stats()
			at5, at4 := st.Subscriptions[0].Queued, st.Flow.AcceptedMsgs-st.Subscriptions[0].Published
			if at5 < tt.at5.least || at5 > tt.at5.most || at4 < tt.at4.least || at4 > tt.at4.most {
				t.Errorf("checkpoint 4 holds %d messages and checkpoint 5 %d, want %+v", at4, at5, tt)
			}
		})
	}
}
