package brokertest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"felix/broker"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// greedy is a tenant that takes as much as it can get. The tests check what is left for Tenant, its
// neighbour.
const greedy = "greedy"

func greedyScope(i int) wire.Scope {
	return wire.Scope{Tenant: greedy, Namespace: "default", Stream: fmt.Sprint("g", i)}
}

func greedyScopes(n int) (out []wire.Scope) {
	for i := range n {
		out = append(out, greedyScope(i))
	}
	return out
}

// greedyControl is Control for the greedy tenant, without flags.
func (n *Net) greedyControl(c *transport.Conn) *Stream {
	n.TB.Helper()
	return n.ControlAs(c, greedy, n.TokenFor(greedy, AllPerms...))
}

// idleSubscriptions makes four subscriptions to each of the greedy tenant's first streams. Nobody
// reads them.
func (n *Net) idleSubscriptions(streams int) {
	n.TB.Helper()
	c := n.DialConfig(narrow)
	control := n.greedyControl(c)
	for i := range 4 * streams {
		n.Subscribe(c, control, greedyScope(i/4), nil)
	}
}

// wantWholeRun publishes 1,001 messages to Demo, one each millisecond. It fails the test unless all
// of them arrive.
func (n *Net) wantWholeRun() {
	n.TB.Helper()
	const messages = 1001
	c := n.Dial()
	_, ev := n.Subscribe(c, n.Control(c), Demo, nil)
	n.must(ev.Uni.SetReadDeadline(time.Now().Add(10 * time.Second)))
	got := make(chan int)
	go func() { got <- count(ev, messages) }()
	p := n.PublishOnly(n.Dial(), n.Token())
	for range messages {
		p.Publish(Demo, strings.Repeat("x", 1000))
		pass(time.Millisecond)
	}
	if got := <-got; got != messages {
		n.TB.Errorf("%d of %d messages arrived beside the greedy tenant", got, messages)
	}
}

// underEachPolicy runs a test with each policy of checkpoint 5. With PolicyBlock it uses
// everywhere, because only there publishes wait for subscribers.
func underEachPolicy(t *testing.T, cfg broker.Config, f func(t *testing.T, n *Net)) {
	cfg.SubscriberLaneQueuePolicy = broker.PolicyBlock
	for _, cfg.SubscriberQueuePolicy = range []broker.Policy{broker.PolicyDropNew, broker.PolicyDropOld} {
		run(t, cfg.SubscriberQueuePolicy.String(), cfg, f)
	}
	cfg.SubscriberQueuePolicy = broker.PolicyBlock
	everywhere(t, "block", cfg, f)
}

// TestIdleSubscriptionsOfAnotherTenant checks that subscriptions which nobody reads cannot take all
// of SubscriberQueueMaxBytesTotal. They once did, and the neighbour got no messages.
func TestIdleSubscriptionsOfAnotherTenant(t *testing.T) {
	sizes := []int{100_000, 10_000, 1000, 100} // the small messages use the last free bytes
	cfg := broker.Config{Streams: greedyScopes(len(sizes)), SubscriberQueueMaxBytesTotal: 4 << 20}
	underEachPolicy(t, cfg, func(t *testing.T, n *Net) {
		n.idleSubscriptions(len(sizes))
		p := n.greedyControl(n.Dial())
		for i, size := range sizes {
			for range 50 {
				p.Publish(greedyScope(i), strings.Repeat("x", size))
			}
			settle()
		}
		n.wantWholeRun()
		// The greedy tenant can hold its own share and the common part, but not the neighbour's
		// share.
		st := n.Broker.Stats()
		if held := st.SubscriberHeld; held < 2<<20 || held > 3<<20 {
			t.Errorf("the greedy tenant holds %d bytes, want 2 to 3 MiB of 4", held)
		}
		// The statistics must show that the greedy tenant's drops come from the total limit.
		g, neighbour := st.Tenants[0], st.Tenants[1]
		if g.SubscriberHeldBytes != st.SubscriberHeld || g.SubscriberShareBytes != 1<<20 || neighbour.BudgetDroppedMsgs != 0 ||
			(g.BudgetDroppedMsgs > 0) != (checkpoint(n, 5).Policy != "block") || g.BudgetDroppedMsgs != checkpoint(n, 5).Dropped {
			t.Errorf("%+v, of %d bytes held; checkpoint %+v", st.Tenants, st.SubscriberHeld, checkpoint(n, 5))
		}
	})
}

// TestLargeBatchBesideAnotherTenant publishes batches that are larger than the tenant's share,
// while the greedy tenant has borrowed the whole common part. They must arrive.
func TestLargeBatchBesideAnotherTenant(t *testing.T) {
	cfg := broker.Config{Streams: greedyScopes(1), SubscriberQueueMaxBytesTotal: 1 << 20, PubInflightBytes: 1 << 20, PubIngressWait: true}
	underEachPolicy(t, cfg, func(t *testing.T, n *Net) {
		n.idleSubscriptions(1)
		sent := make(chan struct{}, 1)
		go n.flood(n.greedyControl(n.Dial()), 40, 50_000, sent)
		settle()
		c := n.Dial()
		_, ev := n.Subscribe(c, n.Control(c), Demo, nil)
		p := n.Control(n.Dial())
		n.must(errors.Join(ev.Uni.SetReadDeadline(time.Now().Add(time.Minute)), p.Bidi.SetReadDeadline(time.Now().Add(time.Minute))))
		for i := range uint64(5) {
			p.PublishAcked(i, Demo, strings.Repeat("L", 600_000))
			p.Want(wire.PublishAck{RequestID: i, OK: true})
			if got := count(ev, 1); got != 1 {
				t.Fatalf("large batch %d did not arrive", i)
			}
		}
		n.Close()
		<-sent
	})
}

// flood publishes batches to the greedy tenant's first stream and then sends on done. If the broker
// stops reading, flood ends when the network is closed.
func (n *Net) flood(p *Stream, batches, size int, done chan<- struct{}) {
	defer func() { done <- struct{}{} }()
	raw := Batch(greedyScope(0), strings.Repeat("x", size))
	for range batches {
		if _, err := p.Bidi.Write(raw); err != nil {
			return
		}
	}
}

// TestWaitingPublishesOfAnotherTenant checks that publishes which wait for a blocked subscriber
// cannot take all bytes of checkpoint 3. They once did, and the neighbour's publishes were dropped.
func TestWaitingPublishesOfAnotherTenant(t *testing.T) {
	cfg := broker.Config{
		Streams: greedyScopes(1), PubInflightBytes: 2 << 20, PubConnInflightBytes: 1 << 20,
		SubscriberQueuePolicy: broker.PolicyBlock, SubscriberLaneQueuePolicy: broker.PolicyBlock,
		SubscriberQueueMaxBytes: 200_000, SubscriberLaneQueueDepth: 1,
	}
	test := func(t *testing.T, n *Net) {
		n.idleSubscriptions(1)
		sizes := []int{100_000, 100_000, 10_000, 1000, 100} // the small messages use the last free bytes
		sent := make(chan struct{}, len(sizes))
		for _, size := range sizes {
			go n.flood(n.greedyControl(n.Dial()), 40, size, sent)
			settle()
		}
		st := n.Broker.Stats()
		if held := st.Ingress.HeldBytes; held < 1<<20 || held > 3<<19 {
			t.Errorf("the greedy tenant holds %d bytes, want 1 to 1.5 MiB of 2", held)
		}
		if g := st.Tenants[0]; g.IngressHeldBytes != st.Ingress.HeldBytes || g.IngressShareBytes != 1<<19 {
			t.Errorf("%+v, of %d bytes held", g, st.Ingress.HeldBytes)
		}
		n.wantWholeRun()
		n.Close()
		for range sizes {
			<-sent
		}
	}
	run(t, "drop", cfg, test)
	cfg.PubIngressWait = true
	everywhere(t, "wait", cfg, test)
}

// TestReplayBesideAnotherTenant checks that a tenant with many streams cannot take the replay
// memory of others. Once all streams got equal parts, whoever owned them.
func TestReplayBesideAnotherTenant(t *testing.T) {
	const streams, kept = 40, 10
	run(t, "many streams", broker.Config{Streams: greedyScopes(streams), RingMaxBytesTotal: 1_000_000}, func(t *testing.T, n *Net) {
		p := n.Control(n.Dial())
		for i := range uint64(kept) { // less than half of the replay memory, which is the tenant's part
			p.PublishAcked(i, Demo, strings.Repeat("x", 32_000))
			p.Want(wire.PublishAck{RequestID: i, OK: true})
		}
		g := n.greedyControl(n.Dial())
		for i := range uint64(3 * streams) {
			g.PublishAcked(i, greedyScope(int(i%streams)), strings.Repeat("x", 10_000))
			g.Want(wire.PublishAck{RequestID: i, OK: true})
		}
		if held := n.Broker.Stats().RingBytes; held > 1_000_000 {
			t.Errorf("%d bytes in all rings", held)
		}
		c := n.Dial()
		_, ev := n.Subscribe(c, n.Control(c), Demo, earliest)
		n.must(ev.Uni.SetReadDeadline(time.Now().Add(time.Second)))
		if got := count(ev, kept); got != kept {
			t.Errorf("%d of %d messages were kept for replay", got, kept)
		}
	})
}

// TestReplaysThatNobodyReads checks that replays count against SubscriberQueueMaxBytesTotal. Once
// every unread replay kept a whole ring's messages in memory without any limit.
func TestReplaysThatNobodyReads(t *testing.T) {
	cfg := broker.Config{SubscriberQueueMaxBytesTotal: 1 * mib, RingMaxBytes: 1 * mib}
	run(t, "each of another ring", cfg, func(t *testing.T, n *Net) {
		p := n.Control(n.Dial())
		id := uint64(0)
		publish := func() {
			for range 10 {
				p.PublishAcked(id, Demo, strings.Repeat("x", 100_000))
				p.Want(wire.PublishAck{RequestID: id, OK: true})
				id++
			}
		}
		var idle []*transport.Conn
		for range 5 {
			publish()
			c := n.DialConfig(narrow)
			n.Subscribe(c, n.Control(c), Demo, earliest)
			idle = append(idle, c)
		}
		settle()
		if st := n.Broker.Stats(); st.SubscriberHeld > 1*mib || st.LiveBatches > 20 {
			t.Errorf("%d bytes held of 1 MiB, and %d batches of 100 kB", st.SubscriberHeld, st.LiveBatches)
		}
		// A further replay waits in the ring until there is room.
		c := n.Dial()
		_, ev := n.Subscribe(c, n.Control(c), Demo, offsetStart(id-5))
		for _, c := range idle {
			c.Close(transport.CodeDone, "")
		}
		settle()
		if held := n.Broker.Stats().SubscriberHeld; held != 0 {
			t.Errorf("%d bytes are held for nobody", held)
		}
		n.must(ev.Uni.SetReadDeadline(time.Now().Add(time.Second)))
		if got := count(ev, 5); got != 5 {
			t.Errorf("%d of 5 messages came again", got)
		}
	})
	lossless := broker.Config{SubscriberQueueMaxBytesTotal: 350_000, SubscriberQueuePolicy: broker.PolicyBlock, AckOnCommit: true}
	run(t, "a lossless one must fit", lossless, func(t *testing.T, n *Net) {
		s := n.Control(n.Dial())
		for id := range uint64(5) {
			s.PublishAcked(id, Demo, strings.Repeat("x", 100_000))
			s.Want(wire.PublishAck{RequestID: id, OK: true})
		}
		s.Message(wire.Subscribe{Scope: Demo, Start: offsetStart(0)})
		if refusal, ok := s.Next().(wire.SubscribeCursorError); !ok || refusal.Reason != wire.CursorTooOld || refusal.Available < 2 {
			t.Errorf("got %+v, want a refusal of at least two messages as too old", refusal)
		}
	})
}

// TestEndedSubscriptionsOfAnotherTenant checks that a tenant with very many subscriptions cannot
// push the ended subscriptions of others out of the statistics. The bench needs them to explain
// lost messages.
func TestEndedSubscriptionsOfAnotherTenant(t *testing.T) {
	run(t, "many ends", broker.Config{Streams: greedyScopes(1)}, func(t *testing.T, n *Net) {
		c := n.Dial()
		id, ev := n.Subscribe(c, n.Control(c), Demo, nil)
		ev.Uni.CancelRead(0)
		g := n.Dial()
		control := n.greedyControl(g)
		const most = 4096
		for range most + 10 {
			_, ev := n.Subscribe(g, control, greedyScope(0), nil)
			ev.Uni.CancelRead(0)
		}
		settle()
		if got := subscription(t, n, id); got.Live || got.Scope != Demo.String() {
			t.Errorf("%+v", got)
		}
		if got := len(n.Broker.Stats().Subscriptions); got != most {
			t.Errorf("%d accounts are kept, want %d", got, most)
		}
	})
}
