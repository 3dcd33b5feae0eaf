package trial

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// abortIfProcessLost looks at every other process of the trial: the broker, the publishers and so on. If one has ended too
// early or hangs, it makes the run invalid, with a reason that names the process. Then it returns true, and the trial no
// longer waits for messages. It also notes which process got a signal to end.
func (t *trial) abortIfProcessLost() bool {
	lost := false
	for _, c := range t.children() {
		if err := c.killIfHung(t.Sizes.IdleTimeout); err != nil {
			t.invalidate("%v", err)
			lost, t.aborted = true, true
			t.clientCutOff = false // whatever the clients saw, the lost process explains it
		}
		if s := c.signalled(); s != "" && t.endSignal == "" {
			t.endSignal = fmt.Sprintf("the %v got %s during the run", c, s)
		}
	}
	return lost
}

// awaitLostProcess calls abortIfProcessLost again and again, until it returns true or time is up. Call it after an error that
// a lost process would explain. If a server of NATS or Redis dies, its clients fail at once, but the process that has started
// the server may end a second later.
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

// children returns the other processes of the trial that have started.
func (t *trial) children() []*child {
	var all []*child
	for _, s := range []side{t.broker, t.subs, t.pubs, t.link} {
		if c, ok := s.(*child); ok {
			all = append(all, c)
		}
	}
	return append(all, t.ranks.children()...)
}

// canDeliver reports whether published messages can still arrive: only the publishers may be gone.
func (t *trial) canDeliver() bool {
	return !slices.ContainsFunc(t.children(), func(c *child) bool { return c.name != "publisher" && c.broken != nil })
}

// minHangTime is the shortest silence for which a process is killed, however short the idle timeout is. A healthy process
// prints a line every aliveEvery, but is late on a busy machine.
const minHangTime = 3 * time.Second

// killIfHung kills the process if it has printed nothing for the idle timeout, so that nothing waits for it again. It
// returns why the process can no longer do its part, nil if it can.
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

// signalled returns the name of the signal that asked the process to end, "" for none.
func (c *child) signalled() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.signal
}

// idleWatch notices that a count, such as the delivered messages, has not changed for the timeout.
type idleWatch struct {
	timeout time.Duration
	count   int64     // the newest one
	since   time.Time // when it last changed; later if the caller was stopped meanwhile
	checked time.Time // when stalled was last called
}

// maxUnwatched is the longest time between two calls of stalled that counts as idle time. If more time has passed,
// the caller itself was stopped or blocked, and the count may have changed unseen.
const maxUnwatched = 10 * pollEvery

func newIdleWatch(timeout time.Duration) *idleWatch {
	now := time.Now()
	return &idleWatch{timeout: timeout, count: -1, since: now, checked: now}
}

// watchPhase returns a watch for one phase of the trial. Subscribers that pause on purpose are not idle.
func (t *trial) watchPhase() *idleWatch { return newIdleWatch(t.Sizes.IdleTimeout + t.longestPause()) }

// stalled takes the newest count, and reports whether the count has stayed the same for the timeout. Call it often: a
// long time without a call does not count.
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

// countAsIdle tells how long the caller has just waited for an answer. Otherwise stalled would ignore that time, as if the
// caller had been stopped. w may be nil.
func (w *idleWatch) countAsIdle(took time.Duration) {
	if w != nil {
		w.checked = w.checked.Add(took)
	}
}

// changedLately reports whether the count has changed within the last second.
func (w *idleWatch) changedLately() bool { return time.Since(w.since) < time.Second }
