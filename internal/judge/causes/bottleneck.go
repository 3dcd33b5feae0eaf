package causes

import (
	"cmp"
	"fmt"
	"math"

	"felix/internal/machine/waitfor"
	"felix/internal/plan/advice"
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
	found := firstCauses(t.table(), t.scope)
	switch {
	case t.stallsDecide():
		if found = t.causesOfStalls(found); len(found) == 0 {
			return t.unknownStalls()
		}
	case len(found) > 0:
	case !t.ofRate || r.Case.RunKind().Outage:
		return nil
	default:
		return t.unknown()
	}
	b := advised(r, runrecord.Bottleneck{Code: found[0].code, Evidence: found[0].found.figures}, found[0].found.try...)
	if len(found) > 1 {
		b.Also = &runrecord.SecondCause{Code: found[1].code, Evidence: found[1].found.figures, Try: r.Case.Try(found[1].found.try...)}
	}
	return b
}

// advised returns b with those of the ways that are open to the case of r.
func advised(r *runrecord.Record, b runrecord.Bottleneck, ways ...advice.Way) *runrecord.Bottleneck {
	open := advice.Advice(ways).For(r.Case.AsAsked())
	if b.Try = open.Text(advice.AsFlags); open.Change() != nil {
		b.Advice = open
	}
	return &b
}

// unknown says why no cause is named, and what would show one.
func (t *stretch) unknown() *runrecord.Bottleneck {
	r, c, cpu := t.Record, &t.Case.Case, t.loads
	b, try := runrecord.Bottleneck{Code: runrecord.BottleneckUnknown}, advice.Say(investigation(r))
	switch {
	case workload.Has(c, workload.CyclingRate):
		b.Evidence = "means over all steps tell nothing about one"
		return advised(r, b, advice.Set("rate", int64(math.Ceil(c.PeakRate()))))
	case t.scope == unsteady:
		b.Evidence = "the run was too short to tell"
		if t.Backlog != nil {
			return advised(r, b, advice.Set("backlog", ample*c.Backlog))
		}
		return advised(r, b, advice.Without("total", "duration"))
	case cpu.server.seen():
		b.Evidence = fmt.Sprintf("the server uses %.2f CPUs", cpu.server.cpus)
		if cpu.clients.seen() {
			b.Evidence += fmt.Sprintf(", and our clients %.2f", cpu.clients.cpus)
		}
		b.Evidence += relaysText(cpu.relays) + fullQueueText(r)
	case hasServer(c):
		try = advice.Say(ToSeeServer(r))
		if s := cpu.reported; s.seen() { // which rules nothing out, for it may have had to wait for its CPUs
			b.Evidence = fmt.Sprintf("the server uses %.2f CPUs%s", s.cpus, s.mark)
		} else if held := t.senders.heldByServer(); held > 0 {
			b.Evidence = fmt.Sprintf("the server's receive window is full for %s of the time", percent(held))
		}
	case cpu.clients.seen():
		b.Evidence = fmt.Sprintf("our clients use %.2f CPUs", cpu.clients.cpus)
	}
	if proxied(r) {
		b.Evidence, try = cmp.Or(t.ServerSet.Beyond, b.Evidence), advice.Say(withoutProxy)
	}
	if inProcess(c) && investigation(r) == "" {
		try = advice.Set("topology", workload.TopologyProcesses).Noting("which tells the server from the clients")
	}
	t.sortSuspects(&b)
	return advised(r, b, try)
}

// sortSuspects sorts the possible causes into those that a measurement excludes, those that it leaves open, and the unseen.
func (t *stretch) sortSuspects(b *runrecord.Bottleneck) {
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
	if s := t.loads.server; s.seen() {
		note("the server's CPU", true, s.demand() < spare)
		note("the server's disk", s.Looks >= leastLooks/negligible, t.share(s.Wait(waitfor.Disk).Ns) < negligible)
	} else if hasServer(&t.Case.Case) {
		note("the server's threads", false, false)
	}
	note("our clients' CPU", t.loads.clients.seen(), t.loads.clients.demand() < spare)
	conns, direct := t.senders, !proxied(t.Record) // the connections end at the first proxy, and so rule nothing out behind it
	switch lossless := len(conns) > 0 && !conns.lose() && !receivedOutOfOrder(t.Conns); {
	case !lossless:
		note("the network", len(conns) > 0 && conns.bothEndsSeen(), false)
	case conns.clear(t.medianNs) && conns.bothEndsSeen() && t.Link == nil && !conns.waitForRoundTrips():
		if direct {
			note("the network", true, true)
		}
	default:
		if direct {
			note("packet loss", true, true)
		}
		note("the network's windows and queues", conns.bothEndsSeen(), false)
	}
	if onPath(t.Record, t.observed) {
		note("the middle of the path", false, false)
	}
	if !direct {
		note("the way through the proxy", false, false)
	}
}
