package broker

import (
	"math"
	"time"

	"felix/internal/felix/lag"
	"felix/internal/felix/wire"
)

// A cursor is the place in its stream of a subscription that began with earlier messages and has not caught up. It has two
// sources. New batches are held for it as for a live subscription (subscription_replay_held.go). The ring has what is older, or
// has found no room there. So it holds up no publisher, and loses only what is in neither.
//
// A cursor is guarded by subscription.mu. Except for noteProgress and claimForCursor, the methods here need that lock to be held.
type cursor struct {
	next     uint64 // the offset of the next message to take; queue.untaken messages follow it
	offered  uint64 // the offset after the last batch that was offered, which the ring gets a little earlier
	claiming bool   // claimForCursor is running or planned
	starved  bool   // the total budget has had no room since it last ran the feeder
	rewound  bool   // it has given batches back, and takes none while a write lasts
	trend    lag.Trend

	old    []queued // held batches that come before queue.items, without a gap among them
	warned bool     // holdOld has filled old

	// For a client that sets the pace, in the unit of wire.ReplayCost.
	window   uint64 // 0 if it does not, or no longer
	sent     uint64
	reported wire.ReplayProgress // the highest numbers of the client's reports
	owed     uint64              // what a live subscription that reads like this one would have left unread
	level    uint64              // sent when the cursor first reached the end of the stream after a wait for the client
}

const (
	notLevel = math.MaxUint64 // cursor.level until then

	// A cursor takes replayStepBytes at a time, and nothing from the ring while replayAheadBytes are still unwritten.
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
		s.cursor = &cursor{next: offset, offered: r.next, window: s.replayWindow, level: notLevel}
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

// followRing counts what the ring has gained, and skips what neither source has. The caller also holds the stream's lock.
func (s *subscription) followRing() {
	c, q, r := s.cursor, &s.queue, &s.stream.ring
	q.expect(r.next - c.next - q.untaken)
	q.untaken = r.next - c.next
	available := min(r.heldFrom(), c.offered)
	if e, ok := s.oldestHeld(); ok {
		available = min(available, e.start())
	}
	s.skipTo(available, dropForgotten)
}

// skipTo drops the messages from the cursor up to an offset, if that is ahead.
func (s *subscription) skipTo(offset uint64, cause dropCause) {
	c, q := s.cursor, &s.queue
	if c.next >= offset {
		return
	}
	s.reportHole(cause, c.next, offset)
	lost := offset - c.next
	q.dropped += lost
	q.msgs -= lost
	q.untaken -= lost
	c.next = offset
	s.work.Signal() // a drain may have waited for these
}

// take moves the cursor past e, which the subscription holds, and queues it.
func (s *subscription) take(e queued) {
	c, q := s.cursor, &s.queue
	c.next = e.nextOffset()
	c.sent += wire.ReplayCost(e.msgs(), uint64(e.payloadBytes()))
	q.untaken -= e.msgs()
	q.replay = append(q.replay, e)
}

// takeStep takes the first of the ring's entries that fit the tenant's memory, and releases the references to all.
func (s *subscription) takeStep(entries []queued) {
	s.queue.replay = make([]queued, 0, len(entries))
	for _, e := range entries {
		if !s.tryHold(e.batch) {
			break
		}
		s.take(e)
	}
	releaseAll(entries)
	s.letGoOfPassed()
}

// advanceCursor refills an empty queue.replay. If it returns false, whatever the cursor waits for will rerun the feeder.
func (s *subscription) advanceCursor() bool {
	c := s.cursor
	switch {
	case s.queue.untaken == 0:
		c.level = min(c.level, c.sent)
	case s.waitsForClient():
		c.level = notLevel
	case s.nextIsHeld():
		s.takeHeld()
		return true
	case s.egress >= replayAheadBytes, c.rewound && !s.group.empty():
		s.beginStall()
		return false
	default:
		c.rewound = false
		before, entries := c.next, s.lookInRing(replayStepBytes)
		if s.takeStep(entries); c.next > before {
			return true
		}
		c.starved = len(entries) > 0 // or else the batch is too large for the ring, and about to be offered
		if c.starved && !c.claiming {
			c.claiming = true
			time.AfterFunc(0, s.claimForCursor)
		}
	}
	s.endStall()
	return false
}

// waitsForClient reports whether the cursor is as far ahead of the application as it may be. That is a window, and on top of it
// the room that new messages would take at a live subscription: in the client's queue or, if that blocks, in QUIC's window.
func (s *subscription) waitsForClient() bool {
	c := s.cursor
	room := min(c.reported.Taken+c.owed, c.sent)
	if s.sheds {
		room = min(room, max(c.reported.Taken, c.reported.Accepted))
	}
	return c.window > 0 && c.sent-room >= c.window && !s.draining
}

// rewind takes the place of dropping e, the newest batch that the cursor has taken. It returns false if the cursor has since passed
// messages that are lost.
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
	q.untaken += e.msgs()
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
		if !s.claimMemory(next[0].batch) {
			s.makeWayForRing(next[0].batch)
		}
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
	if s.cursor.next < s.stream.ring.heldFrom() {
		return nil
	}
	return s.stream.ring.from(s.cursor.next, maxBytes)
}

// noteProgress takes a report of the client. It locks the subscription.
func (s *subscription) noteProgress(m wire.ReplayProgress) {
	s.mu.Lock()
	defer s.unlock()
	if c := s.cursor; c != nil {
		r := &c.reported
		taken := max(r.Taken, min(m.Taken, c.sent))
		c.owed -= min(c.owed, taken-r.Taken)
		r.Taken = taken
		r.WaitedAt = max(r.WaitedAt, min(m.WaitedAt, c.sent))
		r.Accepted = max(r.Accepted, min(m.Accepted, c.sent))
		r.Messages = max(r.Messages, m.Messages)
		s.catchUp()
		s.feed()
	}
}

// catchUp ends the replay if nothing of it stands in the way of new messages, and reports whether it has. Where the
// client sets the pace, its application must have run out of messages since the cursor was level with the ring.
func (s *subscription) catchUp() bool {
	c := s.cursor
	atEnd := s.queue.empty() && c.next == c.offered && s.outbox.frames.Len() == 0
	if !atEnd || c.window > 0 && c.reported.WaitedAt < c.level {
		return false
	}
	s.endPace()
	s.cursor = nil
	return true
}

// endPace tells a client that sets the pace that it does so no longer.
func (s *subscription) endPace() {
	if s.cursor.window > 0 {
		s.cursor.window = 0
		s.notices.caughtUp = true
		s.requestNotice()
	}
}
