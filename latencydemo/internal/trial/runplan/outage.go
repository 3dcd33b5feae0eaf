package runplan

import (
	"time"

	"felix/internal/plan/workload"
)

// Reconnects reports whether the measurement goes on after an outage that nobody has planned. A short one is better repeated, and
// one that takes turns would hold the others up.
func (p *Plan) Reconnects() bool {
	c, length := &p.Case, p.Sizes.Duration
	if length == 0 && c.Rate > 0 {
		length = seconds(float64(p.Sizes.Total) / c.Rate)
	}
	standIn := c.Probe != workload.ProbeNone || p.Simulated != nil
	return max(length, c.Fault.At) >= time.Minute && !standIn && c.Burst == 0 && p.Sizes.Turn.Of <= 1 &&
		workload.Refuses(c, workload.UseReconnecting) == nil
}

// OutagePatience returns how long such an outage may last. That allows for a machine that boots, and for clients that need two
// minutes to give up a silent connection.
func (p *Plan) OutagePatience() time.Duration { return max(5*time.Minute, 2*p.Sizes.IdleTimeout) }
