package trial

import (
	"time"

	"felix/internal/cli/failures"
	"felix/latencydemo/internal/trial/drive"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// overrunAfter is by how much a phase may exceed its usual time before the user is told what it waits for.
const overrunAfter = 8 * time.Second

// phaseClock holds a phase that polls to its limit. The phase may have several parts.
type phaseClock struct {
	runplan.PhaseTime
	plan     *runplan.Plan
	slicer   *drive.Slicer // may be nil
	phase    string
	used     time.Duration
	lastPoll time.Time
	told     bool

	usedBefore time.Duration // by earlier parts
	done       float64       // the share of this part that is over, which a poll sets if it can tell
}

func (l *load) newClock(phase string, allowed runplan.PhaseTime) *phaseClock {
	return &phaseClock{PhaseTime: allowed, plan: l.plan, slicer: l.slicer, phase: phase}
}

// resume begins a part of the phase.
func (c *phaseClock) resume() { c.lastPoll, c.usedBefore, c.done = time.Now(), c.used, 0 }

// expired takes a poll, and reports whether the limit is reached. awaited names what the phase waits for.
//
// The turns of other trials do not count, and little of a gap in which this process was stopped.
func (c *phaseClock) expired(awaited func() string) bool {
	if !c.slicer.Resting() {
		longestPoll := c.plan.Sizes.IdleTimeout + role.DropsRenewal // it may have asked the server
		c.used += min(time.Since(c.lastPoll), longestPoll)
	}
	c.lastPoll = time.Now()
	if !c.told && c.isLong() {
		c.told = true
		tellOverrun(c.plan, c.overrun(awaited()))
	}
	return c.used >= c.Limit
}

// isLong reports whether it is time to tell the user. Nobody knows beforehand how long a run takes that ends by its size, so it
// tells as soon as its pace shows that. If it is nearly over, it gets some more time.
func (c *phaseClock) isLong() bool {
	late := c.Usual + overrunAfter
	if c.phase != runplan.PhaseMeasure || !c.plan.EndsBySize() || c.done <= 0 {
		return c.used >= late
	}
	const paceKnownAfter = 3 * time.Second
	return c.used >= paceKnownAfter && float64(c.used)/c.done >= float64(late+overrunAfter)
}

// overrun has a forecast if the part will end within the limit at its pace so far.
func (c *phaseClock) overrun(awaited string) failures.Overrun {
	o := failures.Overrun{Phase: c.phase, Awaited: awaited, Left: max(0, c.Limit-c.used)}
	if c.done <= 0 || c.done >= 1 {
		return o
	}
	if rest := float64(c.used-c.usedBefore) * (1 - c.done) / c.done; rest < float64(o.Left) {
		o.Done, o.Likely = c.done, time.Duration(rest)
	}
	return o
}

// watchOverrun is for a phase that does not poll, and has timeouts of its own. Call the result at its end.
func watchOverrun(p *runplan.Plan, phase string, allowed runplan.PhaseTime, awaited string) (ended func()) {
	late, told := allowed.Usual+overrunAfter, make(chan struct{})
	timer := time.AfterFunc(late, func() {
		defer close(told)
		tellOverrun(p, failures.Overrun{Phase: phase, Awaited: awaited, Left: max(0, allowed.Limit-late)})
	})
	return func() {
		if !timer.Stop() {
			<-told
		}
	}
}

func tellOverrun(p *runplan.Plan, o failures.Overrun) {
	if p.Overrun != nil {
		p.Overrun(o)
	}
}
