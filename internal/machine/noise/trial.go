package noise

import (
	"maps"
	"slices"
	"time"
)

// Trial is what a trial has done on one machine during the sampling period.
type Trial struct {
	Programs []Program     // the server and the clients
	HelperNs int64         // CPU time of the rest of the bench, on any CPU
	AwakeNs  map[int]int64 // that of the loops that keep CPUs awake, by CPU

	WrittenBytes int64 // by the server, to files; see WrittenBy
}

// Program is a server, or a process of the clients.
type Program struct {
	CPUs  []int // that it may use; nil if unknown
	RunNs int64
	Waits *Waits // nil if unknown
}

// Waits tells how long the threads of a program were in a run queue, and how often they woke up.
type Waits struct{ RunQueueNs, Wakeups int64 }

// contendedNs leaves out the time that a thread needs to wake up even on an idle CPU.
func (w *Waits) contendedNs() int64 {
	const wakeup = 10 * time.Microsecond
	if w == nil {
		return 0
	}
	return max(0, w.RunQueueNs-w.Wakeups*int64(wakeup))
}

// During returns what other programs have taken from a trial, as a share of the CPUs that the trial needs. Their time counts
//
//   - as far as it does not fit on the cores that the trial may use and does not need. For a trial that is bound to as many CPUs as
//     it needs, that is all time on these CPUs and on their SMT siblings.
//   - or, if that is more, as far as the trial has waited for a CPU. If that is unknown, they count as evenly spread.
func (n Noise) During(t Trial) Noise {
	if n.Steal == nil { // no CPU times are known
		return n
	}
	t.Programs = n.placed(t.Programs)
	t.HelperNs += n.Disk.NsFor(t.WrittenBytes)
	cpus := n.cpusOf(t.Programs)
	whole := n.timeOf(cpus)
	if whole.CapacityNs == 0 {
		return n.without(t.ownNs(func(int) bool { return true }))
	}
	periodNs := whole.CapacityNs / int64(len(cpus))
	othersNs := n.othersOn(cpus, t)

	var demandNs, waitedNs int64
	waitsKnown := len(t.Programs) > 0
	for _, p := range t.Programs {
		demandNs += p.RunNs + p.Waits.contendedNs()
		waitedNs += min(p.Waits.contendedNs(), n.othersOn(p.CPUs, t))
		waitsKnown = waitsKnown && p.Waits != nil
	}
	const serverAndClients = 2
	needed := min(len(cpus), max(serverAndClients, int((demandNs+periodNs-1)/periodNs)))
	neededNs := whole.CapacityNs * int64(needed) / int64(len(cpus))
	overflowNs := func(cpus []int) int64 {
		spareCores := max(0, n.Topology.Shape(cpus).Cores-needed)
		return n.othersOn(cpus, t) - int64(spareCores)*periodNs
	}

	takenNs := max(waitedNs, overflowNs(cpus))
	for _, p := range t.Programs { // one may be bound more narrowly than the rest
		takenNs = max(takenNs, overflowNs(p.CPUs))
	}
	if !waitsKnown {
		takenNs = max(takenNs, othersNs*int64(needed)/int64(len(cpus)))
	}
	n.BusyNs, n.CapacityNs = min(takenNs, othersNs, neededNs), neededNs
	// Nothing is stolen from an idle CPU, so idle CPUs must not dilute the share.
	wantedNs := min(whole.CapacityNs, max(neededNs, whole.BusyNs+whole.StealNs))
	n.Steal = new(float64(whole.StealNs) / float64(wantedNs))
	return n.graded()
}

// OthersUnknown returns n for a trial whose own CPU time is not all known. Only steal can still give it a grade.
func (n Noise) OthersUnknown(why string) Noise {
	if n.Steal == nil {
		return n
	}
	n.BusyNs = 0
	n = n.graded()
	if n.OthersCPU, n.Unavailable = nil, why; *n.Grade == Quiet {
		n.Grade = nil
	}
	return n
}

// placed leaves out the programs of which nothing is known. It gives the whole machine to those whose CPUs are unknown, or are
// not in /proc/stat: a container may number them anew there.
func (n Noise) placed(programs []Program) (placed []Program) {
	unlisted := func(cpu int) bool { return n.ByCPU[cpu].CapacityNs <= 0 }
	for _, p := range programs {
		if p.CPUs == nil && p.RunNs == 0 {
			continue
		}
		if p.CPUs == nil || slices.ContainsFunc(p.CPUs, unlisted) {
			p.CPUs = n.cpusOf(nil)
		}
		placed = append(placed, p)
	}
	return placed
}

// cpusOf returns the CPUs that any of the programs may use, or all if there is no program.
func (n Noise) cpusOf(programs []Program) (cpus []int) {
	if len(programs) == 0 {
		return slices.Sorted(maps.Keys(n.ByCPU))
	}
	for _, p := range programs {
		cpus = append(cpus, p.CPUs...)
	}
	slices.Sort(cpus)
	return slices.Compact(cpus)
}

func (n Noise) timeOf(cpus []int) (sum CPUTime) {
	for _, cpu := range cpus {
		sum = sum.plus(n.ByCPU[cpu])
	}
	return sum
}

// othersOn returns the least time for which other programs have run on the cores of cpus.
func (n Noise) othersOn(cpus []int, t Trial) int64 {
	cpus = n.Topology.WithSiblings(cpus)
	return max(0, n.busyNs(cpus)-t.ownNs(func(cpu int) bool { return slices.Contains(cpus, cpu) }))
}

// busyNs returns for how long the CPUs have run any process.
func (n Noise) busyNs(cpus []int) int64 {
	here, all := n.timeOf(cpus), n.timeOf(n.cpusOf(nil))
	switch {
	case n.ProcessesNs == nil:
		return here.BusyNs
	case here.CapacityNs == all.CapacityNs:
		return min(*n.ProcessesNs, all.CapacityNs)
	}
	// The other CPUs do not carry the load that keeps step with the tick, so their samples are about right.
	const trustedShare = 0.9
	elsewhereNs := int64(trustedShare * float64(all.BusyNs-here.BusyNs))
	return min(here.BusyNs, *n.ProcessesNs-elsewhereNs)
}

// ownNs returns the most time for which the trial may have run on the CPUs that match.
func (t Trial) ownNs(matches func(cpu int) bool) int64 {
	ns := t.HelperNs
	for _, p := range t.Programs {
		if p.CPUs == nil || slices.ContainsFunc(p.CPUs, matches) {
			ns += p.RunNs
		}
	}
	for cpu, awakeNs := range t.AwakeNs {
		if matches(cpu) {
			ns += awakeNs
		}
	}
	return ns
}
