package broker

import (
	"sync"
	"sync/atomic"

	"felix/broker/internal/shares"
)

// A totalBudget caps the memory that all subscriptions together hold for undelivered messages. A
// batch counts from when it enters a subscriber queue until it is written or dropped. Each tenant
// has a reserved share and can borrow from a common pool; see shares.Division.
//
// A subscription uses the totalShare of its tenant: it takes bytes with tryTake and returns them
// with giveBack. Under PolicyBlock it can also wait in line for bytes; see subscriberbudgetwait.go.
type totalBudget struct {
	shares.Division
	shares []*totalShare // one per tenant; immutable

	waiters atomic.Int32 // length of waiting, so that wake needs no lock while nobody waits
	mu      sync.Mutex   // no other lock is taken while this one is held
	lent    atomic.Int64 // bytes borrowed from the common pool; grows only while mu is held

	// Guarded by mu.
	waiting []totalWait // oldest first, each subscription at most once
	waking  bool        // a goroutine is in wake
	recheck bool        // the goroutine in wake must make another pass
}

// A totalShare is one tenant's account in a totalBudget. While the tenant stays within its share
// and none of its batches waits, taking and returning bytes needs no lock and changes only this
// tenant's counters.
type totalShare struct {
	budget *totalBudget // immutable

	held    atomic.Int64 // bytes that the tenant holds, including borrowed ones
	waiters atomic.Int32 // waiting subscriptions of this tenant

	// The remaining fields are guarded by budget.mu.
	overtakingBytes int64 // bytes of batches that overtook the tenant's oldest waiting batch

	// Scratch state of totalBudget.runnable.
	expected     int64 // bytes that the tenant will hold once the chosen batches have taken theirs
	earlierWaits bool  // an earlier batch of this tenant is waiting
}

// newTotalBudget divides maxBytes among the tenants.
func newTotalBudget(maxBytes int64, tenants int) *totalBudget {
	t := &totalBudget{Division: shares.Divide(maxBytes, tenants)}
	for range tenants {
		t.shares = append(t.shares, &totalShare{budget: t})
	}
	return t
}

// held returns how many bytes all tenants hold.
func (t *totalBudget) held() (sum int64) {
	for _, s := range t.shares {
		sum += s.held.Load()
	}
	return sum
}

// tryTake takes size bytes without waiting, and reports whether it succeeded.
func (s *totalShare) tryTake(size int64) bool {
	if s.waiters.Load() == 0 && s.takeWithinShare(size) {
		return true
	}
	// Check without the lock first, because a subscription that is dropping batches fails here often.
	if !s.fitsAfterFreeing(size, 0) {
		return false
	}
	s.budget.mu.Lock()
	defer s.budget.mu.Unlock()
	if s.waiters.Load() > 0 {
		return s.takeOutOfTurn(size)
	}
	return s.takeOrBorrow(size)
}

// takeWithinShare takes size bytes if they fit the tenant's share. It never borrows, and so needs no
// lock.
func (s *totalShare) takeWithinShare(size int64) bool {
	for {
		held := s.held.Load()
		if held+size > s.budget.Share {
			return false
		}
		if s.held.CompareAndSwap(held, held+size) {
			return true
		}
	}
}

// takeOrBorrow takes size bytes if they fit, and borrows if necessary. The caller must hold
// budget.mu, which keeps other tenants from borrowing concurrently.
func (s *totalShare) takeOrBorrow(size int64) bool {
	t := s.budget
	for {
		held := s.held.Load()
		if !t.Fits(held, size, t.lent.Load()) {
			return false
		}
		loan := t.loanFor(held, size)
		t.lent.Add(loan)
		if s.held.CompareAndSwap(held, held+size) {
			return true
		}
		// takeWithinShare or giveBack has changed held meanwhile. Undo the loan and try again. wake
		// needs the lock, so it cannot have seen the inflated value.
		t.lent.Add(-loan)
	}
}

// fitsAfterFreeing reports whether size bytes would fit if the tenant first returned freedBytes. It
// takes no lock, so the answer may be stale.
func (s *totalShare) fitsAfterFreeing(size, freedBytes int64) bool {
	t := s.budget
	heldAfter := s.held.Load() - freedBytes
	repaid := t.loanFor(heldAfter, freedBytes)
	lentAfter := t.lent.Load() - repaid
	return t.Fits(heldAfter, size, lentAfter)
}

// giveBack returns size bytes to the budget. If mustWake is true, a subscription may be waiting for
// them, and the caller must call wake after it has released its locks.
func (s *totalShare) giveBack(size int64) (mustWake bool) {
	t := s.budget
	heldAfter := s.held.Add(-size)
	repaid := t.loanFor(heldAfter, size)
	if repaid > 0 {
		t.lent.Add(-repaid)
		return true // any tenant may be waiting for the common pool
	}
	return s.waiters.Load() > 0
}

// loanFor returns how many of size bytes come from the common pool when a tenant holds them on top
// of held bytes. For example, with a share of 8 and 6 bytes held, 3 of 5 more bytes are a loan.
func (t *totalBudget) loanFor(held, size int64) int64 {
	return t.Borrowed(held+size) - t.Borrowed(held)
}
