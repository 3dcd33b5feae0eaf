package broker

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A bench is an ingress for tests. The test decides what the execution of a publish does.
type bench struct {
	*ingress
	pool  batchPool
	lanes []*lane
}

func newBench(t testing.TB, cfg Config) *bench {
	t.Helper()
	cfg, err := cfg.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	return &bench{ingress: newIngress(&cfg)}
}

func (b *bench) lane(tenant string, execute func(*batch, *waiter) bool) *lane {
	l := new(lane)
	b.addLane(l, uint64(len(b.lanes)), tenant, execute)
	b.lanes = append(b.lanes, l)
	return l
}

// A reader stands for a client stream.
type reader struct {
	bench *bench
	conn  *budget
	wait  admissionWait
}

func (b *bench) conn() *budget { return &budget{max: b.cfg.PubConnInflightBytes} }

func (b *bench) reader(conn *budget) *reader {
	return &reader{bench: b, conn: conn, wait: admissionWait{admitted: make(chan struct{}, 1)}}
}

// batch makes a batch that holds size bytes at checkpoint 3. Its number is stored as its count of
// messages.
func (r *reader) batch(size int64, number int) *batch {
	b := r.bench.pool.get(100)
	b.count = number
	b.ingress.held, b.ingress.conn = size, r.conn
	return b
}

// publish submits a batch. If the batch must wait, publish gives up when done is closed or after
// timeout. A timeout of 0 means no limit.
func (r *reader) publish(l *lane, b *batch, policy enqueuePolicy, done <-chan struct{}, timeout time.Duration) reason {
	why, waits := r.bench.submit(b, l, policy, &r.wait)
	if waits {
		var expired <-chan time.Time
		if timeout > 0 {
			timer := time.NewTimer(timeout)
			defer timer.Stop()
			expired = timer.C
		}
		gone := false
		select {
		case <-r.wait.admitted:
			return reasonNone
		case <-done:
			gone = true
		case <-expired:
		}
		count := r.bench.countRejected
		if gone {
			count = r.bench.countGone
		}
		why = r.bench.giveUp(&r.wait, count)
	}
	if why != reasonNone {
		b.release()
	}
	return why
}

// wantEmpty waits until all publishes are executed, and checks that every counter is back to 0.
func (b *bench) wantEmpty(t *testing.T, conns ...*budget) {
	t.Helper()
	<-b.whenEmpty()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.all.held != 0 || b.all.lent != 0 || b.counts.waiting != 0 {
		t.Errorf("%d bytes held, %d lent, %d waiting; want nothing", b.all.held, b.all.lent, b.counts.waiting)
	}
	for name, tn := range b.tenants {
		if tn.bytes.held != 0 || tn.bytes.line.Len() != 0 || tn.parkedLanes != 0 {
			t.Errorf("tenant %s: %d bytes held, %d in line, %d parked", name, tn.bytes.held, tn.bytes.line.Len(), tn.parkedLanes)
		}
	}
	for i, c := range conns {
		if c.held != 0 || c.line.Len() != 0 {
			t.Errorf("connection %d: %d bytes held, %d in line", i, c.held, c.line.Len())
		}
	}
	for i, q := range b.queues {
		if q.slotsInUse+q.lent+q.numReady+q.running+q.starting+q.direct+q.slotWaiters+q.active.Len() != 0 {
			t.Errorf("queue %d: %+v", i, q)
		}
		for _, tn := range q.tenants {
			if tn.slots+tn.backlog+tn.slotLine.Len()+tn.readyLanes.Len() != 0 {
				t.Errorf("queue %d, tenant %s: %+v", i, tn.name, tn)
			}
		}
	}
	if live := b.pool.live.Load(); live != 0 {
		t.Errorf("%d batches live", live)
	}
}

// A turnstile records the numbers of the executed publishes. Each execution ends when the test sends on
// pass or closes it.
type turnstile struct {
	pass chan struct{}
	mu   sync.Mutex
	seen []int
}

func (g *turnstile) execute(b *batch, _ *waiter) bool {
	g.mu.Lock()
	g.seen = append(g.seen, b.count)
	g.mu.Unlock()
	<-g.pass
	return false
}

func (g *turnstile) order() []int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return append([]int(nil), g.seen...)
}

// stuck makes a lane in which each publish waits for room in a subscriber queue. Each call of move gives room for the one
// that waits now.
func (b *bench) stuck(tenant string) (l *lane, move func()) {
	var parked atomic.Pointer[waiter]
	l = b.lane(tenant, func(_ *batch, w *waiter) bool {
		w.pending.Store(1)
		parked.Store(w)
		return true
	})
	return l, func() {
		if w := parked.Swap(nil); w != nil {
			w.done()
		}
	}
}

// TestInline checks that an idle ingress executes a publish in the goroutine that submits it.
func TestInline(t *testing.T) {
	b := newBench(t, Config{})
	ran := 0 // no lock, so that -race reports an execution in another goroutine
	l := b.lane("a", func(*batch, *waiter) bool { ran++; return false })
	conn := b.conn()
	r := b.reader(conn)
	for i := range 100 {
		if why := r.publish(l, r.batch(100, 1), enqueueDrop, nil, 0); why != reasonNone || ran != i+1 {
			t.Fatalf("publish %d: reason %d, %d executed", i, why, ran)
		}
	}
	if b.counts.inlineRuns.Count != 100 || b.queues[0].peakSlotsInUse != 0 {
		t.Errorf("%d in line, high water %d", b.counts.inlineRuns.Count, b.queues[0].peakSlotsInUse)
	}
	b.wantEmpty(t, conn)
}

// TestMovedBeforeParked ends the wait of a parked publish before its execution has returned.
func TestMovedBeforeParked(t *testing.T) {
	b := newBench(t, Config{PubWorkers: 1})
	l := b.lane("a", func(_ *batch, w *waiter) bool {
		w.pending.Store(1)
		w.done()
		return true
	})
	conn := b.conn()
	r := b.reader(conn)
	for range 3 {
		if why := r.publish(l, r.batch(100, 1), enqueueDrop, nil, 0); why != reasonNone {
			t.Errorf("reason %d", why)
		}
		b.wantEmpty(t, conn)
	}
}

// TestPoliciesWithoutRoom checks what each policy does with a publish that finds no room, for each
// limit.
func TestPoliciesWithoutRoom(t *testing.T) {
	for _, tt := range []struct {
		why   reason
		cfg   Config
		bytes int64
	}{
		{reasonConnBytes, Config{PubConnInflightBytes: 1000}, 600},
		{reasonBytes, Config{PubInflightBytes: 1000}, 600},
		{reasonItems, Config{PubQueueDepth: 1, PubWorkers: 1}, 10},
	} {
		for _, policy := range []enqueuePolicy{enqueueDrop, enqueueFail, enqueueWait, enqueueBackpressure} {
			t.Run(reasonNames[tt.why]+"/"+enqueueNames[policy], func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { withoutRoom(t, tt.cfg, tt.why, policy, tt.bytes) })
			})
		}
	}
}

// An acked publish waits for room that a busy executor holds, although another tenant is blocked.
func TestBusyIsNotOverloaded(t *testing.T) {
	for why, cfg := range map[reason]Config{
		reasonConnBytes: {PubConnInflightBytes: 1000},
		reasonBytes:     {PubInflightBytes: 2000},
		reasonItems:     {PubQueueDepth: 1, PubWorkers: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, slow := newBench(t, cfg), &turnstile{pass: make(chan struct{})}
			l := b.lane("a", slow.execute)
			blocked, move := b.stuck("b")
			other, conn := b.reader(b.conn()), b.conn()
			other.publish(blocked, other.batch(1000, 1), enqueueDrop, nil, 0)
			for range 2 {
				r := b.reader(conn)
				go r.publish(l, r.batch(450, 1), enqueueDrop, nil, 0)
				synctest.Wait()
			}
			time.AfterFunc(3*time.Second, func() { close(slow.pass) })
			r := b.reader(conn)
			for _, want := range []reason{why, reasonNone} { // the first wait is too long
				if got := r.publish(l, r.batch(450, 1), enqueueFail, nil, 2*time.Second); got != want {
					t.Errorf("%s: reason %d, want %d", reasonNames[why], got, want)
				}
			}
			move()
			b.wantEmpty(t, conn)
		})
	}
}

func withoutRoom(t *testing.T, cfg Config, why reason, policy enqueuePolicy, size int64) {
	b := newBench(t, cfg)
	l, move := b.stuck("a")
	conn, other := b.conn(), b.conn()
	first := b.reader(conn)
	// The first publish is parked and has no place in the queue. For reasonItems a second one takes
	// the only place.
	before := 1
	if why == reasonItems {
		before = 2
	}
	for range before {
		if got := first.publish(l, first.batch(size, 1), enqueueDrop, nil, 0); got != reasonNone {
			t.Fatalf("the first: %d", got)
		}
	}
	if why == reasonBytes {
		conn = other // so that the limit of the tenant applies, not that of the connection
	}
	r := b.reader(conn)
	began := time.Now()
	try := func(done <-chan struct{}, timeout time.Duration) reason {
		return r.publish(l, r.batch(size, 7), policy, done, timeout)
	}
	var got reason
	var dropped, rejected, gone, accepted uint64
	switch policy {
	case enqueueDrop:
		got, dropped = try(nil, 0), 7
	case enqueueFail:
		got, rejected = try(nil, 0), 7
	case enqueueWait:
		got, rejected = try(nil, 2*time.Second), 7
		if waited := time.Since(began); waited != 2*time.Second {
			t.Errorf("waited for %v", waited)
		}
		// Now there is room before the time is over.
		time.AfterFunc(time.Second, move)
		time.AfterFunc(time.Second+1, move)
		if again := try(nil, 2*time.Second); again != reasonNone {
			t.Errorf("with room after a second: reason %d", again)
		}
		accepted = 7
	case enqueueBackpressure:
		done := make(chan struct{})
		time.AfterFunc(time.Hour, func() { close(done) })
		got, gone = try(done, 0), 7
		if waited := time.Since(began); waited != time.Hour {
			t.Errorf("waited for %v", waited)
		}
		time.AfterFunc(time.Hour, move)
		time.AfterFunc(time.Hour+1, move)
		if again := try(nil, 0); again != reasonNone {
			t.Errorf("with room after an hour: reason %d", again)
		}
		accepted = 7
	}
	if got != why {
		t.Errorf("reason %d, want %d", got, why)
	}
	for b.pendingNow() > 0 {
		move()
		synctest.Wait()
	}
	c := b.counts
	want := ingressCounts{received: uint64(before) + dropped + rejected + gone + accepted, accepted: uint64(before) + accepted, rejected: rejected, dropped: dropped + gone}
	if c.received != want.received || c.accepted != want.accepted || c.rejected != want.rejected || c.dropped != want.dropped {
		t.Errorf("counted %+v, want %+v", c, want)
	}
	tc := b.tenants["a"]
	if tc.dropped[why] != dropped || tc.rejected[why] != rejected || tc.gone[why] != gone || l.dropped != dropped+gone || l.rejected != rejected {
		t.Errorf("counted by reason %+v, lane %d dropped, %d rejected", tc, l.dropped, l.rejected)
	}
	if policy >= enqueueWait && (c.blocked[why.checkpoint()].Total() == 0 || c.waits.Total() != 2) {
		t.Errorf("waits: %+v", c)
	}
	b.wantEmpty(t, conn)
}

func (b *bench) pendingNow() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.pending
}

// TestOversize checks that a publish larger than the whole budget is admitted when nothing else is
// held, and that no other publish is admitted beside it.
func TestOversize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, Config{PubConnInflightBytes: 1000, PubInflightBytes: 2000})
		l, move := b.stuck("a")
		conn := b.conn()
		r, s := b.reader(conn), b.reader(conn)
		if why := r.publish(l, r.batch(5000, 1), enqueueDrop, nil, 0); why != reasonNone {
			t.Fatalf("alone: reason %d", why)
		}
		if why := r.publish(l, r.batch(1, 1), enqueueDrop, nil, 0); why != reasonConnBytes {
			t.Errorf("beside it: reason %d", why)
		}
		o := b.reader(b.conn())
		if why := o.publish(l, o.batch(1, 1), enqueueDrop, nil, 0); why != reasonBytes {
			t.Errorf("beside it, other connection: reason %d", why)
		}
		move()
		if why := r.publish(l, r.batch(10, 1), enqueueDrop, nil, 0); why != reasonNone {
			t.Fatalf("after it: reason %d", why)
		}
		large := make(chan reason)
		go func() { large <- s.publish(l, s.batch(5000, 1), enqueueBackpressure, nil, 0) }()
		synctest.Wait()
		// Small publishes overtake the large one as long as this does not make it wait longer.
		if why := r.publish(l, r.batch(10, 1), enqueueDrop, nil, 0); why != reasonNone {
			t.Errorf("past a waiting one: reason %d", why)
		}
		move() // finishes the publish that the large one waits for; only the overtaking one is left
		synctest.Wait()
		if why := r.publish(l, r.batch(10, 1), enqueueDrop, nil, 0); why != reasonConnBytes {
			t.Errorf("in the way of the large one: reason %d", why)
		}
		move()
		if why := <-large; why != reasonNone {
			t.Errorf("large: reason %d", why)
		}
		for b.pendingNow() > 0 {
			move()
			synctest.Wait()
		}
		b.wantEmpty(t, conn)
	})
}

// TestOrder checks that publishes of one lane are executed one at a time and in order, with one
// executor and with four.
func TestOrder(t *testing.T) {
	for _, workers := range []int{1, 4} {
		b := newBench(t, Config{PubWorkers: workers, PubIngressWait: true, PubQueueDepth: 3})
		const lanes, readers, each = 3, 4, 500
		var ls []*lane
		for range lanes {
			var busy atomic.Bool
			last := make(map[int]int)
			ls = append(ls, b.lane("a", func(bt *batch, _ *waiter) bool {
				if busy.Swap(true) {
					t.Error("two at a time")
				}
				from, seq := bt.payloadSize, bt.count
				if seq <= last[from] {
					t.Errorf("reader %d: %d after %d", from, seq, last[from])
				}
				last[from] = seq
				busy.Store(false)
				return false
			}))
		}
		var wg sync.WaitGroup
		conn := b.conn()
		for from := range readers {
			wg.Go(func() {
				r := b.reader(conn)
				for i := range each {
					bt := r.batch(100, i+1)
					bt.payloadSize = from
					r.publish(ls[(from+i)%lanes], bt, enqueueBackpressure, nil, 0)
				}
			})
		}
		wg.Wait()
		b.wantEmpty(t, conn)
	}
}

// TestRandomIngress publishes at random with every policy, while publishes are parked and
// connections end. The counters and limits must be right at any time, and nothing may be held at
// the end.
func TestRandomIngress(t *testing.T) {
	var given [numReasons]atomic.Uint64
	for seed := range uint64(8) {
		synctest.Test(t, func(t *testing.T) {
			t.Log("seed", seed)
			randomIngress(t, seed, &given)
		})
	}
	for why := range given {
		if given[why].Load() == 0 {
			t.Errorf("no publish of any seed ended with reason %d", why)
		}
	}
}

func randomIngress(t *testing.T, seed uint64, given *[numReasons]atomic.Uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	cfg := Config{
		PubWorkers: 1 + rng.IntN(4), PubQueueDepth: 1 + rng.IntN(5), CoreShards: rng.IntN(3),
		PubConnInflightBytes: int64(500 + rng.IntN(5000)), PubInflightBytes: int64(1000 + rng.IntN(10_000)),
	}
	b := newBench(t, cfg)
	var moves []func()
	var executed atomic.Uint64
	for i := range 6 {
		tenant := fmt.Sprint(i % 3)
		if i%2 == 0 {
			_, move := b.stuck(tenant)
			moves = append(moves, move)
			continue
		}
		b.lane(tenant, func(bt *batch, _ *waiter) bool { executed.Add(uint64(bt.count)); return false })
	}
	const readers, each = 12, 850 // some 10,000 publishes
	var wg sync.WaitGroup
	var conns []*budget
	for k := range readers {
		if k%3 == 0 {
			conns = append(conns, b.conn())
		}
		conn := conns[len(conns)-1]
		rng := rand.New(rand.NewPCG(seed, uint64(100+k)))
		wg.Go(func() {
			r := b.reader(conn)
			done := make(chan struct{})
			for i := range each {
				if i == each/2 && k%4 == 0 {
					close(done) // the connection ends; its accepted publishes are still executed
				}
				size := int64(1 + rng.IntN(1<<rng.IntN(11)))
				if rng.IntN(100) == 0 {
					size = 20_000
				}
				timeout := time.Duration(0)
				policy := enqueuePolicy(rng.IntN(4))
				if policy == enqueueWait {
					timeout = time.Duration(rng.IntN(3000)) * time.Microsecond
				}
				why := r.publish(b.lanes[rng.IntN(len(b.lanes))], r.batch(size, 1+rng.IntN(3)), policy, done, timeout)
				given[why].Add(1)
				if rng.IntN(50) == 0 {
					time.Sleep(time.Millisecond) // on the clock of synctest: lets the queues become empty now and then
				}
			}
		})
	}
	over := make(chan struct{})
	var mover sync.WaitGroup
	mover.Go(func() {
		for {
			for _, m := range moves {
				m()
			}
			b.check(t)
			select {
			case <-over:
				return
			case <-time.After(50 * time.Microsecond):
			}
		}
	})
	wg.Wait()
	for b.pendingNow() > 0 {
		time.Sleep(time.Millisecond) // on the clock of synctest: mover goes on meanwhile
	}
	close(over)
	mover.Wait()
	b.check(t)
	b.wantEmpty(t, conns...)
}

// check checks what must be true at any time.
func (b *bench) check(t *testing.T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	c := &b.counts
	if c.received != c.accepted+c.rejected+c.dropped {
		t.Errorf("%d received, %d accepted, %d rejected, %d dropped", c.received, c.accepted, c.rejected, c.dropped)
	}
	for _, q := range b.queues {
		slots, lent, backlog := 0, 0, 0
		for _, tn := range q.tenants {
			slots += tn.slots
			lent += max(0, tn.slots-q.slotsPerTenant)
			backlog += tn.backlog
			if tn.slotLine.Len() > 0 && q.hasSlotFor(tn) {
				t.Errorf("tenant %s waits for a slot that is free", tn.name)
			}
		}
		if slots != q.slotsInUse || lent != q.lent || lent > q.lendable || slots > q.totalSlots() {
			t.Errorf("%d slots, %d lent, %d queued batches: %+v", slots, lent, backlog, q)
		}
		if q.numReady > q.starting && q.running < q.permits {
			t.Errorf("%d lanes ready, %d of %d executors at work", q.numReady, q.running, q.permits)
		}
	}
	held, lent := int64(0), int64(0)
	for name, tn := range b.tenants {
		held += tn.bytes.held
		lent += b.all.Borrowed(tn.bytes.held)
		if first := tn.bytes.line.First(); first != nil && tn.bytes.fits(tn.bytes.held, first.batch.ingress.held) {
			t.Errorf("tenant %s: %d bytes held, %d of %d lent, and one of %d waits", name, tn.bytes.held, b.all.lent, b.all.Common, first.batch.ingress.held)
		}
	}
	if held != b.all.held || lent != b.all.lent {
		t.Errorf("%d bytes held, %d lent; counted %d and %d", held, lent, b.all.held, b.all.lent)
	}
}
