package trial

import (
	"context"
	"fmt"
	"time"
)

// abortIfProcessLost checks the health of the trial's child processes: the broker, the publishers and so on. If a process has
// exited early or hangs, it invalidates the trial with a reason that names the process, and returns true. The trial then stops
// waiting for messages.
func (t *trial) abortIfProcessLost() bool {
	lost := false
	for _, c := range t.children() {
		if err := c.killIfHung(t.Sizes.IdleTimeout); err != nil {
			t.invalidate("%v", err)
			lost = true
			t.aborted = true
			t.clientCutOff = false // the lost process explains any errors that the clients saw
		}
		t.noteEndSignal(c)
	}
	return lost
}

// noteEndSignal sets t.endSignal if c is the first process found to have received a termination
// signal.
func (t *trial) noteEndSignal(c *child) {
	if signal := c.signalled(); signal != "" && t.endSignal == "" {
		t.endSignal = fmt.Sprintf("the %v got %s during the run", c, signal)
	}
}

// awaitLostProcess polls abortIfProcessLost for up to two seconds and reports whether a process was lost. Call it after an error
// that a lost process would explain. When a NATS or Redis server dies, its clients fail at once, but the process that started
// the server may exit a second later.
func (t *trial) awaitLostProcess() bool {
	deadline := time.Now().Add(2 * time.Second)
	for !t.abortIfProcessLost() {
		if t.interrupted || len(t.children()) == 0 || time.Now().After(deadline) {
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
		if c, ok := s.(*child); ok { // otherwise the role is absent, or not a child process
			all = append(all, c)
		}
	}
	return append(all, t.ranks.children()...)
}

// canDeliver reports whether published messages can still arrive, which requires all processes but the publishers to be alive.
func (t *trial) canDeliver() bool {
	for _, c := range t.children() {
		if c != t.pubs && !c.healthy() {
			return false
		}
	}
	return true
}

// minHangTime is the minimum silence after which a process is killed, even if the idle timeout is shorter. A healthy process
// prints a line every aliveEvery, but may be late on a busy machine.
const minHangTime = 3 * time.Second

// killIfHung kills the process if it has printed nothing for idleTimeout, so that no later call
// blocks on it. It returns an error if the process has hung or exited, and nil if the process is
// healthy. The error is kept in c.broken for later calls.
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
	hangTime := max(idleTimeout, minHangTime)
	if c.silence == nil {
		c.silence = newIdleWatch(hangTime)
	}
	if c.silence.stalled(c.linesRead.Load()) {
		c.broken = fmt.Errorf("the %v printed nothing for %v: it hangs, or a signal stopped it", c, hangTime)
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

// healthy reports whether killIfHung has found nothing wrong so far.
func (c *child) healthy() bool { return c.broken == nil }

// countAsSilent makes d, which the caller has just spent waiting instead of calling killIfHung, count as silence.
func (c *child) countAsSilent(d time.Duration) { c.silence.countAsIdle(d) }
