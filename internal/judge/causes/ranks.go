package causes

import (
	"iter"
	"slices"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// A run may have its clients on other machines than the one that leads it, which is called here. A server whose threads are seen
// is here. The CPUs of two machines never add up, and other programs on one keep no thread waiting on another.

const here = 0

// machine is what server and bench did on one machine. Loads are in CPUs.
type machine struct {
	index         int // in Record.Machines
	cpus          int // that they may use; at least 1
	used, queued  float64
	others, steal float64
}

func (m machine) share() float64 { return m.used / float64(m.cpus) }

// full reports whether server and bench use the CPUs up, or nearly do and wait for each other.
func (m machine) full() bool {
	return m.share() >= usedUp || m.share() >= crowded && m.queued >= goodPart
}

// machineAt returns the machine with an index. The waits on this one are known once server and relays have been read.
func (t *stretch) machineAt(index int) machine {
	m := machine{index: index, cpus: max(1, t.activity.CPUs), others: t.others, steal: t.steal, used: t.share(runNsOn(&t.activity, index))}
	if index == here {
		m.used, m.queued = m.used+t.loads.emulator+t.loads.crowd, t.loads.server.queued
		for _, r := range t.loads.relays {
			m.queued += r.queued
		}
	}
	for i := 0; i < len(t.activity.Clients) && !inProcess(&t.Case.Case); i++ {
		if c := &t.activity.Clients[i]; c.Machine == index {
			m.queued += t.share(c.RunQueueNs)
			if index != here {
				m.cpus = max(1, c.MachineCPUs)
			}
		}
	}
	if index != here {
		noise := optional.OrZero(hostAt(t.Record, index).Noise)
		m.others, m.steal = optional.OrZero(noise.OthersCPU)*float64(m.cpus), optional.OrZero(noise.Steal)
		if !t.fromStart() {
			m.others = t.observed.sum(othersNsOn(index), t.span) / float64(t.length)
		}
	}
	return m
}

// hostAt returns what the record has of a machine.
func hostAt(r *runrecord.Record, index int) runrecord.Host {
	switch {
	case index == here:
		return r.Host
	case index >= len(r.Machines):
		return runrecord.Host{}
	}
	return r.Machines[index].Host
}

// machines returns those through which the messages pass, or may pass.
func (t *stretch) machines() (all []machine) {
	if t.loads.server.seen() || !t.loads.clientsApart {
		all = append(all, t.machineAt(here))
	}
	for _, c := range t.activity.Clients {
		if c.Machine != here && !slices.ContainsFunc(all, func(m machine) bool { return m.index == c.Machine }) {
			all = append(all, t.machineAt(c.Machine))
		}
	}
	return all
}

// serverWasRunning reports whether the run has used a server that it has not started.
func serverWasRunning(r *runrecord.Record) bool {
	return r.Case.Topology == workload.TopologyExternal || len(r.Machines) > 0 && !slices.Contains(r.Machines[0].Processes, roleServer)
}

// where returns the words that tell a machine from the others, or "" if the run has only one.
func (t *stretch) where(m machine) string {
	switch {
	case len(t.machines()) == 1 && m.index == here:
		return ""
	case m.index == here && t.loads.server.seen():
		return " on the server's machine"
	case m.index < len(t.Machines):
		return " on " + t.Machines[m.index].Name + ", where our clients run"
	}
	return " on our clients' machine"
}

// runNsOn returns the CPU time of server and clients together on one machine. a may be nil.
func runNsOn(a *runrecord.Activity, index int) (ns int64) {
	if index == here {
		ns = optional.OrZero(optional.OrZero(a).Server).RunNs
	}
	for _, c := range optional.OrZero(a).Clients {
		if c.Machine == index {
			ns += c.RunNs
		}
	}
	return ns
}

func othersNsOn(index int) field {
	return func(s *store.Sample) *int64 {
		if ns, known := s.OthersElsewhereNs[index]; known {
			return &ns
		}
		return nil
	}
}

// othersElsewhere returns the counters of other programs on the clients' machines, by their index. There are none unless the
// server is in sight, which might otherwise be one of those programs.
func othersElsewhere(a runrecord.Activity, calm iter.Seq[*store.Sample]) map[int]counter {
	counters := map[int]counter{}
	for _, c := range a.Clients {
		if c.Machine != here && a.Server != nil {
			counters[c.Machine] = newCounter(othersNsOn(c.Machine), calm)
		}
	}
	return counters
}

// lookWhereStarved gives a stall the other programs of the clients' machine, if it is there that a thread waited longest for a CPU.
func (u *Usual) lookWhereStarved(t *scene) {
	serverNs := max(0, t.cpuWait.excess)
	if benchNs := t.starvedNs() - serverNs; benchNs <= serverNs || t.slight(benchNs) {
		return
	}
	for _, c := range optional.OrZero(t.Activity).Clients {
		if c.Machine != here && c.Process == t.late.process.Name {
			t.others, t.cpus = reading{}, c.MachineCPUs
			if others, known := u.elsewhere[c.Machine]; known {
				t.others = others.read(u.observed, t.Span)
			}
		}
	}
}
