package broker

import (
	"math"
	"time"

	"felix/internal/felix/wire"
)

// A cursor is the place in the ring of a subscription that began with earlier messages. Until the subscription has
// caught up, new batches wait for it in the ring and not in its queue. So it holds little memory, holds up no
// publisher, and loses only what the ring has forgotten.
//
// A cursor is guarded by subscription.mu. Except for noteProgress and claimForCursor, the methods here need that lock to be held.
type cursor struct {
	next     uint64 // the offset of the next message to take; queue.inRing messages follow it
	offered  uint64 // the offset after the last batch that was offered, which the ring gets a little earlier
	claiming bool   // claimForCursor is running or planned
	starved  bool   // the total budget has had no room since it last ran the feeder
	rewound  bool   // it has given batches back, and takes none while a write lasts

	// For a client that sets the pace, in the unit of wire.ReplayCost.
	sent     uint64
	taken    uint64 // the highest of the client's reports
	waitedAt uint64 // likewise
	level    uint64 // sent when the cursor first reached the end of the ring after a wait for the client
}

const (
	notLevel = math.MaxUint64 // cursor.level until then

	// A cursor takes replayStepBytes from the ring at a time, unless replayAheadBytes are still unwritten.
	replayStepBytes  = 64 << 10
	replayAheadBytes = 192 << 10

	// replayRetry is how often a cursor asks for memory. If it waited in the budget's line, live batches would queue behind it.
	replayRetry = 10 * time.Millisecond
)

// replaysWithoutLoss reports whether both the broker and the client would rather hold up publishers than lose a message.
func (s *subscription) replaysWithoutLoss() bool { return s.queue.policy == PolicyBlock && !s.sheds }

// beginReplay begins with the messages of the ring from offset on, of which there must be one. It returns the offset
// at which the subscription starts. The caller also holds the stream's lock.
func (s *subscription) beginReplay(offset uint64) (from uint64) {
	q, r := &s.queue, &s.stream.ring
	if s.replaysWithoutLoss() {
		offset = s.keepReplay(offset)
		q.expect(r.next - offset)
	} else {
		s.cursor = &cursor{next: offset, offered: r.next, level: notLevel}
		s.followRing()
		s.takeStep(r.from(offset, replayStepBytes)) // the very next publish may evict the oldest batch
	}
	q.replayed = r.next - offset
	return offset
}

// expect counts messages that the subscription gets from the ring.
func (q *queue) expect(msgs uint64) {
	q.msgs += msgs
	q.published += msgs
	q.admitted += msgs
}

// keepReplay takes the place of a cursor where nothing may be lost, because the ring waits for nobody. It queues the
// newest batches from offset on that fit the tenant's memory, and returns where they begin.
func (s *subscription) keepReplay(offset uint64) (from uint64) {
	entries := s.stream.ring.from(offset, math.MaxInt64)
	firstKept := len(entries)
	from = s.stream.ring.next
	for firstKept > 0 && s.tryHold(entries[firstKept-1].batch) {
		firstKept--
		from = entries[firstKept].start()
	}
	releaseAll(entries)
	clear(entries[:firstKept]) // the array must not keep them in memory
	s.queue.replay = entries[firstKept:]
	return from
}

func releaseAll(entries []queued) {
	for _, e := range entries {
		e.release()
	}
}

// followRing counts what the ring has gained, and skips what it has forgotten. The caller also holds the stream's lock.
func (s *subscription) followRing() {
	c, q, r := s.cursor, &s.queue, &s.stream.ring
	q.expect(r.next - c.next - q.inRing)
	if held := r.heldFrom(); c.next < held {
		s.reportHole(dropForgotten, c.next, held)
		q.dropped += held - c.next
		q.msgs -= held - c.next
		c.next = held
		s.work.Signal() // a drain may have waited for these
	}
	q.inRing = r.next - c.next
}

// takeStep queues the first of the entries that fit the tenant's memory, and releases the references to all.
func (s *subscription) takeStep(entries []queued) {
	c, q := s.cursor, &s.queue
	kept := 0
	for ; kept < len(entries) && s.tryHold(entries[kept].batch); kept++ {
		e := entries[kept]
		c.next = e.nextOffset()
		c.sent += wire.ReplayCost(e.msgs(), uint64(e.payloadBytes()))
		q.inRing -= e.msgs()
	}
	releaseAll(entries)
	clear(entries[kept:])
	q.replay = entries[:kept]
}

// advanceCursor refills an empty queue from the ring. If it returns false, whatever the cursor waits for will rerun the feeder.
func (s *subscription) advanceCursor() bool {
	c := s.cursor
	switch {
	case s.queue.inRing == 0:
		c.level = min(c.level, c.sent)
	case s.replayWindow > 0 && c.sent-c.taken >= s.replayWindow && !s.draining:
		c.level = notLevel
	case s.egress >= replayAheadBytes, c.rewound && !s.group.empty():
		s.beginStall()
		return false
	default:
		c.rewound = false
		entries := s.lookInRing(replayStepBytes)
		if s.takeStep(entries); len(entries) == 0 || len(s.queue.replay) > 0 {
			return true
		}
		c.starved = true
		if !c.claiming {
			c.claiming = true
			time.AfterFunc(0, s.claimForCursor)
		}
	}
	s.endStall()
	return false
}

// rewind takes the place of dropping e, the newest batch that the cursor has taken. It returns false if the cursor has since passed
// messages that the ring has forgotten, and so e too.
func (s *subscription) rewind(e queued) bool {
	c, q := s.cursor, &s.queue
	c.sent -= wire.ReplayCost(e.msgs(), uint64(e.payloadBytes()))
	c.level, c.rewound = notLevel, true
	s.beginStall() // so that the writer reruns the feeder
	s.idle = false
	s.work.Signal()
	if e.nextOffset() != c.next {
		return false
	}
	c.next = e.start()
	q.inRing += e.msgs()
	q.msgs += e.msgs()
	return true
}

// claimForCursor makes room in the total budget for the cursor's next batch, and reruns the feeder, which cannot do that
// itself because it must keep the lock. claimForCursor locks the subscription.
func (s *subscription) claimForCursor() {
	s.mu.Lock()
	defer s.unlock()
	c := s.cursor
	if c == nil {
		return
	}
	next := s.lookInRing(1)
	defer releaseAll(next)
	if len(next) > 0 && !s.memory.fitsAfterFreeing(s.costOf(next[0].batch), 0) {
		s.claimRoom(next[0].batch)
	}
	before := c.next
	c.starved = false
	switch s.feed(); {
	case !c.starved:
		c.claiming = false
	case c.next > before:
		time.AfterFunc(0, s.claimForCursor)
	default:
		time.AfterFunc(replayRetry, s.claimForCursor)
	}
}

// lookInRing returns the cursor's next batches, like ring.from.
func (s *subscription) lookInRing(maxBytes int64) []queued {
	s.stream.mu.Lock()
	defer s.stream.mu.Unlock()
	s.followRing()
	return s.stream.ring.from(s.cursor.next, maxBytes)
}

// leaveInRing takes note of a batch that is offered. It returns false if the subscription has caught up and must queue it.
func (s *subscription) leaveInRing(b *batch) bool {
	if s.catchUp() {
		return false
	}
	s.cursor.offered = b.nextOffset()
	s.stream.mu.Lock()
	s.followRing()
	s.stream.mu.Unlock()
	s.feed()
	return true
}

// noteProgress takes a report of the client. It locks the subscription.
func (s *subscription) noteProgress(m wire.ReplayProgress) {
	s.mu.Lock()
	defer s.unlock()
	if c := s.cursor; c != nil {
		c.taken = max(c.taken, min(m.Taken, c.sent))
		c.waitedAt = max(c.waitedAt, min(m.WaitedAt, c.sent))
		s.catchUp()
		s.feed()
	}
}

// catchUp ends the replay if nothing of it stands in the way of new messages, and reports whether it has. Where the
// client sets the pace, its application must have run out of messages since the cursor was level with the ring.
func (s *subscription) catchUp() bool {
	c, paced := s.cursor, s.replayWindow > 0
	atEnd := s.queue.empty() && c.next == c.offered && s.outbox.frames.Len() == 0
	if !atEnd || paced && c.waitedAt < c.level {
		return false
	}
	s.cursor = nil
	if paced {
		s.notices.caughtUp = true
		s.requestNotice()
	}
	return true
}
