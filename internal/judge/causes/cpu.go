package causes

import (
	"fmt"
	"time"

	"felix/internal/machine/cputime"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// outworks reports whether p is out of CPU time while the other side could do a good deal more. awaited says that the messages
// queue before p. That tells more than the other side's CPU time, which grows as it gets to read and write in smaller pieces.
func (t *Signals) outworks(p, other program, awaited bool) bool {
	const oneTask = 1.5 // CPUs for a goroutine or an actor, which moves between threads and so shows only in their sum
	const computingLead = 1.5
	share := t.usedBeside(p)
	machineFull, dominates := share >= crowded, p.cpus >= 2*other.cpus
	if !p.seen() {
		return false
	}
	if inKernel := t.kernelShare(p); inKernel > 0 && inKernel < negligible { // its time is not that of reading and writing
		dominates = p.cpus >= computingLead*other.cpus
	}
	switch {
	case dominates && (share >= usedUp || p.cpus >= usedUp && p.cpus < oneTask):
		return true
	case other.load() >= usedUp:
		return false
	case p.ofLimit >= usedUp || p.threadBusy >= usedUp && t.share(p.thread.RunNs) >= spare:
		return dominates || awaited || other.cpus < spare
	}
	return !machineFull && awaited && p.cpus >= 1
}

// starved reports whether either side had no CPU time to spare, so that no window and no network can have left it idle.
func (t *Signals) starved() bool {
	const never = 0.95
	s := t.serverLoad()
	return max(s.ofLimit, t.clients.ofLimit, t.share(s.thread.RunNs), t.share(t.clients.thread.RunNs)) >= never
}

func threadName(th runrecord.Thread) string {
	if th.Main {
		return "main thread"
	}
	return fmt.Sprintf("thread %q", th.Name)
}

func serverCPU(t *Signals) *evidence {
	s := t.serverLoad()
	awaited := t.unreadByServer() >= usedUp || t.closedWindow() != ""
	// Work that comes in bursts leaves a thread some rest, and yet most messages of a paced load wait for it.
	const timesClients = 4
	inBursts := t.paced() && t.share(s.thread.RunNs) >= spare && t.unreadByServer() >= most && s.cpus >= timesClients*t.clients.cpus
	if !t.outworks(s, t.clients, awaited) && !inBursts || t.heldBySubscribers() {
		return nil
	}
	it, its := t.serverName()
	return seen(t.profileFlags(), "%s%s%s%s", t.whyNoMore(s, it, its), s.mark, t.relaysText(), t.fullQueueText())
}

// whyNoMore says why a program that is out of CPU time does not use more.
func (t *Signals) whyNoMore(p program, it, its string) string {
	own := t.share(p.RunNs)
	switch all, _ := t.usedTogether(); {
	case p.ofLimit >= usedUp:
		return fmt.Sprintf("%s uses %.2f CPUs of the %d that it may use", it, own, p.limit)
	case p.threadBusy >= spare:
		return fmt.Sprintf("%s %s is busy for %s of the time", its, threadName(p.thread), percent(p.threadBusy))
	case p.mark == "" && p.Machine == here && t.machineFull():
		return fmt.Sprintf("%s uses %.2f of this machine's %d CPUs, and the rest of the run %.2f", it, own, t.cpus, all-own)
	}
	return fmt.Sprintf("%s uses %.2f CPUs, about all that a task can use which runs on one at a time", it, own)
}

// cpuBetweenWaits names the work of a thread that is never idle, but takes turns at computing and at waiting for a disk or a timer.
func cpuBetweenWaits(t *Signals) *evidence {
	s, waiting := t.server, 0.0
	for _, w := range optional.OrZero(s.ProgramActivity).Waits {
		if w.Main && w.Looks >= leastLooks {
			waiting += t.share(w.Ns)
		}
	}
	working := t.share(s.thread.RunNs)
	if !t.ofRate || !s.thread.Main || min(working, waiting) < goodPart || s.threadBusy+waiting < usedUp {
		return nil
	}
	return seen(t.profileFlags(), "its main thread computes for %s of the time", percent(working))
}

// serverCPUPerLogin names a server that computes for most of a login, or that the logins keep busy all the time.
func serverCPUPerLogin(t *Signals) *evidence {
	const try, timesClients, impossible = "a cheaper password hash or handshake, or more CPUs for the server", 2, 1.25
	s := t.serverLoad()
	if !s.seen() || s.cpus < timesClients*(t.clients.cpus+t.cpusOf(crowdProcess)) {
		return nil
	}
	eachNs, busy := s.cpus/t.batchesPerSec*float64(time.Second), s.load() >= spare || t.machineFull()
	switch {
	case t.ofRate && busy: // it has not finished with the clients that gave up
		return seen(try, "it uses %.2f CPUs, at least %s for each of the %d clients that tried%s",
			s.cpus, duration(eachNs), t.Crowd.Idle.Measured(), s.mark)
	case !t.ofRate && (busy || eachNs >= max(most*t.medianNs, float64(ms)) && eachNs <= impossible*t.meanNs):
		return seen(try, "it computes for %s a login%s", duration(eachNs), s.mark)
	}
	return nil
}

// compiling names a virtual machine that is still translating its hot code, and so also runs much of it slowly.
func compiling(t *Signals) *evidence {
	if s := t.server; s.compiling >= max(goodPart, most*s.cpus, t.clients.cpus) {
		return seen("a longer --warmup, such as 60s", "its compiler threads use %.2f CPUs, and the rest of it %.2f", s.compiling, t.share(s.RunNs)-s.compiling)
	}
	return nil
}

// serverCPUPerMessage names a server that computes for most of a latency. Receiving and sending do not count, for which any
// server needs about as long as our clients.
func serverCPUPerMessage(t *Signals) *evidence {
	const timesClients, nearlyAll, impossible = 4, 0.75, 1.25
	s := t.serverLoad()
	if !s.seen() || !t.clients.seen() {
		return nil
	}
	var working float64 // in threads that wake up with the messages
	for _, th := range s.Threads {
		if !th.Background && (!t.server.seen() || t.perSec(th.Sleeps) >= negligible*t.batchesPerSec) {
			working += t.share(th.RunNs)
		}
	}
	if part := working / t.occupied; part < nearlyAll || s.cpus/t.occupied > impossible || working < timesClients*t.clients.cpus {
		return nil
	}
	return seen(t.profileFlags(), "it computes for %s a message%s", duration(working/t.batchesPerSec*float64(time.Second)), s.mark)
}

func (t *Signals) profileFlags() string {
	switch {
	case t.profilesAProxy():
		return "the server's own address, with --pprof cpu --broker-pprof perf --out DIR for a profile"
	case t.TopFunctions != nil && len(t.TopFunctions.Functions) > 0 && cputime.Ranks(t.TopFunctions.Functions[0].Share, t.TopFunctions.Samples):
		top := t.TopFunctions.Functions[0]
		return fmt.Sprintf("less work in %s, which has %s of the profile", top.Name, cputime.Percent(top.Share, t.TopFunctions.Samples))
	case !serverWasRunning(t.Record):
		return "--pprof cpu --out DIR for a profile"
	case t.Case.System == workload.SystemFelix:
		return "--pprof cpu --broker-pprof URL --out DIR for a profile"
	case !t.serverInSight():
		return "a profiler on the server's machine"
	}
	return "--pprof cpu --broker-pprof perf --out DIR for a profile"
}

// serverInSight reports whether the kernel has shown the processes of the server, to which perf could then attach.
func (t *Signals) serverInSight() bool { return optional.OrZero(t.Activity).Server != nil }

func clientsCPU(t *Signals) *evidence {
	c := t.clients
	neverWait := t.Rates.Lead != nil && t.Rates.Lead.WaitShare < negligible && len(t.Windows) == 0 && t.closedWindow() == ""
	awaited := t.heldBySubscribers() || neverWait && t.unreadByServer() < most || t.Has(finding.CodeGeneratorBound)
	if s := t.serverLoad(); !t.outworks(c, s, awaited) || !s.seen() && !awaited && hasServer(t.Record) {
		return nil
	}
	hasIdleCPU := c.limit < c.CPUs && t.usedBeside(c) < crowded
	try := phrase.Either(hasIdleCPU, "more --procs", "more CPUs and publishers")
	if t.smallSends(c) != "" {
		try = largerBatchOr + try
	}
	return seen(try, "%s", t.whyNoMore(c, phrase.Either(c.wholeMachine, "their side", "their process"), "their"))
}
