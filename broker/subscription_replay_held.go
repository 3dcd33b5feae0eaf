package broker

import (
	"math"
	"time"

	"felix/internal/felix/lag"
	"felix/internal/felix/wire"
)

// This file has the batches that are held for a cursor until it gets there. Those that are published after it began are in
// queue.items, within the limits of a live subscription. Earlier ones are in cursor.old, once the ring begins to forget. To let one
// go is no drop yet, because the cursor then looks for it in the ring. So the held batches may have gaps, and none is behind the
// cursor. Except for holdOld, the methods of subscription here need it locked.

// holdOld holds the rest of the replay, as far as the total budget has room, because the ring is about to forget. It does so once.
func (s *subscription) holdOld() {
	s.mu.Lock()
	defer s.unlock()
	c := s.cursor
	if c == nil || c.warned {
		return
	}
	entries := s.lookInRing(math.MaxInt64)
	defer releaseAll(entries)
	next, holdsNew := s.oldestHeld()
	c.warned = true
	for _, e := range entries {
		if holdsNew && e.start() >= next.start() || !s.hold(e.batch, s.takeForCursor) {
			break
		}
		c.old = append(c.old, e)
	}
}

// offerToCursor is offer for a subscription that has not caught up.
func (s *subscription) offerToCursor(b *batch) {
	c := s.cursor
	s.lockAndFollowRing() // from here on it cannot catch up without b
	overflows := s.holdNew(b)
	if s.ended {
		return
	}
	c.offered = b.nextOffset()
	c.owed += wire.ReplayCost(uint64(b.count), uint64(b.payloadSize))
	s.lockAndFollowRing()
	s.giveUpIfTooSlow(b.baseOffset-s.firstOffset, overflows)
	s.feed()
}

func (s *subscription) lockAndFollowRing() {
	s.stream.mu.Lock()
	defer s.stream.mu.Unlock()
	s.followRing()
}

// holdNew holds b if there is room, and reports whether a live subscription would have had to drop. It may release the lock.
//
// If the client sheds, its queue has the oldest messages already, and the newest are those that its policy may want.
func (s *subscription) holdNew(b *batch) (overflows bool) {
	c, q := s.cursor, &s.queue
	overflows = !q.hasRoom(b)
	for (s.sheds || q.policy == PolicyDropOld) && !q.hasRoom(b) {
		s.letGo(q.unkept(q.items.Pop()))
	}
	for len(c.old) > 0 && !s.memory.fitsAfterFreeing(s.costOf(b), 0) {
		s.leaveOneToRing()
	}
	for hopeful := true; !s.ended && c.next <= b.baseOffset; hopeful = s.claimRoom(b) {
		if q.hasRoom(b) && s.hold(b, s.takeForCursor) {
			q.keep(b)
			break
		}
		if !hopeful {
			return true
		}
	}
	return overflows
}

// takeForCursor takes bytes from the total budget for a batch that waits for the cursor. Under PolicyBlock nobody can claim them,
// and a publisher would wait for a replay that is not read. So the cursor then borrows nothing, and gives way to its own tenant.
func (s *subscription) takeForCursor(size int64) bool {
	if s.queue.policy != PolicyBlock {
		return s.memory.tryTake(size)
	}
	s.stream.tenant.replaysHold.Store(true) // first, so that whoever begins to wait now sees it
	return s.memory.waiters.Load() == 0 && s.memory.takeWithinShare(size)
}

// releaseReplayHolds soon makes the tenant's cursors leave their held batches to the ring, because a publish waits for memory.
func (t *tenantUse) releaseReplayHolds() {
	if !t.replaysHold.Swap(false) {
		return
	}
	time.AfterFunc(0, func() {
		for _, st := range t.streams {
			for _, s := range st.subscriptions() {
				s.mu.Lock()
				for s.heldForCursor() > 0 {
					s.leaveOneToRing()
				}
				s.unlock()
			}
		}
	})
}

// heldForCursor returns the number of batches that wait for the cursor, if there is one.
func (s *subscription) heldForCursor() int {
	if s.cursor == nil {
		return 0
	}
	return len(s.cursor.old) + s.queue.items.Len()
}

// leaveOneToRing lets go of a held batch: an old one before any new one, and of those the one that the ring will keep longest.
func (s *subscription) leaveOneToRing() {
	c := s.cursor
	if len(c.old) == 0 {
		s.letGo(s.queue.unkept(s.queue.items.PopBack()))
		return
	}
	last := len(c.old) - 1
	s.letGo(c.old[last].batch)
	c.old[last] = queued{} // the array must not keep the batch in memory
	c.old = c.old[:last]
}

func (s *subscription) letGoOfOld() {
	for s.cursor != nil && len(s.cursor.old) > 0 {
		s.leaveOneToRing()
	}
}

// makeWayForRing lets go of a part of the held batches, which could otherwise keep the older b out of the total budget for ever.
func (s *subscription) makeWayForRing(b *batch) {
	keep := s.heldForCursor() * (shedParts - 1) / shedParts
	for s.heldForCursor() > keep && !s.memory.fitsAfterFreeing(s.costOf(b), 0) {
		s.leaveOneToRing()
	}
}

// oldestHeld returns the held batch that the cursor will reach first. ok is false if there is none.
func (s *subscription) oldestHeld() (e queued, ok bool) {
	switch {
	case len(s.cursor.old) > 0:
		return s.cursor.old[0], true
	case s.queue.items.Len() > 0:
		return queued{batch: *s.queue.items.Front()}, true
	}
	return queued{}, false
}

// popOldestHeld removes the batch that oldestHeld returns. The subscription still holds it.
func (s *subscription) popOldestHeld() queued {
	c := s.cursor
	if len(c.old) == 0 {
		return queued{batch: s.queue.unkept(s.queue.items.Pop())}
	}
	e := c.old[0]
	c.old[0] = queued{} // the array must not keep the batch in memory
	c.old = c.old[1:]
	return e
}

func (s *subscription) nextIsHeld() bool {
	e, ok := s.oldestHeld()
	return ok && e.start() == s.cursor.next
}

// takeHeld takes a step of held batches.
func (s *subscription) takeHeld() {
	for bytes := int64(0); bytes < replayStepBytes && s.nextIsHeld(); {
		e := s.popOldestHeld()
		s.take(e)
		s.letGoOfPassed() // a pack of the ring may end with new messages
		bytes += e.frameBytes()
	}
}

// letGoOfPassed lets go of the held batches that the cursor has taken from the ring.
func (s *subscription) letGoOfPassed() {
	for e, ok := s.oldestHeld(); ok && e.start() < s.cursor.next; e, ok = s.oldestHeld() {
		s.letGo(s.popOldestHeld().batch)
	}
}

// giveUpIfTooSlow hands a subscription that will never catch up to the dropping policies. earlier counts its messages before the
// batch that is being offered.
//
// A client that sheds is first sent all the rest, so that its own policy chooses. If the queue overflows even then, or the client
// does not shed, it is the stream that is read too slowly, and the broker's policy applies.
func (s *subscription) giveUpIfTooSlow(earlier uint64, overflows bool) {
	c := s.cursor
	clientChooses := s.sheds && c.window > 0
	var tooSlow bool
	switch {
	case s.draining:
	case clientChooses && c.reported.Accepted > 0:
		tooSlow = c.trend.TooSlow(s.now(), earlier, c.reported.Messages)
	case overflows:
		tooSlow = c.trend.TooSlow(s.now(), earlier, s.written)
	}
	if !tooSlow {
		return
	}
	s.endPace()
	if clientChooses {
		s.notices.overtakenAt, c.trend = c.offered, lag.Trend{}
	} else {
		s.goLive()
	}
}

// goLive ends the replay. The held batches become an ordinary queue, and what only the ring has is dropped.
func (s *subscription) goLive() {
	c, q := s.cursor, &s.queue
	s.letGoOfOld()
	for i := range q.items.Len() {
		b := *q.items.At(i)
		s.skipTo(b.baseOffset, dropQueueCapacity)
		c.next = b.nextOffset()
	}
	s.skipTo(c.offered, dropQueueCapacity)
	s.cursor, q.untaken, s.catchingUp = nil, 0, false
}
