package trial

import (
	"cmp"
	"time"

	"felix/internal/host"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/transport"
)

// recordCosts adds to r the CPU time and memory that each process of the trial used, the accuracy of the clocks, and the load
// from other programs. For Felix, it also records the statistics of the queues on the message path (checkpoints).
func (t *trial) recordCosts(r *runrecord.Record) {
	clock := runrecord.Clock{} // the worst values over all processes
	r.Processes = []runrecord.Process{}
	results := t.processResults()
	for _, p := range results {
		t.warnings = append(t.warnings, p.Warn...)
		clock.Source = cmp.Or(p.Clock.Source, clock.Source) // an external broker reports no clock
		clock.BaseErrorNs = max(clock.BaseErrorNs, p.Clock.BaseErrorNs)
		clock.DriftNs = max(clock.DriftNs, abs(p.Clock.DriftNs))
		process := processRecord(p)
		process.Gaps = t.gapRecords(p)
		r.Processes = append(r.Processes, process)
	}
	r.Clock = &clock
	if clock.DriftNs > int64(time.Millisecond) {
		t.warn("the bench's clock drifted by %v from the system's: latencies can be wrong by as much",
			time.Duration(clock.DriftNs))
	}
	if !t.reachedMeasuring() {
		return
	}
	t.recordNoise(r, results)
	r.Checkpoints = t.checkpoints()
	r.Wakeups = t.wakeups()
}

// ownCPU returns the CPU time, in ns, that the trial used on this machine.
func ownCPU(processes []processResult) int64 {
	var ns int64
	for _, p := range processes {
		if !p.Elsewhere {
			ns += p.Usage.CPUNs()
		}
	}
	return ns
}

func abs(n int64) int64 { return max(n, -n) }

// recordNoise records the CPU load from other programs on this machine (noise). processes are those of the trial.
func (t *trial) recordNoise(r *runrecord.Record, processes []processResult) {
	if t.Sizes.Turn.Of > 1 {
		return // concurrent trials would count as noise, so their parent process measures the noise instead
	}
	here := t.thisMachine()
	trialNs := ownCPU(processes) + here.AwakeNs // AwakeNs: the busy loops that keep the processors from halting
	r.Host.Noise = t.noiseOf("the machine", here.Noise.Without(trialNs))
}

// noiseOf returns the record of a machine's noise, and warns if the machine was not quiet.
func (t *trial) noiseOf(machine string, n host.Noise) *runrecord.Noise {
	if n.Grade == nil {
		t.warn("it is unknown how much other programs used %s: %s", machine, n.Unavailable)
		return nil
	}
	if *n.Grade != host.Quiet {
		t.warn("%s was %s: other programs used %.0f %% of its CPU time, and other virtual machines %.0f %%",
			machine, *n.Grade, 100**n.OthersCPU, 100**n.Steal)
	}
	return &runrecord.Noise{Grade: string(*n.Grade), OthersCPU: n.OthersCPU, Steal: n.Steal, Load: n.Load}
}

func processRecord(p processResult) runrecord.Process {
	u := p.Usage
	r := runrecord.Process{
		Name: p.Name, CPUs: p.CPUs, TimerSlackNs: p.TimerSlack, UserNs: u.UserNs, SystemNs: u.SystemNs,
		VoluntarySwitches: u.VoluntarySwitches, InvoluntarySwitches: u.InvoluntarySwitches, MaxRSSBytes: u.MaxRSSBytes,
	}
	r.Pid = optional.NonZero(p.Pid)
	if p.FromOutside { // not a process of this program, so its Go runtime statistics are unknown
		return r
	}
	allocs, allocBytes := int64(u.Allocs), int64(u.AllocBytes)
	r.GOMAXPROCS = &p.GOMAXPROCS
	r.GCCycles, r.GCPauseNs, r.Allocs, r.AllocBytes = &u.GCCycles, &u.GCPauseNs, &allocs, &allocBytes
	r.SchedLatencyP99Ns, r.MutexWaitNs = u.SchedLatencyP99Ns, &u.MutexWaitNs
	return r
}

// wakeups returns, for each kind of goroutine on the message path, the number of wake-ups and the work done per wake-up.
func (t *trial) wakeups() []runrecord.Wakeup {
	out := []runrecord.Wakeup{}
	if p := t.results.pubs; p != nil && p.Publisher != nil {
		out = append(out, wakeupRecord("publish writer", p.Publisher.WriterWakeups))
		out = append(out, wakeupRecord("ack reader", p.Publisher.AckWakeups))
	}
	if subs := t.results.subs; subs != nil && t.otherSystem == nil { // clients of other systems do not count wake-ups
		var all transport.Wakeups
		for _, r := range subs.Receivers {
			all.Add(r.Counts.Wakeups)
		}
		out = append(out, wakeupRecord("event reader", all))
	}
	if b := t.results.broker; b != nil && b.Relay != nil {
		out = append(out, wakeupRecord("relay reader", b.Relay.Reads))
		if t.Case.Fanout > 1 { // otherwise the reader also writes
			out = append(out, wakeupRecord("relay writer", b.Relay.Writes))
		}
	}
	if t.results.counters != nil {
		for _, loop := range t.results.counters.Loops {
			loop.Sub(t.warmupCounters.wakeupsOf(loop.Place))
			out = append(out, wakeupRecord(loop.Place, loop.Wakeups))
		}
	}
	return append(out, t.socketWakeups()...)
}

// wakeupsOf returns the wake-up counters of the broker loop named place. They are zero if c is nil or has no such loop.
func (c *serverCounts) wakeupsOf(place string) transport.Wakeups {
	if c != nil {
		for _, loop := range c.Loops {
			if loop.Place == place {
				return loop.Wakeups
			}
		}
	}
	return transport.Wakeups{}
}

func wakeupRecord(place string, w transport.Wakeups) runrecord.Wakeup {
	r := runrecord.Wakeup{Place: place, Count: int64(w.Count)}
	if w.Count > 0 {
		items, bytes := float64(w.Items)/float64(w.Count), float64(w.Bytes)/float64(w.Count)
		r.ItemsPerWakeup, r.BytesPerWakeup = &items, &bytes
		r.ItemsHist, r.BytesHist = w.ItemsHist.Buckets(), w.BytesHist.Buckets()
	}
	return r
}
