package causes

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// These rules are about a machine whose CPUs are used up, although no single program is at its limit.

func emulatorCPU(m machine, cpus float64) *evidence {
	if !m.full() || cpus < worthAThird*m.used {
		return nil
	}
	return seen("it uses %.2f of this machine's %s", cpus, phrase.Count(m.cpus, "CPU")).saying("a real network, or more CPUs")
}

// machineCPU says who uses the CPUs, and for what.
func machineCPU(res result, c *workload.Case, cpu loads, conns senders, profile string) *evidence {
	s, all, ofAll := cpu.server, cpu.machine.used, phrase.Count(cpu.machine.cpus, "CPU")
	switch {
	case !cpu.machine.full(), cpu.clientsApart, s.compiling >= worthAThird*all: // compilers fill CPUs that the load leaves free
		return nil
	case inProcess(c):
		return seen("server and clients use %.2f of its %s", all, ofAll).saying("more CPUs")
	case !hasServer(c):
		return seen("publishers and subscribers use %.2f of its %s", all, ofAll).saying("more CPUs")
	case !s.seen() || !cpu.clients.seen():
		return nil
	}
	bench := all - cpu.serverSide
	e := seen("of its %s, the server uses %.2f (%s in the kernel) and the bench %.2f (%s)",
		ofAll, cpu.serverSide, percent(s.inKernel), bench, percent(cpu.clients.inKernel))
	e.saying(phrase.Either(bench < worthAThird*all, "more CPUs, or "+profile, "the clients on another machine"))
	if len(cpu.relays) > 0 {
		e.figures += relaysText(cpu.relays) + " of the server's part"
	}
	if sends := cmp.Or(smallSends(res, c, conns, s), smallSends(res, c, conns, cpu.clients)); sends != "" {
		e.figures, e.try = e.figures+"; "+sends, advice.Advice{largerBatch(c), e.try[0]}
	}
	return e
}

func largerBatch(c *workload.Case) advice.Way { return advice.Set("batch", ample*c.Batch) }

// smallSends says how little the busiest publisher hands to the kernel at once, if a larger batch would save p much of its time.
// Otherwise it returns "".
func smallSends(res result, c *workload.Case, conns senders, p program) string {
	const plenty = 4096 // bytes, beyond which more save little
	// Only Felix delivers a batch as one. Elsewhere a batch saves sends of the publishers, and none of those to the subscribers.
	publishesMatter := c.System == workload.SystemFelix || 1/float64(1+c.Fanout) >= worthAThird
	i := slices.IndexFunc(conns, func(s sender) bool { return s.Role != roleServer })
	if i < 0 || !res.ofRate || !publishesMatter || c.Batch*c.MessageBytes() >= plenty || p.inKernel < goodPart {
		return ""
	}
	s := &conns[i]
	bytes, each := ratio(s.BytesSent, s.sent), "segment"
	if s.TCP == nil {
		bytes, each = ratio(s.BytesSent, optional.OrZero(s.SendCalls)), "send call"
	}
	return phrase.Either(bytes < plenty, fmt.Sprintf("our publishers send %.0f B with each %s", bytes, each), "")
}

const othersAdvice = "a quiet machine"

// otherPrograms tries the two rules below on each machine. An unseen server would be one of those programs, and under a quota
// threads wait for a CPU anyway.
func (t *stretch) otherPrograms() *evidence {
	for _, m := range t.machines() {
		e := stolenCPUs(m, t.where(m))
		if e == nil && t.loads.server.seen() && t.throttled < negligible {
			e = takenCPUs(m, t.loads.softirq, t.where(m), optional.OrZero(hostAt(t.Record, m.index).Noise).Busiest)
		}
		if e != nil {
			return e
		}
	}
	return nil
}

func stolenCPUs(m machine, where string) *evidence {
	if m.steal < goodPart {
		return nil
	}
	return seen("other virtual machines take %s of the CPU time%s", percent(m.steal), where).saying(othersAdvice)
}

// takenCPUs names other programs if the run wants at least one CPU, and would get a third more without them.
func takenCPUs(m machine, softirq float64, where, busiest string) *evidence {
	// The kernel's threads that carry our packets pass for other programs where they are out of sight, as in a container.
	if m.index == here && softirq >= goodPart {
		m.others = max(0, m.others-softirq)
	}
	// The rest is on SMT siblings, where it keeps no thread waiting.
	taken := min(m.others/float64(m.cpus), max(0, 1-m.share())) + m.steal
	if taken < 2*negligible || m.queued < goodPart*m.used || m.used+m.queued < usedUp {
		return nil
	}
	return seen("they take %s of the CPU time%s%s, and the run lacks %.2f CPUs",
		percent(taken), where, phrase.Either(busiest == "", "", ", "+busiest+" the most"), m.queued).saying(othersAdvice)
}
