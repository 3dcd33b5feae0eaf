package broker

import (
	"slices"
	"sync"
	"sync/atomic"
)

// A totalBudget caps the memory that all subscriptions together hold for undelivered messages. A
// batch counts once, for as long as any subscription holds it; see holdings. Each tenant has a
// reserved share and can borrow from a common pool; see tenantShares.
//
// A subscription uses the totalShare of its tenant: it takes bytes with tryTake and returns them
// with giveBack. Under PolicyBlock it can also wait in line for bytes; see takeOrWait.
type totalBudget struct {
	tenantShares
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
	t := &totalBudget{tenantShares: divideAmongTenants(maxBytes, tenants)}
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
	if size == 0 || s.waiters.Load() == 0 && s.takeWithinShare(size) {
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

// Batches wait in a line for room in the totalBudget, which happens only
// under PolicyBlock. After bytes are returned, wake retries each waiting batch that would now fit,
// by running its subscription's feeder.
//
// Each tenant's waiting batches are served in order, except that a batch that fits may overtake one
// that does not. A large batch for a stalled client therefore does not block the others. Tenants do
// not queue behind each other; they only wait for borrowed bytes to be returned.
//
// takeOrWait, cancelWait and wake lock totalBudget.mu. The other methods here need it locked.

// A totalWait is a subscription whose blocked batch waits for room.
type totalWait struct {
	sub        *subscription
	batch      *batch // sub's reference keeps it until the wait ends
	entryBytes int64  // what sub needs besides
}

// size returns the bytes that the subscription needs. They fall when another gets the batch.
func (w totalWait) size() int64 { return w.batch.unchargedBytes() + w.entryBytes }

// takeOrWait takes size bytes for the blocked batch of a subscription. If there is no room, it
// returns false, and the subscription waits in line for room. Once there is room, wake makes its
// feeder try again. A subscription that already waits keeps its place. The caller must hold sub.mu.
func (s *totalShare) takeOrWait(sub *subscription, size int64) (taken bool) {
	t := s.budget
	t.mu.Lock()
	defer t.mu.Unlock()
	// Join the line before trying, so that any bytes returned from now on trigger a wake and the
	// wake-up cannot be lost.
	i := t.placeOf(sub)
	if i < 0 {
		i = t.joinLine(sub)
	}
	t.waiting[i].entryBytes = sub.held.nextEntryBytes()
	switch {
	case size == 0:
		taken = true
	case i == t.firstPlaceOf(s):
		taken = s.takeOrBorrow(size)
	default:
		taken = s.takeOutOfTurn(size)
	}
	if taken {
		t.leaveLine(i)
	}
	return taken
}

// takeOutOfTurn takes size bytes for a batch that overtakes the tenant's oldest waiting batch.
func (s *totalShare) takeOutOfTurn(size int64) bool {
	if !s.mayOvertake() || !s.takeOrBorrow(size) {
		return false
	}
	s.overtakingBytes += size
	return true
}

// mayOvertake reports whether the tenant's oldest waiting batch may still be overtaken. To prevent
// starvation, that stops once the overtaking batches add up to the most that a tenant can hold.
func (s *totalShare) mayOvertake() bool {
	maxPerTenant := s.budget.Share + s.budget.Common
	return s.overtakingBytes < maxPerTenant
}

// cancelWait ends the wait of a subscription, if there is one. The caller must then call wake,
// because other subscriptions may be waiting behind this one.
func (s *totalShare) cancelWait(sub *subscription) {
	if s.waiters.Load() == 0 {
		return
	}
	t := s.budget
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := t.placeOf(sub); i >= 0 {
		t.leaveLine(i)
	}
}

// wake runs the feeder of each waiting subscription that would find room. A feeder may itself
// return bytes and call wake. Such a nested call only asks the outer call for another pass.
func (t *totalBudget) wake() {
	if t.waiters.Load() == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waking {
		t.recheck = true
		return
	}
	t.waking = true
	t.recheck = true
	for t.recheck {
		t.recheck = false
		next := t.runnable()
		t.mu.Unlock() // the feeders take their own locks, and call takeOrWait
		for _, sub := range next {
			sub.runFeeder()
		}
		t.mu.Lock()
	}
	t.waking = false
}

// runnable returns the waiting subscriptions that would find room now, assuming that each earlier
// subscription in the result takes its bytes first.
func (t *totalBudget) runnable() []*subscription {
	for _, s := range t.shares {
		s.expected = s.held.Load()
		s.earlierWaits = false
	}
	var subs []*subscription
	expectedLent := t.lent.Load()
	for _, w := range t.waiting {
		s, size := w.sub.memory, w.size()
		if size == 0 {
			subs = append(subs, w.sub)
			continue
		}
		if s.earlierWaits && !s.mayOvertake() {
			continue
		}
		s.earlierWaits = true
		if t.Fits(s.expected, size, expectedLent) {
			expectedLent += t.loanFor(s.expected, size)
			s.expected += size
			subs = append(subs, w.sub)
		}
	}
	return subs
}

// joinLine adds sub to the end of t.waiting and returns its index.
func (t *totalBudget) joinLine(sub *subscription) int {
	t.waiting = append(t.waiting, totalWait{sub: sub, batch: sub.queue.blocked})
	t.waiters.Add(1)
	sub.memory.waiters.Add(1)
	return len(t.waiting) - 1
}

// leaveLine deletes t.waiting[i]. If that was the tenant's oldest waiter, the overtaking count
// restarts.
func (t *totalBudget) leaveLine(i int) {
	s := t.waiting[i].sub.memory
	if i == t.firstPlaceOf(s) {
		s.overtakingBytes = 0
	}
	t.waiting = slices.Delete(t.waiting, i, i+1)
	t.waiters.Add(-1)
	s.waiters.Add(-1)
}

// placeOf returns the index of sub in t.waiting, or -1.
func (t *totalBudget) placeOf(sub *subscription) int {
	return slices.IndexFunc(t.waiting, func(w totalWait) bool { return w.sub == sub })
}

// firstPlaceOf returns the index of the tenant's oldest subscription in t.waiting, or -1.
func (t *totalBudget) firstPlaceOf(s *totalShare) int {
	return slices.IndexFunc(t.waiting, func(w totalWait) bool { return w.sub.memory == s })
}
