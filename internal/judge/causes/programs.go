package causes

import (
	"cmp"
	"slices"

	"felix/internal/machine/waitfor"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// program is the load of the server or of the clients, in CPUs. It leaves out the threads in the background.
type program struct {
	*runrecord.ProgramActivity // nil if unseen; of several processes, the one that is nearest to its limit
	cpus, queued               float64
	ran                        float64 // the CPUs of that one process, with its background
	compiling                  float64 // in the background
	inKernel                   float64 // the part of its CPU time over the whole run; 0 if unknown
	limit                      int     // the CPUs that it can use at once
	ofLimit                    float64 // the share of them for which it had work
	machineShare               float64 // the share of its machine that server and bench use together
	thread                     runrecord.Thread
	threadRan, threadBusy      float64 // the shares of the time in which that thread, its busiest, ran and did not sleep
	wholeMachine               bool    // it stands for all clients on a machine that they use up
	mark                       string  // follows each of its figures that the kernel has not given
}

func (p program) seen() bool { return p.ProgramActivity != nil }

func (p program) demand() float64 { return p.cpus + p.queued }

// load returns how near the program is to what one thread, or all its CPUs, can do.
func (p program) load() float64 { return max(p.threadBusy, p.ofLimit) }

// loads tells who has used the CPUs.
type loads struct {
	server, clients program // as the kernel has seen them
	reported        program // the server by its own report, without threads apart from one through which every message must pass
	relays          []relay // not part of server
	machine         machine // this one
	serverSide      float64 // the CPUs of the server and its relays
	crowd, emulator float64 // those of two further processes of the bench, over the whole run
	softirq         float64 // those in which the kernel has carried packets
	clientsApart    bool    // all our clients are known to be on other machines
}

// anyServer returns the load of the server as the kernel has seen it, or else as the server has reported it.
func (l loads) anyServer() program {
	if l.server.seen() {
		return l.server
	}
	return l.reported
}

// nearestLimit returns the higher of the loads of server and clients.
func (l loads) nearestLimit() float64 { return max(l.server.load(), l.clients.load()) }

// starved reports whether either side had no CPU time to spare, so that no window and no network can have left it idle.
func (l loads) starved() bool {
	const never = 0.95
	s := l.anyServer()
	return max(s.ofLimit, l.clients.ofLimit, s.threadRan, l.clients.threadRan) >= never
}

// computing reports whether work, or the wait for a CPU, takes most of each round trip, so that a larger window would only queue.
func (l loads) computing(res result, rttNs int64) bool {
	busy := l.anyServer().cpus >= max(spare, 2*l.clients.cpus) || l.machine.full()
	return res.scope == loaded && (l.starved() || rttNs < int64(handover) && busy)
}

func (t *stretch) readLoads() {
	a, l := &t.activity, &t.loads
	l.crowd, l.emulator, l.softirq = t.cpusOf("crowd"), t.cpusOf(runrecord.LinkProcess), t.share(a.SoftirqNs)
	l.clientsApart = len(a.Clients) > 0 && !slices.ContainsFunc(a.Clients, func(c runrecord.ProgramActivity) bool { return c.Machine == here })
	if a.Server != nil {
		l.server, l.serverSide = t.programOf(a.Server), t.share(a.Server.RunNs)
	}
	t.readRelays()
	l.machine = t.machineAt(here)
	var cpus, queued float64
	for i := 0; i < len(a.Clients) && !inProcess(&t.Case.Case); i++ {
		p := t.programOf(&a.Clients[i])
		if cpus, queued = cpus+p.cpus, queued+p.queued; p.load() >= l.clients.load() {
			l.clients = p
		}
	}
	// Publishers and subscribers can fill a machine of their own, although neither process is at its limit.
	for _, m := range t.machines() {
		if c := &l.clients; m.index != here && m.share() >= usedUp && m.share() > c.ofLimit {
			c.ProgramActivity = &runrecord.ProgramActivity{Machine: m.index, CPUs: m.cpus}
			c.ran, c.limit, c.ofLimit, c.machineShare, c.wholeMachine = m.used, m.cpus, m.share(), m.share(), true
		}
	}
	l.clients.cpus, l.clients.queued = cpus, queued
}

func (t *stretch) programOf(a *runrecord.ProgramActivity) program {
	p := program{ProgramActivity: a, cpus: t.share(a.RunNs), ran: t.share(a.RunNs), queued: t.share(a.RunQueueNs), limit: max(1, a.CPUs)}
	for _, th := range a.Threads {
		if th.Compiles() {
			p.compiling += t.share(th.RunNs)
		}
		switch {
		case th.Background:
			p.cpus, p.queued = p.cpus-t.share(th.RunNs), p.queued-t.share(th.RunQueueNs)
		case th.RunNs > p.thread.RunNs:
			p.thread, p.threadRan, p.threadBusy = th, t.share(th.RunNs), t.share(th.RunNs+th.RunQueueNs)
		}
	}
	own := t.processOf(a)
	if own != nil {
		p.limit = min(p.limit, optional.Or(own.GOMAXPROCS, p.limit))
	}
	p.ofLimit, p.machineShare = p.cpus/float64(p.limit), t.machineAt(a.Machine).share()
	p.inKernel = kernelShare(cmp.Or(own, t.Server()))
	return p
}

func kernelShare(p *runrecord.Process) float64 {
	system := optional.OrZero(p.SystemNs)
	return ratio(system, system+optional.OrZero(p.UserNs))
}

// processOf returns the entry of a program in the record's processes, or nil. The process IDs of two ranks may be equal.
func (t *stretch) processOf(a *runrecord.ProgramActivity) *runrecord.Process {
	for i := range t.Processes {
		p := &t.Processes[i]
		ofOtherRank := slices.ContainsFunc(t.activity.Clients, func(c runrecord.ProgramActivity) bool { return c.Process == p.Name })
		if ofOtherRank && p.Name == a.Process || !ofOtherRank && a.Process == "" && optional.OrZero(p.Pid) == a.Pid {
			return p
		}
	}
	return nil
}

// cpusOf returns the mean load of a process of the bench on this machine, over the whole run.
func (t *stretch) cpusOf(name string) float64 {
	i := slices.IndexFunc(t.Processes, func(p runrecord.Process) bool { return p.Name == name })
	if i < 0 || len(t.activity.Clients) == 0 {
		return 0
	}
	p := &t.Processes[i]
	return ratio(optional.OrZero(p.UserNs)+optional.OrZero(p.SystemNs), optional.Or(t.CostNs, t.Rates.WindowNs))
}

// ServerRunQueueNs returns the longest time for which one of the server's threads has waited for a CPU. The waits of several overlap.
// ok is false if its threads were not seen.
func ServerRunQueueNs(r *runrecord.Record) (ns int64, ok bool) {
	server := optional.OrZero(r.Activity).Server
	for _, th := range optional.OrZero(server).Threads {
		if !th.Background {
			ns = max(ns, th.RunQueueNs)
		}
	}
	return ns, server != nil
}

// ServerWait returns the sampled waits of one kind, of those threads of the server that handle messages. ok is false if its threads
// were not sampled.
func ServerWait(r *runrecord.Record, kind waitfor.Kind) (w runrecord.Wait, ok bool) {
	server := optional.OrZero(r.Activity).Server
	return server.Wait(kind), server != nil && server.Looks > 0
}
