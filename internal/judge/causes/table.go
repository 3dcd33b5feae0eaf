// Package causes says why a broker was slow during some stretch of a benchmark run. It only computes.
//
// While a run measures, the bench samples the server, the machine and itself. From these samples and from the counters in the run's
// record, the package derives a few values, and tries an ordered table of rules on them:
//
//   - Bottleneck names the cause of the run's result. Its table is in this file, and shows which values each rule reads.
//   - Usual.Blame names the cause of a stall, which the record calls an episode. Its table is in stall_rules.go.
//
// A named cause is a prediction: without it, the result would be at least a third better. So every rule needs a measurement that no
// other cause would leave, and a cause that is merely possible stays unknown.
package causes

import (
	"fmt"
	"time"

	"felix/internal/plan/advice"
	"felix/internal/record/finding"
	rr "felix/internal/record/runrecord"
)

// Shares of the time, or of a resource. A load in CPUs is the share of one CPU.
const (
	negligible  = 0.1
	worthAThird = 0.25 // without this share, the rest is a third faster: 1 / (1 - 0.25) = 4/3
	goodPart    = 1.0 / 3
	most        = 0.5
	spare       = 0.7  // below this, a resource could do well over a third more: 1 / 0.7 = 1.43
	crowded     = 0.75 // from this share of the machine on, threads have to wait for each other's CPU
	usedUp      = 0.85 // the start and the end of the load take the rest
)

const (
	ms = int64(time.Millisecond)
	// handover is the time in which two programs can wake each other, and pass a little data there and back.
	handover = 250 * time.Microsecond
	// LongWait is the time from which a wait counts in runrecord.Wait.LongNs.
	LongWait = 10 * time.Millisecond
	// leastLooks is the number of looks at a thread or a socket from which what they found is no accident.
	leastLooks = 8
	// ample is the factor by which advice raises a limit, so that one step is enough to show what lies behind it.
	ample = 16
)

// scope tells to which results a rule applies.
type scope uint8

const (
	lone       scope = 1 << iota // messages seldom meet, and the result is their latency
	loaded                       // messages queue all the time
	connecting                   // the result is the time in which new clients get in
	unsteady                     // too short or too uneven for its means to tell anything
	// besides marks a rule that measures a share of its own, so that its cause can be named beside an earlier one.
	besides

	messages = lone | loaded
	steady   = messages | connecting
)

// evidence is what a rule returns if it holds: the figures in words, and what should improve the result.
type evidence struct {
	figures string
	try     advice.Advice
}

func seen(format string, args ...any) *evidence {
	return &evidence{figures: fmt.Sprintf(format, args...)}
}

func (e *evidence) advising(ways ...advice.Way) *evidence {
	e.try = ways
	return e
}

func (e *evidence) saying(sentence string) *evidence { return e.advising(advice.Say(sentence)) }

// row is the answer of one rule.
type row struct {
	scope scope
	code  rr.BottleneckCode
	found *evidence
}

// table applies the rules, in the order of their precedence. What stops a program from outside comes first, and then what is
// configured. The network precedes the CPUs, because small windows and packets keep those busy. Windows follow, because any slow
// server fills them. That a server merely does nothing comes last, because most other causes leave it idle too.
//
// Each rule is reached by a plant in latencydemo/testdata/bottlenecks.
func (t *stretch) table() []row {
	r, c, res, cpu, conns, told := t.Record, &t.Case.Case, t.result, t.loads, t.senders, t.reported
	path, rates, profile, crowding := pathOf(r), boundedRatesOf(r), profileAdvice(r), t.otherPrograms()
	computing := cpu.computing(res, path.rttNs)
	return []row{
		{steady | besides, rr.BottleneckServerStopped, stopped(res, t.stopped)},
		{messages | unsteady, rr.BottleneckQuota, announcedQuota(res, t.announced(), t.limits().ThrottledBy)},
		{steady | besides, rr.BottleneckQuota, cpuQuota(res, t.throttled, t.quota)},

		{messages | unsteady, rr.BottleneckClients, workingSubscribers(res, WorkOf(r), rates.delivered)},
		{loaded, rr.BottleneckClients, slowSubscribers(res, r, rates)},
		{loaded, rr.BottleneckClients, stalledSubscribers(res, t.span, r.Episodes, rates.onlySubscribersLag(c))},
		{messages, rr.BottleneckClients, lingering(res, c, r.Windows)},

		{steady, rr.BottleneckDelay, roundTrip(res, c, path)},
		{messages, rr.BottleneckNagle, nagle(res, c, conns, t.stalls.lostTo(rr.EpisodeNetwork) > 0)},
		{messages, rr.BottleneckNagle, nagleOutOfSight(res, r.Has(finding.CodeNagle), cpu.server)},
		{loaded, rr.BottleneckBandwidth, fullLink(c.Link, t.linkUse(rates))},
		{loaded, rr.BottleneckBandwidth, queueOnPath(res, c, conns, cpu)},
		{loaded, rr.BottleneckLoss, loss(res, conns, cpu, t.stalls.lostTo(rr.EpisodeNetwork), lossAdvice(c, r.Link), moreConnections(c))},
		{loaded, rr.BottleneckNetworkWindow, receiveWindow(res, conns)},
		{loaded, rr.BottleneckNetworkWindow, sendBuffer(res, conns)},
		{loaded, rr.BottleneckReceiveQueue, receiveQueue(res, r, conns, cpu, path)},
		{loaded, rr.BottleneckNetworkWindow, congestionWindow(res, c, conns, path)},
		{loaded, rr.BottleneckPackets, smallPackets(res, r, conns, cpu, t.activity.Packets)},

		{messages, rr.BottleneckProxy, relayLimit(rr.ProgramProxy, res, cpu, crowding != nil)},
		{messages, rr.BottleneckMiddle, relayLimit(rr.ProgramMiddle, res, cpu, crowding != nil)},
		{steady | besides, rr.BottleneckServerDisk, disk(res, cpu, diskAdvice(c, res.ofRate))},
		{steady | besides, rr.BottleneckOtherClients, othersWork(res, told.othersShare, told.othersWork)},
		{steady | besides, rr.BottleneckServerCPU, expiring(res, told.expiry)},
		{messages | besides, rr.BottleneckOtherClients, pausedForReader(res, cpu, told.paused, slowReaderOf(r))},
		{steady | besides, rr.BottleneckServerWait, sampledWait(res, cpu)},

		{loaded, rr.BottleneckServerWindow, serverWindow(c, t.limits(), rates.published, path.rttNs, computing)},
		{loaded | unsteady, rr.BottleneckClientWindow, clientWindow(c, r.Windows, rates, computing)},
		{loaded | unsteady, rr.BottleneckLead, lead(c, &r.Rates, conns, path.rttNs, computing)},
		{loaded, rr.BottleneckLead, thinLead(c, &r.Rates, conns, cpu, crowding != nil)},

		{loaded, rr.BottleneckOtherClients, monitored(cpu.anyServer(), told.monitors)},
		{loaded | connecting | besides, rr.BottleneckOthers, crowding},
		{loaded, rr.BottleneckServerWarmup, compiling(cpu.server, cpu.clients, time.Duration(r.Case.WarmupNs))},
		{loaded, rr.BottleneckServerCPU, serverCPU(res, r, cpu, conns, profile)},
		{lone, rr.BottleneckServerCPU, serverCPUPerMessage(res, cpu, profile)},
		{connecting, rr.BottleneckServerCPU, serverCPUPerLogin(res, cpu, r.Crowd)},
		{loaded, rr.BottleneckClients, clientsCPU(res, r, cpu, conns)},
		{loaded | besides, rr.BottleneckEmulator, emulatorCPU(cpu.machine, cpu.emulator)},
		{loaded | connecting, rr.BottleneckMachine, machineCPU(res, c, cpu, conns, profile)},

		{messages, rr.BottleneckServerWait, idleServer(res, r, cpu, conns, t.mayWaitElsewhere())},
	}
}

// firstCauses returns the first cause in a table that applies to a scope, if any, and a second one that is large beside it.
func firstCauses(table []row, of scope) (found []row) {
	for _, r := range table {
		switch {
		case r.found == nil || r.scope&of == 0:
		case len(found) == 0:
			found = append(found, r)
		case r.scope&besides != 0 && r.code != found[0].code:
			return append(found, r)
		}
	}
	return found
}
