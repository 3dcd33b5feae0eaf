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

// This file records the machines of a trial that spans several of them. The user starts this program on each machine, and each
// such instance is called a rank. This code runs on rank 0, to which the other ranks report. Ranks may share a machine.

// recordMachines fills in r.Machines. Ranks that read the same clock count as one machine. It does nothing for a local trial.
func (t *trial) recordMachines(r *runrecord.Record) {
	if t.ranks == nil {
		return
	}
	here := t.ranks.self.Host
	r.Machines = []runrecord.Machine{{Name: here.Name, Host: r.Host, UDP: r.UDP, ClockErrorNs: new(int64)}}
	hosts := []cluster.Host{here} // parallel to r.Machines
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

// machineRecord returns the record of the remote machine h, and adds the machine's warnings to the trial. process names any
// process on that machine.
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

// cpuNsOn returns the CPU time that the trial used on the hardware of h. Several hosts, such as containers, can share hardware.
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

// machineResultOf returns the observations of the machine that runs the named process, or nil if that machine's rank was lost.
func (t *trial) machineResultOf(process string) *machineResult {
	if t.ranks == nil || t.ranks.clockOf(process) == nil { // the process runs on this machine
		return t.thisMachine()
	}
	return t.ranks.resultOn(t.ranks.hostOf(process))
}

// resultOn returns the observations that the first rank on the remote machine h reported, or nil if that rank was lost.
func (r *ranks) resultOn(h cluster.Host) *machineResult {
	for _, m := range r.others {
		if m.host.SameClock(h) && m.result != nil {
			return m.result.Process.Machine
		}
	}
	return nil
}

// fingerprint returns a hash of all machines and the placement of the roles. Results with different fingerprints are not
// compared. local is the fingerprint of this machine, and is returned unchanged if r is nil (a local trial).
func (r *ranks) fingerprint(local string) string {
	if r == nil {
		return local
	}
	text := local + " " + r.Layout.String()
	for _, m := range r.others {
		if result := r.resultOn(m.host); result != nil {
			text += fmt.Sprintf("\n%s %v", result.Facts.Fingerprint, m.host.SameClock(r.self.Host))
		}
	}
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:6])
}

// removeTimesAcrossClocks removes the publisher-to-subscriber latencies from r if publishers and subscribers used different
// clocks. The distribution is kept as Latency.OneWay if the clock error is at most 10 % of the median.
func (t *trial) removeTimesAcrossClocks(r *runrecord.Record) {
	if t.ranks == nil || t.ranks.clockOf("publisher") == t.ranks.clockOf("subscriber") {
		return
	}
	l, echo := &r.Latency, t.Case.Probe.Echo()
	oneWay := l.Network
	if !echo { // an echo measures a round trip, which needs only one clock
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
	const maxErrorShare = 0.1
	errorNs, known := t.ranks.clockError("publisher", "subscriber")
	if known && oneWay.P50Ns != nil && float64(errorNs) <= maxErrorShare*float64(*oneWay.P50Ns) {
		l.OneWay = oneWay
		return
	}
	switch {
	case echo: // no warning, because the round-trip times are the result
	case known:
		t.warn("no one-way times: publishers and subscribers run on different machines, whose clocks are compared to within %v. "+
			"That is more than 10 %% of the median. Run them on one machine to measure latency",
			time.Duration(errorNs).Round(time.Microsecond))
	default:
		t.warn("no one-way times: the clocks of the machines could not be compared after the run")
	}
}

// addRankProcesses appends the results of the other ranks' own processes, and sets Elsewhere in every result from a process on
// different hardware.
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
