package summary

import (
	"maps"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// CaseAsItWas describes c in plain words, as its trials have run it.
func CaseAsItWas(c workload.Case, trials ...*runrecord.Record) string {
	return bycase.Describe(corrected(c, trials...))
}

// corrected changes c where one of its trials has not got what it asked for. The stored key stays as it is, since it pairs a trial
// with others.
func corrected(c workload.Case, trials ...*runrecord.Record) workload.Case {
	const tlsSetting = "tls"
	for _, r := range trials {
		if leftUnbound(r) {
			c.CPUs = c.CPUs.Without(workload.RoleBroker)
		}
		if r.Has(finding.CodeMayHalt) {
			c.Awake = workload.AwakeOff
		}
		if c.SystemSet[tlsSetting] == "off" && optional.OrZero(r.Promise).TLS {
			c.SystemSet = maps.Clone(c.SystemSet)
			c.SystemSet[tlsSetting] = "on"
		}
	}
	return c
}

// caseAsItWas returns the whole key of a run, corrected.
func caseAsItWas(r *runrecord.Record) string {
	if key := corrected(r.Case.Case, r).Key(); key != r.Case.Case.Key() {
		return key
	}
	return r.Case.Key
}

// leftUnbound reports whether --cpus names processors for a server in containers that was not seen on them.
func leftUnbound(r *runrecord.Record) bool {
	wanted := r.Case.CPUs.Of(workload.RoleBroker)
	if wanted == nil || len(optional.OrZero(r.ServerSet).Containers) == 0 {
		return false
	}
	differs := func(list string) bool { // --procs may leave it only some of them
		seen := workload.CPUsIn(list)
		outside := func(cpu int) bool { return !slices.Contains(wanted, cpu) }
		return len(seen) != workload.ServerCPULimit(&r.Case.Case) || slices.ContainsFunc(seen, outside)
	}
	for _, p := range r.Processes {
		if p.Name == string(workload.RoleBroker) && p.CPUs != nil {
			return differs(*p.CPUs)
		}
	}
	// A server that was killed has no processes to ask. The engine's word counts only if its CPUs are ours.
	elsewhere := func(c runrecord.Container) bool { return differs(c.CPUs) }
	return !r.ServerSet.Whole || slices.ContainsFunc(r.ServerSet.Containers, elsewhere)
}
