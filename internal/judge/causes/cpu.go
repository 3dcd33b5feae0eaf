package causes

import (
	"fmt"
	"time"

	"felix/internal/machine/cputime"
	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// outworks reports whether p is out of CPU time while the other side could do a good deal more. awaited says that the messages
// queue before p. That tells more than the other side's CPU time, which grows as it gets to read and write in smaller pieces.
func outworks(p, other program, awaited bool) bool {
	const oneTask = 1.5                            // CPUs for a goroutine or an actor, which moves between threads and so shows only in their sum
	lead := 2.0                                    // times the other side, which reads and writes as much
	if p.inKernel > 0 && p.inKernel < negligible { // its time is not that of reading and writing
		lead = 1.5
	}
	switch dominates := p.cpus >= lead*other.cpus; {
	case !p.seen():
		return false
	case dominates && (p.machineShare >= usedUp || p.cpus >= usedUp && p.cpus < oneTask):
		return true
	case other.load() >= usedUp:
		return false
	case p.ofLimit >= usedUp || p.threadBusy >= usedUp && p.threadRan >= spare:
		return dominates || awaited || other.cpus < spare
	}
	return p.machineShare < crowded && awaited && p.cpus >= 1
}

// whyNoMore says why a program that is out of CPU time does not use more. m is this machine.
func whyNoMore(p program, m machine, it, its string) string {
	switch {
	case p.ofLimit >= usedUp:
		return fmt.Sprintf("%s uses %.2f CPUs of the %d that it may use", it, p.ran, p.limit)
	case p.threadBusy >= spare:
		thread := phrase.Either(p.thread.Main, "main thread", fmt.Sprintf("thread %q", p.thread.Name))
		return fmt.Sprintf("%s %s is busy for %s of the time", its, thread, percent(p.threadBusy))
	case p.mark == "" && p.Machine == here && m.full():
		return fmt.Sprintf("%s uses %.2f of this machine's %d CPUs, and the rest of the run %.2f", it, p.ran, m.cpus, m.used-p.ran)
	}
	return fmt.Sprintf("%s uses %.2f CPUs, about all that a task can use which runs on one at a time", it, p.ran)
}

// timesClients is the factor from which the server's CPU time is mostly its own work. To receive and to send, any server needs about
// as long as our clients, which is then at most a quarter of it.
const timesClients = 4

func serverCPU(res result, r *runrecord.Record, cpu loads, conns senders, profile string) *evidence {
	s, unread := cpu.anyServer(), conns.unreadByServer()
	// Work that comes in bursts leaves a thread some rest, and yet most messages of a paced load wait for it.
	inBursts := res.paced && s.threadRan >= spare && unread >= most && s.cpus >= timesClients*cpu.clients.cpus
	if !outworks(s, cpu.clients, unread >= usedUp || conns.heldByServer() > 0) && !inBursts || conns.heldBySubscribers() {
		return nil
	}
	it, its := serverName(r)
	return seen("%s%s%s%s", whyNoMore(s, cpu.machine, it, its), s.mark, relaysText(cpu.relays), fullQueueText(r)).saying(profile)
}

// mostPerResult bounds the CPU time for a message or a login, as a multiple of the time that one takes. With more, the server
// computes for something else.
const mostPerResult = 1.25

// serverCPUPerMessage names a server that computes for three quarters of a latency.
func serverCPUPerMessage(res result, cpu loads, profile string) *evidence {
	s := cpu.anyServer()
	if !s.seen() || !cpu.clients.seen() {
		return nil
	}
	var working float64 // in threads that wake up with the messages; a report does not tell that
	for _, th := range s.Threads {
		if !th.Background && (!cpu.server.seen() || res.perSec(th.Sleeps) >= negligible*res.batchesPerSec) {
			working += res.share(th.RunNs)
		}
	}
	if working/res.occupied < 1-worthAThird || s.cpus/res.occupied > mostPerResult || working < timesClients*cpu.clients.cpus {
		return nil
	}
	return seen("it computes for %s a message%s", duration(working/res.batchesPerSec*float64(time.Second)), s.mark).saying(profile)
}

// serverCPUPerLogin names a server that computes for most of a login, or that the logins keep busy all the time. It must use twice
// as much as our clients, for whom a handshake is as much work.
func serverCPUPerLogin(res result, cpu loads, crowd *runrecord.Crowd) *evidence {
	const try = "a cheaper password hash or handshake, or more CPUs for the server"
	s, logins := cpu.anyServer(), optional.OrZero(crowd).Idle
	if logins == nil || !s.seen() || s.cpus < 2*(cpu.clients.cpus+cpu.crowd) {
		return nil
	}
	eachNs, busy := s.cpus/res.batchesPerSec*float64(time.Second), s.load() >= spare || cpu.machine.full()
	takesMost := eachNs >= max(most*res.medianNs, float64(ms)) && eachNs <= mostPerResult*res.meanNs
	switch {
	case res.ofRate && busy: // it has not finished with the clients that gave up
		return seen("it uses %.2f CPUs, at least %s for each of the %d clients that tried%s",
			s.cpus, duration(eachNs), logins.Measured(), s.mark).saying(try)
	case !res.ofRate && (busy || takesMost):
		return seen("it computes for %s a login%s", duration(eachNs), s.mark).saying(try)
	}
	return nil
}

// compiling names a virtual machine that is still translating its hot code, and so also runs much of it slowly.
func compiling(server, clients program, warmup time.Duration) *evidence {
	if server.compiling < max(goodPart, most*server.cpus, clients.cpus) {
		return nil
	}
	return seen("its compiler threads use %.2f CPUs, and the rest of it %.2f", server.compiling, server.ran-server.compiling).
		advising(advice.Set("warmup", fmt.Sprintf("%.0fs", max(time.Minute, 2*warmup).Seconds())))
}

// profileAdvice returns how to find the function that takes the server's CPU time, or names it if the run has a profile.
func profileAdvice(r *runrecord.Record) string {
	top := optional.OrZero(r.TopFunctions)
	switch {
	case proxied(r) && r.Case.Topology == workload.TopologyExternal: // a profile is taken of the owner of the port
		return "the server's own address, with --pprof cpu --broker-pprof perf --out DIR for a profile"
	case len(top.Functions) > 0 && cputime.Ranks(top.Functions[0].Share, top.Samples):
		f, share := top.Functions[0], cputime.Percent(top.Functions[0].Share, top.Samples)
		if program, unnamed := cputime.UnnamedIn(f.Name); unnamed {
			return fmt.Sprintf("a build of %s with symbols, without which %s of the profile has no name", program, share)
		}
		return fmt.Sprintf("less work in %s, which has %s of the profile", f.Name, share)
	case !serverWasRunning(r):
		return "--pprof cpu --out DIR for a profile"
	case r.Case.System == workload.SystemFelix:
		return "--pprof cpu --broker-pprof URL --out DIR for a profile"
	case optional.OrZero(r.Activity).Server == nil: // so perf has no process to attach to
		return "a profiler on the server's machine"
	}
	return "--pprof cpu --broker-pprof perf --out DIR for a profile"
}

func clientsCPU(res result, r *runrecord.Record, cpu loads, conns senders) *evidence {
	c, s := cpu.clients, cpu.anyServer()
	neverWait := r.Rates.Lead != nil && r.Rates.Lead.WaitShare < negligible && len(r.Windows) == 0 && conns.heldByServer() == 0
	awaited := conns.heldBySubscribers() || neverWait && conns.unreadByServer() < most || r.Has(finding.CodeGeneratorBound)
	if !outworks(c, s, awaited) || !s.seen() && !awaited && hasServer(&r.Case.Case) {
		return nil
	}
	try := advice.Advice{advice.Say("more CPUs and publishers")}
	if c.limit < c.CPUs && c.machineShare < crowded {
		try[0] = advice.Set("procs", c.CPUs)
	}
	if smallSends(res, &r.Case.Case, conns, c) != "" {
		try = advice.Advice{largerBatch(&r.Case.Case), try[0]}
	}
	return seen("%s", whyNoMore(c, cpu.machine, phrase.Either(c.wholeMachine, "their side", "their process"), "their")).advising(try...)
}
