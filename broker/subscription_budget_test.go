package broker

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/felix/wire"
)

// publishTest publishes a batch to the stream and waits until no subscription blocks it any more.
func publishTest(st *stream, count, size int) {
	woken := make(chan struct{}, 1)
	w := waiter{ready: func() { woken <- struct{}{} }}
	st.mu.Lock()
	base := st.ring.next
	b := testBatch(&st.broker.pool, base, count, size)
	st.ring.next += uint64(count)
	subs := st.subs
	st.mu.Unlock()
	w.pending.Store(1)
	for _, sub := range subs {
		sub.offer(b, &w)
	}
	b.release()
	if w.pending.Add(-1) != 0 {
		<-woken
	}
}

// TestTotalBudget publishes to many subscriptions under PolicyBlock, with a total budget that is
// much too small. Nothing may be lost or wait for ever, and the limit must hold. Some batches are
// larger than the whole budget. The streams belong to one tenant or to three.
func TestTotalBudget(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { totalBudgetRun(t, seed) }) })
	}
}

func totalBudgetRun(t *testing.T, seed uint64) {
	const total = 6000
	var others []wire.Scope
	if seed%2 == 1 {
		others = []wire.Scope{{Tenant: "t2", Namespace: "n", Stream: "a"}, {Tenant: "t2", Namespace: "n", Stream: "b"}, {Tenant: "t3", Namespace: "n", Stream: "a"}}
	}
	b := testBroker(t, Config{
		Streams:               others,
		SubscriberQueuePolicy: PolicyBlock, SubscriberLaneQueuePolicy: Policy(seed % 3),
		SubscriberQueueMaxBytesTotal: total, EventBatchMaxDelay: -1,
	}, 5-len(others))
	var writers, publishers, watch sync.WaitGroup
	var subs []*subscription
	for i, st := range b.streamList {
		for k := range 1 + i {
			rng := rand.New(rand.NewPCG(seed, uint64(10*i+k)))
			sink := &testSink{write: func(int) error {
				if rng.IntN(5) == 0 {
					time.Sleep(time.Duration(rng.IntN(20)) * time.Microsecond)
				}
				return nil
			}}
			sub := addTestSubscription(b, st, sink, true)
			subs = append(subs, sub)
			writers.Go(sub.run)
		}
	}
	over := make(chan struct{})
	for i, st := range b.streamList {
		publishers.Go(func() {
			rng := rand.New(rand.NewPCG(seed, uint64(100+i)))
			for n := range 600 {
				size := 50 + rng.IntN(2500)
				if n%100 == 50 {
					size = total + rng.IntN(total)
				}
				publishTest(st, 1, size)
			}
		})
	}
	watch.Go(func() {
		for {
			for _, tn := range b.tenants {
				if held := tn.subscribers.held.Load(); held > 2*total+100+batchOverheadBytes {
					t.Errorf("tenant %s holds %d bytes, want at most one oversize batch", tn.tenant, held)
				}
			}
			select {
			case <-over:
				return
			case <-time.After(50 * time.Microsecond):
			}
		}
	})
	publishers.Wait()
	close(over)
	watch.Wait()
	for _, sub := range subs {
		sub.drain()
	}
	writers.Wait()
	for _, sub := range subs {
		if st := account(sub); st.Published != 600 || st.DroppedQueue != 0 || st.Written+st.DroppedWriter != 600 {
			t.Errorf("%+v", st)
		}
	}
	if n := len(b.subscriberTotal.waiting); n != 0 {
		t.Errorf("%d still wait", n)
	}
}

// TestTotalOrder checks that small batches overtake a large one that waits, but only until they add
// up to the whole budget.
func TestTotalOrder(t *testing.T) {
	b := testBroker(t, Config{SubscriberQueuePolicy: PolicyBlock, SubscriberQueueMaxBytesTotal: 10_000, EventBatchMaxDelay: -1}, 3)
	sub := func(i int) *subscription {
		s := addTestSubscription(b, b.streamList[i], &testSink{}, true)
		t.Cleanup(func() { s.close(); endTest(s) })
		return s
	}
	stuck, large, small := sub(0), sub(1), sub(2)
	var w [3]waiter
	var ready [3]int
	for i := range w {
		w[i].ready = func() { ready[i]++ }
	}
	offer(stuck, testBatch(&b.pool, 0, 1, 4000), &w[0])
	offer(large, testBatch(&b.pool, 0, 1, 9000), &w[1])
	if st := account(large); st.Queued != 1 || w[1].pending.Load() != 1 {
		t.Fatalf("the large batch does not wait: %+v", st)
	}
	passed := 0
	for i := range 20 {
		offer(small, testBatch(&b.pool, uint64(i), 1, 1000), &w[2])
		if w[2].pending.Load() != 0 {
			break
		}
		passed++
		pumpTest(small)
	}
	if passed != 5 {
		t.Errorf("%d small batches passed, want 5: one budget", passed)
	}
	if ready[1] != 0 {
		t.Fatal("the large one has been let in beside the others")
	}
	pumpTest(stuck)
	if ready[1] != 1 {
		t.Errorf("the large batch is still not in: %+v", account(large))
	}
	pumpTest(large)
	if ready[2] != 1 {
		t.Errorf("the small one behind it is still not in: %+v", account(small))
	}

	// The end of a subscription makes room too. It also ends its wait, so that those behind it can
	// go on.
	pumpTest(small)
	offer(stuck, testBatch(&b.pool, 1, 1, 7000), &w[0])
	offer(large, testBatch(&b.pool, 1, 1, 20_000), &w[1])
	b.tenants[0].subscribers.overtakingBytes = 10_000
	offer(small, testBatch(&b.pool, 100, 1, 500), &w[2])
	if w[1].pending.Load() != 1 || w[2].pending.Load() != 1 {
		t.Fatal("they do not wait")
	}
	large.close()
	if ready[1] != 2 || ready[2] != 2 {
		t.Errorf("after the end of the first in line: ready %v, want 2 each", ready[1:])
	}
	stuck.close()
	small.close()
	if held := b.subscriberTotal.held(); held != 0 {
		t.Errorf("%d bytes held", held)
	}
}

// pumpTest does the work of the writer goroutine: it writes everything in the group and the outbox.
func pumpTest(sub *subscription) {
	for {
		sub.mu.Lock()
		if !sub.group.empty() {
			sub.endWrite(true)
		}
		more := sub.nextStep() == stepWrite
		sub.unlock()
		if !more {
			return
		}
		if _, err := sub.write(); err != nil {
			panic(err)
		}
	}
}

// endTest finishes a closed subscription that has no writer goroutine.
func endTest(sub *subscription) {
	sub.mu.Lock()
	sub.nextStep()
	sub.unlock()
	sub.finish()
}

// TestTinyBatchesCountTheirMemory fills the queue of a subscription that nobody reads with messages
// of one byte. Once only their event frames counted, and they occupied thirty times the budget.
func TestTinyBatchesCountTheirMemory(t *testing.T) {
	const total = 16 << 20
	b := testBroker(t, Config{SubscriberQueueCapacity: 1 << 20, SubscriberQueueMaxBytesTotal: total, SubscriberLaneQueuePolicy: PolicyBlock}, 1)
	sub := addTestSubscription(b, b.streamList[0], &testSink{}, true)
	before := heapInUse()
	for i := range uint64(1 << 20) {
		offer(sub, testBatch(&b.pool, i, 1, 8), &waiter{})
		if account(sub).DroppedQueue > 0 {
			break
		}
	}
	used := heapInUse() - before
	if st := account(sub); st.DroppedQueue != 1 || used > total || used < total/2 {
		t.Errorf("%d messages occupy %d bytes when the budget of %d is full", st.Queued+st.QueuedWriter, used, total)
	}
	sub.close()
	endTest(sub)
}

func heapInUse() int64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
