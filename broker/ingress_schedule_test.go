package broker

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
)

// TestRoundRobin floods the queue from one tenant. Publishes of another tenant must still be
// admitted, and executed after about one turn (64 KiB) of the first.
func TestRoundRobin(t *testing.T) {
	for _, size := range []int64{1000, 30_000, 1 << 20} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t, Config{PubWorkers: 1, PubInflightBytes: 1 << 40, PubConnInflightBytes: 1 << 40, PubQueueDepth: 500})
				g := turnstile{pass: make(chan struct{})}
				flood, quiet := b.lane("flood", g.execute), b.lane("quiet", g.execute)
				conn := b.conn()
				r := b.reader(conn)
				go r.publish(flood, r.batch(size, 1), enqueueDrop, nil, 0) // keeps the only executor busy
				synctest.Wait()
				w := b.reader(conn)
				shed := 0
				for range 2000 {
					if w.publish(flood, w.batch(size, 1), enqueueDrop, nil, 0) != reasonNone {
						shed++
					}
				}
				const quiets = 20
				for range quiets {
					if why := w.publish(quiet, w.batch(1000, 2), enqueueDrop, nil, 0); why != reasonNone {
						t.Fatalf("the quiet tenant was refused: reason %d", why)
					}
				}
				if shed == 0 {
					t.Error("the flood was admitted whole: the test tests nothing")
				}
				close(g.pass)
				<-b.whenEmpty()
				// The quiet tenant needs only one turn for its 20 KB. Before that, the other one
				// may use its own turn and finish the publish that it has begun.
				at := 0
				order := g.order()
				for i, n := range order {
					if n == 2 {
						at = i
					}
				}
				if limit := int64(bytesPerTurn + 2*size); int64(at-quiets)*size > 2*limit {
					t.Errorf("the quiet tenant was done after %d publishes of %d bytes of the other", at-quiets, size)
				}
				b.wantEmpty(t, conn)
			})
		})
	}
}

// A tiny publish to thousands of subscriptions takes as long as a large one. Earlier only its bytes counted, so that another
// tenant had to wait for 2,000 of them.
func TestRoundRobinCountsFanout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, Config{PubWorkers: 1, PubQueueDepth: 500})
		g := turnstile{pass: make(chan struct{})}
		wide, quiet := b.lane("wide", g.execute), b.lane("quiet", g.execute)
		wide.subscriptions.Store(4000)
		conn := b.conn()
		r := b.reader(conn)
		go r.publish(wide, r.batch(30, 1), enqueueDrop, nil, 0) // keeps the only executor busy
		synctest.Wait()
		w := b.reader(conn)
		for range 400 {
			w.publish(wide, w.batch(30, 1), enqueueDrop, nil, 0)
		}
		w.publish(quiet, w.batch(30, 2), enqueueDrop, nil, 0)
		close(g.pass)
		<-b.whenEmpty()
		if at := slices.Index(g.order(), 2); at < 0 || at > 2 {
			t.Errorf("the quiet tenant came after %d publishes of the other", at)
		}
		b.wantEmpty(t, conn)
	})
}

// TestRoundRobinByBytes checks that tenants get equal numbers of bytes, not of publishes: 10
// publishes of 1 MiB for one, 40 of 256 KiB for the other.
func TestRoundRobinByBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, Config{PubWorkers: 1, PubInflightBytes: 1 << 40, PubConnInflightBytes: 1 << 40, PubQueueDepth: 500})
		g := turnstile{pass: make(chan struct{})}
		l1, l2 := b.lane("one", g.execute), b.lane("two", g.execute)
		conn := b.conn()
		r := b.reader(conn)
		go r.publish(l1, r.batch(1, 3), enqueueDrop, nil, 0)
		synctest.Wait()
		w := b.reader(conn)
		for range 100 {
			w.publish(l1, w.batch(1<<20, 1), enqueueDrop, nil, 0)
			w.publish(l2, w.batch(256<<10, 2), enqueueDrop, nil, 0)
		}
		close(g.pass)
		<-b.whenEmpty()
		var bytes [3]int
		for _, n := range g.order()[1:51] {
			bytes[n] += map[int]int{1: 1 << 20, 2: 256 << 10}[n]
		}
		if d := bytes[1] - bytes[2]; d < -2<<20 || d > 2<<20 {
			t.Errorf("of the first 50 publishes one has %d bytes, the other %d", bytes[1], bytes[2])
		}
		b.wantEmpty(t, conn)
	})
}

// put adds a batch to a lane, without an executor that takes it.
func (b *bench) put(l *lane, size int64) *batch {
	p := &batch{}
	p.ingress.held = size
	l.queue.push(l, p)
	return p
}

// TestTurnsBetweenLargeBatches has a batch of little more than one turn between two large ones. Its
// tenant must not get the many turns that the others need.
func TestTurnsBetweenLargeBatches(t *testing.T) {
	b := newBench(t, Config{PubWorkers: 1})
	before, middle, after, quiet := b.lane("before", nil), b.lane("middle", nil), b.lane("after", nil), b.lane("quiet", nil)
	b.put(before, 16<<20)
	b.put(middle, bytesPerTurn+1)
	b.put(after, 16<<20)
	if l, _ := b.queues[0].pick(); l != middle {
		t.Fatalf("a batch of tenant %s came first", l.tenant.name)
	}
	b.put(quiet, 1000)
	if l, _ := b.queues[0].pick(); l != quiet {
		t.Errorf("a batch of tenant %s came before a small one", l.tenant.name)
	}
}

// TestTurnAfterWithdrawal withdraws the only ready batch of a tenant that does not have its turn.
// When another lane of the tenant is ready, the tenant must wait for its turn as before.
func TestTurnAfterWithdrawal(t *testing.T) {
	b := newBench(t, Config{PubWorkers: 1})
	first, running, withdrawn := b.lane("first", nil), b.lane("second", nil), b.lane("second", nil)
	q := first.queue
	b.put(running, 10)
	q.pick()
	b.put(running, 10) // waits until the lane is no longer running
	b.put(first, 10)
	q.withdraw(withdrawn, b.put(withdrawn, 10))
	running.state = laneIdle
	q.makeReady(running)
	if l, _ := q.pick(); l != first {
		t.Error("the second tenant took the turn of the first")
	}
}

// TestGuaranteedDepth checks that checkpoint 4 has max(depth x workers, depth x tenants) places,
// and that each tenant always finds depth places.
func TestGuaranteedDepth(t *testing.T) {
	for _, tt := range []struct{ tenants, workers, depth, first int }{
		{1, 4, 10, 40}, // all places
		{2, 4, 10, 30}, // its own places and all that can be borrowed
		{4, 4, 10, 10},
		{6, 2, 10, 10},
	} {
		b := newBench(t, Config{PubWorkers: tt.workers, PubQueueDepth: tt.depth})
		conn := b.conn()
		r := b.reader(conn)
		var moves []func()
		for i := range tt.tenants {
			_, move := b.stuck(fmt.Sprint(i))
			moves = append(moves, move)
		}
		for i, l := range b.lanes {
			admitted := -1 // the parked publish is admitted too, but needs no place
			for r.publish(l, r.batch(10, 1), enqueueDrop, nil, 0) == reasonNone {
				admitted++
			}
			if want := tt.depth; i == 0 && admitted != tt.first || i > 0 && admitted != want {
				t.Errorf("%+v: tenant %d has %d admitted", tt, i, admitted)
			}
		}
		for b.pendingNow() > 0 {
			for _, m := range moves {
				m()
			}
		}
		q := b.queues[0]
		if want := max(tt.depth*tt.workers, tt.depth*tt.tenants); q.totalSlots() != want || q.peakSlotsInUse > want {
			t.Errorf("%+v: bound %d, high water %d, want %d", tt, q.totalSlots(), q.peakSlotsInUse, want)
		}
		b.wantEmpty(t, conn)
	}
}
