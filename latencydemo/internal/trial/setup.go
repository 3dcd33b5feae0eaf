package trial

import (
	"context"
	"fmt"
	"slices"

	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/drive"
	"felix/latencydemo/internal/trial/ranks"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/sut"
	"felix/latencydemo/internal/trial/usage"
)

// prepare finds the target, and does what must precede every process of the trial.
func (t *trial) prepare() (err error) {
	if err := t.system.choose(); err != nil {
		return err
	}
	if t.slicer, err = newSlicer(t.plan().Sizes.Turn); err != nil {
		return err
	}
	if err := t.others.join(); err != nil {
		return err
	}
	err = t.profiler.start(t.sides.proc)
	t.sides.profiles = t.profiler.doc
	return err
}

// setUp gets a trial ready for its warm-up: it waits for the other machines, if any, prepares this
// machine, and starts every participant. The caller must call tearDown even if setUp fails.
func (t *trial) setUp(ctx context.Context) error {
	if err := t.plan().CheckConnLimits(); err != nil {
		return err
	}
	if err := t.connectRanks(ctx); err != nil {
		return err
	}
	t.sides.proc.Machine.Prepare(t.plan(), t.sides.aloneOnMachine())
	if err := t.startSides(ctx); err != nil {
		if t.sides.ranks != nil {
			t.sides.ranks.GaveUp = true
		}
		return err
	}
	t.inquiry.start(t.sides.proc.Clock.Now)
	t.watch.showTo(t.slicer)
	t.profiler.attachToServer(ctx, t.system.access, t.watch.set)
	t.live = liveReport{plan: t.plan(), sides: t.sides, watch: t.watch, inquiry: &t.inquiry}
	t.load = newLoad(t.system, t.slicer, t.crowd, &t.live)
	t.load.profile = t.profiler.watch()
	return nil
}

// startSides starts the broker and the simulated network (the link), then the subscribers, then the
// publishers.
//
// Children inherit the CPU affinity, so this process may set its own only after it has started its
// last child. That moment depends on which roles this process plays itself. Each call of
// placeRunnerIf marks the moment for one such arrangement, and does nothing in the others.
func (t *trial) startSides(ctx context.Context) (err error) {
	allowed := t.plan().Times().Start
	defer watchOverrun(t.plan(), runplan.PhaseStart, allowed, "the server to be ready and the clients to connect")()
	ctx, cancel := context.WithTimeout(ctx, allowed.Limit)
	defer cancel()
	defer func() { err = sut.OutOfTime(ctx, t.plan(), err) }()
	if err := t.placeRunnerIf("all"); err != nil { // broker and clients run in this process
		return err
	}
	if err := t.system.startTCPLink(ctx); err != nil {
		return err
	}
	if err := t.system.start(ctx); err != nil {
		return err
	}
	t.watch.find(t.system.access)
	t.inquiry = inquire(t.plan(), t.system.target, t.system.access)
	t.unprovenPages, _ = t.system.tryPages(ctx) // the load needs no page, so its notice is enough
	if !t.plan().Rehearsal {
		t.system.tellNotices()
	}
	connected := t.watch.watchMemory()
	if err := t.system.routeThroughLink(ctx); err != nil {
		return err
	}
	if t.crowd, err = startCrowd(ctx, t.system, t.watch); err != nil {
		return err
	}
	if err := t.startSubscribers(ctx); err != nil {
		return err
	}
	if err := t.startPublishers(ctx); err != nil {
		return err
	}
	if err := t.crowd.gather(ctx); err != nil {
		return err
	}
	if pubs, here := t.sides.pubs.(drive.Sliceable); here && t.slicer != nil { // before the subscribers begin to report to them
		pubs.Attach(t.slicer)
	}
	connected()
	t.sides.subs.ReportTo(t.sides.pubs.Pass)
	return nil
}

// startSubscribers starts them in a child process or in this process.
func (t *trial) startSubscribers(ctx context.Context) error {
	p, s := t.plan(), t.sides
	if !p.ClientsInRunner() {
		c, ready, err := s.startChild(ctx, "subscriber", role.Doc{Access: t.system.access})
		if err != nil {
			return fmt.Errorf("subscribers: %w", err)
		}
		s.subs = c
		return t.system.routeToSubscribers(ctx, ready.Addr)
	}
	if err := t.placeRunnerIf("clients"); err != nil {
		return err
	}
	subs, err := drive.OpenSubscribers(ctx, p, t.system.target, t.system.access, s.tag, s.proc.Clock, s.proc.AfterDelivery(&p.Case))
	if err != nil {
		return err
	}
	s.subs = subs
	s.proc.FollowTCP(p, subs.Follow)
	return t.system.routeToSubscribers(ctx, subs.Addr())
}

// startPublishers starts them in a child process or in this process.
func (t *trial) startPublishers(ctx context.Context) error {
	p, s := t.plan(), t.sides
	if p.Case.Topology.HasClientProcesses() { // each role has a process of its own
		c, _, err := s.startChild(ctx, "publisher", role.Doc{Access: t.system.access})
		if err != nil {
			return fmt.Errorf("publishers: %w", err)
		}
		s.pubs = c
		return nil
	}
	if err := t.placeRunnerIf("publisher"); err != nil {
		return err
	}
	pubs, err := drive.OpenPublishers(ctx, p, t.system.target, t.system.access, s.tag, s.proc.Clock)
	if err != nil {
		return err
	}
	s.pubs = pubs
	s.proc.FollowTCP(p, pubs.Follow)
	external, ok := s.broker.(sut.SharedBroker)
	if !ok {
		return nil
	}
	subs := s.subs.(*drive.Subscribers) // with an external broker, the subscribers run in this process too
	clientConns := slices.Concat(subs.Conns(), pubs.Conns())
	return external.AfterConnect(ctx, clientConns)
}

// placeRunnerIf calls usage.Place for the process that leads the trial (the runner), if the runner has the given name.
func (t *trial) placeRunnerIf(name string) (err error) {
	p := t.plan()
	if p.RunnerName() == name && p.SimulatedMachine == nil {
		t.originalPlacement, err = usage.Place(&p.Case, name, p.SharingWithServer())
	}
	return err
}

// connectRanks waits until all ranks have connected, and reserves their machines.
// It does nothing for a trial on one machine.
func (t *trial) connectRanks(ctx context.Context) error {
	p, s := t.plan(), t.sides
	if p.Cluster == nil {
		return nil
	}
	var err error
	if s.ranks, err = ranks.NewLeader(t.given); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, p.Cluster.JoinTimeout)
	defer cancel()
	if err := s.ranks.AwaitAll(ctx, s.proc.Clock); err != nil {
		return err
	}
	if every := p.Sizes.TraceEvery; every > 0 && !s.ranks.ClientsShareClock() {
		t.log.Warn(finding.CodeNoEffect, "--trace-every %d has no effect: publishers and subscribers have different clocks", every)
	}
	t.system.learn()
	return s.ranks.Reserve(ctx, s.startChild)
}
