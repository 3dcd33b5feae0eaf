package session

import (
	"slices"

	"felix/internal/machine/noise"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// sharedNoise returns the noise of trials that ran together, or nil if it is unknown. ownNs is all CPU time of the bench and the
// servers, from their start to their end. allowed are the CPUs of this process.
func sharedNoise(load noise.Noise, records []*runrecord.Record, ownNs int64, allowed []int) *runrecord.Noise {
	trial := noise.Trial{HelperNs: ownNs}
	var cpus []int
	for _, r := range records {
		if server := optional.OrZero(r.Activity).Server; server != nil {
			trial.WrittenBytes += min(noise.WrittenBy(server.WrittenBytes, r.Promise.Stores()), load.Disk.WrittenBytes)
		}
		for _, p := range programsOf(r) {
			p.RunNs = min(p.RunNs, trial.HelperNs)
			trial.Programs, trial.HelperNs = append(trial.Programs, p), trial.HelperNs-p.RunNs
			cpus = append(cpus, p.CPUs...)
		}
	}
	slices.Sort(cpus)
	// The busy loops may run on all CPUs. Deducted from the trial's CPUs alone, their time would hide any noise.
	const startupCPUs = 0.5
	periodNs := float64(load.CapacityNs) / float64(max(1, len(load.ByCPU)))
	if len(cpus) == 0 || float64(ownNs) > (float64(len(slices.Compact(cpus)))+startupCPUs)*periodNs {
		trial.Programs = append(trial.Programs, noise.Program{CPUs: allowed})
	}
	n := load.During(trial)
	for _, r := range records {
		if f := r.AllFindings().First(finding.CodeNoiseUnknown); f.Found() {
			n = n.OthersUnknown(f.Text)
		}
	}
	if n.Grade == nil {
		return nil
	}
	return &runrecord.Noise{Grade: string(*n.Grade), OthersCPU: n.OthersCPU, Steal: n.Steal, Load: n.Load}
}

// programsOf returns the server and the clients of a trial.
func programsOf(r *runrecord.Record) (programs []noise.Program) {
	activity := optional.OrZero(r.Activity)
	for _, p := range r.Processes {
		program := noise.Program{
			CPUs: workload.CPUsIn(optional.OrZero(p.CPUs)), RunNs: optional.OrZero(p.UserNs) + optional.OrZero(p.SystemNs),
		}
		var seen *runrecord.ProgramActivity
		client := slices.IndexFunc(activity.Clients, func(a runrecord.ProgramActivity) bool { return a.Pid == optional.OrZero(p.Pid) })
		switch {
		case p.Name == "runner" || p.Name == "crowd": // they carry no message of the load
			continue
		case p.Name == "broker":
			seen = activity.Server
		case client >= 0:
			seen = &activity.Clients[client]
		}
		if seen != nil {
			program.Waits = &noise.Waits{RunQueueNs: seen.RunQueueNs, Wakeups: optional.OrZero(p.VoluntarySwitches)}
		}
		programs = append(programs, program)
	}
	return programs
}
