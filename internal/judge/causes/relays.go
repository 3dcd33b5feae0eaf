package causes

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/bycase/hist"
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

	heldNs    float64 // of each message, on all its ways through a proxy
	latencyNs float64 // the mean of the messages, with their stalls
}

// readRelays takes them out of t.loads.server. Their figures are those of the whole run, of which a stretch gets as large a part as it
// has of the CPU time of all.
func (t *stretch) readRelays() {
	all, whole := t.activity.Server, t.fromStart() && t.span.To >= t.Rates.WindowNs
	for _, p := range optional.OrZero(t.ServerSet).Programs {
		if p.Role == runrecord.ProgramServer {
			continue
		}
		r, a := relay{role: p.Role, name: cmp.Or(p.Name, "a hidden process")}, p.Activity
		switch {
		case whole:
			r.noteHeld(t.Record, p.Held)
		case a != nil && all != nil:
			a = new(scaled(*a, ratio(all.RunNs, t.Activity.Server.RunNs), ratio(all.RunQueueNs, t.Activity.Server.RunQueueNs)))
		default:
			a = nil
		}
		if a != nil {
			r.program = t.programOf(a)
		}
		if a != nil && all != nil {
			rest := *t.loads.server.ProgramActivity
			rest.RunNs, rest.RunQueueNs = max(0, rest.RunNs-a.RunNs), max(0, rest.RunQueueNs-a.RunQueueNs)
			t.loads.server = t.programOf(&rest)
		}
		t.loads.relays = append(t.loads.relays, r)
	}
}

func (r *relay) noteHeld(of *runrecord.Record, held *runrecord.ProxyHeld) {
	latency := cmp.Or(of.Latency.EndToEnd, of.Latency.OneWay, of.Latency.AckRTT)
	if held == nil || latency == nil {
		return
	}
	r.held, r.latencyNs = held, hist.CappedMean(latency, math.MaxInt64)
	for _, way := range []runrecord.Hold{held.Up, held.Down} {
		if way.LooksHolding >= leastLooks {
			r.heldNs += float64(way.MeanNs)
		}
	}
	if of.Case.RunKind().End.RoundTrip { // the answer passes it again
		r.heldNs *= 2
	}
}

// proxied reports whether the clients are connected to a proxy, so that their sockets tell nothing of the way behind it.
func proxied(r *runrecord.Record) bool {
	return slices.ContainsFunc(optional.OrZero(r.ServerSet).Programs, func(p runrecord.ServerProgram) bool { return p.Role == runrecord.ProgramProxy })
}

const withoutProxy = "the server's own address, without the proxy"

// relayLimit names the first program with a role that is the limit.
func relayLimit(role runrecord.ProgramRole, res result, cpu loads, otherPrograms bool) *evidence {
	for i := range cpu.relays {
		r := &cpu.relays[i]
		if r.role != role {
			continue
		}
		if figures := cmp.Or(r.outOfCPU(res, cpu, otherPrograms), r.slowAsAServer(res, cpu), r.holding(res, cpu)); figures != "" {
			return seen("%s", figures).saying(phrase.Either(role == runrecord.ProgramProxy, withoutProxy, "less work or waiting in it, or several instances"))
		}
	}
	return nil
}

// outOfCPU returns the figures that show r to be the limit, or "". So do the next two.
func (r *relay) outOfCPU(res result, cpu loads, otherPrograms bool) string {
	if res.scope != loaded || otherPrograms || !outworks(r.program, cpu.busiestBeside(r), r.heldPart(res) >= most) {
		return ""
	}
	return whyNoMore(r.program, cpu.machine, r.name, r.name+"'s")
}

func (r *relay) slowAsAServer(res result, cpu loads) string {
	cpu.server = r.program
	e := cmp.Or(disk(res, cpu, nil), sampledWait(res, cpu))
	if e == nil && res.scope == lone && r.seen() {
		e = serverCPUPerMessage(res, cpu, "")
	}
	if e == nil {
		return ""
	}
	return fmt.Sprintf("in %s, %s", r.name, e.figures)
}

func (r *relay) holding(res result, cpu loads) string {
	// A queue in a program that is short of CPU time says only that, and the CPUs may have gone to others.
	short := r.demand() >= spare || !r.seen() && cpu.clients.queued >= goodPart
	least := most
	if res.ofRate { // a good part of the way in the proxy does not exclude that the rest is the queue of a server at its limit
		least = spare
	}
	if r.heldPart(res) < least || res.scope == loaded && (short || cpu.busiestBeside(r).load() >= usedUp) {
		return ""
	}
	return fmt.Sprintf("%s holds the bytes for %s on their way to the server, and for %s on their way back",
		r.name, duration(float64(r.held.Up.MeanNs)), duration(float64(r.held.Down.MeanNs)))
}

// busiestBeside returns the program, other than r, that is nearest to its limit.
func (l loads) busiestBeside(r *relay) program {
	others := []program{l.server, l.clients}
	for i := range l.relays {
		if other := &l.relays[i]; other != r {
			others = append(others, other.program)
		}
	}
	return slices.MaxFunc(others, func(a, b program) int { return cmp.Compare(a.load(), b.load()) })
}

// heldPart returns the least part of the latency for which a proxy was measured to hold the bytes, or 0. Of a median, that is what
// remains if the proxy has also caused all by which the mean is higher.
func (r *relay) heldPart(res result) float64 {
	ns, meanNs := r.heldNs, max(res.medianNs, r.latencyNs)
	switch {
	case res.medianNs == 0, ns < float64(2*handover), ns > 2*meanNs: // at twice the latency, it holds other bytes than the messages
		return 0
	case res.ofRate:
		return ns / meanNs
	}
	if res.apart && r.queued > r.cpus { // it has waited for a CPU, and not by its own fault
		ns -= r.queued / res.batchesPerSec * float64(1000*ms)
	}
	return 1 - (meanNs-ns)/res.medianNs
}

// serverName returns the words for the broker as the subject of a sentence, and as an owner. They name it if it has relays.
func serverName(r *runrecord.Record) (it, its string) {
	var names []string
	for _, p := range optional.OrZero(r.ServerSet).Programs {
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
func relaysText(relays []relay) (text string) {
	for _, r := range relays {
		if r.seen() {
			text += fmt.Sprintf("; %s uses %.2f", r.name, r.ran)
		}
	}
	return text
}
