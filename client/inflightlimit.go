package client

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
)

// admission bounds the memory of a Publisher. Each batch acquires its size in bytes from a fixed
// budget before it is encoded, and releases the bytes when it is finished. It is safe for concurrent
// use. docs/backpressure.md describes this limit as checkpoint 1.
type admission struct {
	budget *semaphore.Weighted // one unit per byte

	// For statistics only; the semaphore does not tell how much of it is in use.
	held      atomic.Int64 // bytes currently acquired
	highWater atomic.Int64 // maximum of held so far
}

// tryAcquire acquires n bytes without blocking and reports whether it succeeded.
func (a *admission) tryAcquire(n int64) bool {
	if !a.budget.TryAcquire(n) {
		return false
	}
	a.recordAcquired(n)
	return true
}

// acquire acquires n bytes, blocking until they are available or ctx is done.
func (a *admission) acquire(ctx context.Context, n int64) error {
	if err := a.budget.Acquire(ctx, n); err != nil {
		return err
	}
	a.recordAcquired(n)
	return nil
}

// release returns n bytes to the budget.
func (a *admission) release(n int64) {
	// Lower held first. Otherwise the next caller could add its bytes in between, and held would
	// exceed the budget.
	a.held.Add(-n)
	a.budget.Release(n)
}

func (a *admission) recordAcquired(n int64) {
	held := a.held.Add(n)
	raise(&a.highWater, held)
}

// raise atomically sets high to max(high, v). In the common case v is not larger, and the call costs
// one atomic load.
func raise(high *atomic.Int64, v int64) {
	for {
		old := high.Load()
		if v <= old {
			return
		}
		if high.CompareAndSwap(old, v) {
			return
		}
	}
}
