package trial

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"os"
	"time"

	"github.com/google/uuid"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/machine/baton"
	"felix/internal/machine/host"
	"felix/internal/machine/netstat"
	"felix/internal/machine/serverset"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/harm"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/child"
	"felix/latencydemo/internal/trial/drive"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/ranks"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/target/sut"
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
	var err error
	if t.target, err = target.For(t.Plan); err != nil {
		return nil, err
	}
	defer t.reach(ctx, afterRecord)
	if err := t.reachInSetUp(ctx, beforeProcesses); err != nil {
		return nil, err
	}
	t.report(runplan.Progress{Phase: runplan.PhaseStart})
	defer t.restorePlacement()
	defer t.proc.Machine.Release() // setUp may keep the processors from halting

	setupErr := t.setUp(ctx)
	if setupErr == nil {
		t.reach(ctx, afterSetUp)
		t.runPhases(ctx)
	}
	t.enter(&t.Phases.EndNs)
	t.reach(ctx, afterPhases)
	defer role.SaveMemory(t.Took)()
	t.tearDown(ctx) // also stops whatever a failed setUp has started
	t.reach(ctx, afterTearDown)
	t.keepServerLines()

	t.judgeEndSignal(ctx)
	if setupErr != nil {
		if err := t.judgeSetupError(ctx, setupErr); err != nil {
			t.tellRemains(optional.OrZero(t.Results.Broker).Warn)
			return nil, cmp.Or(failures.Harmed(t.Findings), err)
		}
	}
	return t.outcome()
}

// trial is the state of one call of Run.
type trial struct {
	*runplan.Plan                             // a copy, which the trial updates with what it learns
	target        sut.Target                  // the system under test
	tag           uint32                      // embedded in each message, to tell this trial's messages from those of other trials
	proc          *usage.Process              // the clock and the resource usage of this process
	access        *role.Access                // how clients reach the broker
	checkDelay    runrecord.SubscriptionDelay // that the check of the user's server has seen

	// The circumstances of the trial.
	profiling         *role.ProfileDoc      // nil if profiling is off
	waitProfiler      *usage.WaitProfiler   // nil unless the wait profile of a server that is another program is taken
	serverProfiler    *usage.ServerProfiler // nil unless the CPU profile of a server that is another program is taken
	ranks             *ranks.Leader         // the other machines; nil for a local trial
	originalPlacement usage.Placement       // the previous values of any CPU settings that the trial changed
	slicer            *drive.Slicer         // nil unless the trial shares the machine in slices
	others            *baton.Seat           // nil unless the trial runs abreast of others
	guard             *harm.Guard           // nil unless a server is in use
	notices           finding.Findings      // of the guard, before the load
	crowd             *crowd                // nil unless the process of a crowd has started

	feed *feed // nil unless the trial is long, and is reported as it goes

	// The participants, which setUp starts and tearDown stops.
	broker  role.BrokerSide
	subs    role.SubscriberSide
	pubs    role.PublisherSide
	link    role.Side       // simulates a slow network; nil if none was requested
	tcpLink *role.ReadyLine // the addresses of the link if it carries TCP, otherwise nil

	// bystanders are the processes of companions. They are marked, frozen and watched as the participants are, but no message of the
	// load passes them, and their companion stops them.
	bystanders []*child.Handle

	serverSet   serverset.Set      // at the near end of a path
	traffic     *serverset.Traffic // nil unless a proxy or a service in the middle is possible
	further     *usage.FurtherPart // nil unless the traffic has shown that serverSet is not all
	localServer *usage.LocalServer // at both ends; nil on a simulated machine
	serverEnds  usage.ServerEnds   // of the connections of other ranks
	sampler     *usage.Sampler     // nil except from the end of the warm-up until that of the drain
	sources     []asking.Node      // that tell about the server
	asker       *asking.Asker      // nil without sources, and except from the set-up until the end of the phases
	brokerLines usage.LineLog      // what the process of a Felix broker has printed

	// What the publishers reported at the end of each phase.
	warmupPublished   *role.Published
	measuredPublished *role.Published
	history           publishHistory // and during the measurement

	subCuts     role.Cuts     // at the latest call of deliveries
	subBeats    measure.Beats // likewise
	subsAt      int64         // likewise
	doubted     [2]bool       // the connections of publishers and subscribers
	outageLines int           // that the user has got: two for each outage

	clientEndedAt time.Time // when the error of a client has ended the trial

	lull    lull                 // the latest
	debts   map[int]*driver.Debt // of the near end of a path, by stream, when the drain gave up; nil for one that has not told
	phaseNs *int64               // the field of Phases for the present phase

	observe.Observed // filled in as the trial goes on
}

func newTrial(p *runplan.Plan) *trial {
	t := &trial{
		Plan:     new(*p),
		tag:      rand.Uint32(),
		proc:     usage.NewProcess(p.RunnerName()),
		Observed: observe.Observed{Started: time.Now()},
	}
	t.proc.Machine, t.proc.Sliced, t.proc.Simulated = &usage.MachineWatch{}, p.Sizes.Turn.Sliced, p.SimulatedMachine
	t.phaseNs = &t.Phases.StartNs
	t.Sizes.WatchLatency, t.Sizes.WatchWindows = p.WatchesLatency(), p.WatchesWindows()
	return t
}

// enter ends the present phase, and begins the one that has the given field of t.Phases. It brings t.Took up to date.
func (t *trial) enter(phaseNs *int64) {
	took := time.Since(t.Started)
	*t.phaseNs += int64(took - t.Took)
	t.phaseNs, t.Took = phaseNs, took
}

// Failed returns an invalid record for a trial whose process ended without producing a record.
func Failed(p *runplan.Plan, why error) (*recorder.Outcome, error) {
	t := newTrial(p)
	t.Aborted = true
	t.Invalidate(cmp.Or(finding.CodeOf(why), finding.CodeNoResult), "no result: %v", why)
	out, err := t.outcome()
	if err != nil {
		return nil, err
	}
	out.Record.Processes, out.Record.Phases = []runrecord.Process{}, nil // this process was not part of the trial
	return &recorder.Outcome{Record: out.Record}, nil
}

// runPhases runs the warm-up, the measurement and the drain. A failure invalidates the trial and ends it early.
func (t *trial) runPhases(ctx context.Context) {
	t.reach(ctx, beforeWarmup)
	t.enter(&t.Phases.WarmupNs)
	if !t.warmUp(ctx) {
		return
	}
	t.enter(&t.Phases.WaitNs)
	t.openSampler()
	t.reach(ctx, afterWarmup)
	if ctx.Err() != nil {
		t.interrupt()
		return
	}
	if t.Aborted || t.EndSignal != "" {
		return
	}
	if !t.startMeasuring() {
		return
	}
	t.enter(&t.Phases.MeasureNs)
	t.measurePhase(ctx)
	t.enter(&t.Phases.DrainNs)
	loadEnd := t.proc.Clock.Now()
	t.drain(ctx)
	t.DrainEnd = t.proc.Clock.Now()
	t.endOutages(loadEnd)
	t.enter(&t.Phases.EndNs)
	t.freezeAll() // stop the CPU accounting, to exclude the cost of shutting down
	t.ranks.CompareClocks()
	t.reach(ctx, afterDrain)
}

// tearDown closes publishers, subscribers, the broker and the link, in this order, and keeps their results. ctx ends only
// the final read.
func (t *trial) tearDown(ctx context.Context) {
	t.freezeOwn()          // in case the trial ended before freezeAll
	t.abortIfProcessLost() // a process may have ended since the drain
	if t.Findings.Has(finding.CodeSubscriberEnded) || t.Outages.Current() != nil {
		t.awaitLostProcess() // a subscriber can see a crash before the bench does
	}
	t.reach(ctx, beforeTearDown)
	t.Results.Pubs = t.stopSide("publishers", t.pubs)
	t.Results.Subs = t.stopSide("subscribers", t.subs)
	readBack(ctx, t)
	if t.localServer != nil {
		t.SeeLocalServer(t.localServer.Result(t.Case.Fault.Planned()))
	}
	if t.Results.Broker = t.stopServers(); t.Results.Broker != nil {
		t.further.AddTo(&t.Results.Broker.Process)
	}
	if r := t.Results.Broker; r != nil && !t.excused().Counters {
		t.Results.Counters = r.Server
	}
	if r := t.Results.Broker; r != nil && r.Crash != "" && !t.WasCutShort() {
		t.Invalidate(finding.CodeCrashAtEnd, "%v", r.CrashAtEnd())
	}
	t.Results.Link = t.stopSide("link", t.link)
	if t.ranks != nil {
		t.ranks.Close(t.stopSide)
	}
}

// stopSide shuts s down and returns its result, or nil if s produced none or was never started.
func (t *trial) stopSide(name string, s role.Side) *role.Result {
	if s == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), t.timeToStop(s))
	defer cancel()
	defer t.watchOverrun(runplan.PhaseEnd, t.Times().End, "the "+name+" to close and clean up")()
	r, err := s.Stop(ctx)
	if err != nil && !t.Aborted {
		t.Warn(finding.CodeCleanUp, "stopping the %s: %v", name, err)
	}
	return r
}

// timeToStop gives more to a server whose containers must be removed. That takes several calls of an engine, and a side that is
// killed before their end delivers no result.
func (t *trial) timeToStop(s role.Side) time.Duration {
	const forEngine = time.Minute
	switch {
	case t.Aborted:
		return role.EndGrace
	case t.serverSet.Keeper != 0 && len(t.serverSet.Containers) > 0 && s == t.broker:
		return role.CloseTimeout + forEngine + t.Sizes.ExtraPatience()
	}
	return role.CloseTimeout
}

// judgeEndSignal records why the trial ended early if a child process received a termination signal.
func (t *trial) judgeEndSignal(ctx context.Context) {
	if t.EndSignal == "" || t.Interrupted {
		return
	}
	if ctx.Err() != nil { // this process was signalled too, perhaps by a supervisor
		t.interrupt()
		return
	}
	t.Invalidate(finding.CodeSignalled, "%s", t.EndSignal)
}

// judgeSetupError decides whether a trial whose setup failed with err still produces a record. If
// so, it notes the failure and returns nil. Otherwise it returns the error for the caller of Run.
func (t *trial) judgeSetupError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		t.interrupt()
		return nil
	}
	if finding.CodeOf(err) == finding.CodeForeign { // a marker has shown a fault of the server, which is a result
		t.Invalidate(finding.CodeForeign, "%v", err)
		return nil
	}
	var usage *cli.UsageError
	if t.ranks != nil && !errors.As(err, &usage) {
		// Another machine failed: treat that like a failure during the trial.
		t.Invalidate(cmp.Or(finding.CodeOf(err), finding.CodeBenchProcessLost), "%v", err)
		t.Aborted = true
		return nil
	}
	return target.Explain(t.Plan, t.RunnerName(), err)
}

// interrupt notes that the context of Run was cancelled, which invalidates the trial.
func (t *trial) interrupt() {
	if !t.Interrupted {
		t.Interrupted = true
		t.Add(finding.Interruption())
	}
}

// outcome completes the observations of a trial that has ended, and has them recorded and judged.
func (t *trial) outcome() (*recorder.Outcome, error) {
	var err error
	if t.Profiles, err = t.profileFiles(); err != nil {
		return nil, err
	}
	t.identify()
	t.Build = usage.Identify()
	t.Facts = host.Facts()
	t.Processes = t.processResults()
	t.Machine = *t.proc.Machine.ResultIfAny()
	t.Interfaces = interfacesOf(t.Results.Pubs, t.Results.Subs, t.Results.Broker)
	t.StreamsUsed = t.streamsInUse()
	t.enter(&t.Phases.EndNs)

	out, evidence, err := recorder.Record(t.Plan, t.Observed)
	if err != nil {
		return nil, err
	}
	out.Record = validity.Judge(out.Record, t.Plan, t.Observed, evidence).Onto(out.Record)
	if err := out.Trim(); err != nil {
		return nil, err
	}
	out.Record.HideSecrets()
	return out, nil
}

// identify gives the trial its id, unless it has one, and notes its environment.
func (t *trial) identify() {
	t.RunID = cmp.Or(t.RunID, uuid.Must(uuid.NewV7()).String())
	t.Env = runrecord.MeasuredEnv(os.Environ())
}

// processResults returns the resource usage of this process and of every other process that reported its usage.
func (t *trial) processResults() []role.ProcessResult {
	processes := []role.ProcessResult{t.proc.Result()}
	for _, r := range []*role.Result{t.Results.Broker, t.Results.Pubs, t.Results.Subs, t.Results.Link, t.Results.Crowd} {
		if r != nil && r.Process.Name != "" {
			processes = append(processes, r.Process)
		}
	}
	return t.Machines.AddRankProcesses(processes)
}

// streamsInUse returns how many QUIC streams each connection of the publishers has used, by their latest report.
func (t *trial) streamsInUse() []int {
	if latest := cmp.Or(t.measuredPublished, t.warmupPublished); latest != nil {
		return latest.StreamsUse
	}
	return nil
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
