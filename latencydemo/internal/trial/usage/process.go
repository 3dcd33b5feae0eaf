package usage

import (
	"os"
	"runtime"
	"sync"
	"time"

	"felix/internal/build"
	"felix/internal/machine/host"
	"felix/internal/machine/pause"
	"felix/internal/machine/sched"
	"felix/internal/machine/threads"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Process measures the resources that this process uses during a trial. Its methods are called in this
// order, possibly from different goroutines:
//
//	Mark    when the warm-up is over
//	Freeze  when the last messages have arrived
//	Result  to read what was used between the two
type Process struct {
	Name     string
	Clock    *clock.Clock
	Machine  *MachineWatch // nil if another process monitors the machine; its methods accept that
	Profiler *profiler     // nil if profiling is off; its methods accept that
	Sliced   bool          // it must rest between its slices, in which it measures no latency
	// Followers are called every few milliseconds from Mark until Freeze, or every SampleEvery if the process is Sliced. They must
	// not block.
	Followers []func(now int64)
	Simulated *runplan.SimulatedMachine // if not nil, it tells the gaps, and nothing is watched

	lulls pause.Lulls

	mu         sync.Mutex        // guards the fields below
	before     host.Usage        // usage at the time of mark; until then, at the start of the process
	threads    *threads.Use      // at the time of mark; after freeze, between the two
	gapWatch   *pause.GapWatch   // detects periods in which the process does not run; nil before mark
	delayWatch *pause.DelayWatch // nil before mark, after freeze, and in a server

	stopFollowers func() // nil unless they run without delayWatch

	// Set by freeze.
	delays     *pause.Delays  // what delayWatch found
	after      *host.Usage    // nil until then
	gaps       []role.GapLine // what gapWatch found
	gomaxprocs int
	cpus       []int  // the CPU affinity; nil if the operating system does not report it
	timerSlack *int64 // in ns; nil if the operating system has no timer slack
}

// NewProcess starts the clock. Call it at the start of the process.
func NewProcess(name string) *Process {
	return &Process{Name: name, Clock: clock.New(), before: host.ReadUsage()}
}

// Mark starts the accounting and the profiles.
func (p *Process) Mark() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Simulated != nil {
		p.before = host.ReadUsage()
		return
	}
	p.Machine.mark()
	p.Profiler.mark()
	// The delays of a server are what the trial measures, and those of the crowd hold up no message of the load.
	if p.Name != runplan.ProcessBroker && p.Name != runplan.ProcessRelay && p.Name != runplan.ProcessCrowd && !p.Sliced {
		p.delayWatch = pause.WatchDelays(p.Clock.Now, p.Followers...)
	} else if len(p.Followers) > 0 {
		p.stopFollowers = p.callFollowers()
	}
	p.lulls.PassTo(p.delayWatch)
	p.gapWatch = pause.WatchGaps(p.delayWatch)
	p.threads = threads.Current()
	p.before = host.ReadUsage()
}

// DelaysSince returns the delays that have ended after at, or nil if they are not being watched.
func (p *Process) DelaysSince(at int64) *pause.Delays {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.delayWatch == nil {
		return nil
	}
	return p.delayWatch.Since(at)
}

// FollowTCP adds a follower if the clients of the trial use TCP.
func (p *Process) FollowTCP(trial *runplan.Plan, follow func(now int64)) {
	if !trial.Traits.QUIC {
		p.Followers = append(p.Followers, follow)
	}
}

// Tick returns a ticker that, after Mark, needs no wake-up of its own. It may end at Freeze.
func (p *Process) Tick(every time.Duration) (ticks <-chan time.Time, stop func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.delayWatch.Tick(every)
}

// AfterDelivery returns what the subscribers of c call after each delivery, so that periodic work is done between two messages.
// There is no such lull in a closed loop, nor while other subscribers wait for the same message.
func (p *Process) AfterDelivery(c *workload.Case) func() {
	hasLulls := c.Load == workload.LoadOpen && c.Fanout == 1 && !workload.Has(c, workload.PublishingSubscribers)
	if hasLulls && c.LowestRate() >= float64(c.Batch*pause.MinLullsPerSec) {
		return p.lulls.Offer
	}
	return func() {}
}

// callFollowers calls them at each multiple of SampleEvery, until stop is called.
func (p *Process) callFollowers() (stop func()) {
	untilDue := func() time.Duration { return SampleEvery - time.Duration(p.Clock.Now())%SampleEvery }
	quit, timer := make(chan struct{}), time.NewTimer(untilDue())
	go func() {
		for {
			select {
			case <-quit:
				return
			case <-timer.C:
				for _, follow := range p.Followers {
					follow(p.Clock.Now())
				}
				timer.Reset(untilDue())
			}
		}
	}()
	return func() { quit <- struct{}{} }
}

// Freeze ends the accounting and the profiles, so that the trial is not charged for shutting down or for writing profiles. Only
// the first call has an effect.
func (p *Process) Freeze() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.after != nil {
		return
	}
	p.after = new(host.ReadUsage())
	p.Machine.freeze()
	p.gomaxprocs, p.threads = runtime.GOMAXPROCS(0), threads.Current().Since(p.threads)
	p.cpus, _ = sched.Affinity()
	if slack, err := sched.TimerSlack(); err == nil {
		p.timerSlack = new(slack.Nanoseconds())
	}
	if p.delayWatch != nil {
		p.lulls.PassTo(nil)
		p.delays, p.delayWatch = p.delayWatch.Stop(), nil
	}
	if p.stopFollowers != nil {
		p.stopFollowers()
	}
	if p.gapWatch != nil {
		p.gaps = p.gapLines(p.gapWatch.Stop())
	} else if p.Simulated != nil {
		p.gaps = p.gapLines(p.Simulated.Gaps())
	}
	p.Profiler.end()
}

// Result returns the measurements. It calls freeze first, in case the accounting is still running.
func (p *Process) Result() role.ProcessResult {
	p.Freeze()
	p.mu.Lock()
	defer p.mu.Unlock()
	return role.ProcessResult{
		Name:       p.Name,
		Pid:        os.Getpid(),
		GOMAXPROCS: p.gomaxprocs,
		Threads:    p.threads,
		CPUs:       p.cpus,
		TimerSlack: p.timerSlack,
		Usage:      p.after.Sub(p.before),
		Clock:      p.Clock.Check(),
		Gaps:       p.gaps,
		Delays:     p.delays,
		Warn:       finding.CodeUnobserved.Warnings(p.Profiler.warnings()...),
		Machine:    p.Machine.ResultIfAny(),
	}
}

// gapLines converts the gaps that p has observed to the shared clock.
func (p *Process) gapLines(gaps []pause.Gap) []role.GapLine {
	lines := make([]role.GapLine, 0, len(gaps))
	for _, g := range gaps {
		lines = append(lines, role.GapLine{End: p.Clock.At(g.End), Ns: int64(g.Length), Continued: g.Continued})
	}
	return lines
}

// Identify returns the identity of this binary. The result is cached, because computing it hashes the binary and runs git.
var Identify = sync.OnceValue(func() build.Identity { return build.Identify("") })
