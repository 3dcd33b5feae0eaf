package drive

import (
	"context"
	"sync/atomic"
	"time"

	"felix/latencydemo/internal/measure"
)

// loneWait makes one publisher wait until every subscriber has its last message, so that each message travels alone.
//
// A lost message would end that wait never, and only the drain can tell it from a late one. So the publisher has a credit of time.
// It waits for half of that at most, pays for each wait in which it gave up, and earns credit with all its other time. Hence late
// messages are awaited for up to a second, the sound messages between losses still travel alone, and no loss, however lasting,
// makes a run much more than twice as long.
type loneWait struct {
	reached []atomic.Uint64 // by the publisher's lane: the position that all its subscribers have reached
	moved   chan struct{}   // signals a change of reached

	// Owned by the generator. Times are ns of its clock.
	lane     int
	awaited  position // in that lane; 0 if no message is under way
	timer    *time.Timer
	credit   int64
	earnedAt int64 // until when the credit has been earned
	waitedNs int64 // in the current phase
	givenUp  int64 // messages, since the mark
}

const (
	fullCredit = int64(2 * time.Second)
	timerGrain = int64(2 * time.Millisecond) // any further lateness of a timer is a pause of the machine
)

func newLoneWait(lanes int) *loneWait {
	return &loneWait{reached: make([]atomic.Uint64, lanes), moved: make(chan struct{}, 1)}
}

// begin starts a phase with nothing under way.
func (w *loneWait) begin(now int64) {
	w.awaited, w.credit, w.earnedAt, w.waitedNs = 0, fullCredit, now, 0
}

// expect notes the batch that the server has just acknowledged. Nobody waits for one that it has refused.
func (w *loneWait) expect(lane int, b measure.Batch) {
	w.lane, w.awaited = lane, positionAt(b.Phase, b.FirstSeq+uint64(b.Count))
}

// pass notes that all subscribers of a lane have reached p. Calls for one lane must not overlap.
func (w *loneWait) pass(lane int, p position) {
	w.reached[lane].Store(uint64(p))
	signal(w.moved)
}

func (w *loneWait) arrived() bool { return position(w.reached[w.lane].Load()) >= w.awaited }

// wait returns when the expected message has arrived or is overdue, or when g is stopped. It returns false if ctx is done.
func (w *loneWait) wait(ctx context.Context, g *generator) bool {
	if w.arrived() {
		return true
	}
	began := g.clock.Now()
	w.credit, w.earnedAt = min(fullCredit, w.credit+began-w.earnedAt), began
	patience := max(0, w.credit/2)
	overdue := patience == 0 || w.sleep(ctx, g, time.Duration(patience))
	now := g.clock.Now()
	w.waitedNs += now - began
	if overdue && !w.arrived() {
		w.credit, w.earnedAt = w.credit-min(now-began, patience+timerGrain), now
		w.givenUp++
	}
	w.awaited = 0
	return ctx.Err() == nil
}

// sleep reports whether it was the patience that ended the wait.
func (w *loneWait) sleep(ctx context.Context, g *generator, patience time.Duration) (overdue bool) {
	if w.timer == nil {
		w.timer = time.NewTimer(patience)
	} else {
		w.timer.Reset(patience)
	}
	defer w.timer.Stop()
	for !w.arrived() && !g.stop.Load() {
		select {
		case <-w.moved:
		case <-g.wake:
		case <-w.timer.C:
			return true
		case <-ctx.Done():
			return false
		}
	}
	return false
}

// loneLane names a lane of role.Position as its publisher knows it.
type loneLane struct {
	wait  *loneWait
	index int
}
