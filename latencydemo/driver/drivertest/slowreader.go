package drivertest

import (
	"context"
	"encoding/binary"
	"maps"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
)

// The flood of SlowReader, 128 MiB, exceeds the default limit of every server and client library: 64 MiB, or 1000
// messages, plus the buffers of the sockets.
const (
	floodMessages = 2048
	floodPayload  = 64 << 10
)

// SlowReader proves the guarantee that the driver states for a slow subscriber, with the system, the policy and the
// settings of c. It publishes a flood while the subscriber reads nothing, then lets the subscriber read, and checks that
// the stated thing has happened. The clients' memory must stay bounded meanwhile. Contract calls it for both policies; call
// it for any setting that changes the guarantee. It measures the heap of the process, so no other test may run beside it.
func SlowReader(t *testing.T, c driver.Case) {
	c.Payload = floodPayload
	p := openPair(t, c)
	heapBefore := liveHeap()
	flooded := make(chan error, 1)
	go func() { flooded <- p.publish(floodMessages) }()

	stated := p.promise.SlowReader
	if stated == runrecord.SlowBlocks {
		if p.awaitStandstill() == floodMessages {
			t.Fatalf("stated %q, but all %d messages were published while nobody read", stated, floodMessages)
		}
	} else if err := await(t, "the publishers to finish while nobody reads", flooded); err != nil {
		t.Fatalf("stated %q, but publishing failed: %v", stated, err)
	}

	maxHeap := 3 * p.trial.InboxBytes()
	if stated == runrecord.SlowDrops && p.sub.Dropped() > 0 {
		maxHeap += 64 << 20 // the library's own queue, at whose limit it drops
	}
	if grown := liveHeap() - heapBefore; grown > maxHeap {
		t.Errorf("the clients hold %d MiB for a subscriber that does not read, want at most %d MiB", grown>>20, maxHeap>>20)
	}

	p.resume()
	switch stated {
	case runrecord.SlowBlocks:
		must(t, await(t, "the publishers to go on", flooded))
		p.mustReceiveAll(floodMessages)
	case runrecord.SlowCatchUp:
		p.mustReceiveAll(floodMessages)
	case runrecord.SlowCutOff, runrecord.SlowThrottles:
		p.mustBeCutOff()
	case runrecord.SlowDrops:
		p.mustCountDrops()
	default:
		t.Fatalf("stated %q: want one of the Slow constants of package driver", stated)
	}
}

// testPause checks that a subscriber loses nothing by a pause in which little is published, whatever the guarantee.
func testPause(t *testing.T, name workload.System) {
	const messages = 20
	p := openPair(t, workload.Case{System: name, Payload: 256})
	must(t, p.publish(messages))
	p.resume()
	p.mustReceiveAll(messages)
}

// pair is one publisher and one subscriber on a server. The subscriber reads nothing until resume is called.
// Each message begins with its number, from 1.
type pair struct {
	t         *testing.T
	system    driver.Driver
	trial     *driver.Trial
	server    *driver.Server
	promise   runrecord.Promise
	dropWatch driver.DropWatch // may be nil
	pubs      driver.Publishers
	pub       driver.Publisher
	sub       driver.Subscription
	resume    func()

	published, received atomic.Int64
	latest              atomic.Int64  // the number of the latest message received
	ended               chan struct{} // closed when the subscription has ended
	endErr              error         // set before ended is closed
}

// preparePair takes the steps of a trial before its clients connect, without TLS.
func preparePair(t *testing.T, c workload.Case) *pair {
	ctx := t.Context()
	c, err := c.Resolve()
	must(t, err)
	p := &pair{t: t, system: driver.Find(c.System), trial: &driver.Trial{Case: c}, ended: make(chan struct{})}
	p.trial.Set, err = driver.Configure(p.system, c.Policy, c.SystemSet)
	must(t, err)
	if p.server = sharedServer(c.System); p.server == nil {
		p.server = StartServer(t, func(at driver.Listen) driver.Command { return p.system.Serve(p.trial, at) })
	}
	p.server.Streams = []string{"latency"}
	if preparer, ok := p.system.(driver.Preparer); ok {
		var remove func(context.Context) error
		p.server.Streams, remove, err = preparer.Prepare(ctx, p.trial, p.server)
		if remove != nil && sharedServer(c.System) != nil { // the files of another server go with the test
			t.Cleanup(func() { must(t, remove(context.WithoutCancel(ctx))) })
		}
		must(t, err)
	}
	if inspector, ok := p.system.(driver.Inspector); ok {
		facts, err := inspector.Inspect(ctx, p.trial, p.server)
		must(t, err)
		maps.DeleteFunc(facts.Set, func(_, value string) bool { return value == "" })
		maps.Copy(p.trial.Set, facts.Set)
	}
	p.promise, err = p.system.Promise(p.trial)
	must(t, err)
	if watcher, ok := p.system.(driver.DropWatcher); ok && p.promise.SlowReader == runrecord.SlowDrops {
		p.dropWatch, err = watcher.WatchDrops(ctx, p.trial, p.server)
		must(t, err)
		t.Cleanup(p.dropWatch.Close)
	}
	return p
}

// openPair takes the steps of a trial up to the warm-up.
func openPair(t *testing.T, c workload.Case) *pair {
	ctx, p := t.Context(), preparePair(t, c)
	subs, err := p.system.Subscribers(ctx, p.trial, p.server)
	must(t, err)
	p.sub, err = subs.Subscribe(ctx, 0, 0)
	must(t, err)
	p.pubs, err = p.system.Publishers(ctx, p.trial, p.server)
	must(t, err)
	p.pub = p.pubs.Publisher(0)

	resumed := make(chan struct{})
	p.resume = sync.OnceFunc(func() { close(resumed) })
	go func() {
		defer close(p.ended)
		p.endErr = p.sub.Run(ctx, func(payloads [][]byte) {
			<-resumed
			p.received.Add(int64(len(payloads)))
			p.latest.Store(int64(binary.BigEndian.Uint64(payloads[len(payloads)-1])))
		})
	}()
	t.Cleanup(func() { // ctx is cancelled by now
		p.resume()
		<-p.ended
		_, _ = p.pubs.Close(ctx), subs.Close(ctx) // the other tests of the contract check Close
	})
	return p
}

// publish sends n messages, each after the ack of the one before.
func (p *pair) publish(n int) error {
	ctx, cancel := context.WithTimeout(p.t.Context(), hangTimeout)
	defer cancel()
	sizes := []int{p.trial.Case.Payload}
	number := func(payloads [][]byte) { binary.BigEndian.PutUint64(payloads[0], uint64(p.published.Load()+1)) }
	for range n {
		ack, err := p.pub.PublishFunc(ctx, 0, sizes, number, p.trial.Case.Acks)
		if err == nil {
			err = ack.Wait(ctx)
		}
		if err != nil {
			return err
		}
		p.published.Add(1)
	}
	return p.pubs.Flush(ctx)
}

// awaitStandstill returns the number of published messages once it has stopped growing. A busy machine can only make it
// return early, with a lower number.
func (p *pair) awaitStandstill() int64 {
	for before := int64(-1); ; time.Sleep(100 * time.Millisecond) {
		now := p.published.Load()
		if now == before {
			return now
		}
		before = now
	}
}

// endedBefore polls done until it returns true. It reports whether the subscription ended first.
func (p *pair) endedBefore(what string, done func() bool) bool {
	p.t.Helper()
	hung := time.After(hangTimeout)
	for !done() {
		select {
		case <-p.ended:
			return true
		case <-hung:
			p.t.Fatalf("stated %q: waited %v for %s; received %d of %d messages",
				p.promise.SlowReader, hangTimeout, what, p.received.Load(), p.published.Load())
		case <-time.After(2 * time.Millisecond):
		}
	}
	return false
}

func (p *pair) mustReceiveAll(n int64) {
	p.t.Helper()
	ended := p.endedBefore("the last message", func() bool { return p.latest.Load() == n })
	if got := p.received.Load(); ended {
		p.t.Errorf("stated %q, but the subscription ended after %d of %d messages: %v", p.promise.SlowReader, got, n, p.endErr)
	} else if got != n {
		p.t.Errorf("stated %q, but %d of %d messages arrived", p.promise.SlowReader, got, n)
	}
}

func (p *pair) mustBeCutOff() {
	p.t.Helper()
	if !p.endedBefore("the subscription to end", func() bool { return p.latest.Load() == floodMessages }) {
		p.t.Errorf("stated %q, but the subscriber stayed connected and got %d of %d messages",
			p.promise.SlowReader, p.received.Load(), floodMessages)
	} else if p.endErr == nil {
		p.t.Error("the subscription ended without an error")
	}
}

// mustCountDrops checks that messages are missing, that the subscription lives on, and that server and client library
// have counted every missing message.
func (p *pair) mustCountDrops() {
	p.t.Helper()
	// The newest message may have been dropped, so publish another one whenever the deliveries stop short of it.
	before := int64(-1)
	caughtUp := func() bool {
		latest := p.latest.Load()
		if latest == p.published.Load() {
			return true
		}
		if latest == before {
			must(p.t, p.publish(1))
		}
		before = latest
		time.Sleep(20 * time.Millisecond)
		return p.latest.Load() == p.published.Load()
	}
	if p.endedBefore("a message published after the pause", caughtUp) {
		p.t.Fatalf("stated %q, but the subscription ended: %v", p.promise.SlowReader, p.endErr)
	}
	missing := uint64(p.published.Load() - p.received.Load())
	if missing == 0 {
		p.t.Fatalf("stated %q, but all %d messages arrived", p.promise.SlowReader, p.received.Load())
	}
	counted := func() bool { // a server may refresh its count only now and then
		dropped := p.sub.Dropped()
		if counter, ok := p.system.(driver.DropCounter); ok {
			byServer, err := counter.Dropped(p.t.Context(), p.trial, p.server)
			must(p.t, err)
			dropped += byServer
		}
		if p.dropWatch != nil {
			byServer, _ := p.dropWatch.Dropped()
			dropped += byServer
		}
		return dropped == missing
	}
	if p.endedBefore("the counted drops to equal the missing messages", counted) {
		p.t.Errorf("stated %q, but the subscription ended: %v", p.promise.SlowReader, p.endErr)
	}
}

// await returns the next value of c, and fails the test if none comes.
func await[T any](t *testing.T, what string, c <-chan T) T {
	t.Helper()
	select {
	case v := <-c:
		return v
	case <-time.After(hangTimeout):
		t.Fatalf("waited %v for %s", hangTimeout, what)
		panic("unreachable")
	}
}

// liveHeap returns the bytes of reachable objects.
func liveHeap() int {
	runtime.GC()
	runtime.GC() // empties the sync.Pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
