package trial

import (
	"felix/internal/host"
	"felix/internal/runrecord"
)

// recordNoise records the CPU load from other programs on this machine, which is called noise.
// processes are those of the trial, whose CPU time is not noise.
func (t *trial) recordNoise(r *runrecord.Record, processes []processResult) {
	if t.Sizes.Turn.Of > 1 {
		// Several trials run at once and would count each other as noise. Their parent process measures it.
		return
	}
	here := t.thisMachine()
	ownNs := ownCPU(processes) + here.AwakeNs // AwakeNs: the busy loops that keep the processors from halting
	r.Host.Noise = t.noiseOf("the machine", here.Noise.Without(ownNs))
}

// noiseOf returns the record of a machine's noise, and warns if the machine was not quiet.
func (t *trial) noiseOf(machine string, n host.Noise) *runrecord.Noise {
	if n.Grade == nil {
		t.warn("it is unknown how much other programs used %s: %s", machine, n.Unavailable)
		return nil
	}
	if *n.Grade != host.Quiet {
		othersPercent := *n.OthersCPU * 100
		stealPercent := *n.Steal * 100
		t.warn("%s was %s: other programs used %.0f %% of its CPU time, and other virtual machines %.0f %%",
			machine, *n.Grade, othersPercent, stealPercent)
	}
	return &runrecord.Noise{
		Grade:     string(*n.Grade),
		OthersCPU: n.OthersCPU,
		Steal:     n.Steal,
		Load:      n.Load,
	}
}
