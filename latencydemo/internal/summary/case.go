package summary

import (
	"slices"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// caseAsItWas returns the key of the case without what the run has asked for and not got. The stored key stays as it is, since it
// pairs the trial with others.
func caseAsItWas(r *runrecord.Record) string {
	c := r.Case.Case
	if !leftUnbound(r) {
		return r.Case.Key
	}
	c.CPUs = c.CPUs.Without(workload.RoleBroker)
	return c.Key()
}

// leftUnbound reports whether --cpus names processors for a server in containers that was not seen on them.
func leftUnbound(r *runrecord.Record) bool {
	wanted := r.Case.CPUs.Of(workload.RoleBroker)
	if wanted == nil || len(optional.OrZero(r.ServerSet).Containers) == 0 {
		return false
	}
	list := workload.FormatCPUs(wanted)
	for _, p := range r.Processes {
		if p.Name == string(workload.RoleBroker) && p.CPUs != nil {
			return *p.CPUs != list
		}
	}
	// A server that was killed has no processes to ask. The engine's word counts only if its CPUs are ours.
	elsewhere := func(c runrecord.Container) bool { return c.CPUs != list }
	return !r.ServerSet.Whole || slices.ContainsFunc(r.ServerSet.Containers, elsewhere)
}
