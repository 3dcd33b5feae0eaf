package trial

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"felix/internal/runrecord"
	"felix/latencydemo/internal/cluster"
)

// A trial can run on several machines. The user starts this program on each, and such a process is called a rank. Rank 0 runs
// here, and records what the other ranks tell about their machines. Several ranks may share a machine.

// recordMachines records every machine of a trial on several. Ranks with the same clock are on the same machine.
func (t *trial) recordMachines(r *runrecord.Record) {
	if t.ranks == nil {
		return
	}
	here := t.ranks.self.Host
	r.Machines = []runrecord.Machine{{Name: here.Name, Host: r.Host, UDP: r.UDP, ClockErrorNs: new(int64)}}
	hosts := []cluster.Host{here} // of r.Machines
	for rank := range t.Cluster.Layout {
		h := t.ranks.hostOf(rankName(rank))
		i := slices.IndexFunc(hosts, h.SameClock)
		if i < 0 {
			i = len(hosts)
			hosts = append(hosts, h)
			r.Machines = append(r.Machines, t.machineRecord(h, rankName(rank)))
		}
		r.Machines[i].Ranks = append(r.Machines[i].Ranks, rank)
		r.Machines[i].Processes = append(r.Machines[i].Processes, t.Cluster.Layout.processes(rank)...)
	}
}

// machineRecord returns the record of another machine, and passes on its warnings. process is one that runs there.
func (t *trial) machineRecord(h cluster.Host, process string) runrecord.Machine {
	m := runrecord.Machine{Name: h.Name, ClockAheadNs: t.ranks.clockAhead(process)}
	if ns, known := t.ranks.clockError(rankName(0), process); known {
		m.ClockErrorNs = &ns
	}
	result := t.ranks.resultOn(h)
	if result == nil {
		return m
	}
	m.Host = t.hostRecord(result.Facts, result)
	if t.reachedMeasuring() {
		m.UDP = udpRecord(result.UDP)
		m.Noise = t.noiseOf(h.Name, result.Noise.Without(t.cpuNsOn(h)))
	}
	return m
}

// cpuNsOn returns the CPU time that the trial used on the hardware of a host. Several hosts can share it, as containers do.
func (t *trial) cpuNsOn(h cluster.Host) int64 {
	ns := int64(0)
	for _, p := range t.processResults() {
		if t.ranks.hostOf(p.Name).Hardware() != h.Hardware() {
			continue
		}
		ns += p.Usage.CPUNs()
		if p.Machine != nil {
			ns += p.Machine.AwakeNs // spent to keep the processors awake
		}
	}
	return ns
}

// machineResultOf returns what the trial has learned about the machine of a process, nil if its rank is gone.
func (t *trial) machineResultOf(process string) *machineResult {
	if t.ranks == nil || t.ranks.clockOf(process) == nil { // nil: the clock of this machine
		return t.thisMachine()
	}
	return t.ranks.resultOn(t.ranks.hostOf(process))
}

// resultOn returns what the first rank on another machine has learned about it, nil if the rank is gone.
func (r *ranks) resultOn(h cluster.Host) *machineResult {
	for _, m := range r.others {
		if m.host.SameClock(h) && m.result != nil {
			return m.result.Process.Machine
		}
	}
	return nil
}

// fingerprint returns a hash of all machines and of what ran where. Results with different fingerprints are not compared. own
// is the fingerprint of this machine, which is the result for a trial on one machine.
func (r *ranks) fingerprint(own string) string {
	if r == nil {
		return own
	}
	text := own + " " + r.Layout.String()
	for _, m := range r.others {
		if result := r.resultOn(m.host); result != nil {
			text += fmt.Sprintf("\n%s %v", result.Facts.Fingerprint, m.host.SameClock(r.self.Host))
		}
	}
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:6])
}

// removeTimesAcrossClocks removes the times from publisher to subscriber if these ran on machines with different clocks. It
// keeps their distribution, as OneWay, if the error of the clocks is at most 10 % of the median.
func (t *trial) removeTimesAcrossClocks(r *runrecord.Record) {
	if t.ranks == nil || t.ranks.clockOf("publisher") == t.ranks.clockOf("subscriber") {
		return
	}
	l, echo := &r.Latency, t.Case.Probe.Echo()
	oneWay := l.Network
	if !echo { // the end-to-end time of an echo is a round trip, which needs only one clock
		oneWay, l.EndToEnd = l.EndToEnd, nil
	}
	l.Network = nil
	for i := range r.Subscribers {
		r.Subscribers[i].P50Ns, r.Subscribers[i].P99Ns = nil, nil
	}
	for i := range r.Intervals {
		r.Intervals[i].P50Ns, r.Intervals[i].P99Ns = nil, nil
	}
	for i := range r.Tenants {
		r.Tenants[i].P50Ns, r.Tenants[i].P99Ns = nil, nil
	}
	if oneWay == nil {
		return
	}
	ns, known := t.ranks.clockError("publisher", "subscriber")
	if known && oneWay.P50Ns != nil && float64(ns) <= 0.1*float64(*oneWay.P50Ns) {
		l.OneWay = oneWay
		return
	}
	switch {
	case echo: // the round trips are there, so nobody misses the one-way times
	case known:
		t.warn("no one-way times: publishers and subscribers run on different machines, whose clocks are compared to within %v. "+
			"That is more than 10 %% of the median. Run them on one machine to measure latency",
			time.Duration(ns).Round(time.Microsecond))
	default:
		t.warn("no one-way times: the clocks of the machines could not be compared after the run")
	}
}

// addRankProcesses adds the results of the other ranks' own processes. It also marks all processes that ran on other hardware
// than this one.
func (r *ranks) addRankProcesses(results []processResult) []processResult {
	if r == nil {
		return results
	}
	for _, m := range r.others {
		if m.result != nil {
			results = append(results, m.result.Process)
		}
	}
	for i := range results {
		results[i].Elsewhere = r.hostOf(results[i].Name).Hardware() != r.self.Host.Hardware()
	}
	return results
}
