package causes

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/bycase/hist"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// The messages may pass further local programs: a proxy in front of the broker, or a service in the middle of a path. The record
// counts them as the server. These rules tell when one of them is the limit, and all others then judge the broker alone.

// relay is such a program.
type relay struct {
	program
	role runrecord.ProgramRole
	name string
	held *runrecord.ProxyHeld // nil if it was not measured for this stretch
}

// readRelays takes them out of t.server. Their figures are those of the whole run, of which a stretch gets as large a part as it
// has of the CPU time of all.
func (t *Signals) readRelays() {
	all, whole := t.activity.Server, t.wholeRun() && t.span.To >= t.Rates.WindowNs
	for _, p := range optional.OrZero(t.ServerSet).Programs {
		if p.Role == runrecord.ProgramServer {
			continue
		}
		r, a := relay{role: p.Role, name: cmp.Or(p.Name, "a hidden process")}, p.Activity
		switch {
		case whole:
			r.held = p.Held
		case a != nil && all != nil:
			a = new(scaled(*a, ratio(all.RunNs, t.Activity.Server.RunNs), ratio(all.RunQueueNs, t.Activity.Server.RunQueueNs)))
		default:
			a = nil
		}
		if a != nil {
			r.program = t.programOf(a)
		}
		if a != nil && all != nil {
			rest := *t.server.ProgramActivity
			rest.RunNs, rest.RunQueueNs = max(0, rest.RunNs-a.RunNs), max(0, rest.RunQueueNs-a.RunQueueNs)
			t.server = t.programOf(&rest)
		}
		t.relays = append(t.relays, r)
	}
}

// proxied reports whether the clients are connected to a proxy, so that their sockets tell nothing of the way behind it.
func (t *Signals) proxied() bool {
	return slices.ContainsFunc(optional.OrZero(t.ServerSet).Programs, func(p runrecord.ServerProgram) bool { return p.Role == runrecord.ProgramProxy })
}

const withoutProxy = "the server's own address, without the proxy"

// relayLimits makes the rule for the programs with a role.
func relayLimits(role runrecord.ProgramRole) rule {
	return func(t *Signals) *evidence {
		for i := range t.relays {
			r := &t.relays[i]
			if r.role != role {
				continue
			}
			if figures := t.limitOf(r); figures != "" {
				return seen(phrase.Either(role == runrecord.ProgramProxy, withoutProxy, "less work or waiting in it, or several instances"), "%s", figures)
			}
		}
		return nil
	}
}

// limitOf returns the figures that show r to be the limit, or "".
func (t *Signals) limitOf(r *relay) string {
	if t.scope == loaded && t.outworks(r.program, t.busiestBeside(r), t.heldPart(r) >= most) && otherPrograms(t) == nil {
		return t.whyNoMore(r.program, r.name, r.name+"'s")
	}
	alone := *t // as if r were the server
	alone.server = r.program
	e := cmp.Or(disk(&alone), sampledWait(&alone))
	if e == nil && t.scope == lone {
		e = serverCPUPerMessage(&alone)
	}
	if e != nil {
		return fmt.Sprintf("in %s, %s", r.name, e.figures)
	}
	// A queue in a program that is short of CPU time says only that, and the CPUs may have gone to others.
	short := r.demand() >= spare || !r.seen() && t.clients.queued >= goodPart
	least := most
	if t.ofRate { // a good part of the way in the proxy does not exclude that the rest is the queue of a server at its limit
		least = spare
	}
	if t.heldPart(r) < least || t.scope == loaded && (short || t.busiestBeside(r).load() >= usedUp) {
		return ""
	}
	return fmt.Sprintf("%s holds the bytes for %s on their way to the server, and for %s on their way back",
		r.name, duration(float64(r.held.Up.MeanNs)), duration(float64(r.held.Down.MeanNs)))
}

// busiestBeside returns the program, other than r, that is nearest to its limit.
func (t *Signals) busiestBeside(r *relay) program {
	others := []program{t.server, t.clients}
	for i := range t.relays {
		if other := &t.relays[i]; other != r {
			others = append(others, other.program)
		}
	}
	return slices.MaxFunc(others, func(a, b program) int { return cmp.Compare(a.load(), b.load()) })
}

// heldPart returns the least part of the latency for which a proxy was measured to hold the bytes, or 0. Of a median, that is what
// remains if the proxy has also caused all by which the mean is higher.
func (t *Signals) heldPart(r *relay) float64 {
	if r.held == nil || t.medianNs == 0 {
		return 0
	}
	var ns float64
	for _, way := range []runrecord.Hold{r.held.Up, r.held.Down} {
		if way.LooksHolding >= leastLooks {
			ns += float64(way.MeanNs)
		}
	}
	if t.Case.RunKind().End.RoundTrip { // the answer passes it again
		ns *= 2
	}
	const impossible = 2 // times the latency: then it holds other bytes than the messages
	meanNs := max(t.medianNs, hist.CappedMean(cmp.Or(t.Latency.EndToEnd, t.Latency.OneWay, t.Latency.AckRTT), math.MaxInt64))
	switch {
	case ns < float64(2*handover) || ns > impossible*meanNs:
		return 0
	case t.ofRate:
		return ns / meanNs
	}
	if t.apart && r.queued > r.cpus { // it has waited for a CPU, and not by its own fault
		ns -= r.queued / t.batchesPerSec * float64(1000*ms)
	}
	return 1 - (meanNs-ns)/t.medianNs
}

// serverName returns the words for the broker as the subject of a sentence, and as an owner. They name it if it has relays.
func (t *Signals) serverName() (it, its string) {
	var names []string
	for _, p := range optional.OrZero(t.ServerSet).Programs {
		if p.Role == runrecord.ProgramServer {
			names = append(names, p.Name)
		}
	}
	if names = phrase.Distinct(names); len(names) != 1 {
		return "it", "its"
	}
	return names[0], names[0] + "'s"
}

// relaysText continues a sentence on the load of the broker with that of its relays.
func (t *Signals) relaysText() (text string) {
	for _, r := range t.relays {
		if r.seen() {
			text += fmt.Sprintf("; %s uses %.2f", r.name, t.share(r.RunNs))
		}
	}
	return text
}

// profilesAProxy reports whether a profile of the server would be that of a proxy, because it is taken of the owner of the port.
func (t *Signals) profilesAProxy() bool {
	return t.proxied() && t.Case.Topology == workload.TopologyExternal
}

// addUnseenOfProxies takes back what an unknown bottleneck has ruled out by the connections, which end at the first proxy.
func (t *Signals) addUnseenOfProxies(b *runrecord.Bottleneck) {
	if !t.proxied() {
		return
	}
	b.RuledOut = slices.DeleteFunc(b.RuledOut, func(part string) bool { return part == theNetwork || part == packetLoss })
	b.Unseen = append(b.Unseen, "the way through the proxy")
	b.Evidence, b.Try = cmp.Or(t.ServerSet.Beyond, b.Evidence), withoutProxy
}
