package causes

import (
	"cmp"
	"fmt"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// These rules are about a machine whose CPUs are used up, although no single program is at its limit.

func emulatorCPU(t *Signals) *evidence {
	all, _ := t.usedTogether()
	if own := t.cpusOf(runrecord.LinkProcess); t.machineFull() && own >= worthAThird*all {
		return seen("a real network, or more CPUs", "it uses %.2f of this machine's %s", own, phrase.Count(t.cpus, "CPU"))
	}
	return nil
}

// machineCPU says who uses the CPUs, and for what.
func machineCPU(t *Signals) *evidence {
	all, _ := t.usedTogether()
	ofAll, try := phrase.Count(t.cpus, "CPU"), "the clients on another machine"
	var figures string
	switch s, c := t.server, t.clients; {
	case !t.machineFull(), t.clientsApart(), s.compiling >= worthAThird*all: // compilers fill CPUs that the load leaves free
		return nil
	case t.inProcess():
		figures, try = fmt.Sprintf("server and clients use %.2f of its %s", all, ofAll), "more CPUs"
	case !hasServer(t.Record):
		figures, try = fmt.Sprintf("publishers and subscribers use %.2f of its %s", all, ofAll), "more CPUs"
	case s.seen() && c.seen():
		own := t.share(t.activity.Server.RunNs) // with its relays
		figures = fmt.Sprintf("of its %s, the server uses %.2f (%s in the kernel) and the bench %.2f (%s)",
			ofAll, own, percent(t.kernelShare(s)), all-own, percent(t.kernelShare(c)))
		if len(t.relays) > 0 {
			figures += t.relaysText() + " of the server's part"
		}
		if all-own < worthAThird*all {
			try = "more CPUs, or " + t.profileFlags()
		}
		if sends := cmp.Or(t.smallSends(s), t.smallSends(c)); sends != "" {
			figures, try = figures+"; "+sends, largerBatchOr+try
		}
	default:
		return nil
	}
	return seen(try, "%s", figures)
}

const largerBatchOr = "a larger --batch, or "

// smallSends says how little the busiest publisher hands to the kernel at once, if a larger batch would save p much of its time.
// Otherwise it returns "".
func (t *Signals) smallSends(p program) string {
	const plenty = 4096 // bytes, beyond which more save little
	// Only Felix delivers a batch as one. Elsewhere a batch saves sends of the publishers, and none of those to the subscribers.
	publishesMatter := t.Case.System == workload.SystemFelix || 1/float64(1+t.Case.Fanout) >= worthAThird
	if !t.ofRate || !publishesMatter || t.Case.Batch*t.Case.MessageBytes() >= plenty || t.kernelShare(p) < goodPart {
		return ""
	}
	for _, s := range t.senders {
		if s.Role == roleServer {
			continue
		}
		bytes, each := ratio(s.BytesSent, s.sent), "segment"
		if s.TCP == nil {
			bytes, each = ratio(s.BytesSent, optional.OrZero(s.SendCalls)), "send call"
		}
		if bytes < plenty {
			return fmt.Sprintf("our publishers send %.0f B with each %s", bytes, each)
		}
		break
	}
	return ""
}

const othersAdvice = "a quiet machine"

func otherPrograms(t *Signals) *evidence {
	for _, m := range t.machines() {
		if e := t.otherProgramsOn(m); e != nil {
			return e
		}
	}
	return nil
}

// otherProgramsOn needs the server in sight, which would otherwise be one of them.
func (t *Signals) otherProgramsOn(m machine) *evidence {
	if m.steal >= goodPart {
		return seen(othersAdvice, "other virtual machines take %s of the CPU time%s", percent(m.steal), t.where(m))
	}
	// The kernel's threads that carry our packets pass for other programs where they are out of sight, as in a container.
	notPackets := m.others
	if packets := t.share(t.activity.SoftirqNs); m.index == here && packets >= goodPart {
		notPackets = max(0, m.others-packets)
	}
	others := min(notPackets/float64(m.cpus), max(0, 1-m.share())) // the rest is on SMT siblings, where it keeps no thread waiting
	if !t.server.seen() || t.throttled.rate >= negligible || others+m.steal < 2*negligible || m.queued < goodPart*m.used || m.used+m.queued < usedUp {
		return nil
	}
	busiest := optional.OrZero(t.hostAt(m.index).Noise).Busiest
	return seen(othersAdvice, "they take %s of the CPU time%s%s, and the run lacks %.2f CPUs",
		percent(others+m.steal), t.where(m), phrase.Either(busiest == "", "", ", "+busiest+" the most"), m.queued)
}
