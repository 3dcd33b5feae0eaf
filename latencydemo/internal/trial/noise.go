package trial

import (
	"slices"
	"strings"
	"time"

	"felix/internal/host"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// recordNoise records the CPU load from other programs on this machine, which is called noise, and its throttling.
// processes are those of the trial, whose CPU time is not noise.
func (j *judgement) recordNoise(r *runrecord.Record, processes []processResult) {
	r.Host.Throttling = j.throttlingOf("the machine", j.machine.Throttling)
	if j.Sizes.Turn.Of > 1 {
		// Several trials run at once and would count each other as noise. Their parent process measures it.
		return
	}
	local := slices.DeleteFunc(slices.Clone(processes), func(p processResult) bool { return p.Elsewhere })
	r.Host.Noise = j.noiseOf("the machine", otherPrograms(j.machine.Noise, local))
}

// otherPrograms returns the part of a machine's load that is noise: what ran on the CPUs of the trial, apart from
// the trial's own processes on that machine and the busy loops that keep the processors from halting.
func otherPrograms(load host.Noise, processes []processResult) host.Noise {
	cpus := cpusOfTrial(processes, load)
	var ownNs int64
	for _, p := range processes {
		ownNs += p.Usage.CPUNs()
		if p.Machine == nil {
			continue
		}
		for cpu, ns := range p.Machine.AwakeNs {
			if cpus == nil || slices.Contains(cpus, cpu) {
				ownNs += ns
			}
		}
	}
	return load.On(cpus).Without(ownNs)
}

// cpusOfTrial returns the CPUs that the processes with messages may use. It returns nil, for the whole machine, if
// one of these processes ran on unknown CPUs, or on CPUs for which load has no times.
func cpusOfTrial(processes []processResult, load host.Noise) []int {
	var cpus []int
	for _, p := range processes {
		if onlyLeads(p.Name) {
			continue
		}
		if p.CPUs == nil && p.Usage.CPUNs() > 0 {
			return nil
		}
		cpus = append(cpus, p.CPUs...)
	}
	if slices.ContainsFunc(cpus, func(cpu int) bool { return load.ByCPU[cpu].CapacityNs == 0 }) {
		return nil
	}
	slices.Sort(cpus)
	return slices.Compact(cpus)
}

// onlyLeads reports whether the named process only sends commands to others. --cpus does not pin such a process.
func onlyLeads(process string) bool {
	return process == processRunner || strings.HasPrefix(process, "rank ")
}

// noiseOf returns the record of a machine's noise, and warns if the machine was not quiet.
func (j *judgement) noiseOf(machine string, n host.Noise) *runrecord.Noise {
	if n.Grade == nil {
		j.warn("it is unknown how much other programs used %s: %s", machine, n.Unavailable)
		return nil
	}
	if *n.Grade != host.Quiet {
		othersPercent := *n.OthersCPU * 100
		stealPercent := *n.Steal * 100
		j.warn("%s was %s: other programs used %.0f %% of its CPU time, and other virtual machines %.0f %%",
			machine, *n.Grade, othersPercent, stealPercent)
	}
	return &runrecord.Noise{
		Grade:     string(*n.Grade),
		OthersCPU: n.OthersCPU,
		Steal:     n.Steal,
		Load:      n.Load,
	}
}

// throttlingOf returns the record of a machine's throttling, and warns if the kernel stopped the trial.
func (j *judgement) throttlingOf(machine string, th *host.Throttling) *runrecord.Throttling {
	if th == nil {
		return nil
	}
	if th.Periods > 0 {
		j.warn("%s was throttled: its cgroup reached the limit of %.3g CPUs in %s, and threads waited for %v; "+
			"raise the limit, or use a cpuset instead",
			machine, th.LimitCores, phrase.Count(th.Periods, "period"), time.Duration(th.Ns).Round(time.Microsecond))
	}
	return new(runrecord.Throttling(*th))
}
