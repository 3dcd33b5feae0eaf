package broker

import (
	"slices"
	"sync"
	"sync/atomic"
)

// A totalBudget caps the memory that all subscriptions together hold for undelivered messages. A
// batch counts from when it enters a subscriber queue until it is written or dropped. Each tenant
// has a reserved share and can borrow from a common pool; see division.
//
// A batch waits for room only under PolicyBlock. After bytes are returned, wake retries each
// waiting batch that would now fit, by running its subscription's feeder.
//
// Each tenant's waiting batches are served in order, except that a batch that fits may overtake one
// that does not. A large batch for a stalled client therefore does not block the others. To prevent
// starvation, overtaking stops once the overtaking batches add up to the maximum that a tenant can
// hold. Tenants do not queue behind each other; they only wait for borrowed bytes to be returned.
type totalBudget struct {
	division
	shares []*totalShare // one per tenant; immutable

	waiters atomic.Int32 // length of waiting, so that wake needs no lock while nobody waits
	mu      sync.Mutex   // no other lock is taken while this one is held
	lent    atomic.Int64 // bytes borrowed from the common pool; grows only while mu is held
	waiting []totalWait  // oldest first, each subscription at most once
	waking  bool         // a goroutine is in wake
	recheck bool         // the goroutine in wake must make another pass
}

// A totalShare is one tenant's account in a totalBudget. While the tenant stays within its share and none
// of its batches waits, taking and returning bytes needs no lock and changes only this tenant's counters.
type totalShare struct {
	budget *totalBudget // immutable

	held    atomic.Int64
	waiters atomic.Int32 // waiting subscriptions of this tenant

	// The remaining fields are guarded by budget.mu.
	overtakingBytes int64 // bytes of batches that overtook the tenant's oldest waiting batch

	// Scratch state of runnable.
	expected     int64 // bytes that the tenant will hold once the chosen batches have taken theirs
	earlierWaits bool  // an earlier batch of this tenant is waiting
}

// A totalWait is a subscription whose blocked batch waits for size bytes.
type totalWait struct {
	sub  *subscription
	size int64
}

// newTotalBudget divides maxBytes among the tenants.
func newTotalBudget(maxBytes int64, tenants int) *totalBudget {
	t := &totalBudget{division: divide(maxBytes, tenants)}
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

// take reserves size bytes without waiting, and reports whether it succeeded.
func (s *totalShare) take(size int64) bool {
	switch {
	case s.waiters.Load() == 0 && s.takeOwn(size):
		return true
	case !s.wouldTake(size, 0):
		return false // lock-free, because a subscription that is dropping batches fails here often
	}
	t := s.budget
	t.mu.Lock()
	defer t.mu.Unlock()
	overtakes := s.waiters.Load() > 0
	if (overtakes && s.overtakingBytes >= t.most()) || !s.grab(size) {
		return false
	}
	if overtakes {
		s.overtakingBytes += size
	}
	return true
}

// most returns the maximum number of bytes that one tenant can hold.
func (t *totalBudget) most() int64 { return t.share + t.common }

// takeOwn takes size bytes if they fit the tenant's share. It never borrows.
func (s *totalShare) takeOwn(size int64) bool {
	for {
		held := s.held.Load()
		if held+size > s.budget.share {
			return false
		}
		if s.held.CompareAndSwap(held, held+size) {
			return true
		}
	}
}

// grab takes size bytes if they fit, and borrows if necessary. The caller must hold budget.mu,
// which keeps other tenants from borrowing concurrently.
func (s *totalShare) grab(size int64) bool {
	t := s.budget
	for {
		held := s.held.Load()
		if !t.fits(held, size, t.lent.Load()) {
			return false
		}
		toBorrow := t.borrowed(held+size) - t.borrowed(held)
		t.lent.Add(toBorrow)
		if s.held.CompareAndSwap(held, held+size) {
			return true
		}
		t.lent.Add(-toBorrow) // undo; wake needs the lock, so it cannot have seen the inflated value
	}
}

// takeOrWait takes size bytes for the blocked batch of a subscription. If there is no room, it
// returns false, and the subscription waits in line for room. Once there is room, wake makes its
// feeder try again. A subscription that already waits keeps its place.
func (s *totalShare) takeOrWait(sub *subscription, size int64) bool {
	t := s.budget
	t.mu.Lock()
	defer t.mu.Unlock()
	i := t.index(sub)
	if i < 0 {
		i = len(t.waiting)
		t.waiting = append(t.waiting, totalWait{sub, size})
		// Register as a waiter before trying grab, so that any bytes returned from now on trigger a
		// wake and the wake-up cannot be lost.
		t.count(s, 1)
	}
	overtakes := t.first(s) != i
	if (overtakes && s.overtakingBytes >= t.most()) || !s.grab(size) {
		return false
	}
	t.remove(i)
	if overtakes {
		s.overtakingBytes += size
	}
	return true
}

// cancel ends the wait of a subscription, if there is one. The caller must then call wake, because
// other subscriptions may be waiting behind this one.
func (s *totalShare) cancel(sub *subscription) {
	if s.waiters.Load() == 0 {
		return
	}
	t := s.budget
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := t.index(sub); i >= 0 {
		t.remove(i)
	}
}

// index returns the position of sub in t.waiting, or -1.
func (t *totalBudget) index(sub *subscription) int {
	return slices.IndexFunc(t.waiting, func(w totalWait) bool { return w.sub == sub })
}

// first returns the index of the tenant's oldest waiting subscription, or -1.
func (t *totalBudget) first(s *totalShare) int {
	return slices.IndexFunc(t.waiting, func(w totalWait) bool { return w.sub.memory == s })
}

// remove deletes t.waiting[i]. If that was the tenant's oldest waiter, the overtaking count
// restarts.
func (t *totalBudget) remove(i int) {
	s := t.waiting[i].sub.memory
	if t.first(s) == i {
		s.overtakingBytes = 0
	}
	t.waiting = slices.Delete(t.waiting, i, i+1)
	t.count(s, -1)
}

// count adds n to the number of waiting subscriptions.
func (t *totalBudget) count(s *totalShare, n int32) {
	t.waiters.Add(n)
	s.waiters.Add(n)
}

// wouldTake reports whether size bytes would fit if the tenant first returned freedBytes. It takes
// no lock, so the answer may be stale.
func (s *totalShare) wouldTake(size, freedBytes int64) bool {
	t := s.budget
	heldNow := s.held.Load()
	heldAfter := heldNow - freedBytes
	return t.fits(heldAfter, size, t.lent.Load()-t.borrowed(heldNow)+t.borrowed(heldAfter))
}

// give returns size bytes to the budget. If it returns true, a subscription may be waiting for
// them, and the caller must call wake after it has released its locks.
func (s *totalShare) give(size int64) bool {
	t := s.budget
	held := s.held.Add(-size)
	repaid := t.borrowed(held+size) - t.borrowed(held)
	if repaid > 0 {
		t.lent.Add(-repaid)
	}
	return repaid > 0 || s.waiters.Load() > 0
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
	for t.recheck = true; t.recheck; {
		t.recheck = false
		next := t.runnable()
		t.mu.Unlock()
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
		s.expected, s.earlierWaits = s.held.Load(), false
	}
	var out []*subscription
	lent := t.lent.Load()
	for _, w := range t.waiting {
		s := w.sub.memory
		if s.earlierWaits && s.overtakingBytes >= t.most() {
			continue // the tenant's first waiting batch must not be overtaken any more
		}
		s.earlierWaits = true
		if t.fits(s.expected, w.size, lent) {
			lent += t.borrowed(s.expected+w.size) - t.borrowed(s.expected)
			s.expected += w.size
			out = append(out, w.sub)
		}
	}
	return out
}
