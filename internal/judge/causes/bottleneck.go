package causes

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/machine/waitfor"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// Bottleneck returns the cause of the result of a run whose record is complete but for that. It returns nil if the run has broken
// down, or if its result is a latency of which no cause takes the most.
func Bottleneck(r *runrecord.Record, o *Observed) *runrecord.Bottleneck {
	t := ofResult(r, o)
	if t == nil {
		return nil
	}
	var found []*runrecord.Bottleneck
	for _, m := range t.matches() {
		found = append(found, &runrecord.Bottleneck{Code: m.code, Evidence: m.figures, Try: m.try})
	}
	if stalls := t.decisiveStalls(); len(stalls) > 0 {
		found = t.causesOf(stalls, found)
	}
	switch {
	case len(found) > 1:
		found[0].Also = &runrecord.SecondCause{Code: found[1].Code, Evidence: found[1].Evidence, Try: found[1].Try}
		return found[0]
	case len(found) == 1:
		return found[0]
	case !t.ofRate || r.Case.RunKind().Outage:
		return nil
	}
	return t.unknown()
}

const theNetwork, packetLoss = "the network", "packet loss"

// unknown sorts the possible causes into those that a measurement excludes, and the rest.
func (t *Signals) unknown() *runrecord.Bottleneck {
	b := &runrecord.Bottleneck{Code: runrecord.BottleneckUnknown}
	if workload.Has(&t.Case.Case, workload.CyclingRate) {
		b.Evidence, b.Try = "means over all steps tell nothing about one", fmt.Sprintf("an even --rate %.0f", math.Ceil(t.Case.PeakRate()))
		return b
	}
	if t.scope == unsteady {
		b.Evidence, b.Try = "the run was too short to tell", t.longerRun()
		return b
	}
	note := func(part string, measured, excluded bool) {
		switch {
		case measured && excluded:
			b.RuledOut = append(b.RuledOut, part)
		case measured:
			b.Open = append(b.Open, part)
		default:
			b.Unseen = append(b.Unseen, part)
		}
	}
	b.Try = t.investigation()
	switch s := t.server; {
	case s.seen():
		b.Evidence = fmt.Sprintf("the server uses %.2f CPUs", s.cpus)
		if t.clients.seen() {
			b.Evidence += fmt.Sprintf(", and our clients %.2f", t.clients.cpus)
		}
		b.Evidence += t.relaysText() + t.fullQueueText()
		note("the server's CPU", true, s.demand() < spare)
		note("the server's disk", s.Looks >= leastLooks/negligible, t.share(s.Wait(waitfor.Disk).Ns) < negligible)
	case hasServer(t.Record):
		note("the server's threads", false, false)
		b.Evidence, b.Try = t.closedWindow(), ToSeeServer(t.Record)
		if s := t.reportedServer; s.seen() { // which rules nothing out, for it may have had to wait for its CPUs
			b.Evidence = fmt.Sprintf("the server uses %.2f CPUs%s", s.cpus, s.mark)
		}
	case t.clients.seen():
		b.Evidence = fmt.Sprintf("our clients use %.2f CPUs", t.clients.cpus)
	}
	note("our clients' CPU", t.clients.seen(), t.clients.demand() < spare)
	switch connsSeen := len(t.senders) > 0; {
	case t.networkExcluded():
		note(theNetwork, true, true)
	case connsSeen && !slices.ContainsFunc(t.senders, func(s sender) bool { return s.loses() }) && t.receivedOutOfOrder() == nil:
		note(packetLoss, true, true)
		note("the network's windows and queues", t.bothEndsSeen(), false)
	default:
		note(theNetwork, connsSeen && t.bothEndsSeen(), false)
	}
	if t.onPath() {
		note("the middle of the path", false, false)
	}
	t.addUnseenOfProxies(b)
	if t.inProcess() && t.investigation() == "" {
		b.Try = "--topology processes, which tells the server from the clients"
	}
	return b
}

// longerRun names the flag that has set the length of the run.
func (t *Signals) longerRun() string {
	switch {
	case t.Backlog != nil:
		return "a larger --backlog"
	case t.Case.Total != nil && t.Case.DurationNs == nil:
		return "a larger --total"
	}
	return "a longer --duration"
}
