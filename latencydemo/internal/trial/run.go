package trial

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"felix/internal/cli"
	"felix/internal/settings"
	"felix/latencydemo/internal/measure"
)

// Run runs the plan once: publishers send messages through a broker to subscribers, and all are measured. Cancelling
// ctx ends publishing, drains what is in flight and still returns a record, marked interrupted. An error means that the
// trial could not be set up. It is a *cli.UsageError if the user can correct that. Whatever fails later is in the record.
func Run(ctx context.Context, p *Plan) (*Outcome, error) {
	t := &trial{Plan: p, tag: rand.Uint32(), started: time.Now(), proc: newProcess(p.runnerName())}
	t.proc.machine = &machineWatch{}
	t.warnings = append(t.warnings, p.Warnings...)
	if err := t.startProfiles(); err != nil {
		return nil, err
	}
	defer t.removeProfiles()
	t.report(Progress{Phase: PhaseStart})
	defer t.restorePlacement()
	err := t.meetRanks(ctx) // waits for the other machines, if the trial has any; otherwise ranks stays nil
	if err == nil {
		aloneHere := t.ranks == nil || t.ranks.onlyRankOn(t.ranks.self.Host)
		t.proc.machine.prepare(t.Plan, aloneHere)
		defer t.proc.machine.awake.stop() // prepare may keep the processors awake
		err = t.setUp(ctx)
	}
	if err == nil {
		t.runPhases(ctx)
	}
	t.tearDown()
	if t.endSignal != "" && !t.interrupted { // another process of the trial got a signal to end
		if ctx.Err() != nil { // and so did this one, perhaps from a supervisor
			t.interrupt()
		} else {
			t.invalidate("%s", t.endSignal)
		}
	}
	switch {
	case err == nil:
	case ctx.Err() != nil:
		t.interrupt() // cancelled during the setup: that is recorded too
	case t.ranks != nil && !errors.As(err, new(*cli.UsageError)):
		t.invalidate("%v", err) // another machine failed, which is recorded like a failure during the run
		t.aborted = true
	default:
		return nil, t.explain(t.runnerName(), err)
	}
	return t.outcome(t.record())
}

// trial is one run in progress.
type trial struct {
	*Plan
	tag    uint32   // in each message of this trial, to recognise messages of other runs
	proc   *process // this process: its clock, and what it costs
	access *access  // how clients reach the broker

	profiling *profileDoc // nil: nothing is profiled
	ranks     *ranks      // nil: the trial runs on this machine alone

	externalConfig map[string]settings.Document // from the admin page of an external broker; nil without a page

	broker  brokerSide
	subs    clientSide
	pubs    publisherSide
	link    side       // simulates a slow network; nil: the case has none
	tcpLink *readyLine // the addresses of a link over TCP; nil for other cases

	started      time.Time
	measureStart int64 // on the clock of proc, as drainEnd; 0 until the warm-up is over
	drainEnd     int64 // when the wait for the last deliveries ended

	warmupPublished   *published
	measuredPublished *published
	warmupCounters    *serverCounts // what the broker had counted when the warm-up ended; nil: unknown

	placedBefore placement // where this process ran before the trial; only what the trial has changed
	reasons      []string  // why the result cannot be trusted
	warnings     []string
	interrupted  bool
	aborted      bool   // a process of the trial is gone or failed: do not wait for the rest
	clientCutOff bool   // the system ended the streams of a client, although all processes live
	suspended    bool   // a process stood still for a while
	endSignal    string // which process a signal asked to end, and which signal; "" for none
	lastSubs     []subscriberProgress
	peakBacklog  int64 // highest backlog seen while publishing, in bytes; 0 if publishers or subscribers run elsewhere
	results      results
	journeys     []measure.Journey // the stages of each traced delivery
}

func (t *trial) reachedMeasuring() bool { return t.measureStart != 0 }

// side is a part of the trial, in this process or in another.
type side interface {
	mark(ctx context.Context, measureStart int64) error // the warm-up is over: count from now on
	stop(ctx context.Context) (*roleResult, error)
}

// clientSide is the publishers or the subscribers.
type clientSide interface {
	side
	progress() roleProgress
}

type publisherSide interface {
	clientSide
	warmup(ctx context.Context) (*published, error)
	measure(ctx context.Context) (*published, error)
	end() // makes warmup or measure return after the current batches
}

type results struct {
	broker, subs, pubs, link *roleResult   // nil: the process is gone, or the case has none
	counters                 *serverCounts // read after publishers and subscribers were closed
}

// processResults returns the results of this process and of every role that left one.
func (t *trial) processResults() []processResult {
	results := []processResult{t.proc.result()}
	for _, side := range []*roleResult{t.results.broker, t.results.pubs, t.results.subs, t.results.link} {
		if side != nil && side.Process.Name != "" {
			results = append(results, side.Process)
		}
	}
	return t.ranks.addRankProcesses(results)
}

const (
	pollEvery    = 20 * time.Millisecond // between two looks at the progress
	startTimeout = 20 * time.Second      // for the whole setup
	closeTimeout = 10 * time.Second      // for a side to close, or to answer
	// endGrace is how long publishers may take to finish the current batch when a run is cut short. A publisher that
	// is blocked by a dead subscriber would never finish.
	endGrace      = 1 * time.Second
	askDropsEvery = 200 * time.Millisecond // between two questions for dropped messages; asking is slow
)

// setUp starts the broker and the link, then the subscribers, then the publishers. If some of them get processes of their
// own, this process chooses its processors after it has started those, because a child inherits them.
func (t *trial) setUp(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := t.placeRunnerIf("all"); err != nil { // broker and clients run in this process
		return err
	}
	if err := t.startTCPLink(ctx); err != nil {
		return err
	}
	if t.broker, t.access, err = t.startBrokerSide(ctx); err != nil {
		return err
	}
	if err := t.routeThroughLink(ctx); err != nil {
		return err
	}
	if err := t.startSubscribers(ctx); err != nil {
		return err
	}
	return t.startPublishers(ctx)
}

func (t *trial) startSubscribers(ctx context.Context) error {
	if !t.clientsHere() {
		c, ready, err := t.startChild(ctx, "subscriber", roleDoc{Access: t.access})
		if err != nil {
			return fmt.Errorf("subscribers: %w", err)
		}
		t.subs = c
		return t.dialSubscribers(ctx, ready.Addr)
	}
	if err := t.placeRunnerIf("clients"); err != nil {
		return err
	}
	subs, err := openSubscribers(ctx, t.Plan, t.access, t.tag, t.proc.clock)
	if err != nil {
		return err
	}
	t.subs = subs
	return t.dialSubscribers(ctx, subs.addr())
}

// dialSubscribers makes the publishers dial the subscribers, if nothing stands between them. Otherwise addr is "".
func (t *trial) dialSubscribers(ctx context.Context, addr string) error {
	if addr == "" {
		return nil
	}
	t.access.Addr, t.access.Listen = addr, nil
	return t.routeThroughLink(ctx)
}

func (t *trial) startPublishers(ctx context.Context) error {
	if t.Case.Topology.HasClientProcesses() { // each role has a process of its own
		c, _, err := t.startChild(ctx, "publisher", roleDoc{Access: t.access})
		if err != nil {
			return fmt.Errorf("publishers: %w", err)
		}
		t.pubs = c
		return nil
	}
	if err := t.placeRunnerIf("publisher"); err != nil {
		return err
	}
	pubs, err := openPublishers(ctx, t.Plan, t.access, t.tag, t.proc.clock)
	if err != nil {
		return err
	}
	t.pubs = pubs
	if b, ok := t.broker.(*externalBroker); ok { // then the subscribers are in this process too
		return b.afterConnect(ctx, slices.Concat(t.subs.(*subscribers).monitor.Finals(), pubs.monitor.Finals()))
	}
	return nil
}

// runPhases measures after a warm-up. A failure becomes a reason in the record, and ends the run early.
func (t *trial) runPhases(ctx context.Context) {
	if !t.warmupPhase(ctx) {
		return
	}
	t.drainWarmup(ctx)
	if ctx.Err() != nil {
		t.interrupt()
		return
	}
	if t.aborted || t.endSignal != "" || !t.startMeasuring() {
		return
	}
	t.measurePhase(ctx)
	t.drain(ctx)
	t.drainEnd = t.proc.clock.Now()
	t.freezeAll() // closing the trial must not count as its cost
	t.ranks.compareClocks()
}

func (t *trial) interrupt() {
	if !t.interrupted {
		t.interrupted = true
		t.reasons = append(t.reasons, "interrupted")
	}
}

func (t *trial) invalidate(format string, args ...any) {
	t.reasons = append(t.reasons, fmt.Sprintf(format, args...))
}

func (t *trial) warn(format string, args ...any) {
	t.warnings = append(t.warnings, fmt.Sprintf(format, args...))
}

// publishPhase calls run, which publishes for one phase, and watches the trial meanwhile. Every 20 ms it calls step, which
// returns true to end the phase. If step has also called invalidate, publishing is cut short. publishPhase returns what was
// published, nil if that is unknown because the process is gone.
func (t *trial) publishPhase(
	ctx context.Context, run func(context.Context) (*published, error), step func() (end bool),
) *published {
	runCtx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // an interrupted publisher finishes its batch
	defer cancel()
	type outcome struct {
		p   *published
		err error
	}
	done := make(chan outcome, 1)
	go func() {
		p, err := run(runCtx)
		done <- outcome{p, err}
	}()
	end := sync.OnceFunc(t.pubs.end)
	cutShort := sync.OnceFunc(func() {
		t.pubs.end()
		time.AfterFunc(endGrace, cancel)
	})
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	interrupted := ctx.Done()
	for {
		select {
		case o := <-done:
			if o.err != nil && !t.awaitLostProcess() { // a lost process would explain the error
				t.invalidate("publishing failed: %v", o.err)
				t.aborted, t.clientCutOff = true, true
			}
			return o.p
		case <-interrupted:
			interrupted = nil
			t.interrupt()
			cutShort()
		case <-tick.C:
			if t.abortIfProcessLost() {
				cutShort()
				return (<-done).p // an error now only follows from the loss
			}
			reasonsBefore := len(t.reasons)
			over := step()
			failed := over && len(t.reasons) > reasonsBefore
			if failed || t.endSignal != "" {
				cutShort()
			} else if over {
				end() // the publishers may still write what they hold
			}
		}
	}
}

// tearDown closes publishers, subscribers, the broker and the link, in this order, and keeps their results.
func (t *trial) tearDown() {
	t.proc.freeze()        // as freezeAll does, which only a full run reaches
	t.abortIfProcessLost() // one may have ended since the drain
	t.results.pubs = t.stopSide("publishers", t.pubs)
	t.results.subs = t.stopSide("subscribers", t.subs)
	t.results.broker = t.stopSide("broker", t.broker)
	if r := t.results.broker; r != nil {
		t.results.counters = r.Server
	}
	t.results.link = t.stopSide("link", t.link)
	if t.ranks != nil {
		for _, m := range t.ranks.others {
			if m.child != nil {
				m.result = t.stopSide(m.child.String(), m.child)
			}
		}
		t.ranks.close()
	}
}

// stopSide returns the result of a side, nil if it left none or was never started.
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

// sleep returns early if ctx is done.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
