package trial

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// abortIfProcessLost checks the health of the trial's child processes: the broker, the publishers and so on. If a process has
// exited early or hangs, it invalidates the trial with a reason that names the process, and returns true. The trial then stops
// waiting for messages. It also records in t.endSignal the first process that received a termination signal.
func (t *trial) abortIfProcessLost() bool {
	lost := false
	for _, c := range t.children() {
		if err := c.killIfHung(t.Sizes.IdleTimeout); err != nil {
			t.invalidate("%v", err)
			lost, t.aborted = true, true
			t.clientCutOff = false // the lost process explains any errors that the clients saw
		}
		if s := c.signalled(); s != "" && t.endSignal == "" {
			t.endSignal = fmt.Sprintf("the %v got %s during the run", c, s)
		}
	}
	return lost
}

// awaitLostProcess polls abortIfProcessLost for up to two seconds and reports whether a process was lost. Call it after an error
// that a lost process would explain. When a NATS or Redis server dies, its clients fail at once, but the process that started
// the server may exit a second later.
func (t *trial) awaitLostProcess() bool {
	end := time.Now().Add(2 * time.Second)
	for !t.abortIfProcessLost() {
		if t.interrupted || time.Now().After(end) {
			return false
		}
		sleep(context.Background(), pollEvery)
	}
	return true
}

// children returns the trial's child processes that have been started, including those on other machines.
func (t *trial) children() []*child {
	var all []*child
	for _, s := range []side{t.broker, t.subs, t.pubs, t.link} {
		if c, ok := s.(*child); ok {
			all = append(all, c)
		}
	}
	return append(all, t.ranks.children()...)
}

// canDeliver reports whether published messages can still arrive, which requires all processes but the publishers to be alive.
func (t *trial) canDeliver() bool {
	return !slices.ContainsFunc(t.children(), func(c *child) bool { return c.name != "publisher" && c.broken != nil })
}

// minHangTime is the minimum silence after which a process is killed, even if the idle timeout is shorter. A healthy process
// prints a line every aliveEvery, but may be late on a busy machine.
const minHangTime = 3 * time.Second

// killIfHung kills the process if it has printed nothing for idleTimeout, so that no later call blocks on it. It returns an
// error if the process has hung or exited, and nil if the process is healthy.
func (c *child) killIfHung(idleTimeout time.Duration) error {
	if c.broken != nil {
		return c.broken
	}
	select {
	case <-c.gone:
		c.broken = c.waitForEnd()
		return c.broken
	default:
	}
	idleTimeout = max(idleTimeout, minHangTime)
	if c.silence == nil {
		c.silence = newIdleWatch(idleTimeout)
	}
	if c.silence.stalled(c.linesRead.Load()) {
		c.broken = fmt.Errorf("the %v printed nothing for %v: it hangs, or a signal stopped it", c, idleTimeout)
		c.process.Kill()
	}
	return c.broken
}

// signalled returns the name of the termination signal that the process received, or "" if there was none.
func (c *child) signalled() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.signal
}

// idleWatch detects that a counter, such as the number of delivered messages, has not changed for a timeout.
type idleWatch struct {
	timeout time.Duration
	count   int64     // the most recent value of the counter
	since   time.Time // when count last changed, moved forward by any time in which the caller was stopped
	checked time.Time // when stalled was last called
}

// maxUnwatched is the longest interval between two calls of stalled that counts as idle time. After a longer interval, the
// caller itself was stopped or blocked, and the counter may have changed unnoticed.
const maxUnwatched = 10 * pollEvery

func newIdleWatch(timeout time.Duration) *idleWatch {
	now := time.Now()
	return &idleWatch{timeout: timeout, count: -1, since: now, checked: now}
}

// watchPhase returns an idleWatch for one phase of the trial. Its timeout allows for deliberate subscriber pauses.
func (t *trial) watchPhase() *idleWatch { return newIdleWatch(t.Sizes.IdleTimeout + t.longestPause()) }

// stalled records the current value of the counter and reports whether the value has been unchanged for the timeout. It must be
// called frequently; see maxUnwatched.
func (w *idleWatch) stalled(count int64) bool {
	now := time.Now()
	if unwatched := now.Sub(w.checked); unwatched > maxUnwatched {
		w.since = w.since.Add(unwatched)
	}
	w.checked = now
	if count != w.count {
		w.count, w.since = count, now
		return false
	}
	return now.Sub(w.since) > w.timeout
}

// countAsIdle makes d, which the caller has just spent waiting for an answer, count as idle time. Otherwise stalled would ignore
// d, as if the caller had been stopped. w may be nil.
func (w *idleWatch) countAsIdle(d time.Duration) {
	if w != nil {
		w.checked = w.checked.Add(d)
	}
}

// changedRecently reports whether the count has changed within the last second.
func (w *idleWatch) changedRecently() bool { return time.Since(w.since) < time.Second }
