package target

import (
	"felix/internal/machine/serverset"
	"felix/internal/plan/deployment"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Profiled says how to take the CPU profile of the server that Target.Start has provided, if it is another program. A server
// that the trial has not started is profiled only as the user says.
func Profiled(p *runplan.Plan, a *role.Access, set serverset.Set) role.Profiled {
	switch {
	case p.External == nil && a.Prepared != nil && a.Prepared.Profile.PprofURL != "":
		return a.Prepared.Profile
	case p.External == nil:
		return withPerf(set, "perf needs the server's processes on this machine; give the server a pprof endpoint at {pprof}")
	case p.External.Pprof == "":
		return role.Profiled{WhyNot: "it runs already; add --broker-pprof with the URL of its pprof endpoint, or with perf"}
	case p.External.Pprof != deployment.Perf:
		return role.Profiled{PprofURL: p.External.Pprof, Trust: p.Login.AdminTLS()}
	}
	return withPerf(set, "perf needs a process of yours on this machine; give --broker-pprof a URL")
}

func withPerf(set serverset.Set, whyNot string) role.Profiled {
	if len(set.Nodes) == 0 {
		return role.Profiled{WhyNot: whyNot}
	}
	return role.Profiled{PIDs: set.Family().PIDs(), WhyNot: whyNot}
}
