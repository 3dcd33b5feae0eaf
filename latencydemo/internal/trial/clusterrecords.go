package trial

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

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
	r.Machines = []runrecord.Machine{{
		Name:         here.Name,
		Host:         r.Host,
		UDP:          r.UDP,
		ClockErrorNs: new(int64), // 0, because this machine's clock is the reference
	}}
	hosts := []cluster.Host{here} // hosts[i] is the host of r.Machines[i]
	for rank := range t.Cluster.Layout {
		h := t.ranks.hostOf(rankName(rank))
		i := slices.IndexFunc(hosts, h.SameClock)
		if i < 0 { // the first rank on this machine
			i = len(hosts)
			hosts = append(hosts, h)
			r.Machines = append(r.Machines, t.machineRecord(h, rankName(rank)))
		}
		machine := &r.Machines[i]
		machine.Ranks = append(machine.Ranks, rank)
		machine.Processes = append(machine.Processes, t.Cluster.Layout.processes(rank)...)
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
		m.Noise = t.noiseOf(h.Name, otherPrograms(result.Noise, t.processesOn(h)))
		m.Throttling = t.throttlingOf(h.Name, result.Throttling)
	}
	return m
}

// processesOn returns the processes of the trial on the hardware of h. Several hosts, such as containers, can share hardware.
func (t *trial) processesOn(h cluster.Host) []processResult {
	return slices.DeleteFunc(t.processResults(), func(p processResult) bool {
		return t.ranks.hostOf(p.Name).Hardware() != h.Hardware()
	})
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
			onLeadersMachine := m.host.SameClock(r.self.Host)
			text += fmt.Sprintf("\n%s %v", result.Facts.Fingerprint, onLeadersMachine)
		}
	}
	const fingerprintBytes = 6
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:fingerprintBytes])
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
