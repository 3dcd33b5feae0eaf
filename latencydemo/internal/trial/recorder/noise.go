package recorder

import (
	"math"
	"slices"

	"felix/internal/machine/meters"
	"felix/internal/machine/noise"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// noise returns the CPU load from other programs on this machine, or nil if the trial has nothing to say about it.
func (j *job) noise() *noise.Noise {
	const why = "the server runs there too, and its CPU time is unknown"
	// Trials that run at once would count each other as noise. Their parent process measures it, and heeds the warning.
	hidden, shared := j.serverHidden(), j.Sizes.Turn.Of > 1
	switch {
	case !j.ReachedMeasuring() || shared && !hidden:
		return nil
	case shared:
		return &noise.Noise{Unavailable: why}
	}
	n := j.localNoise()
	// If the nodes that were found explain all load, then the missing ones are elsewhere or idle.
	explained := len(j.LocalServer.Set.Nodes) > 0 && n.OthersCPU != nil && *n.OthersCPU <= noise.NoisyShare
	if hidden && !explained {
		return new(n.OthersUnknown(why))
	}
	return &n
}

func noiseRecord(n noise.Noise, busiest role.OtherProgram) *runrecord.Noise {
	if n.Grade == nil {
		return nil
	}
	r := &runrecord.Noise{Grade: string(*n.Grade), OthersCPU: n.OthersCPU, Steal: n.Steal, Load: n.Load}
	const goodPart = 3
	if optional.OrZero(n.OthersCPU) > noise.NoisyShare && goodPart*busiest.RunNs >= n.BusyNs {
		r.Busiest = busiest.Name
	}
	return r
}

// serverHidden reports whether some of the server's CPU time would pass for that of other programs.
func (j *job) serverHidden() bool {
	set := j.LocalServer.Set
	tellsItself := len(set.Nodes) == 0 && slices.ContainsFunc(j.Processes, func(p role.ProcessResult) bool {
		return p.Name == runplan.ProcessBroker && !p.Elsewhere && p.Usage.UserNs != nil
	})
	return set.Local && !set.Whole() && !tellsItself
}

// localNoise is otherPrograms for the runner's machine.
func (j *job) localNoise() noise.Noise {
	return j.otherPrograms(j.Machine.Noise, j.onThisMachine(), &j.Activity)
}

// mostOfOthersNs bounds a reading that rests on sampled ticks by the exact time of other programs in the whole trial.
func (j *job) mostOfOthersNs() int64 {
	if j.Machine.Noise.ProcessesNs == nil {
		return math.MaxInt64
	}
	ns := *j.Machine.Noise.ProcessesNs
	for _, p := range j.onThisMachine() {
		ns -= p.Usage.CPUNs()
	}
	for _, awakeNs := range j.Machine.AwakeNs {
		ns -= awakeNs
	}
	return max(0, ns)
}

// otherPrograms returns the part of a machine's load that is noise to the trial's processes on that machine.
func (j *job) otherPrograms(load noise.Noise, processes []role.ProcessResult, seen *role.Activity) noise.Noise {
	trial := noise.Trial{AwakeNs: map[int]int64{}, WrittenBytes: j.writtenAmong(processes, seen)}
	for _, p := range processes {
		if p.Machine != nil {
			for cpu, ns := range p.Machine.AwakeNs {
				trial.AwakeNs[cpu] += ns
			}
		}
		if onlyLeads(p.Name) {
			trial.HelperNs += p.Usage.CPUNs()
			continue
		}
		program := noise.Program{CPUs: p.CPUs, RunNs: p.Usage.CPUNs(), Waits: waitsOf(seen.Of(p.Pid))}
		switch p.Name {
		case runplan.ProcessBroker:
			program.Waits = waitsOf(seen.Of(seen.Server.PIDs...))
		case "", runplan.ProcessCrowd: // the rest of the server is in the broker's waits, and the crowd's hold up no message
			program.Waits = &noise.Waits{}
		}
		trial.Programs = append(trial.Programs, program)
	}
	return load.During(trial)
}

// writtenAmong returns what the server has written to files, if it is one of the processes.
func (j *job) writtenAmong(processes []role.ProcessResult, seen *role.Activity) int64 {
	here := slices.ContainsFunc(processes, func(p role.ProcessResult) bool { return p.Name == runplan.ProcessBroker && p.Usage.CPUNs() > 0 })
	return noise.WrittenBy(seen.WrittenBytes, here && j.Description.Promise.Stores())
}

// diskWorkPerNs returns the CPUs that the kernel has used for the server's files, on average over the readings.
func (j *job) diskWorkPerNs() float64 {
	var periodNs int64
	for i := range j.Readings {
		periodNs += j.Readings[i].Ns
	}
	return float64(j.Machine.Noise.Disk.NsFor(j.writtenAmong(j.onThisMachine(), &j.Activity))) / float64(max(1, periodNs))
}

// waitsOf returns nil if no thread was seen.
func waitsOf(threads []meters.ThreadActivity) *noise.Waits {
	if len(threads) == 0 {
		return nil
	}
	var sum noise.Waits
	for _, t := range threads {
		sum.RunQueueNs, sum.Wakeups = sum.RunQueueNs+t.RunQueueNs, sum.Wakeups+t.Sleeps
	}
	return &sum
}
