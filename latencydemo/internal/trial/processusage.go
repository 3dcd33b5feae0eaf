package trial

import (
	"context"
	"os"
	"runtime"
	"sync"

	"felix/internal/host"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
)

// process measures the resources that this process uses during a trial. Its methods are called in this
// order, possibly from different goroutines:
//
//	mark    when the warm-up is over
//	freeze  when the last messages have arrived
//	result  to read what was used between the two
type process struct {
	name     string
	clock    *measure.Clock
	machine  *machineWatch // nil if another process monitors the machine; its methods accept that
	profiler *profiler     // nil if profiling is off; its methods accept that

	mu       sync.Mutex     // guards the fields below
	before   host.Usage     // usage at the time of mark; until then, at the start of the process
	gapWatch *host.GapWatch // detects periods in which the process does not run; nil before mark

	// Set by freeze.
	after      *host.Usage // nil until then
	gaps       []gapLine   // what gapWatch found
	gomaxprocs int
	cpus       *string // the CPU affinity; nil if the operating system does not report it
	timerSlack *int64  // in ns; nil if the operating system has no timer slack
}

// newProcess starts the clock. Call it at the start of the process.
func newProcess(name string) *process {
	return &process{name: name, clock: measure.NewClock(), before: host.ReadUsage()}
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
	if cpus, err := host.Affinity(); err == nil {
		p.cpus = new(workload.FormatCPUs(cpus))
	}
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
