package client

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
)

// admission bounds the memory of a Publisher: each batch acquires its size in bytes from a fixed budget
// before it is encoded, and releases the bytes when it is finished. The budget is checkpoint 1 in
// docs/backpressure.md.
type admission struct {
	budget    *semaphore.Weighted
	held      atomic.Int64 // bytes currently acquired
	highWater atomic.Int64 // maximum of held so far
}

// tryAcquire acquires n bytes without blocking and reports whether it succeeded.
func (a *admission) tryAcquire(n int64) bool {
	ok := a.budget.TryAcquire(n)
	if ok {
		a.take(n)
	}
	return ok
}

// acquire acquires n bytes, blocking until they are available or ctx is done.
func (a *admission) acquire(ctx context.Context, n int64) error {
	err := a.budget.Acquire(ctx, n)
	if err == nil {
		a.take(n)
	}
	return err
}

// take records n newly acquired bytes in the statistics.
func (a *admission) take(n int64) {
	raise(&a.highWater, a.held.Add(n))
}

// release returns n bytes to the budget.
func (a *admission) release(n int64) {
	a.held.Add(-n) // before Release: otherwise the next caller could add its bytes first, and held would exceed the budget
	a.budget.Release(n)
}

// raise atomically sets high to max(high, v). In the common case v is not larger, and the call costs
// one atomic load.
func raise(high *atomic.Int64, v int64) {
	for old := high.Load(); v > old && !high.CompareAndSwap(old, v); old = high.Load() {
	}
}
