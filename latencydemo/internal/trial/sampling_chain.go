package trial

import (
	"felix/internal/machine/host"
	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/usage"
)

// followTraffic looks, after the warm-up, for further programs through which the messages have passed, and makes them count as the
// server. w.set stays as it is, because faults and profiles are aimed at that.
func (w *serverWatch) followTraffic() {
	if w.traffic == nil {
		return
	}
	// The restart of a service would pass for one of the server.
	withMiddle := w.plan.Path != nil && !workload.Has(&w.plan.Case, workload.PlannedOutage)
	chain := w.traffic.Chain(existing(pidOf(w.sides.pubs), pidOf(w.sides.subs)), withMiddle, w.ends.Clients()...)
	if w.traffic = nil; len(chain.Programs) == 0 {
		return
	}
	w.local.Widen(chain)
	if len(chain.Further.Nodes) == 0 && chain.Further.Missing == "" {
		return
	}
	w.further = usage.WatchFurtherPart(chain.Further, w.plan.Case.Fault.Run != "")
	if w.plan.UsersServer {
		w.sides.proc.Machine.Spare(w.local)
	}
	w.seen.ServerMemory = nil // it was that of a part
	w.widened = host.FamilyOf()
	if whole := w.set.Join(chain.Further); whole.Whole() {
		w.widened = whole.Family()
	}
}
