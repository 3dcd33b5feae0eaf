package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/machine/host"
	"felix/internal/machine/netstat"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/drive"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/usage"
	"felix/latencydemo/internal/trial/validity"
)

// Run runs one trial of the plan: publishers send messages through a broker to subscribers, and all of them are measured.
//
// Cancelling ctx stops the publishers and waits for the messages in flight. Run then still returns a record, marked as
// interrupted.
//
// Run returns an error if the trial could not be set up, and the error is a *cli.UsageError if the user can correct the cause.
// Failures after the setup are reported in the record.
func Run(ctx context.Context, p *runplan.Plan) (*recorder.Outcome, error) {
	t := newTrial(p)
	defer t.release()
	o, err := t.observe(ctx)
	if err != nil {
		return nil, err
	}
	return conclude(p, o)
}

// conclude has a trial recorded and judged. It changes neither argument.
func conclude(p *runplan.Plan, o observe.Observed) (*recorder.Outcome, error) {
	recorded, evidence, err := recorder.Record(p, o)
	if err != nil {
		return nil, err
	}
	verdict := validity.Judge(recorded.Record, p, o, evidence)
	out := &recorder.Outcome{Record: verdict.Onto(recorded.Record), Extras: recorded.Extras}
	if err := out.Trim(); err != nil {
		return nil, err
	}
	out.Record.HideSecrets()
	return out, nil
}

// Failed returns an invalid record for a trial whose process ended without producing a record.
func Failed(p *runplan.Plan, why error) (*recorder.Outcome, error) {
	t := newTrial(p)
	t.log.Aborted = true
	t.log.Invalidate(cmp.Or(finding.CodeOf(why), finding.CodeNoResult), "no result: %v", why)
	out, err := conclude(p, t.complete(observe.Observed{}))
	if err != nil {
		return nil, err
	}
	out.Record.Processes, out.Record.Phases = []runrecord.Process{}, nil // this process was not part of the trial
	return &recorder.Outcome{Record: out.Record}, nil
}

// trial leads the parts of one call of Run through the phases. Each part owns its state, and returns what it has seen.
type trial struct {
	given  *runplan.Plan // by the caller, as on every rank
	log    *journal
	sides  *sides
	system *system
	watch  *serverWatch
	load   *load // nil until the trial is set up

	// The companions of the load. Each does nothing unless the trial needs it.
	crowd    *crowd
	inquiry  inquiry
	slicer   *drive.Slicer
	others   concurrent
	profiler profiler
	live     liveReport

	unprovenPages []string // see observe.Observed

	// What the trial has changed in this process.
	originalPlacement usage.Placement // the previous values of its CPU settings
	restoreMemory     func()          // those of its collector
}

func newTrial(p *runplan.Plan) *trial {
	log := newJournal()
	s := newSides(p, log)
	return &trial{
		given: p, log: log, sides: s, system: &system{sides: s}, watch: &serverWatch{plan: p, sides: s},
		others: concurrent{turn: p.Sizes.Turn, log: log}, profiler: profiler{plan: p, log: log}, restoreMemory: func() {},
	}
}

// plan returns the plan with what the trial has learnt so far.
func (t *trial) plan() *runplan.Plan { return t.sides.plan }

// observe runs the trial, and returns what it has seen. Its errors are those of Run.
func (t *trial) observe(ctx context.Context) (o observe.Observed, err error) {
	if err := t.prepare(); err != nil {
		return o, err
	}
	if tell := t.plan().Progress; tell != nil {
		tell(runplan.Progress{Phase: runplan.PhaseStart, Elapsed: time.Since(t.log.Started)})
	}
	setupErr := t.setUp(ctx)
	if setupErr == nil {
		t.runPhases(ctx)
	}
	o = t.tearDown(ctx) // also stops whatever a failed setUp has started

	t.log.judgeEndSignal(ctx)
	if setupErr != nil {
		if err := t.judgeSetupError(ctx, setupErr); err != nil {
			t.system.tellRemains(optional.OrZero(o.Results.Broker).Warn)
			return o, cmp.Or(failures.Harmed(t.log.Findings), err)
		}
	}
	if o.Profiles, err = t.profiler.files(); err != nil {
		return o, err
	}
	return t.complete(o), nil
}

// runPhases runs the warm-up, the measurement and the drain. A failure invalidates the trial and ends it early.
func (t *trial) runPhases(ctx context.Context) {
	log, phases := t.log, &t.log.Phases
	t.others.meetConcurrent(ctx)
	t.live.startIfLong()

	log.enter(&phases.WarmupNs)
	if !t.load.warmUp(ctx) {
		return
	}

	log.enter(&phases.WaitNs)
	t.watch.openSampler(t.system.access, t.live.scribePID())
	t.watch.showTo(t.slicer)
	t.inquiry.beforeMeasuring(ctx, t.plan().Times().Measure.Usual)
	t.others.lineUp(ctx)
	if ctx.Err() != nil {
		log.interrupt()
		return
	}
	if log.Aborted || log.EndSignal != "" || !t.mark() {
		return
	}

	log.enter(&phases.MeasureNs)
	t.load.measure(ctx)

	log.enter(&phases.DrainNs)
	t.load.drain(ctx)

	log.enter(&phases.EndNs)
	t.sides.freezeAll(t.watch.freeze) // stop the CPU accounting, to exclude the cost of shutting down
	t.sides.ranks.CompareClocks()
	t.inquiry.afterMeasuring(ctx, time.Duration(log.DrainEnd-log.MeasureStart))
	t.others.meetOthers(ctx) // to shut down takes enough CPU time to make the p99 of a trial that still measures
}

// mark begins the measurement, and reports whether it could. Nothing may wait once the counters are read.
func (t *trial) mark() bool {
	ctx, cancel := context.WithTimeout(context.Background(), role.CloseTimeout)
	defer cancel()
	if !t.load.readCounters(ctx) {
		return false
	}
	t.crowd.mark()
	t.profiler.mark()
	t.watch.mark()
	return t.sides.markAll(ctx)
}

// tearDown ends the companions, the clients, the server and the link, in this order, and returns their results. ctx ends only the
// final read, and the wait for a count of drops.
func (t *trial) tearDown(ctx context.Context) (o observe.Observed) {
	log, s, results := t.log, t.sides, &o.Results
	log.enter(&log.Phases.EndNs)
	o.Load = t.load.result()
	o.Heard = t.inquiry.stop(o.Outages.Spans(log.DrainEnd))
	t.others.leave()
	t.profiler.end()
	t.live.endNews()
	t.restoreMemory = role.SaveMemory(log.Took)

	t.system.concludeGuard(t.load)
	t.watch.freeze()       // in case the trial ended before freezeAll
	s.abortIfProcessLost() // a process may have ended since the drain
	if log.Findings.Has(finding.CodeSubscriberEnded) || o.Outages.Current() != nil {
		s.awaitLostProcess() // a subscriber can see a crash before the bench does
	}
	results.Crowd, o.Crowd = t.crowd.stop()
	results.Pubs = s.stopSide("publishers", s.pubs)
	results.Subs = s.stopSide("subscribers", s.subs)
	o.FinalRead = readBack(ctx, t.load, observe.Observed{Timeline: log.Timeline, Course: log.Course, Load: o.Load, Results: *results})

	o.Sampled = t.watch.end()
	if t.load != nil {
		t.system.awaitDrops(ctx)
	}
	if results.Broker = t.system.stop(t.watch.timeToStop()); results.Broker != nil {
		t.watch.further.AddTo(&results.Broker.Process)
		if !o.Excuses(s.plan).Counters {
			results.Counters = results.Broker.Server
		}
		if results.Broker.Crash != "" && !log.WasCutShort() {
			log.Invalidate(finding.CodeCrashAtEnd, "%v", results.Broker.CrashAtEnd())
		}
	}
	results.Link = s.stopSide("link", s.link)
	if s.ranks != nil {
		s.ranks.Close(s.stopSide)
	}
	o.ServerProfile, o.ServerLines = t.profiler.finish(), s.serverLines(results.Broker)
	return o
}

// judgeSetupError decides whether a trial whose setup failed with err still produces a record. If
// so, it notes the failure and returns nil. Otherwise it returns the error for the caller of Run.
func (t *trial) judgeSetupError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		t.log.interrupt()
		return nil
	}
	if finding.CodeOf(err) == finding.CodeForeign { // a marker has shown a fault of the server, which is a result
		t.log.Invalidate(finding.CodeForeign, "%v", err)
		return nil
	}
	var usage *cli.UsageError
	if t.sides.ranks != nil && !errors.As(err, &usage) {
		// Another machine failed: treat that like a failure during the trial.
		t.log.Invalidate(cmp.Or(finding.CodeOf(err), finding.CodeBenchProcessLost), "%v", err)
		t.log.Aborted = true
		return nil
	}
	return target.Explain(t.plan(), t.plan().RunnerName(), err)
}

// complete returns the results of the parts together with the circumstances of the trial and its journal.
func (t *trial) complete(o observe.Observed) observe.Observed {
	o.RunID, o.Env, o.Build, o.Facts = t.log.runID(), runrecord.MeasuredEnv(os.Environ()), usage.Identify(), host.Facts()
	o.Learnt, o.Machines, o.UnprovenPages = t.system.learnt, t.sides.machines(), t.unprovenPages
	o.Processes, o.Machine = t.sides.processes(o.Results), *t.sides.proc.Machine.ResultIfAny()
	o.Interfaces = interfacesOf(o.Results.Pubs, o.Results.Subs, o.Results.Broker)
	t.log.enter(&t.log.Phases.EndNs)
	o.Timeline, o.Course = t.log.Timeline, t.log.Course
	return o
}

// release undoes what the trial has done to this process and its machine, so that the next one starts from the same state.
func (t *trial) release() {
	t.restoreMemory()
	t.sides.proc.Machine.Release() // setUp may keep the processors from halting
	if err := t.originalPlacement.Restore(); err != nil {
		fmt.Fprintf(t.plan().Stderr, "placement: %v\n", err)
	}
	t.profiler.remove()
	t.live.stop()
}

// interfacesOf returns the network interfaces of this machine that have the local address of a connection in results.
func interfacesOf(results ...*role.Result) map[netip.Addr]runrecord.Interface {
	addrs := map[netip.Addr]bool{}
	for _, r := range results {
		if r == nil {
			continue
		}
		for _, c := range r.Conns {
			if local, err := netip.ParseAddrPort(c.Final.Local); err == nil {
				addrs[local.Addr()] = true
			}
		}
	}
	interfaces := map[netip.Addr]runrecord.Interface{}
	for addr := range addrs {
		if i, err := netstat.InterfaceOf(addr); err == nil {
			interfaces[addr] = runrecord.Interface{Name: i.Name, MTUBytes: i.MTU}
		}
	}
	return interfaces
}
