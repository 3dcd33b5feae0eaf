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

// Run runs one trial of the plan: publishers send messages through a broker to subscribers, and all of them are measured.
//
// Cancelling ctx stops the publishers and waits for the messages in flight. Run then still returns a record, marked as
// interrupted.
//
// Run returns an error if the trial could not be set up, and the error is a *cli.UsageError if the user can correct the cause.
// Failures after the setup are reported in the record.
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
	err := t.connectRanks(ctx) // waits for the other machines, if any; t.ranks stays nil for a local trial
	if err == nil {
		onlyRank := t.ranks == nil || t.ranks.onlyRankOn(t.ranks.self.Host)
		t.proc.machine.prepare(t.Plan, onlyRank)
		defer t.proc.machine.awake.stop() // prepare may have started to keep the processors from halting
		err = t.setUp(ctx)
	}
	if err == nil {
		t.runPhases(ctx)
	}
	t.tearDown()
	if t.endSignal != "" && !t.interrupted { // a child process received a termination signal
		if ctx.Err() != nil { // this process was signalled too, perhaps by a supervisor
			t.interrupt()
		} else {
			t.invalidate("%s", t.endSignal)
		}
	}
	switch {
	case err == nil:
	case ctx.Err() != nil:
		t.interrupt() // cancellation during the setup also produces a record
	case t.ranks != nil && !errors.As(err, new(*cli.UsageError)):
		t.invalidate("%v", err) // another machine failed: treat that like a failure during the trial
		t.aborted = true
	default:
		return nil, t.explain(t.runnerName(), err)
	}
	return t.outcome(t.record())
}

// trial is the state of one call of Run.
type trial struct {
	*Plan
	tag    uint32   // embedded in each message, to tell this trial's messages from those of other trials
	proc   *process // the clock and the resource usage of this process
	access *access  // how clients reach the broker

	profiling *profileDoc // nil if profiling is off
	ranks     *ranks      // the other machines; nil for a local trial

	externalConfig map[string]settings.Document // from the admin page of an external broker; nil without a page

	broker  brokerSide
	subs    clientSide
	pubs    publisherSide
	link    side       // simulates a slow network; nil if none was requested
	tcpLink *readyLine // the addresses of the link if it carries TCP, otherwise nil

	started      time.Time
	measureStart int64 // in ns on proc.clock; 0 until the warm-up is over
	drainEnd     int64 // when the wait for the last deliveries (the drain) ended, in ns on proc.clock

	warmupPublished   *published
	measuredPublished *published
	warmupCounters    *serverCounts // the broker's counters at the end of the warm-up; nil if unknown

	originalPlacement placement // the previous values of any CPU settings that the trial changed

	reasons  []string // why the result is invalid; empty for a valid trial
	warnings []string

	// Ways in which a trial can go wrong.
	interrupted  bool   // the context of Run was cancelled
	aborted      bool   // a process died or failed, so the remaining messages are not awaited
	clientCutOff bool   // the system ended a client's streams, although all processes are alive
	suspended    bool   // a process did not run for a while
	endSignal    string // describes the first termination signal that a child received; "" for none

	lastSubs    []subscriberProgress // the most recent progress of the subscribers
	fellBehind  bool                 // a ramp ended because the system could no longer follow it
	peakBacklog int64                // maximum bytes published but not yet delivered; 0 unless all clients run in this process
	results     results
	journeys    []measure.Journey // the stages of each traced delivery
}

func (t *trial) reachedMeasuring() bool { return t.measureStart != 0 }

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

type publisherSide interface {
	clientSide
	warmup(ctx context.Context) (*published, error)
	measure(ctx context.Context) (*published, error)
	end() // makes warmup or measure return after the current batches
}

// results holds the final reports of the sides.
type results struct {
	broker, subs, pubs, link *roleResult   // nil if the process was lost or the trial has no such side
	counters                 *serverCounts // read after publishers and subscribers were closed
}

// processResults returns the resource usage of this process and of every other process that reported its usage.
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
	pollEvery    = 20 * time.Millisecond // interval between progress checks
	startTimeout = 20 * time.Second      // for the whole setup
	closeTimeout = 10 * time.Second      // for a side to shut down or to answer a command
	// endGrace is how long publishers may take to finish their current batch when a trial is cut short. A publisher that is
	// blocked by a dead subscriber would never finish.
	endGrace      = 1 * time.Second
	askDropsEvery = 200 * time.Millisecond // interval between queries for dropped messages, which are slow
)

// setUp starts the broker and the link, then the subscribers, then the publishers. This process sets its own CPU affinity only
// after it has started its children, because children inherit the affinity.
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
	if !t.clientsInRunner() {
		c, ready, err := t.startChild(ctx, "subscriber", roleDoc{Access: t.access})
		if err != nil {
			return fmt.Errorf("subscribers: %w", err)
		}
		t.subs = c
		return t.routeToSubscribers(ctx, ready.Addr)
	}
	if err := t.placeRunnerIf("clients"); err != nil {
		return err
	}
	subs, err := openSubscribers(ctx, t.Plan, t.access, t.tag, t.proc.clock)
	if err != nil {
		return err
	}
	t.subs = subs
	return t.routeToSubscribers(ctx, subs.addr())
}

// routeToSubscribers points the publishers directly at subscribers that listen on addr. It does nothing if addr is "", which
// means that a broker or a relay stands between them.
func (t *trial) routeToSubscribers(ctx context.Context, addr string) error {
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
	if b, ok := t.broker.(*externalBroker); ok { // with an external broker, the subscribers run in this process too
		return b.afterConnect(ctx, slices.Concat(t.subs.(*subscribers).monitor.Finals(), pubs.monitor.Finals()))
	}
	return nil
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
	if t.aborted || t.endSignal != "" || !t.startMeasuring() {
		return
	}
	t.measurePhase(ctx)
	t.drain(ctx)
	t.drainEnd = t.proc.clock.Now()
	t.freezeAll() // stop the CPU accounting, to exclude the cost of shutting down
	t.ranks.compareClocks()
}

func (t *trial) interrupt() {
	if !t.interrupted {
		t.interrupted = true
		t.reasons = append(t.reasons, "interrupted")
	}
}

// invalidate marks the result of the trial as untrustworthy, for the given reason. It does not end the trial.
func (t *trial) invalidate(format string, args ...any) {
	t.reasons = append(t.reasons, fmt.Sprintf(format, args...))
}

func (t *trial) warn(format string, args ...any) {
	t.warnings = append(t.warnings, fmt.Sprintf(format, args...))
}

// publishPhase calls run, which publishes for one phase, and monitors the trial until run returns. It calls step every
// pollEvery. If step returns true, the publishers end the phase normally. If step also called invalidate, they are cancelled
// after endGrace. publishPhase returns the published counts, or nil if the publisher process was lost.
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
	endPhase := sync.OnceFunc(t.pubs.end)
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
				return (<-done).p // any error is a consequence of the lost process
			}
			reasonsBefore := len(t.reasons)
			phaseOver := step()
			failed := phaseOver && len(t.reasons) > reasonsBefore
			if failed || t.endSignal != "" {
				cutShort()
			} else if phaseOver {
				endPhase() // the publishers may still flush their queues
			}
		}
	}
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
		for _, m := range t.ranks.others {
			if m.child != nil {
				m.result = t.stopSide(m.child.String(), m.child)
			}
		}
		t.ranks.close()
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

// sleep waits for d or until ctx is done.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
