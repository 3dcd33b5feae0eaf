package trial

import (
	"time"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/transport"
)

// recordCosts adds to r what the trial used: the CPU time and memory of each process, the queues on the
// message path, and the wake-ups of the goroutines that serve them. It also records two things that can
// distort the figures: inaccurate clocks, and the load from other programs.
func (t *trial) recordCosts(r *runrecord.Record) {
	processes := t.processResults()
	t.recordProcesses(r, processes)
	t.recordClock(r, processes)
	if !t.reachedMeasuring() {
		return
	}
	t.recordNoise(r, processes)
	r.Checkpoints = t.checkpoints()
	r.Wakeups = t.wakeups()
}

// recordProcesses records the resource usage of each process, and passes on its warnings.
func (t *trial) recordProcesses(r *runrecord.Record, processes []processResult) {
	r.Processes = []runrecord.Process{}
	for _, p := range processes {
		t.warnings = append(t.warnings, p.Warn...)
		record := processRecord(p)
		record.Gaps = t.gapRecords(p)
		r.Processes = append(r.Processes, record)
	}
}

func processRecord(p processResult) runrecord.Process {
	usage := p.Usage
	r := runrecord.Process{
		Name:                p.Name,
		Pid:                 optional.NonZero(p.Pid),
		CPUs:                p.CPUs,
		TimerSlackNs:        p.TimerSlack,
		UserNs:              usage.UserNs,
		SystemNs:            usage.SystemNs,
		VoluntarySwitches:   usage.VoluntarySwitches,
		InvoluntarySwitches: usage.InvoluntarySwitches,
		MaxRSSBytes:         usage.MaxRSSBytes,
	}
	if p.FromOutside { // not a process of this program, so its Go runtime statistics are unknown
		return r
	}
	r.GOMAXPROCS = &p.GOMAXPROCS
	r.GCCycles = &usage.GCCycles
	r.GCPauseNs = &usage.GCPauseNs
	r.Allocs = new(int64(usage.Allocs))
	r.AllocBytes = new(int64(usage.AllocBytes))
	r.SchedLatencyP99Ns = usage.SchedLatencyP99Ns
	r.MutexWaitNs = &usage.MutexWaitNs
	return r
}

// recordClock records the worst clock errors of all processes, and warns about a large drift.
func (t *trial) recordClock(r *runrecord.Record, processes []processResult) {
	var worst runrecord.Clock
	for _, p := range processes {
		if p.Clock.Source != "" { // an external broker reports no clock
			worst.Source = p.Clock.Source
		}
		worst.BaseErrorNs = max(worst.BaseErrorNs, p.Clock.BaseErrorNs)
		worst.DriftNs = max(worst.DriftNs, abs(p.Clock.DriftNs))
	}
	r.Clock = &worst
	if drift := time.Duration(worst.DriftNs); drift > time.Millisecond {
		t.warn("the bench's clock drifted by %v from the system's: latencies can be wrong by as much", drift)
	}
}

func abs(n int64) int64 { return max(n, -n) }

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

// wakeups returns, for each kind of goroutine on the message path, the number of wake-ups and the work
// done per wake-up.
func (t *trial) wakeups() []runrecord.Wakeup {
	records := []runrecord.Wakeup{}
	records = append(records, t.clientWakeups()...)
	records = append(records, t.relayWakeups()...)
	records = append(records, t.brokerWakeups()...)
	return append(records, t.socketWakeups()...)
}

func (t *trial) clientWakeups() []runrecord.Wakeup {
	var records []runrecord.Wakeup
	pubs, subs := t.results.pubs, t.results.subs
	if pubs != nil && pubs.Publisher != nil {
		records = append(records, wakeupRecord("publish writer", pubs.Publisher.WriterWakeups))
		records = append(records, wakeupRecord("ack reader", pubs.Publisher.AckWakeups))
	}
	if subs != nil && t.otherSystem == nil { // clients of other systems do not count wake-ups
		var all transport.Wakeups
		for _, r := range subs.Receivers {
			all.Add(r.Counts.Wakeups)
		}
		records = append(records, wakeupRecord("event reader", all))
	}
	return records
}

// relayWakeups returns nil unless a relay took the place of the broker.
func (t *trial) relayWakeups() []runrecord.Wakeup {
	if t.results.broker == nil || t.results.broker.Relay == nil {
		return nil
	}
	relay := t.results.broker.Relay
	records := []runrecord.Wakeup{wakeupRecord("relay reader", relay.Reads)}
	if t.Case.Fanout > 1 { // otherwise the reader also writes
		records = append(records, wakeupRecord("relay writer", relay.Writes))
	}
	return records
}

// brokerWakeups returns the wake-ups of the broker's loops since the end of the warm-up.
func (t *trial) brokerWakeups() []runrecord.Wakeup {
	if t.results.counters == nil {
		return nil
	}
	var records []runrecord.Wakeup
	for _, loop := range t.results.counters.Loops {
		sinceWarmup := loop.Wakeups
		sinceWarmup.Sub(t.warmupCounters.wakeupsOf(loop.Place))
		records = append(records, wakeupRecord(loop.Place, sinceWarmup))
	}
	return records
}

// wakeupsOf returns the wake-up counters of the broker loop named place. They are zero if c is nil or has no such loop.
func (c *serverCounts) wakeupsOf(place string) transport.Wakeups {
	if c == nil {
		return transport.Wakeups{}
	}
	for _, loop := range c.Loops {
		if loop.Place == place {
			return loop.Wakeups
		}
	}
	return transport.Wakeups{}
}

func wakeupRecord(place string, w transport.Wakeups) runrecord.Wakeup {
	r := runrecord.Wakeup{Place: place, Count: int64(w.Count)}
	if w.Count > 0 {
		items := float64(w.Items) / float64(w.Count)
		bytes := float64(w.Bytes) / float64(w.Count)
		r.ItemsPerWakeup, r.BytesPerWakeup = &items, &bytes
		r.ItemsHist = w.ItemsHist.Buckets()
		r.BytesHist = w.BytesHist.Buckets()
	}
	return r
}
