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

// machineRecords describes the machines of all ranks. local and udp describe the machine of rank 0.
// Ranks that read the same clock count as one machine. It returns nil for a local trial.
func (j *judgement) machineRecords(local runrecord.Host, udp *runrecord.UDP) []runrecord.Machine {
	if j.machines == nil {
		return nil
	}
	here := j.machines.hostOf(rankName(0))
	machines := []runrecord.Machine{{
		Name:         here.Name,
		Host:         local,
		UDP:          udp,
		ClockErrorNs: new(int64), // 0, because this machine's clock is the reference
	}}
	hosts := []cluster.Host{here} // hosts[i] is the host of machines[i]
	for rank := range j.Cluster.Layout {
		h := j.machines.hostOf(rankName(rank))
		i := slices.IndexFunc(hosts, h.SameClock)
		if i < 0 { // the first rank on this machine
			i = len(hosts)
			hosts = append(hosts, h)
			machines = append(machines, j.machineRecord(h, rankName(rank)))
		}
		machine := &machines[i]
		machine.Ranks = append(machine.Ranks, rank)
		machine.Processes = append(machine.Processes, j.Cluster.Layout.processes(rank)...)
	}
	return machines
}

// machineRecord returns the record of the remote machine h, and adds the machine's warnings to the trial. process names any
// process on that machine.
func (j *judgement) machineRecord(h cluster.Host, process string) runrecord.Machine {
	m := runrecord.Machine{Name: h.Name, ClockAheadNs: j.machines.clockAhead(process)}
	if ns, known := j.machines.clockError(rankName(0), process); known {
		m.ClockErrorNs = &ns
	}
	result := j.machines.resultOn(h)
	if result == nil {
		return m
	}
	m.Host = j.hostRecord(result.Facts, result)
	if j.reachedMeasuring() {
		m.UDP = udpRecord(result.UDP)
		m.Noise = j.noiseOf(h.Name, otherPrograms(result.Noise, j.processesOn(h)))
		m.Throttling = j.throttlingOf(h.Name, result.Throttling)
	}
	return m
}

// processesOn returns the processes of the trial on the hardware of h. Several hosts, such as containers, can share hardware.
func (j *judgement) processesOn(h cluster.Host) []processResult {
	return slices.DeleteFunc(slices.Clone(j.processes), func(p processResult) bool {
		return j.machines.hostOf(p.Name).Hardware() != h.Hardware()
	})
}

// machineResultOf returns the observations of the machine that runs the named process, or nil if that machine's rank was lost.
func (j *judgement) machineResultOf(process string) *machineResult {
	if j.machines == nil || j.machines.sharesLeadersClock(process) { // the process runs on this machine
		return &j.machine
	}
	return j.machines.resultOn(j.machines.hostOf(process))
}

// resultOn returns the observations that the first rank on the remote machine h reported, or nil if that rank was lost.
func (r *machineMap) resultOn(h cluster.Host) *machineResult {
	for _, m := range r.others {
		if m.host.SameClock(h) && m.result != nil {
			return m.result.Process.Machine
		}
	}
	return nil
}

// fingerprint returns a hash of all machines and the placement of the roles. Results with different fingerprints are not
// compared. local is the fingerprint of this machine, and is returned unchanged if r is nil (a local trial).
func (r *machineMap) fingerprint(local string) string {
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
func (r *machineMap) addRankProcesses(results []processResult) []processResult {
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
