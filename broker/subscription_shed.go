package broker

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// This file decides who loses messages when the total budget is full and the policy is to drop. The subscription that finds no
// room takes it from those that hold most, and applies its policy only if it is one of them.
//
// Subscriptions that lag shed before all others, and get no room from those. Otherwise a burst for a sound subscriber would lose
// against many dead ones that each hold less.

const (
	// A subscription lags if it has had a backlog for lagAfter without a break.
	lagAfter = time.Second
	// Subscriptions shed one part in shedParts of the largest backlog at a time. That spares the next publishes the search, and
	// lets those that share their batches drop the same ones.
	shedParts = 8
	// retrySearchAfter is how long the failure of a search also answers all weaker claims.
	retrySearchAfter = 10 * time.Millisecond
)

// A claim is a subscription's request for room in the total budget.
type claim struct {
	share *totalShare
	size  int64
	lags  bool
	floor int64 // subscriptions that lag as the claimant does, or keep up as it does, keep this many bytes
}

// noStrongerThan reports whether all that can be shed for c can be shed for other too.
func (c claim) noStrongerThan(other claim) bool {
	return c.size >= other.size && (c.lags && !other.lags || c.lags == other.lags && c.floor >= other.floor)
}

func (c claim) fits() bool { return c.share.fitsAfterFreeing(c.size, 0) }

// A shedder lets one claim at a time search for room.
type shedder struct {
	mu       sync.Mutex // taken before the locks of streams and subscriptions
	failed   claim      // the last one for which there was no room
	failedAt time.Duration
}

// lags reports whether the subscription lags at the time now. The caller must hold s.mu.
func (s *subscription) lags(now time.Duration) bool {
	return s.held.behind && now-s.held.behindSince >= lagAfter
}

// claimRoom makes subscriptions shed if only the total budget keeps b out of the queue, and reports whether there is room now.
// The caller must hold s.mu, which claimRoom releases meanwhile.
func (s *subscription) claimRoom(b *batch) bool {
	return s.queue.hasRoom(b) && s.claimMemory(b)
}

// claimMemory is claimRoom for a batch to which the limits of the queue do not apply.
func (s *subscription) claimMemory(b *batch) bool {
	q := &s.queue
	if q.policy == PolicyBlock {
		return false
	}
	now := s.now()
	c := claim{share: s.memory, size: s.costOf(b), lags: s.lags(now), floor: s.held.bytes + b.memoryBytes()}
	if q.policy == PolicyDropOld && q.items.Len() > 0 && (*q.items.Front()).shared() {
		c.floor /= 2 // its oldest batches make room only if its equals drop them too
	}
	s.unlock()
	defer s.mu.Lock()
	return s.stream.broker.shedFor(c, now)
}

// A backlog is what a search has found of one subscription.
type backlog struct {
	sub   *subscription
	bytes int64
}

// shedFor makes subscriptions shed until the claim fits, and reports whether it does.
func (b *Broker) shedFor(c claim, now time.Duration) bool {
	sh := &b.shedder
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if c.fits() {
		return true
	}
	if sh.failed.share == c.share && c.noStrongerThan(sh.failed) && now-sh.failedAt < retrySearchAfter {
		return false
	}
	lagging, others := b.backlogs(c, now)
	var fits bool
	if c.lags {
		fits = c.level(lagging, c.floor)
	} else {
		fits = c.level(lagging, 0) || c.level(others, c.floor)
	}
	if !fits {
		sh.failed, sh.failedAt = c, now
	}
	return fits
}

// reaches reports whether a tenant has to shed for the claim. Another tenant gives back only what it has borrowed.
func (c claim) reaches(tenant *totalShare) bool {
	return tenant == c.share || tenant.budget.Borrowed(tenant.held.Load()) > 0
}

// backlogs returns the subscriptions that could shed for the claim.
func (b *Broker) backlogs(c claim, now time.Duration) (lagging, others []backlog) {
	for _, st := range b.streamList {
		if st.lane.subscriptions.Load() == 0 || !c.reaches(st.tenant.subscribers) {
			continue
		}
		for _, s := range st.subscriptions() {
			s.mu.Lock()
			switch {
			case !s.canShed():
			case s.lags(now):
				lagging = append(lagging, backlog{s, s.held.bytes})
			default:
				others = append(others, backlog{s, s.held.bytes})
			}
			s.mu.Unlock()
		}
	}
	return lagging, others
}

// level cuts the largest backlogs to a falling level, but not below floor, and reports whether that has made the claim fit.
func (c claim) level(backlogs []backlog, floor int64) bool {
	if len(backlogs) == 0 {
		return false
	}
	slices.SortFunc(backlogs, func(x, y backlog) int { return cmp.Compare(y.bytes, x.bytes) })
	for level := backlogs[0].bytes; level > 0; {
		if level = level * (shedParts - 1) / shedParts; level < floor {
			break
		}
		for _, b := range backlogs {
			if b.bytes <= level {
				break
			}
			b.sub.shedTo(level, c)
		}
		if c.fits() {
			return true
		}
	}
	return false
}

// shedTo drops batches for the claim until the subscription holds at most level bytes, or only one that is being written.
func (s *subscription) shedTo(level int64, c claim) {
	s.mu.Lock()
	defer s.unlock()
	for s.held.bytes > level && s.canShed() && c.reaches(s.memory) {
		if s.groupCopied.Load() {
			s.letGoOfGroup()
		} else {
			s.shedOne()
		}
	}
}

// canShed reports whether shedTo has something to give up. The caller must hold s.mu.
func (s *subscription) canShed() bool {
	return s.groupCopied.Load() || s.heldForCursor() > 0 || s.queue.items.Len() > 0 || len(s.queue.replay) > 0 || s.outbox.frames.Len() > 0
}

// shedOne drops a batch of the queue or a frame of the outbox: the oldest under PolicyDropOld, and otherwise the newest. The total
// budget is a limit of checkpoint 5, so both count there. A replay leaves them in the ring instead. The caller must hold s.mu.
func (s *subscription) shedOne() {
	q, o := &s.queue, &s.outbox
	oldest := q.policy == PolicyDropOld && s.cursor == nil
	var f frame
	batches := s.evicted[:0]
	switch {
	case s.heldForCursor() > 0:
		s.leaveOneToRing()
	case len(q.replay) > 0:
		batches = append(batches, q.popNewestReplayed())
	case oldest && o.frames.Len() > 0:
		f, batches = o.pop(batches)
	case oldest:
		batches = append(batches, queued{batch: q.pop()})
	case q.items.Len() > 0:
		batches = append(batches, queued{batch: q.popNewest()})
	default:
		f, batches = o.popNewest(batches)
	}
	s.egress -= f.held
	for _, e := range batches {
		if s.cursor == nil || !s.rewind(e) {
			q.dropped += e.msgs()
			s.stream.tenant.budgetDrops.Add(e.msgs())
			s.reportDrop(dropTotalBytes, e)
		}
		s.letGo(e.batch)
	}
	clear(batches) // the slice is reused, and must not keep the batches in memory
	s.evicted = batches
}
