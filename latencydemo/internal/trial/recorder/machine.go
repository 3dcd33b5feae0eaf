package recorder

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"felix/internal/build"
	"felix/internal/machine/host"
	"felix/internal/machine/netstat"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/cluster"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// host describes the runner's machine, and what else it did during the measurement.
func (j *job) host() runrecord.Host {
	h := hostRecord(j.Machines.Fingerprint(j.Facts.Fingerprint), j.Facts, &j.Machine) // the fingerprint covers the other machines, if any
	h.Interface = j.interfaceRecord(j.ConnEnds)
	if j.ReachedMeasuring() {
		h.Throttling, h.Noise = (*runrecord.Throttling)(j.Machine.Throttling), noiseRecord(optional.OrZero(j.Noise), j.Activity.Busiest)
	}
	return h
}

func buildRecord(id build.Identity) runrecord.Build {
	return runrecord.Build{
		Commit:       id.Commit,
		Dirty:        id.Dirty,
		TreeDigest:   id.TreeDigest,
		BenchDigest:  id.BenchDigest,
		BinarySHA256: id.BinarySHA256,
		Source:       string(id.Source),
		Go:           id.Go,
		QuicGo:       id.QuicGo,
		Race:         id.Race,
		Optimized:    id.Optimized,
		PGO:          id.PGO,
		Coverage:     id.Coverage,
	}
}

// slowBuildOptions lists the options of a build that slow the program down.
func slowBuildOptions(id build.Identity) []string {
	var options []string
	if id.Race {
		options = append(options, "race")
	}
	if id.Coverage {
		options = append(options, "coverage")
	}
	if !id.Optimized {
		options = append(options, "not optimized")
	}
	return options
}

// hostRecord converts the observations of a machine, except its noise, to the record format.
func hostRecord(fingerprint string, facts host.Info, m *role.MachineResult) runrecord.Host {
	h := runrecord.Host{Fingerprint: fingerprint, WakeNs: m.WakeNs, AwakeBy: optional.NonZero(m.AwakeBy)}
	h.Facts, _ = json.Marshal(facts) // cannot fail: plain data
	return h
}

// udpRecord converts the kernel's UDP counters to the record format. It returns nil if any counter
// is unavailable.
func udpRecord(udp netstat.UDP) *runrecord.UDP {
	counters := []*uint64{udp.InDatagrams, udp.OutDatagrams, udp.InErrors, udp.RcvbufErrors, udp.SndbufErrors}
	if slices.Contains(counters, nil) {
		return nil
	}
	return &runrecord.UDP{
		InDatagrams:  int64(*udp.InDatagrams),
		OutDatagrams: int64(*udp.OutDatagrams),
		InErrors:     int64(*udp.InErrors),
		RcvbufErrors: int64(*udp.RcvbufErrors),
		SndbufErrors: int64(*udp.SndbufErrors),
	}
}

// interfaceRecord returns the network interface through which the local clients send, or nil if it is unknown.
func (j *job) interfaceRecord(ends []*ConnEnd) *runrecord.Interface {
	for _, e := range ends {
		local := addrOf(e).Addr()
		if i, ok := j.Interfaces[local]; ok && local.IsValid() && e.here && e.Final.Role != "broker" {
			return &i
		}
	}
	return nil
}

// onlyLeads reports whether the named process only sends commands to others. --cpus does not pin such a process.
func onlyLeads(process string) bool {
	return process == runplan.ProcessRunner || strings.HasPrefix(process, "rank ")
}

// machines describes the machines of all ranks. local and udp describe the machine of rank 0.
// Ranks that read the same clock count as one machine. It returns nil for a local trial.
func (j *job) machines(local runrecord.Host, udp *runrecord.UDP) (machines []runrecord.Machine, remote []RemoteMachine) {
	if j.Machines == nil {
		return nil, nil
	}
	here := j.Machines.HostOf(runplan.RankName(0))
	machines = []runrecord.Machine{{
		Name:         here.Name,
		Host:         local,
		UDP:          udp,
		ClockErrorNs: new(int64), // 0, because this machine's clock is the reference
	}}
	hosts := j.hosts()
	for rank := range j.Cluster.Layout {
		h := j.Machines.HostOf(runplan.RankName(rank))
		i := slices.IndexFunc(hosts, h.SameClock)
		if i == len(machines) { // the first rank on this machine
			record, seen := j.machineRecord(h, runplan.RankName(rank))
			if machines = append(machines, record); seen.Result != nil {
				remote = append(remote, seen)
			}
		}
		machine := &machines[i]
		machine.Ranks = append(machine.Ranks, rank)
		machine.Processes = append(machine.Processes, j.Cluster.Layout.Processes(rank)...)
	}
	return machines, remote
}

// machineRecord returns the record of the remote machine h, and its result if it has left one. process names any process on that machine.
func (j *job) machineRecord(h cluster.Host, process string) (runrecord.Machine, RemoteMachine) {
	m := runrecord.Machine{Name: h.Name, ClockAheadNs: j.Machines.ClockAhead(process)}
	if ns, known := j.Machines.ClockError(runplan.RankName(0), process); known {
		m.ClockErrorNs = &ns
	}
	result := j.Machines.ResultOn(h)
	if result == nil {
		return m, RemoteMachine{}
	}
	m.Host = hostRecord(result.Facts.Fingerprint, result.Facts, result)
	var seen role.Activity
	if j.Machines.OnlyRankOn(h) { // the process IDs of two ranks may be equal
		seen = optional.OrZero(result.Watch).Activity
	}
	n := j.otherPrograms(result.Noise, j.processesOn(h), &seen)
	if j.ReachedMeasuring() {
		m.UDP, m.Noise, m.Throttling = udpRecord(result.UDP), noiseRecord(n, seen.Busiest), (*runrecord.Throttling)(result.Throttling)
	}
	return m, RemoteMachine{Name: h.Name, Result: result, Noise: n}
}

// processesOn returns the processes of the trial on the hardware of h. Several hosts, such as containers, can share hardware.
func (j *job) processesOn(h cluster.Host) []role.ProcessResult {
	return slices.DeleteFunc(slices.Clone(j.Processes), func(p role.ProcessResult) bool {
		return j.Machines.HostOf(p.Name).Hardware() != h.Hardware()
	})
}

// machineResultOf returns the observations of the machine that runs the named process, or nil if that machine's rank was lost.
func (j *job) machineResultOf(process string) *role.MachineResult {
	if j.Machines == nil || j.Machines.SharesLeadersClock(process) { // the process runs on this machine
		return &j.Machine
	}
	return j.Machines.ResultOn(j.Machines.HostOf(process))
}

// maxRecordedGaps is the maximum number of gaps per process in the trial's record.
const maxRecordedGaps = 10

// gapRecords returns the longest gaps of p for the trial's record, in chronological order.
func (j *job) gapRecords(p role.ProcessResult) []runrecord.Gap {
	longestFirst := func(a, b role.GapLine) int { return cmp.Compare(b.Ns, a.Ns) }
	earliestFirst := func(a, b role.GapLine) int { return cmp.Compare(a.End, b.End) }

	gaps := j.MeasuredGaps(p)
	slices.SortStableFunc(gaps, longestFirst)
	kept := gaps[:min(len(gaps), maxRecordedGaps)]
	slices.SortFunc(kept, earliestFirst)

	records := make([]runrecord.Gap, 0, len(kept))
	for _, g := range kept {
		records = append(records, runrecord.Gap{AtNs: g.Start() - j.MeasureStart, Ns: g.Ns, Continued: g.Continued})
	}
	return records
}
