package model_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker"
	"felix/client"
	"felix/client/endpoint"
	"felix/internal/testkit/racetest"
)

func TestDeliveriesResumeInTime(t *testing.T) {
	racetest.HeavyButRaced(t)
	runTroubles(t, len(troubles))
}

func TestDeliveriesResumeInTimeAtLength(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	runTroubles(t, 10*len(troubles))
}

func runTroubles(t *testing.T, seeds int) {
	for seed := range seeds {
		trouble := troubles[seed%len(troubles)]
		for _, packetSize := range []int{fullPacket, 0} { // packets of the default size pass every black hole
			t.Run(fmt.Sprint(seed, " ", trouble.name, " ", packetSize), func(t *testing.T) {
				racetest.FewSeeds(t, uint64(seed))
				synctest.Test(t, func(t *testing.T) {
					b := startBroadcast(t, rand.New(rand.NewPCG(uint64(seed), 2)), trouble.reconnects, packetSize)
					trouble.happen(b)
					b.finish()
				})
			})
		}
	}
}

// blackHoleWithin is how long one black hole may hold up messages. A publisher's hides that of a subscriber.
const blackHoleWithin = 15 * time.Second

// After each of the troubles, every subscriber has all acked messages, or else Shutdown has said that it may not.
var troubles = []struct {
	name       string
	reconnects bool // the clients need Reconnect; otherwise some have it
	happen     func(*broadcast)
}{
	{"a short cut", false, func(b *broadcast) { b.cut(b.seconds(0.5, 10)) }},
	{"a cut beyond the progress timeout", false, func(b *broadcast) { b.cut(b.seconds(11, 19)) }},
	{"one short cut after another", false, func(b *broadcast) { b.cut(b.seconds(2, 6)); b.cut(b.seconds(2, 6)) }},
	{"one cut after another", true, func(b *broadcast) { b.cut(b.seconds(4, 12)); b.cut(b.seconds(4, 12)) }},
	{"a cut near the idle timeout", true, func(b *broadcast) { b.partition(b.seconds(20, 40)); b.wantNewsWithin(backWithin) }},
	{"a black hole towards the clients", true, func(b *broadcast) { b.narrow(&b.path.narrowDown); b.wantNewsWithin(blackHoleWithin) }},
	{"a black hole towards the broker", true, func(b *broadcast) { b.narrow(&b.path.narrowUp); b.wantNewsWithin(blackHoleWithin) }},
	{"a black hole both ways", true, func(b *broadcast) {
		b.narrow(&b.path.narrowUp, &b.path.narrowDown)
		b.wantNewsWithin(2 * blackHoleWithin)
	}},
	{"a black hole just below the packet size", true, func(b *broadcast) {
		b.path.shortfall.Store(10 + b.random.Int64N(80))
		b.narrow(pick(b.random, &b.path.narrowUp, &b.path.narrowDown))
		b.wantNewsWithin(blackHoleWithin)
		b.wantNewsWithin(blackHoleWithin)
		b.wantNewsWithin(backWithin)
	}},
	{"a black hole that no new connection mends", true, func(b *broadcast) {
		pick(b.random, &b.path.narrowUp, &b.path.narrowDown).Store(everyPort)
		time.Sleep(time.Minute) // a new connection could not even shake hands
		if b.path.packetSize > narrowPacket && b.losses.Load() == 0 {
			b.t.Error("no client has reported a loss")
		}
		b.path.narrowUp.Store(0)
		b.path.narrowDown.Store(0)
		b.gaveUp = b.path.packetSize > narrowPacket // a subscription that is replaced
		b.wantNewsWithin(blackHoleWithin)
	}},
	{"a cut after a long time of losses", true, func(b *broadcast) {
		b.path.lossPercent.Store(5)
		time.Sleep(2 * time.Minute)
		b.path.lossPercent.Store(0)
		b.cut(b.seconds(3, 25))
	}},
	{"a cut in one direction", true, func(b *broadcast) {
		direction := pick(b.random, &b.path.narrowUp, &b.path.narrowDown)
		b.path.shortfall.Store(fullPacket)
		direction.Store(everyPort)
		time.Sleep(b.seconds(1, 20))
		direction.Store(0)
		b.wantNewsWithin(backWithin)
	}},
	{"a crash after a cut", true, func(b *broadcast) {
		b.cut(b.seconds(3, 10))
		b.kill()
		time.Sleep(b.seconds(0, 3))
		b.start()
		b.gaveUp = true // what was on its way
		b.wantNewsWithin(backWithin)
	}},
	{"a stop just after a cut", true, (*broadcast).stopAfterCut},
	{"a stop just after a cut that not all mend", false, (*broadcast).stopAfterCut},
	{"a stop during a cut", true, (*broadcast).stopDuringCut},
	{"a stop during a cut that not all mend", false, (*broadcast).stopDuringCut},
	{"a stop that a cut outlasts", false, func(b *broadcast) {
		b.router.isolate(subscribers)
		time.Sleep(2 * time.Second)
		if b.stopBroker(); !b.gaveUp {
			b.t.Error("Shutdown says that everything has arrived")
		}
	}},
	{"another call's token is refused during a replay", true, (*broadcast).replayWithStaleToken},
	{"a long cut of the subscribers", true, (*broadcast).resumeAtOnce},
}

// A broadcast is a steady publisher and some subscribers, with the default settings and room for all messages.
type broadcast struct {
	*world
	random    *rand.Rand
	size      int
	publisher *client.Publisher
	viewers   []*viewer
	clients   []*client.Client
	redials   bool              // the publisher has Reconnect
	monitor   *endpoint.Monitor // of the clients
	nextProbe time.Duration     // how much longer a connection without Reconnect may wait for the cuts so far
	losses    atomic.Int64      // that the clients have reported
	stale     atomic.Bool       // the clients' tokens are refused

	stopPublishing, stopReading func()
	publishing, reading         sync.WaitGroup
	acked                       []int // guarded by mu
	failed                      error // the latest of a publish; guarded by mu
	mu                          sync.Mutex
	stopped, gaveUp             bool // by Shutdown
}

// A viewer writes down what a subscription delivers. broadcast.mu guards it.
type viewer struct {
	got          []int
	newest       time.Time // when the last of them was published
	disconnected error
	end          error
	reconnects   bool
	owed         bool // it must have everything, even if Shutdown has given up another
}

const subscribers = "subscribes"

func (b *broadcast) seconds(least, most float64) time.Duration {
	return time.Duration((least + b.random.Float64()*(most-least)) * float64(time.Second))
}

func startBroadcast(t *testing.T, r *rand.Rand, reconnects bool, packetSize int) *broadcast {
	b := &broadcast{random: r, size: pick(r, 2000, 3000), world: newWorld(t, broker.Config{LogCapacity: 4096, SubscriberQueueCapacity: 4096})}
	b.path = &path{delay: pick(r, time.Millisecond, 5*time.Millisecond, 15*time.Millisecond), packetSize: packetSize}
	b.monitor = endpoint.NewMonitor(0)
	b.start()
	every := pick(r, 50*time.Millisecond, 100*time.Millisecond, 330*time.Millisecond)
	t.Logf("%d bytes every %v, with a delay of %v", b.size, every, b.path.delay)

	var readCtx, publishCtx context.Context
	readCtx, b.stopReading = context.WithCancel(t.Context())
	publishCtx, b.stopPublishing = context.WithCancel(t.Context())
	for i := range 3 {
		sub, err := b.connect(subscribers, reconnects || i > 0).Subscribe(readCtx, orders, client.SubscribeOptions{Notices: true})
		b.must(err)
		b.read(readCtx, sub, reconnects || i > 0)
	}
	var err error
	b.redials = reconnects || r.IntN(3) > 0
	b.publisher, err = b.connect(publishingClient, b.redials).NewPublisher(publishCtx)
	b.must(err)
	b.publishing.Go(func() {
		for n := 0; publishCtx.Err() == nil; n++ {
			b.publish(publishCtx, n, b.size)
			time.Sleep(every)
		}
	})
	time.Sleep(b.seconds(1, 15))
	return b
}

func (b *broadcast) connect(owner string, reconnects bool) *client.Client {
	c := client.Config{Addr: brokerAddr.String(), TLS: b.clientTLS, Tenant: orders.Tenant, Logger: slog.New(slog.DiscardHandler),
		PublishConnPool: 1, PublishStreamsPerConn: 1, EventConnPool: 1, SubQueueCapacity: 4096,
		Transport: b.transport(func() *net.UDPAddr { return b.router.newAddr(owner) }),
		TokenFunc: func(context.Context) (string, error) {
			if b.stale.Load() {
				return "stale", nil
			}
			return token(orders.Tenant, outlastsOutages)
		}}
	c.Transport.Monitor = b.monitor
	if reconnects {
		c.Reconnect = &client.Reconnect{OnLoss: func(error) { b.losses.Add(1) }}
	}
	connected, err := client.Dial(b.t.Context(), c)
	b.must(err)
	b.clients = append(b.clients, connected)
	return connected
}

// publish sends a message with its number and the time.
func (b *broadcast) publish(ctx context.Context, n, size int) {
	message := make([]byte, size)
	binary.BigEndian.PutUint64(message, uint64(n))
	binary.BigEndian.PutUint64(message[8:], uint64(time.Now().UnixNano()))
	ack, err := b.publisher.Publish(ctx, orders, [][]byte{message}, client.AckPerBatch)
	b.publishing.Go(func() {
		if err == nil {
			err = ack.Wait(ctx)
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		if err != nil {
			b.failed = err
			return
		}
		b.acked = append(b.acked, n)
	})
}

func (b *broadcast) read(ctx context.Context, sub *client.Subscription, reconnects bool) {
	r := &viewer{reconnects: reconnects}
	b.viewers = append(b.viewers, r)
	b.reading.Go(func() {
		for r.end == nil {
			events, err := sub.Next(ctx)
			b.mu.Lock()
			for _, p := range events.Payloads {
				r.got, r.newest = append(r.got, int(binary.BigEndian.Uint64(p))), time.Unix(0, int64(binary.BigEndian.Uint64(p[8:])))
			}
			r.disconnected, r.end = errors.Join(r.disconnected, events.Disconnected), err
			b.mu.Unlock()
		}
	})
}

// wantNewsWithin checks that in so much time each subscriber gets a message that is published after the call. Without
// Reconnect, QUIC's next probe must be due by then.
func (b *broadcast) wantNewsWithin(limit time.Duration) {
	since := time.Now()
	time.Sleep(limit)
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, r := range b.viewers {
		if !r.newest.After(since) && (r.reconnects && b.redials || limit > b.nextProbe+backWithin/2) {
			b.t.Errorf("subscriber %d has got no new message in %v (error: %v)", i, limit, r.end)
		}
	}
}

// cut is short enough for all connections with Reconnect to survive.
func (b *broadcast) cut(length time.Duration) {
	b.t.Logf("cut for %v", length)
	before := map[*endpoint.Conn]time.Duration{} // lost acks may have raised it
	for _, c := range b.monitor.Open() {
		before[c] = c.Stats().RTTSmoothed
	}
	b.partition(length)
	b.nextProbe += length + backWithin
	b.wantNewsWithin(backWithin)
	for _, c := range b.monitor.Open() {
		if got, want := c.Stats().RTTSmoothed, 4*b.path.delay; got > max(want*5/4+5*time.Millisecond, before[c]) { // each end has the delay
			b.t.Errorf("a client reports a round trip of %v on a path of %v", got, want)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, r := range b.viewers {
		if r.disconnected != nil {
			b.t.Errorf("subscriber %d has lost a sound connection: %v", i, r.disconnected)
		}
	}
	if b.redials && b.failed != nil {
		b.t.Errorf("a publish has failed: %v", b.failed)
	}
}

func (b *broadcast) cutSubscribers(length time.Duration) {
	b.router.isolate(subscribers)
	time.Sleep(length)
	b.router.isolate("")
}

// resumeAtOnce is stricter than backWithin, because once a cut has filled a subscriber's queue, each further moment loses messages.
func (b *broadcast) resumeAtOnce() {
	b.cutSubscribers(b.seconds(12, 19))
	roundTrip := 4 * b.path.delay
	limit := time.Second + 6*roundTrip // until the next dial sends a packet, and what follows that
	b.mu.Lock()
	had := make([]int, len(b.viewers))
	for i, r := range b.viewers {
		had[i] = len(r.got)
	}
	b.mu.Unlock()
	time.Sleep(limit)
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, r := range b.viewers {
		if len(r.got) == had[i] {
			b.t.Errorf("subscriber %d has got nothing in %v", i, limit)
		}
	}
}

func (b *broadcast) stopAfterCut() {
	b.cutSubscribers(b.seconds(14.5, 16))
	time.Sleep(b.seconds(0, 0.2))
	b.wantDrained()
}

func (b *broadcast) stopDuringCut() {
	length := b.seconds(6, 10)
	b.reading.Go(func() { b.cutSubscribers(length) })
	time.Sleep(2 * time.Second)
	b.wantDrained()
}

// wantDrained lets Shutdown give up only a subscriber without Reconnect, whose next probe is too far away.
func (b *broadcast) wantDrained() {
	if b.stopBroker(); b.gaveUp && b.viewers[0].reconnects {
		b.t.Error("Shutdown says that something may not have arrived")
	}
	for _, r := range b.viewers {
		r.owed = r.reconnects
	}
}

func (b *broadcast) stopBroker() {
	b.stop(25 * time.Second)
	b.stopped, b.gaveUp = true, !b.life().drained
}

// replayWithStaleToken lets a replay need a new control stream while the token is refused.
func (b *broadcast) replayWithStaleToken() {
	const large, count = 100_000, 50 // more than a replay gets ahead
	ctx, cancel := context.WithCancel(b.t.Context())
	b.stopPublishing()
	b.publishing.Wait()
	for i := range count {
		b.publish(ctx, 1_000_000+i, large)
	}
	b.publishing.Wait()
	c := b.connect(subscribers, true)
	sub, err := c.Subscribe(ctx, orders, client.SubscribeOptions{Start: client.Start{Kind: client.StartEarliest}})
	b.must(err)
	b.stale.Store(true)
	refused := pick(b.random, broker.Scope{Tenant: otherTenant, Namespace: "n", Stream: "s"}, broker.Scope{Tenant: orders.Tenant, Namespace: "n", Stream: "s"})
	if _, err := c.Subscribe(ctx, refused, client.SubscribeOptions{}); err == nil {
		b.t.Errorf("%s is not refused", refused)
	}
	time.Sleep(b.seconds(1.5, 20))
	b.stale.Store(false)
	b.read(ctx, sub, true)
	time.Sleep(backWithin)
	stopOthers := b.stopReading
	b.stopReading = func() { cancel(); stopOthers() }
}

func (b *broadcast) finish() {
	if b.nextProbe > 0 && !b.stopped {
		b.wantNewsWithin(b.nextProbe + backWithin)
	}
	b.stopPublishing()
	b.publishing.Wait()
	time.Sleep(time.Second)
	b.stopReading()
	b.reading.Wait()
	for i, r := range b.viewers {
		lacks := slices.DeleteFunc(slices.Clone(b.acked), func(n int) bool { _, has := slices.BinarySearch(r.got, n); return has })
		inOrder := slices.IsSorted(r.got) && len(slices.Compact(slices.Clone(r.got))) == len(r.got)
		type outcome struct {
			Lacks        int
			InOrder, Cut bool
		}
		got := outcome{len(lacks), inOrder, !errors.Is(r.end, context.Canceled) && !errors.Is(r.end, io.EOF)}
		if diff := cmp.Diff(outcome{InOrder: true}, got); diff != "" && (r.owed || !b.gaveUp) {
			b.t.Errorf("subscriber %d, ended by %v (-want +got):\n%s", i, r.end, diff)
		}
	}
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Second)
	defer cancel()
	for _, c := range b.clients {
		c.Close(ctx)
	}
	if !b.stopped {
		b.kill()
	}
}
