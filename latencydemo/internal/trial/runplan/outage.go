package runplan

import (
	"time"

	"felix/internal/plan/workload"
)

// Reconnects reports whether the measurement goes on after an outage that nobody has planned. A short one is better repeated.
func (p *Plan) Reconnects() bool { return p.WhyNoReconnect() == "" }

// WhyNoReconnect returns why a lost connection ends the measurement, or "" if it does not.
func (p *Plan) WhyNoReconnect() string {
	c, length := &p.Case, p.Sizes.Duration
	if length == 0 && c.Rate > 0 {
		length = seconds(float64(p.Sizes.Total) / c.Rate)
	}
	switch refusal := workload.Refuses(c, workload.UseReconnecting); {
	case refusal != nil:
		return refusal.Text
	case c.Probe != workload.ProbeNone || p.Simulated != nil:
		return "the run has no real server"
	case c.Burst > 0:
		return "an outage would pass for the losses of the burst"
	case p.Sizes.Turn.Of > 1:
		return "the trials that take turns with this one would have to wait"
	case max(length, c.Fault.At) < time.Minute:
		return "that takes a --duration of a minute or more"
	}
	return ""
}

// OutagePatience returns how long such an outage may last. That allows for a machine that boots, and for clients that need two
// minutes to give up a silent connection.
func (p *Plan) OutagePatience() time.Duration { return max(5*time.Minute, 2*p.Sizes.IdleTimeout) }

// LongestAbsence returns for how long the trial may go on while an outage keeps a subscriber from its server.
func (p *Plan) LongestAbsence() time.Duration {
	var outage time.Duration
	if f := p.Case.Fault; f.Kills() {
		outage = f.Down + workload.FaultPatience
	} else if workload.Has(&p.Case, workload.PlannedOutage) {
		outage = workload.MaxFaultTime + workload.FaultPatience
	}
	if p.WhyNoReconnect() == "" {
		outage = max(outage, p.OutagePatience())
	}
	return outage + p.Sizes.IdleTimeout
}
