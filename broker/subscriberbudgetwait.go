package broker

import "slices"

// This file keeps the line of batches that wait for room in the totalBudget, which happens only
// under PolicyBlock. After bytes are returned, wake retries each waiting batch that would now fit,
// by running its subscription's feeder.
//
// Each tenant's waiting batches are served in order, except that a batch that fits may overtake one
// that does not. A large batch for a stalled client therefore does not block the others. Tenants do
// not queue behind each other; they only wait for borrowed bytes to be returned.
//
// takeOrWait, cancelWait and wake lock totalBudget.mu. The other methods here need it locked.

// A totalWait is a subscription whose blocked batch waits for size bytes.
type totalWait struct {
	sub  *subscription
	size int64
}

// takeOrWait takes size bytes for the blocked batch of a subscription. If there is no room, it
// returns false, and the subscription waits in line for room. Once there is room, wake makes its
// feeder try again. A subscription that already waits keeps its place.
func (s *totalShare) takeOrWait(sub *subscription, size int64) (taken bool) {
	t := s.budget
	t.mu.Lock()
	defer t.mu.Unlock()
	// Join the line before trying, so that any bytes returned from now on trigger a wake and the
	// wake-up cannot be lost.
	i := t.placeOf(sub)
	if i < 0 {
		i = t.joinLine(sub, size)
	}
	if i == t.firstPlaceOf(s) {
		taken = s.takeOrBorrow(size)
	} else {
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
		s := w.sub.memory
		if s.earlierWaits && !s.mayOvertake() {
			continue
		}
		s.earlierWaits = true
		if t.Fits(s.expected, w.size, expectedLent) {
			expectedLent += t.loanFor(s.expected, w.size)
			s.expected += w.size
			subs = append(subs, w.sub)
		}
	}
	return subs
}

// joinLine adds sub to the end of t.waiting and returns its index.
func (t *totalBudget) joinLine(sub *subscription, size int64) int {
	t.waiting = append(t.waiting, totalWait{sub: sub, size: size})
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
