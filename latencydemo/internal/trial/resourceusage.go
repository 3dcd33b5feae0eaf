package trial

import (
	"context"
	"os"
	"runtime"
	"sync"
	"time"

	"felix/internal/host"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/transport"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure/clock"
)

// recordCosts adds to r what the trial used: the CPU time and memory of each process, the queues on the
// message path, and the wake-ups of the goroutines that serve them. It also records two things that can
// distort the figures: inaccurate clocks, and the load from other programs, which it returns.
func (j *judgement) recordCosts(r *runrecord.Record) *runrecord.Noise {
	processes := j.processes
	j.recordProcesses(r, processes)
	j.recordClock(r, processes)
	if !j.reachedMeasuring() {
		return nil
	}
	j.recordNoise(r, processes)
	r.Checkpoints = j.checkpoints()
	r.Wakeups = j.wakeups()
	return r.Host.Noise
}

// recordProcesses records the resource usage of each process, and passes on its warnings.
func (j *judgement) recordProcesses(r *runrecord.Record, processes []processResult) {
	r.Processes = []runrecord.Process{}
	for _, p := range processes {
		j.warnings = append(j.warnings, p.Warn...)
		record := processRecord(p)
		record.Gaps = j.gapRecords(p)
		r.Processes = append(r.Processes, record)
	}
}

func processRecord(p processResult) runrecord.Process {
	usage := p.Usage
	r := runrecord.Process{
		Name:                p.Name,
		Pid:                 optional.NonZero(p.Pid),
		CPUs:                optional.NonZero(workload.FormatCPUs(p.CPUs)),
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
func (j *judgement) recordClock(r *runrecord.Record, processes []processResult) {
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
		j.warn("the bench's clock drifted by %v from the system's: latencies can be wrong by as much", drift)
	}
}

func abs(n int64) int64 { return max(n, -n) }

// wakeups returns, for each kind of goroutine on the message path, the number of wake-ups and the work
// done per wake-up.
func (j *judgement) wakeups() []runrecord.Wakeup {
	records := []runrecord.Wakeup{}
	records = append(records, j.clientWakeups()...)
	records = append(records, j.relayWakeups()...)
	records = append(records, j.brokerWakeups()...)
	return append(records, j.socketWakeups()...)
}

func (j *judgement) clientWakeups() []runrecord.Wakeup {
	var records []runrecord.Wakeup
	pubs, subs := j.results.pubs, j.results.subs
	if pubs != nil && pubs.Publisher != nil {
		records = append(records, wakeupRecord("publish writer", pubs.Publisher.WriterWakeups))
		records = append(records, wakeupRecord("ack reader", pubs.Publisher.AckWakeups))
	}
	if subs != nil && j.Traits.Wakeups {
		var all transport.Wakeups
		for _, r := range subs.Receivers {
			all.Add(r.Counts.Wakeups)
		}
		records = append(records, wakeupRecord("event reader", all))
	}
	return records
}

// relayWakeups returns nil unless a relay took the place of the broker.
func (j *judgement) relayWakeups() []runrecord.Wakeup {
	if j.results.broker == nil || j.results.broker.Relay == nil {
		return nil
	}
	relay := j.results.broker.Relay
	records := []runrecord.Wakeup{wakeupRecord("relay reader", relay.Reads)}
	if j.Case.Fanout > 1 { // otherwise the reader also writes
		records = append(records, wakeupRecord("relay writer", relay.Writes))
	}
	return records
}

// brokerWakeups returns the wake-ups of the broker's loops since the end of the warm-up.
func (j *judgement) brokerWakeups() []runrecord.Wakeup {
	if j.results.counters == nil {
		return nil
	}
	var records []runrecord.Wakeup
	for _, loop := range j.results.counters.Loops {
		sinceWarmup := loop.Wakeups
		sinceWarmup.Sub(j.warmupCounters.wakeupsOf(loop.Place))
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

// process measures the resources that this process uses during a trial. Its methods are called in this
// order, possibly from different goroutines:
//
//	mark    when the warm-up is over
//	freeze  when the last messages have arrived
//	result  to read what was used between the two
type process struct {
	name     string
	clock    *clock.Clock
	machine  *machineWatch // nil if another process monitors the machine; its methods accept that
	profiler *profiler     // nil if profiling is off; its methods accept that

	mu       sync.Mutex     // guards the fields below
	before   host.Usage     // usage at the time of mark; until then, at the start of the process
	gapWatch *host.GapWatch // detects periods in which the process does not run; nil before mark

	// Set by freeze.
	after      *host.Usage // nil until then
	gaps       []gapLine   // what gapWatch found
	gomaxprocs int
	cpus       []int  // the CPU affinity; nil if the operating system does not report it
	timerSlack *int64 // in ns; nil if the operating system has no timer slack
}

// newProcess starts the clock. Call it at the start of the process.
func newProcess(name string) *process {
	return &process{name: name, clock: clock.New(), before: host.ReadUsage()}
}

// mark starts the accounting and the profiles.
func (p *process) mark() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.machine.mark()
	p.profiler.mark()
	p.gapWatch = host.WatchGaps()
	p.before = host.ReadUsage()
}

// freeze ends the accounting and the profiles, so that the trial is not charged for shutting down or for writing profiles. Only
// the first call has an effect.
func (p *process) freeze() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.after != nil {
		return
	}
	usage := host.ReadUsage()
	p.after = &usage
	p.machine.freeze()
	p.readSchedulingSettings()
	if p.gapWatch != nil {
		p.gaps = p.gapLines(p.gapWatch.Stop())
	}
	p.profiler.end()
}

// readSchedulingSettings notes how this process is scheduled. A setting that cannot be read stays nil.
func (p *process) readSchedulingSettings() {
	p.gomaxprocs = runtime.GOMAXPROCS(0)
	p.cpus, _ = host.Affinity()
	if slack, err := host.TimerSlack(); err == nil {
		p.timerSlack = new(slack.Nanoseconds())
	}
}

// result returns the measurements. It calls freeze first, in case the accounting is still running.
func (p *process) result() processResult {
	p.freeze()
	p.mu.Lock()
	defer p.mu.Unlock()
	return processResult{
		Name:       p.name,
		Pid:        os.Getpid(),
		GOMAXPROCS: p.gomaxprocs,
		CPUs:       p.cpus,
		TimerSlack: p.timerSlack,
		Usage:      p.after.Sub(p.before),
		Clock:      p.clock.Check(),
		Gaps:       p.gaps,
		Warn:       p.profiler.warnings(),
		Machine:    p.machine.resultIfAny(),
	}
}

// freezeAll freezes this process and, at the same time, those of childrenToFreeze.
func (t *trial) freezeAll() {
	if !t.reachedMeasuring() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, c := range t.childrenToFreeze() {
		wg.Go(func() {
			_, _ = c.ask(ctx, wordFreeze) // the failure of a process that cannot answer is reported elsewhere
		})
	}
	t.proc.freeze()
	wg.Wait()
}

// childrenToFreeze returns the processes that monitor other machines or, if profiling is on, all child
// processes. Any other process freezes when it is told to stop.
func (t *trial) childrenToFreeze() []*child {
	if t.profiling != nil {
		return t.children()
	}
	return t.ranks.children()
}
