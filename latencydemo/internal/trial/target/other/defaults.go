package other

import (
	"cmp"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
)

// defaultOf returns the value of s unless the user gives one, and its source. The trial cannot raise the limits of the user's
// server, but those of its own clients.
func (o *otherSystem) defaultOf(s driver.Setting) (value, from string) {
	c := &o.trial.Case
	switch usual := "default " + cmp.Or(s.Default, "none"); {
	case s.FarEnd != "" && o.trial.End == driver.FarEnd:
		return s.FarEnd, "flag --sub-stream, " + usual
	case s.Fault != "" && workload.Has(c, workload.PlannedOutage):
		return overLink(s.Fault, c.Link), "flag --fault, " + usual
	case s.Lossless != "" && c.Policy == workload.PolicyLossless && (s.ByClient || !o.trial.UsersServer):
		return s.Lossless, "policy lossless, " + usual
	}
	return s.Default, "default"
}

// overLink lengthens a timeout for a fault that would expire on the link while the server is well. Other values stay as they are.
func overLink(value string, link levels.Link) string {
	const roundTrips = 3 // a ping leaves only after some silence, and may have to be sent twice
	timeout, err := time.ParseDuration(value)
	if least := roundTrips * link.RTT; err == nil && 0 < timeout && timeout < least {
		return (least + time.Second - 1).Truncate(time.Second).String() // some protocols know only whole seconds
	}
	return value
}

// changed returns runrecord.Config.Changed.
func (o *otherSystem) changed() (changes []string) {
	if o.trial.UsersServer {
		return nil
	}
	for _, s := range o.system.Settings() {
		value, given := o.trial.Case.SystemSet[s.Name]
		if !given {
			value, _ = o.defaultOf(s)
		}
		// What the policy raises is a cap of the server, even if the clients ask for it.
		if value != s.Default && (!s.ByClient || s.Lossless != "") {
			changes = append(changes, s.Name+"="+value)
		}
	}
	if tuner, ok := o.system.(driver.Tuner); ok {
		changes = append(changes, tuner.Tuned()...)
	}
	return changes
}
