package drive

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"felix/latencydemo/internal/trial/role"
)

// worker makes a subscriber take a time for each measured message. It sleeps within the driver's call of deliver, so the ack
// follows the work. All times are nanoseconds on the trial's clock. Only the goroutine that delivers uses a worker, apart from its
// atomic fields.
type worker struct {
	each  time.Duration
	now   func() int64
	sleep func(time.Duration) // precise; may return early

	started atomic.Bool   // the warm-up is over
	dueAt   atomic.Int64  // when the latest message is done
	doneAt  int64         // when it really was
	late    time.Duration // by how much the timers have overslept, and later messages have not yet made up for it

	spell     role.Spell // the current one
	spells    []role.Spell
	maxSpells int
}

const (
	// maxWakeUp is the lateness that a worker still makes up for after it has been idle. It covers the usual wake-up of a timer,
	// which would otherwise add to every message.
	maxWakeUp = 200 * time.Microsecond
	// minSpell is the length from which a spell of work can explain an episode.
	minSpell = 10 * time.Millisecond
	// spellsOfAll bounds the spells that the workers of a trial report.
	spellsOfAll = 1 << 15
)

// newWorker returns the worker of one of so many subscribers, or nil if each is 0.
func newWorker(each time.Duration, subscribers int, now func() int64, sleep func(time.Duration)) *worker {
	if each == 0 {
		return nil
	}
	const fewestSpells = 4
	return &worker{each: each, now: now, sleep: sleep, maxSpells: max(fewestSpells, spellsOfAll/subscribers)}
}

// work returns when the message that was taken up at the time began is done, or ctx is. w may be nil.
func (w *worker) work(ctx context.Context, began int64) {
	if w == nil || !w.started.Load() {
		return
	}
	if idle := time.Duration(began - w.doneAt); idle > w.each/4+maxWakeUp {
		w.late = min(w.late, maxWakeUp)
		w.beginSpell(began)
	}
	due := began + int64(w.each-w.late)
	w.dueAt.Store(due)
	if w.sleepUntil(ctx, due); ctx.Err() != nil {
		return
	}
	w.doneAt = w.now()
	w.late = min(time.Duration(w.doneAt-due), maxCatchUp)
	if w.late == maxCatchUp { // the process has not run, which is no work
		w.beginSpell(w.doneAt)
	}
	w.spell.ToNs = w.doneAt
}

func (w *worker) sleepUntil(ctx context.Context, due int64) {
	const preciseSpan = 5 * time.Millisecond // in which ctx is not watched
	for ctx.Err() == nil {
		switch left := time.Duration(due - w.now()); {
		case left <= 0:
			return
		case left <= preciseSpan:
			w.sleep(left)
		default:
			role.Sleep(ctx, left-preciseSpan/2)
		}
	}
}

// beginSpell ends the current spell. Of too many it keeps the longest, since no message waits for longer than its spell lasts.
func (w *worker) beginSpell(at int64) {
	length := func(s role.Spell) time.Duration { return time.Duration(s.ToNs - s.FromNs) }
	if length(w.spell) >= minSpell {
		w.spells = append(w.spells, w.spell)
	}
	w.spell = role.Spell{FromNs: at, ToNs: at}
	if len(w.spells) > w.maxSpells {
		slices.SortFunc(w.spells, func(a, b role.Spell) int { return cmp.Compare(length(b), length(a)) })
		w.spells = w.spells[:w.maxSpells/2]
	}
}

// result returns the spells in the order of time. Call it after the last message.
func (w *worker) result() []role.Spell {
	w.beginSpell(w.doneAt)
	slices.SortFunc(w.spells, func(a, b role.Spell) int { return cmp.Compare(a.FromNs, b.FromNs) })
	return w.spells
}

// finishWork lets the subscribers finish and acknowledge the messages that they have in hand, unless that takes long.
func (s *Subscribers) finishWork(ctx context.Context) {
	const ackTime, longest = 10 * time.Millisecond, time.Second
	var due int64
	for _, sub := range s.subs {
		for _, m := range sub.members {
			if m.worker != nil {
				due = max(due, m.worker.dueAt.Load())
			}
		}
	}
	if due > 0 {
		role.Sleep(ctx, min(longest, time.Duration(due-s.clock.Now())+ackTime))
	}
}
