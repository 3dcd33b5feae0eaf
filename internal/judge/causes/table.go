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
	// pending reports whether the rule reads something about a stall that a run still lacks while it goes on. It may be nil.
	pending func(*Signals) bool
}

// table has the rules in the order in which they are tried. What stops a program from outside comes first, and then what is
// configured. The network precedes the CPUs, because small windows and packets keep those busy. Windows follow, because any slow
// server fills them. That a server merely does nothing comes last, because most other causes leave it idle too.
var table = []cause{
	{stall, when(stolenWhileRunning), rr.BottleneckOthers, rr.EpisodeMachine, rr.SignSteal, machinesPending},
	{stall, when(allPaused), rr.BottleneckUnknown, rr.EpisodeMachine, rr.SignPause, pausesPending},
	{stall | steady | besides, stopped, rr.BottleneckServerStopped, rr.EpisodeServerStopped, rr.SignFrozen, nil},
	{stall, when(ended), rr.BottleneckServerStopped, rr.EpisodeServerStopped, rr.SignGone, nil},
	{stall, when(waitedForBatch), rr.BottleneckClients, rr.EpisodeBench, rr.SignPlanned, loadEndPending},
	{messages | unsteady, announcedQuota, rr.BottleneckQuota, "", "", nil},
	{stall | steady | besides, cpuQuota, rr.BottleneckQuota, rr.EpisodeServerStopped, rr.SignThrottled, nil},
	{stall, when(othersCommandSleeps), rr.BottleneckOtherClients, rr.EpisodeServerStopped, rr.SignOtherClient, reportPending},
	{stall, othersWork, rr.BottleneckOtherClients, rr.EpisodeServerBusy, rr.SignOtherClient, reportPending},
	{stall, when(forked), rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignFork, reportPending},
	{stall, collecting, rr.BottleneckCollector, rr.EpisodeServerBusy, rr.SignCollector, reportPending},
	{stall, expiring, rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignExpiry, expiryPending},
	{stall, when(reportedBurn), rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignReportedCPU, reportPending},
	{stall, when(othersTookOver), rr.BottleneckOthers, rr.EpisodeMachine, rr.SignOthers, nil},
	{stall, when(sharedProcessLate), rr.BottleneckUnknown, rr.EpisodeUnknown, rr.SignShared, nil},
	{stall, when(benchAtFault), rr.BottleneckClients, rr.EpisodeBench, rr.SignOwnDelay, nil},

	{messages | unsteady, workingSubscribers, rr.BottleneckClients, "", "", nil},
	{loaded, slowSubscribers, rr.BottleneckClients, "", "", nil},
	{loaded, stalledSubscribers, rr.BottleneckClients, "", "", nil},
	{messages, lingering, rr.BottleneckClients, "", "", nil},
	{steady, roundTrip, rr.BottleneckDelay, "", "", nil},
	{messages, nagle, rr.BottleneckNagle, "", "", nil},
	{loaded, bandwidth, rr.BottleneckBandwidth, "", "", nil},
	{loaded, loss, rr.BottleneckLoss, "", "", nil},
	{loaded, transportWindow, rr.BottleneckNetworkWindow, "", "", nil},
	{loaded, receiveQueue, rr.BottleneckReceiveQueue, "", "", nil},
	{loaded, congestionWindow, rr.BottleneckNetworkWindow, "", "", nil},
	{loaded, smallPackets, rr.BottleneckPackets, "", "", nil},

	{messages, relayLimits(rr.ProgramProxy), rr.BottleneckProxy, "", "", nil},
	{messages, relayLimits(rr.ProgramMiddle), rr.BottleneckMiddle, "", "", nil},
	{stall | steady | besides, disk, rr.BottleneckServerDisk, rr.EpisodeServerStopped, rr.SignDisk, threadsPending},
	{stall | steady | besides, reportedDisk, rr.BottleneckServerDisk, rr.EpisodeServerStopped, rr.SignReportedDisk, reportPending},
	{steady | besides, othersWork, rr.BottleneckOtherClients, "", "", nil},
	{steady | besides, collecting, rr.BottleneckCollector, "", "", nil},
	{steady | besides, expiring, rr.BottleneckServerCPU, "", "", nil},
	{messages | besides, pausedForReader, rr.BottleneckOtherClients, "", "", nil},
	{steady | besides, sampledWait, rr.BottleneckServerWait, "", "", nil},
	{loaded, serverWindow, rr.BottleneckServerWindow, "", "", nil},
	{loaded | unsteady, clientWindow, rr.BottleneckClientWindow, "", "", nil},
	{loaded | unsteady, lead, rr.BottleneckLead, "", "", nil},

	{loaded, monitored, rr.BottleneckOtherClients, "", "", nil},
	{stall, when(burnedCPU), rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignCPU, nil},
	{stall, pausedForReader, rr.BottleneckOtherClients, rr.EpisodeServerStopped, rr.SignSlowReader, pausesOfPublishersPending},
	{stall, when(starvedByCrowd), rr.BottleneckOthers, rr.EpisodeMachine, rr.SignOthers, nil},
	{stall, when(benchStarvedItself), rr.BottleneckClients, rr.EpisodeBench, rr.SignOwnDelay, waitsPending},
	{loaded | connecting | besides, otherPrograms, rr.BottleneckOthers, "", "", nil},
	{loaded, compiling, rr.BottleneckServerWarmup, "", "", nil},
	{loaded, serverCPU, rr.BottleneckServerCPU, "", "", nil},
	{lone, serverCPUPerMessage, rr.BottleneckServerCPU, "", "", nil},
	{connecting, serverCPUPerLogin, rr.BottleneckServerCPU, "", "", nil},
	{loaded | besides, cpuBetweenWaits, rr.BottleneckServerCPU, "", "", nil},
	{loaded, clientsCPU, rr.BottleneckClients, "", "", nil},
	{loaded | besides, emulatorCPU, rr.BottleneckEmulator, "", "", nil},
	{loaded | connecting, machineCPU, rr.BottleneckMachine, "", "", nil},

	{stall, when(lostMoreThanUsual), rr.BottleneckLoss, rr.EpisodeNetwork, rr.SignLoss, untilTheEnd},
	{stall, when(windowCollapsed), rr.BottleneckLoss, rr.EpisodeNetwork, rr.SignWindow, untilTheEnd},
	{stall, when(tooShort), rr.BottleneckUnknown, rr.EpisodeUnknown, rr.SignShort, nil},
	{stall, when(spinning), rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignSpinning, nil},
	{stall, when(idleOnDisk), rr.BottleneckServerDisk, rr.EpisodeServerStopped, rr.SignDisk, untilTheEnd},
	{stall, when(asleep), rr.BottleneckServerWait, rr.EpisodeServerStopped, rr.SignAsleep, untilTheEnd},
	{messages, idleServer, rr.BottleneckServerWait, "", "", nil},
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
