package explain

import (
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// These quantities describe the machine and the processes of a trial.

// readMachine adds how busy the benchmark kept the machine, and how much else disturbed it.
func (t *trialReader) readMachine(r *runrecord.Record) {
	others := quantity{topic: "the rest of the machine", kind: Machine, slower: ifHigher}
	if noise := r.Host.Noise; noise != nil {
		t.add(inPercent(optional.OrNaN(noise.OthersCPU)), others.named("CPU time that other programs used", 5))
		t.add(inPercent(optional.OrNaN(noise.Steal)), others.named("CPU time that other virtual machines took", 2))
	}
	cpuSeconds := (r.UserNs() + r.SystemNs()) / 1e9
	t.add(amount{value: cpuSeconds / t.seconds}, quantity{
		name:   busyCPUs,
		kind:   Waiting,
		slower: ifLower,
	})
	t.add(inMicroseconds(optional.OrNaN(r.Host.WakeNs)), others.named("time to wake a thread", 10))
}

// readProcess adds the resources that one process used.
func (t *trialReader) readProcess(p *runrecord.Process) {
	t.readCPUTime(p)
	t.readAllocations(p)
	t.readScheduling(p)
	t.add(inMegabytes(optional.OrNaN(p.MaxRSSBytes)), quantity{
		name:     "peak memory",
		topic:    "memory",
		kind:     Standing,
		slower:   onlySymptom,
		minDelta: inMegabytes(verdict.RSSFloorBytes).value,
	})
}

func (t *trialReader) readCPUTime(p *runrecord.Process) {
	cpu := quantity{topic: cpuTime, kind: Work, slower: ifHigher}
	userNs := optional.OrNaN(p.UserNs)
	systemNs := optional.OrNaN(p.SystemNs)
	t.add(t.timePerWork(userNs+systemNs), cpu.named(cpuTime, 0))
	t.add(t.timePerWork(systemNs), cpu.named("CPU time in the kernel", 0))
}

func (t *trialReader) readAllocations(p *runrecord.Process) {
	heap := quantity{topic: allocations, kind: Work, slower: ifHigher}
	t.add(t.countPerWork(optional.OrNaN(p.Allocs)), heap.named(allocations, 0))
	t.add(t.bytesPerWork(optional.OrNaN(p.AllocBytes)), heap.named("allocated memory", 0))
	t.add(t.timePerSecond(optional.OrNaN(p.GCPauseNs)), quantity{
		name:     "pauses for garbage collection",
		topic:    allocations,
		kind:     Work,
		slower:   ifHigher,
		minDelta: 1,
	})
}

func (t *trialReader) readScheduling(p *runrecord.Process) {
	switches := quantity{topic: "context switches", kind: Waiting, slower: ifHigher}
	t.add(t.countPerWork(optional.OrNaN(p.VoluntarySwitches)), switches.named("context switches because it waited", 0))
	t.add(t.countPerWork(optional.OrNaN(p.InvoluntarySwitches)), switches.named("context switches because another program ran", 0.05))
	t.add(inMicroseconds(optional.OrNaN(p.SchedLatencyP99Ns)), quantity{
		name:     "p99 of the wait of a goroutine for a CPU",
		topic:    runQueueTopic,
		kind:     Waiting,
		slower:   ifHigher,
		minDelta: 20,
	})
	t.add(t.timePerSecond(optional.OrNaN(p.MutexWaitNs)), quantity{
		name:     "waiting for locks",
		topic:    lockTopic,
		kind:     Waiting,
		slower:   ifHigher,
		minDelta: 10,
	})
}
