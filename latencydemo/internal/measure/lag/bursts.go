package lag

import (
	"time"
)

// Bursts describes how the publishers have kept the highest step of a profile.
type Bursts struct {
	Messages float64       // that were due in it, in all cycles
	Mostly   bool          // they were late in at least half of the cycles
	Lateness time.Duration // the most by which they were late in each of those cycles, summed
}

// Bursts takes a message for late if the client got it more than tolerated after its time. The case must have a profile.
func (c *Course) Bursts(tolerated time.Duration) (b Bursts) {
	profile, peak, end := c.load.RateProfile, c.load.PeakRate(), c.Publishes.lastDue
	cycle := profile.Cycle()
	for i, step := range profile {
		if step.Rate == peak {
			b.Messages += peak * profile.TimeIn(i, end).Seconds()
		}
	}
	worst := map[int64]time.Duration{} // by cycle
	for _, p := range c.sent {
		if number := int64(p.due / cycle); p.lag > tolerated && c.load.RateAt(p.due) == peak {
			worst[number] = max(worst[number], min(p.lag, cycle))
		}
	}
	for _, lag := range worst {
		b.Lateness += lag
	}
	cycles := int((end-profile.Start(profile.Highest()))/cycle) + 1
	b.Mostly = 2*len(worst) >= min(cycles, len(c.sent)) // an interval may hold many cycles
	return b
}
