// Package causes says why a broker was slow during some stretch of a benchmark run. It only computes.
//
// While a run measures, the bench samples the server, the machine and itself. From these samples and from the counters in the run's
// record, the package derives the Signals of a stretch, and tries one table of causes on them. That has three uses:
//
//   - Usual.Blame names the cause of a stall, which the record calls an episode.
//   - Bottleneck names the cause of the run's result, from the stretches that made that result.
//   - Of gives the signals of a whole run to an explanation, which compares those of two sides.
//
// A named cause is a prediction: without it, the result would be at least a third better. So every rule needs a measurement that no
// other cause would leave, and a cause that is merely possible stays unknown.
package causes

import (
	"fmt"
	"time"

	rr "felix/internal/record/runrecord"
)

// Shares of the time, or of a resource. A load in CPUs is the share of one CPU.
const (
	negligible  = 0.1
	worthAThird = 0.25 // to be rid of this share makes the rest a third faster
	goodPart    = 1.0 / 3
	most        = 0.5
	spare       = 0.7  // below this, a resource could do a good deal more
	crowded     = 0.75 // from this share of the machine on, threads have to wait for each other's CPU
	usedUp      = 0.85 // the start and the end of the load take the rest
)

const (
	ms = int64(time.Millisecond)
	// handover is the time in which two programs can wake each other, and pass a little data there and back.
	handover = 250 * time.Microsecond
	// LongWait is the time from which a wait counts in runrecord.Wait.LongNs.
	LongWait = 10 * time.Millisecond
	// minToBlame is the shortest stall for which the server's CPU time alone can blame it. The host of a virtual machine takes
	// single CPUs away for less without a trace, and the server then seems busy or asleep.
	minToBlame = 35 * ms
	// leastLooks is the number of looks at a thread or a socket from which what they found is no accident.
	leastLooks = 8
)

// scope tells to which stretches a rule applies.
type scope uint8

const (
	stall      scope = 1 << iota // messages waited far longer than in the rest of the run
	lone                         // messages seldom meet, and the result is their latency
	loaded                       // messages queue all the time
	connecting                   // the result is the time in which new clients get in
	unsteady                     // too short or too uneven for its means to tell anything
	// besides marks a rule that measures a share of its own, so that its cause can be named beside an earlier one.
	besides

	messages = lone | loaded
	steady   = messages | connecting
)

// A rule returns the evidence for its cause, or nil.
type rule func(*Signals) *evidence

type evidence struct{ figures, try string }

func seen(try, format string, args ...any) *evidence {
	return &evidence{figures: fmt.Sprintf(format, args...), try: try}
}

// when makes a rule for stalls, whose figures are stored as numbers and put into words later.
func when(holds func(*Signals) bool) rule {
	return func(t *Signals) *evidence {
		if holds(t) {
			return &evidence{}
		}
		return nil
	}
}

// cause is a row of the table. Records call it by its code in a bottleneck, and by its blame and its sign in an episode.
type cause struct {
	scope scope
	rule  rule
	code  rr.BottleneckCode
	blame rr.EpisodeCause
	sign  rr.EpisodeSign
}

// table has the rules in the order in which they are tried. What stops a program from outside comes first, and then what is
// configured. The network precedes the CPUs, because small windows and packets keep those busy. Windows follow, because any slow
// server fills them. That a server merely does nothing comes last, because most other causes leave it idle too.
var table = []cause{
	{stall, when(stolenWhileRunning), rr.BottleneckOthers, rr.EpisodeMachine, rr.SignSteal},
	{stall, when(allPaused), rr.BottleneckUnknown, rr.EpisodeMachine, rr.SignPause},
	{stall | steady | besides, stopped, rr.BottleneckServerStopped, rr.EpisodeServerStopped, rr.SignFrozen},
	{stall, when(ended), rr.BottleneckServerStopped, rr.EpisodeServerStopped, rr.SignGone},
	{messages | unsteady, announcedQuota, rr.BottleneckQuota, "", ""},
	{stall | steady | besides, cpuQuota, rr.BottleneckQuota, rr.EpisodeServerStopped, rr.SignThrottled},
	{stall, when(othersCommandSleeps), rr.BottleneckOtherClients, rr.EpisodeServerStopped, rr.SignOtherClient},
	{stall, othersWork, rr.BottleneckOtherClients, rr.EpisodeServerBusy, rr.SignOtherClient},
	{stall, when(forked), rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignFork},
	{stall, collecting, rr.BottleneckCollector, rr.EpisodeServerBusy, rr.SignCollector},
	{stall, when(reportedBurn), rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignReportedCPU},
	{stall, when(othersTookOver), rr.BottleneckOthers, rr.EpisodeMachine, rr.SignOthers},
	{stall, when(sharedProcessLate), rr.BottleneckUnknown, rr.EpisodeUnknown, rr.SignShared},
	{stall, when(benchAtFault), rr.BottleneckClients, rr.EpisodeBench, rr.SignOwnDelay},

	{messages | unsteady, workingSubscribers, rr.BottleneckClients, "", ""},
	{loaded, slowSubscribers, rr.BottleneckClients, "", ""},
	{loaded, stalledSubscribers, rr.BottleneckClients, "", ""},
	{messages, lingering, rr.BottleneckClients, "", ""},
	{steady, roundTrip, rr.BottleneckDelay, "", ""},
	{messages, nagle, rr.BottleneckNagle, "", ""},
	{loaded, bandwidth, rr.BottleneckBandwidth, "", ""},
	{loaded, loss, rr.BottleneckLoss, "", ""},
	{loaded, transportWindow, rr.BottleneckNetworkWindow, "", ""},
	{loaded, congestionWindow, rr.BottleneckNetworkWindow, "", ""},
	{loaded, smallPackets, rr.BottleneckPackets, "", ""},

	{messages, relayLimits(rr.ProgramProxy), rr.BottleneckProxy, "", ""},
	{messages, relayLimits(rr.ProgramMiddle), rr.BottleneckMiddle, "", ""},
	{stall | steady | besides, disk, rr.BottleneckServerDisk, rr.EpisodeServerStopped, rr.SignDisk},
	{stall | steady | besides, reportedDisk, rr.BottleneckServerDisk, rr.EpisodeServerStopped, rr.SignReportedDisk},
	{steady | besides, othersWork, rr.BottleneckOtherClients, "", ""},
	{steady | besides, collecting, rr.BottleneckCollector, "", ""},
	{steady | besides, sampledWait, rr.BottleneckServerWait, "", ""},
	{loaded, serverWindow, rr.BottleneckServerWindow, "", ""},
	{loaded | unsteady, clientWindow, rr.BottleneckClientWindow, "", ""},
	{loaded | unsteady, lead, rr.BottleneckLead, "", ""},

	{loaded, monitored, rr.BottleneckOtherClients, "", ""},
	{stall, when(burnedCPU), rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignCPU},
	{stall, when(starvedByCrowd), rr.BottleneckOthers, rr.EpisodeMachine, rr.SignOthers},
	{stall, when(benchStarvedItself), rr.BottleneckClients, rr.EpisodeBench, rr.SignOwnDelay},
	{loaded | connecting | besides, otherPrograms, rr.BottleneckOthers, "", ""},
	{loaded, compiling, rr.BottleneckServerWarmup, "", ""},
	{loaded, serverCPU, rr.BottleneckServerCPU, "", ""},
	{lone, serverCPUPerMessage, rr.BottleneckServerCPU, "", ""},
	{connecting, serverCPUPerLogin, rr.BottleneckServerCPU, "", ""},
	{loaded | besides, cpuBetweenWaits, rr.BottleneckServerCPU, "", ""},
	{loaded, clientsCPU, rr.BottleneckClients, "", ""},
	{loaded | besides, emulatorCPU, rr.BottleneckEmulator, "", ""},
	{loaded | connecting, machineCPU, rr.BottleneckMachine, "", ""},

	{stall, when(lostMoreThanUsual), rr.BottleneckLoss, rr.EpisodeNetwork, rr.SignLoss},
	{stall, when(windowCollapsed), rr.BottleneckLoss, rr.EpisodeNetwork, rr.SignWindow},
	{stall, when(tooShort), rr.BottleneckUnknown, rr.EpisodeUnknown, rr.SignShort},
	{stall, when(spinning), rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignSpinning},
	{stall, when(idleOnDisk), rr.BottleneckServerDisk, rr.EpisodeServerStopped, rr.SignDisk},
	{stall, when(asleep), rr.BottleneckServerWait, rr.EpisodeServerStopped, rr.SignAsleep},
	{messages, idleServer, rr.BottleneckServerWait, "", ""},
}

// match is a row of the table whose rule holds.
type match struct {
	*cause
	*evidence
}

// matches returns the first cause that t shows, if any, and a second one that is large beside it.
func (t *Signals) matches() (found []match) {
	for i := 0; i < len(table) && len(found) < 2; i++ {
		c := &table[i]
		if c.scope&t.scope == 0 || len(found) > 0 && (c.scope&besides == 0 || c.code == found[0].code) {
			continue
		}
		if e := c.rule(t); e != nil {
			found = append(found, match{c, e})
		}
	}
	return found
}
