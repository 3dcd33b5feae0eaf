package trial

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"felix/internal/cli"
	"felix/internal/runrecord"
)

const (
	pollEvery     = 20 * time.Millisecond  // interval between progress checks
	askDropsEvery = 200 * time.Millisecond // interval between queries for dropped messages, which are slow
	startTimeout  = 20 * time.Second       // for starting all sides
	closeTimeout  = 10 * time.Second       // for a side to shut down or to answer a command

	// endGrace is how long publishers may take to finish their current batch when a trial is cut
	// short. A publisher that is blocked by a dead subscriber would never finish.
	endGrace = 1 * time.Second
)

// Run runs one trial of the plan: publishers send messages through a broker to subscribers, and all of them are measured.
//
// Cancelling ctx stops the publishers and waits for the messages in flight. Run then still returns a record, marked as
// interrupted.
//
// Run returns an error if the trial could not be set up, and the error is a *cli.UsageError if the user can correct the cause.
// Failures after the setup are reported in the record.
func Run(ctx context.Context, p *Plan) (*Outcome, error) {
	t := newTrial(p)
	var err error
	if t.target, err = For(t.Plan); err != nil {
		return nil, err
	}
	if err := t.startProfiles(); err != nil {
		return nil, err
	}
	defer t.removeProfiles()
	t.report(Progress{Phase: PhaseStart})
	defer t.restorePlacement()
	defer t.proc.machine.release() // setUp may keep the processors from halting

	setupErr := t.setUp(ctx)
	if setupErr == nil {
		t.runPhases(ctx)
	}
	t.tearDown() // also stops whatever a failed setUp has started

	t.judgeEndSignal(ctx)
	if setupErr != nil {
		if err := t.judgeSetupError(ctx, setupErr); err != nil {
			return nil, err
		}
	}
	return t.outcome()
}

// trial is the state of one call of Run.
type trial struct {
	*Plan           // a copy, which the trial updates with what it learns
	target Target   // the system under test
	tag    uint32   // embedded in each message, to tell this trial's messages from those of other trials
	proc   *process // the clock and the resource usage of this process
	access *access  // how clients reach the broker

	// The circumstances of the trial.
	profiling         *profileDoc // nil if profiling is off
	ranks             *ranks      // the other machines; nil for a local trial
	originalPlacement placement   // the previous values of any CPU settings that the trial changed

	// The participants, which setUp starts and tearDown stops.
	broker  brokerSide
	subs    clientSide
	pubs    publisherSide
	link    side       // simulates a slow network; nil if none was requested
	tcpLink *readyLine // the addresses of the link if it carries TCP, otherwise nil

	// What the publishers reported at the end of each phase.
	warmupPublished   *published
	measuredPublished *published

	Observed // filled in as the trial goes on
}

func newTrial(p *Plan) *trial {
	t := &trial{
		Plan:     new(*p),
		tag:      rand.Uint32(),
		proc:     newProcess(p.runnerName()),
		Observed: Observed{started: time.Now()},
	}
	t.proc.machine = &machineWatch{}
	return t
}

// Failed returns an invalid record for a trial whose process ended without producing a record.
func Failed(p *Plan, why error) (*Outcome, error) {
	t := newTrial(p)
	t.aborted = true
	t.invalidate("no result: %v", why)
	out, err := t.outcome()
	if err != nil {
		return nil, err
	}
	out.Record.Processes = []runrecord.Process{} // this process was not part of the trial
	return &Outcome{Record: out.Record}, nil
}

// side is one participant of the trial, such as the broker or the publishers, in this process or in a child process.
type side interface {
	mark(ctx context.Context, measureStart int64) error // ends the warm-up and starts counting
	stop(ctx context.Context) (*roleResult, error)
}

// clientSide is the publishers or the subscribers.
type clientSide interface {
	side
	progress() roleProgress
}

// publisherSide is the publishers. warmup and measure each publish for one phase.
type publisherSide interface {
	clientSide
	warmup(ctx context.Context) (*published, error)
	measure(ctx context.Context) (*published, error)
	end() // makes warmup or measure return after the current batches
}

// runPhases runs the warm-up, the measurement and the drain. A failure invalidates the trial and ends it early.
func (t *trial) runPhases(ctx context.Context) {
	if !t.warmupPhase(ctx) {
		return
	}
	t.drainWarmup(ctx)
	if ctx.Err() != nil {
		t.interrupt()
		return
	}
	if t.aborted || t.endSignal != "" {
		return
	}
	if !t.startMeasuring() {
		return
	}
	t.measurePhase(ctx)
	t.drain(ctx)
	t.drainEnd = t.proc.clock.Now()
	t.freezeAll() // stop the CPU accounting, to exclude the cost of shutting down
	t.ranks.compareClocks()
}

// tearDown closes publishers, subscribers, the broker and the link, in this order, and keeps their results.
func (t *trial) tearDown() {
	t.proc.freeze()        // in case the trial ended before freezeAll
	t.abortIfProcessLost() // a process may have ended since the drain
	t.results.pubs = t.stopSide("publishers", t.pubs)
	t.results.subs = t.stopSide("subscribers", t.subs)
	t.results.broker = t.stopSide("broker", t.broker)
	if r := t.results.broker; r != nil {
		t.results.counters = r.Server
	}
	t.results.link = t.stopSide("link", t.link)
	if t.ranks != nil {
		t.ranks.close(t.stopSide)
	}
}

// stopSide shuts s down and returns its result, or nil if s produced none or was never started.
func (t *trial) stopSide(name string, s side) *roleResult {
	if s == nil {
		return nil
	}
	timeout := closeTimeout
	if t.aborted {
		timeout = endGrace
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	r, err := s.stop(ctx)
	if err != nil && !t.aborted {
		t.warn("stopping the %s: %v", name, err)
	}
	return r
}

// judgeEndSignal records why the trial ended early if a child process received a termination signal.
func (t *trial) judgeEndSignal(ctx context.Context) {
	if t.endSignal == "" || t.interrupted {
		return
	}
	if ctx.Err() != nil { // this process was signalled too, perhaps by a supervisor
		t.interrupt()
		return
	}
	t.invalidate("%s", t.endSignal)
}

// judgeSetupError decides whether a trial whose setup failed with err still produces a record. If
// so, it notes the failure and returns nil. Otherwise it returns the error for the caller of Run.
func (t *trial) judgeSetupError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		t.interrupt()
		return nil
	}
	var usage *cli.UsageError
	if t.ranks != nil && !errors.As(err, &usage) {
		// Another machine failed: treat that like a failure during the trial.
		t.invalidate("%v", err)
		t.aborted = true
		return nil
	}
	return explain(t.Plan, t.runnerName(), err)
}

// interrupt notes that the context of Run was cancelled, which invalidates the trial.
func (t *trial) interrupt() {
	if !t.interrupted {
		t.interrupted = true
		t.reasons = append(t.reasons, "interrupted")
	}
}

// sleep waits for d or until ctx is done.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
