package trial

import (
	"time"

	"felix/internal/cli/failures"
	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/role"
)

// overrunAfter is by how much a phase may exceed its usual time before the user is told what it waits for.
const overrunAfter = 8 * time.Second

// phaseClock holds a phase that polls to its limit. The phase may have several parts.
type phaseClock struct {
	plan.PhaseTime
	trial    *trial
	phase    string
	used     time.Duration
	lastPoll time.Time
	told     bool
}

func (t *trial) newClock(phase string, allowed plan.PhaseTime) *phaseClock {
	return &phaseClock{PhaseTime: allowed, trial: t, phase: phase}
}

// resume begins a part of the phase.
func (c *phaseClock) resume() { c.lastPoll = time.Now() }

// expired takes a poll, and reports whether the limit is reached. awaited names what the phase waits for.
//
// The turns of other trials do not count, and little of a gap in which this process was stopped.
func (c *phaseClock) expired(awaited func() string) bool {
	if t := c.trial; !t.slicer.Resting() {
		longestPoll := t.Sizes.IdleTimeout + role.DropsRenewal // it may have asked the server
		c.used += min(time.Since(c.lastPoll), longestPoll)
	}
	c.resume()
	if !c.told && c.used >= c.Usual+overrunAfter {
		c.told = true
		c.trial.tellOverrun(c.phase, awaited(), c.Limit-c.used)
	}
	return c.used >= c.Limit
}

// watchOverrun is for a phase that does not poll, and has timeouts of its own. Call the result at its end.
func (t *trial) watchOverrun(phase string, allowed plan.PhaseTime, awaited string) (ended func()) {
	late, told := allowed.Usual+overrunAfter, make(chan struct{})
	timer := time.AfterFunc(late, func() {
		defer close(told)
		t.tellOverrun(phase, awaited, allowed.Limit-late)
	})
	return func() {
		if !timer.Stop() {
			<-told
		}
	}
}

func (t *trial) tellOverrun(phase, awaited string, left time.Duration) {
	if t.Overrun != nil {
		t.Overrun(failures.Overrun{Phase: phase, Awaited: awaited, Left: max(0, left)})
	}
}
