package brokertest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"felix/broker"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/internal/testkit/racetest"
)

// gauges returns the sums over all subscriptions and checks that the numbers of each add up.
func gauges(t *testing.T, st broker.Stats) (held broker.SubscriptionStats) {
	t.Helper()
	for _, s := range st.Subscriptions {
		if !addsUp(s) {
			t.Errorf("does not add up: %+v", s)
		}
		held.Queued += s.Queued
		held.QueuedWriter += s.QueuedWriter
		held.QueuedBytes += s.QueuedBytes
		held.EgressHeldBytes += s.EgressHeldBytes
		held.LaneQueueLen += s.LaneQueueLen
		held.DroppedQueue += s.DroppedQueue
		held.DroppedWriter += s.DroppedWriter
	}
	return held
}

// wantNothingHeld fails the test unless all gauges are 0.
func wantNothingHeld(t *testing.T, st broker.Stats) {
	t.Helper()
	h := gauges(t, st)
	if h.Queued != 0 || h.QueuedWriter != 0 || h.QueuedBytes != 0 || h.EgressHeldBytes != 0 || h.LaneQueueLen != 0 || st.SubscriberHeld != 0 {
		t.Errorf("not idle: %+v, %d bytes held broker-wide", h, st.SubscriberHeld)
	}
}

// TestWriterPolicies checks each policy of checkpoint 6 with a client that does not read.
func TestWriterPolicies(t *testing.T) {
	const sent, depth, capacity = 20, 4, 5
	payload := func(i int) string { return fmt.Sprintf("%06d", i) + strings.Repeat("x", 100_000) }
	for _, tt := range []struct {
		name           string
		policy         broker.Policy
		egress         int64
		queued, lane   uint64 // messages at checkpoint 5; messages at 6 and in Write
		dropped5, six  uint64
		delivered      []int // messages that the client gets when it reads again
		blocked, bytes bool
	}{
		// One batch is in Write, the others wait behind it.
		{"drop_new", broker.PolicyDropNew, 0, 0, 1 + depth, 0, sent - 1 - depth, []int{0, 1, 2, 3, 4}, false, false},
		{"drop_old", broker.PolicyDropOld, 0, 0, 1 + depth, 0, sent - 1 - depth, []int{0, 16, 17, 18, 19}, false, false},
		{"block", broker.PolicyBlock, 0, capacity, 1 + depth, sent - 1 - depth - capacity, 0, []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, true, false},
		// When the egress share is full, the feeder waits under every policy, and checkpoint 5
		// drops.
		{"share", broker.PolicyDropNew, 350_000, capacity, 3, sent - 3 - capacity, 0, []int{0, 1, 2, 3, 4, 5, 6, 7}, true, true},
	} {
		cfg := broker.Config{SubscriberLaneQueuePolicy: tt.policy, SubscriberLaneQueueDepth: depth, SubscriberQueueCapacity: capacity, SubscriberEgressMaxBytes: tt.egress}
		run(t, tt.name, cfg, func(t *testing.T, n *Net) {
			c := n.DialConfig(transport.Config{StreamRecvWindow: 64 << 10, ConnRecvWindow: 1 << 20})
			id, ev := n.Subscribe(c, n.Control(c), Demo, nil)
			p := n.Control(n.Dial())
			for i := range sent {
				p.PublishAcked(uint64(i), Demo, payload(i))
				p.Want(wire.PublishAck{RequestID: uint64(i), OK: true})
				wait(20)
			}
			settle()
			st := subscription(t, n, id)
			if st.Queued != tt.queued || st.QueuedWriter != tt.lane || st.DroppedQueue != tt.dropped5 || st.DroppedWriter != tt.six {
				t.Errorf("stalled: %+v", st)
			}
			if (st.WriterBlockedNs > 0) != tt.blocked {
				t.Errorf("the feeder waited for %d ns", st.WriterBlockedNs)
			}
			if tt.bytes && (st.EgressHeldBytes > tt.egress || st.WriterHighWaterBytes > tt.egress) {
				t.Errorf("more than the share: %+v", st)
			}
			cp := checkpoint(n, 6)
			if cp.Dropped != tt.six || cp.Policy != tt.policy.String() || (!tt.bytes && cp.HighWater != depth) {
				t.Errorf("checkpoint: %+v", cp)
			}
			for _, i := range tt.delivered {
				ev.WantEvents(nil, payload(i))
			}
			settle()
			wantNothingHeld(t, n.Broker.Stats())
			if blocked := n.Broker.Stats().WriterBlocked; (blocked.SumNs > 0) != tt.blocked {
				t.Errorf("histogram of waits: %+v", blocked)
			}
		})
	}
}

// TestReplayIsNotShed checks that a replay arrives completely, although it has more batches than
// the writer's queue has places and the policy is to drop. The same holds for messages that are
// published meanwhile.
func TestReplayIsNotShed(t *testing.T) {
	run(t, "drop_new", broker.Config{SubscriberLaneQueueDepth: 2, EventBatchMaxEvents: 1}, func(t *testing.T, n *Net) {
		p := n.Control(n.Dial())
		var want []string
		publish := func(count int) {
			for range count {
				i := len(want)
				want = append(want, fmt.Sprint(i)+strings.Repeat("x", 5000))
				p.PublishAcked(uint64(i), Demo, want[i])
				p.Want(wire.PublishAck{RequestID: uint64(i), OK: true})
			}
		}
		publish(100)
		c := n.DialConfig(transport.Config{StreamRecvWindow: 32 << 10, ConnRecvWindow: 64 << 10})
		id, ev := n.Subscribe(c, n.Control(c), Demo, earliest)
		publish(100)
		settle()
		offset := uint64(0)
		ev.WantEvents(&offset, want...)
		settle()
		if st := subscription(t, n, id); st.Written != 200 || st.DroppedQueue+st.DroppedWriter != 0 {
			t.Errorf("%+v", st)
		}
		// Once the subscription has received its replay, the policy applies to it as usual.
		publish(40)
		settle()
		if st := subscription(t, n, id); st.DroppedWriter == 0 {
			t.Errorf("nothing is dropped at 6 later on: %+v", st)
		}
	})
}

// TestOneStalledOfMany has 1,000 subscriptions on one connection, and the client does not read one
// of them. The others must get every message, and the egress bytes must stay within their limit.
func TestOneStalledOfMany(t *testing.T) {
	racetest.Heavy(t)
	const many, sent, budget = 1000, 20, 4 << 20
	cfg := broker.Config{SubscriberEgressMaxBytes: budget, SubscriberLaneQueueDepth: 8}
	run(t, "drop_new", cfg, func(t *testing.T, n *Net) {
		c := n.DialConfig(transport.Config{StreamRecvWindow: 8 << 10, ConnRecvWindow: 4 << 20})
		s := n.Control(c)
		var readers sync.WaitGroup
		var ids []uint64
		var stalled uint64
		for i := range many {
			id, ev := n.Subscribe(c, s, Demo, nil)
			if i == many/2 {
				stalled = id
				continue
			}
			ids = append(ids, id)
			readers.Go(func() {
				for next := uint64(0); next < sent; {
					b, err := ev.Batch()
					if err != nil || b.BaseOffset != next {
						t.Errorf("subscription %d: offset %d, want %d; %v", id, b.BaseOffset, next, err)
						return
					}
					next += uint64(len(b.Payloads))
				}
			})
		}
		p := n.Control(n.Dial())
		for i := range uint64(sent) {
			p.PublishAcked(i, Demo, strings.Repeat("x", 1200))
			p.Want(wire.PublishAck{RequestID: i, OK: true})
			wait(20)
			if h := gauges(t, n.Broker.Stats()); h.EgressHeldBytes > budget {
				t.Errorf("%d bytes held, budget %d", h.EgressHeldBytes, budget)
			}
		}
		readers.Wait()
		settle()
		st := n.Broker.Stats()
		live := make(map[uint64]broker.SubscriptionStats)
		for _, s := range st.Subscriptions {
			live[s.ID] = s
		}
		for _, id := range ids {
			if s := live[id]; s.Written != sent || s.DroppedQueue+s.DroppedWriter != 0 {
				t.Errorf("%+v", s)
			}
		}
		// The share of a subscription is 4,194 bytes, which is room for three batches.
		if s := live[stalled]; s.Written == sent || s.EgressHeldBytes == 0 || s.EgressHeldBytes > budget/many || s.Queued == 0 {
			t.Errorf("the stalled one: %+v", s)
		}
		if st.Subscribers != 1 {
			t.Errorf("%d connections with subscriptions, want 1", st.Subscribers)
		}
	})
}

// TestMixedSizes sends frames of 16 MiB and small messages on one connection. Nothing may be lost,
// the byte limits must hold, and small messages of another stream must not wait for the large
// frames.
func TestMixedSizes(t *testing.T) {
	small := wire.Scope{Tenant: Tenant, Namespace: "default", Stream: "small"}
	const large, frames, count, budget = 16<<20 - 100, 2, 200, 40 << 20
	cfg := broker.Config{Streams: []wire.Scope{small}, PubIngressWait: true, SubscriberEgressMaxBytes: budget, SubscriberQueueMaxBytesTotal: 100 << 20}
	run(t, "drop_new", cfg, func(t *testing.T, n *Net) {
		c := n.Dial()
		s := n.Control(c)
		_, ev := n.Subscribe(c, s, Demo, nil)
		_, sev := n.Subscribe(c, s, small, nil)
		var wg sync.WaitGroup
		wg.Go(func() {
			p := n.PublishOnly(n.Dial(), n.Token())
			for i := range frames {
				p.Publish(Demo, fmt.Sprint(i)+strings.Repeat("s", 100))
				p.Publish(Demo, strings.Repeat("L", large))
			}
		})
		wg.Go(func() {
			p := n.PublishOnly(n.Dial(), n.Token())
			for range count {
				p.Publish(small, time.Now().Format(time.RFC3339Nano)+strings.Repeat("s", 100))
				wait(1)
			}
		})
		var worst time.Duration
		wg.Go(func() {
			for got := 0; got < count; {
				b, err := sev.Batch()
				if err != nil {
					t.Errorf("small: %v", err)
					return
				}
				got += len(b.Payloads)
				for _, p := range b.Payloads {
					at, err := time.Parse(time.RFC3339Nano, strings.TrimRight(string(p), "s"))
					if err != nil {
						t.Error(err)
					}
					worst = max(worst, time.Since(at))
				}
			}
		})
		wg.Go(func() {
			for i := range frames {
				for _, want := range []int{101, large} {
					b, err := ev.Batch()
					if err != nil || len(b.Payloads) != 1 || len(b.Payloads[0]) != want {
						t.Errorf("frame %d: %d payloads, %v; want one of %d bytes", i, len(b.Payloads), err, want)
						return
					}
				}
				if st := n.Broker.Stats(); gauges(t, st).EgressHeldBytes > budget || st.SubscriberHeld > 100<<20 {
					t.Errorf("held: %+v, %d broker-wide", gauges(t, st), st.SubscriberHeld)
				}
			}
		})
		wg.Wait()
		settle()
		wantNothingHeld(t, n.Broker.Stats())
		// The network needs only 1 ms in each direction. Everything above that is waiting time in
		// queues.
		if worst > 100*time.Millisecond {
			t.Errorf("a small message took %v", worst)
		}
	})
}

// TestChurn subscribes, stops reading, unsubscribes and closes connections 10,000 times at random
// under load. Afterwards all gauges must be 0. synctest checks that no goroutine is left, and
// Net.Close that no buffer is.
func TestChurn(t *testing.T) {
	racetest.Heavy(t)
	total := 10_000
	if testing.Short() {
		total = 1000
	}
	for i, policy := range []broker.Policy{broker.PolicyDropNew, broker.PolicyDropOld, broker.PolicyBlock} {
		cfg := broker.Config{
			SubscriberQueuePolicy: policy, SubscriberQueueCapacity: 4, SubscriberQueueMaxBytes: 100_000,
			SubscriberLaneQueuePolicy: broker.Policy((i + 1) % 3), SubscriberLaneQueueDepth: 3,
			SubscriberEgressMaxBytes: 200_000, SubscriberQueueMaxBytesTotal: 400_000, RingMaxBytes: 1 << 20,
		}
		t.Run(policy.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				churn(t, Start(t, cfg, Options{Hosts: 200}), total/3+1)
			})
		})
	}
}

func churn(t *testing.T, n *Net, total int) {
	const workers = 4
	over := make(chan struct{})
	var load, work sync.WaitGroup
	p := n.PublishOnly(n.Dial(), n.Token())
	load.Go(func() {
		rng := rand.New(rand.NewPCG(1, 1))
		for {
			p.Publish(Demo, strings.Repeat("x", rng.IntN(1<<rng.IntN(15))), "y")
			select {
			case <-over:
				return
			case <-time.After(time.Duration(rng.IntN(10)) * time.Millisecond):
			}
		}
	})
	for w := range workers {
		work.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(w), 2))
			var c *transport.Conn
			var s *Stream
			var open []*Stream
			for range total / workers {
				if c == nil {
					c = n.DialConfig(transport.Config{StreamRecvWindow: 16 << 10, ConnRecvWindow: 256 << 10})
					s, open = n.Control(c), nil
				}
				var start *wire.Start
				if rng.IntN(4) == 0 {
					start = earliest
				}
				_, ev := n.Subscribe(c, s, Demo, start)
				open = append(open, ev)
				switch k := rng.IntN(40); {
				case k == 0: // the connection breaks
					c.Close(transport.CodeDone, "")
					c = nil
				case k < 5: // the client stops reading a subscription
				case k < 20: // the client reads a few frames
					for range rng.IntN(3) {
						ev.Uni.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
						if _, err := ev.Batch(); err != nil {
							break
						}
					}
					fallthrough
				default: // the client ends a subscription, perhaps one that it had stopped reading
					i := rng.IntN(len(open))
					open[i].Uni.CancelRead(0)
					open = append(open[:i], open[i+1:]...)
				}
				if len(open) > 10 {
					open[0].Uni.CancelRead(0)
					open = open[1:]
				}
			}
			if c != nil {
				c.Close(transport.CodeDone, "")
			}
		})
	}
	work.Wait()
	settle()
	close(over)
	load.Wait()
	settle()
	st := n.Broker.Stats()
	wantNothingHeld(t, st)
	if st.Streams[0].Subscriptions != 0 || st.Subscribers != 0 || st.SubscribesAccepted < uint64(total/workers*workers) {
		t.Errorf("%d subscriptions left on %d connections, of %d", st.Streams[0].Subscriptions, st.Subscribers, st.SubscribesAccepted)
	}
	for _, s := range st.Subscriptions {
		if s.Live {
			t.Errorf("still live: %+v", s)
		}
	}
}
