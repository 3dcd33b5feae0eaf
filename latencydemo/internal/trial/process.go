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

// process measures what this process costs from the end of the warm-up, called the mark, until the last messages have arrived.
type process struct {
	name     string
	clock    *measure.Clock
	machine  *machineWatch // nil: another process looks after the machine
	profiler *profiler     // nil: nothing is profiled

	mu       sync.Mutex
	before   host.Usage     // at the mark
	gapWatch *host.GapWatch // notices when the process stands still; nil before the mark

	// Set by freeze.
	after      *host.Usage
	gaps       []gapLine
	gomaxprocs int
	cpus       *string // processors that it may use; nil where the system does not tell
	timerSlack *int64  // nanoseconds; nil where the system has none
}

// newProcess starts the clock. Call it at the start of the process.
func newProcess(name string) *process {
	return &process{name: name, clock: measure.NewClock(), before: host.ReadUsage()}
}

func (p *process) mark() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.machine.mark()
	p.profiler.mark()
	p.gapWatch = host.WatchGaps()
	p.before = host.ReadUsage()
}

// freeze ends the accounting and the profiles. So the run is not charged for closing, nor for writing profiles. A
// second call does nothing.
func (p *process) freeze() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.after != nil {
		return
	}
	usage := host.ReadUsage()
	p.after = &usage
	p.machine.freeze()
	p.gomaxprocs = runtime.GOMAXPROCS(0)
	if cpus, err := host.Affinity(); err == nil {
		p.cpus = new(workload.FormatCPUs(cpus))
	}
	if slack, err := host.TimerSlack(); err == nil {
		p.timerSlack = new(slack.Nanoseconds())
	}
	if p.gapWatch != nil {
		p.gaps = p.gapLines(p.gapWatch.Stop())
	}
	p.profiler.end()
}

// result calls freeze, if nobody has done so yet.
func (p *process) result() processResult {
	p.freeze()
	p.mu.Lock()
	defer p.mu.Unlock()
	return processResult{
		Name: p.name, Pid: os.Getpid(), GOMAXPROCS: p.gomaxprocs, CPUs: p.cpus, TimerSlack: p.timerSlack,
		Usage: p.after.Sub(p.before), Clock: p.clock.Check(), Gaps: p.gaps, Warn: p.profiler.warnings(),
		Machine: p.machine.resultIfAny(),
	}
}

// freezeAll calls freeze in this process, in those that watch other machines, and with profiles in all. The rest do so when
// they are told to stop.
func (t *trial) freezeAll() {
	if !t.reachedMeasuring() {
		return
	}
	others := t.ranks.children()
	if t.profiling != nil {
		others = t.children()
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, c := range others {
		wg.Go(func() {
			_, _ = c.ask(ctx, wordFreeze) // the failure of a process that cannot answer is reported elsewhere
		})
	}
	t.proc.freeze()
	wg.Wait()
}
