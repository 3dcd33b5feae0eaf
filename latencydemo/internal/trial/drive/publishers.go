package drive

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"felix/internal/felix/transport"
	"felix/internal/machine/alarm"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/measure/tracing"
	"felix/latencydemo/internal/trial/redial"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/sut"
)

// publishers runs all publishers of a trial in one process. The trial calls Warmup, Mark, Measure and
// Stop, in this order. Mark separates the warm-up from the messages that count. While Warmup or Measure
// runs, another goroutine may call Progress and End.
type publishers struct {
	*observer

	plan       *runplan.Plan
	clock      *clock.Clock
	system     driver.Publishers  // the clients of the messaging system under test
	monitor    *transport.Monitor // collects the statistics of their connections
	generators []*generator       // one per publisher
	shapes     []batchShape
	keys       keyTable
	alarms     alarms
	timetable  atomic.Pointer[timetable] // of the latest phase that had one
	changed    changeFlags               // by publisher
	sent       sentTotals
	tracer     *tracing.Tracer      // nil if tracing is off
	atMark     role.PublisherCounts // the clients' counters at the mark
	lead       *lead                // nil unless the plan is Led
	loneLanes  []loneLane           // nil unless the plan AwaitsDeliveries
	passed     *passedCount         // nil unless the near end of a path stores
	room       *roomGate            // nil unless a server is in use
	cuts       *redial.Log          // nil unless the plan Reconnects, or has a fault
	slicer     *Slicer              // nil unless the trial runs in slices
	leadResult *runrecord.Lead      // of the measurement
	warnings   []string             // of the warm-up
	warm       atomic.Bool          // only what the runner watches keeps the warm-up going
	windows    windowLook
	climbNs    *int64 // see runrecord.Lead

	keptPerSubject int64 // see driver.Facts
	fillTo         int64 // if not 0, Warmup goes on until each subject has got so many messages

	// What the kinds of run set.
	hooks      hooks[driver.Publishers, *generator]
	polled     calls[*role.Progress]
	replies    []role.PieceSource
	intake     *intake          // for Enter
	profile    *measure.Profile // nil for an even rate, and before the mark
	completing bool             // the senders take each success for the end of its messages
}

// OpenPublishers connects and authenticates every publisher. tag is embedded in every message to identify the trial.
func OpenPublishers(
	ctx context.Context, p *runplan.Plan, t sut.Target, a *role.Access, tag uint32, clock *clock.Clock,
) (*publishers, error) {
	s := &publishers{observer: newObserver(p, clock), plan: p, clock: clock, monitor: transport.NewMonitor(p.Sizes.ConnStats)}
	if led := p.Led(); led != nil {
		s.lead = newLead(led, p.Sizes.MaxBacklog, p.Sizes.IdleTimeout+p.LongestPause(), clock.Now)
		if !p.EndsBySize() {
			s.lead.limit.fitInto(p.Sizes.Duration)
		}
	}
	if p.NearEndStores() {
		s.passed, a = newPassedCount(&p.Case), new(*a)
		a.Removable = s.passed.byStream
	} else if a.ReportDeliveries {
		s.passed = newPassedCount(&p.Case)
	}
	s.windows.wanted.Store(p.Sizes.WatchWindows)
	s.shapes = batchShapes(p)
	s.keptPerSubject = keptPerSubject(&p.Case, a)
	s.keys = newKeyTable(p.Case.Keys)
	s.changed = make(changeFlags, p.Case.AllPublishers())
	var err error
	if s.tracer, err = p.NewTracer(tag); err != nil {
		return nil, err
	}
	s.hooks.dial = func(a *role.Access) (driver.Publishers, error) {
		return t.Publishers(ctx, a, s.monitor, sut.Tracing{Tracer: s.tracer, Clock: clock})
	}
	s.reconnect()
	s.hooks.guardLogins()
	for _, kind := range workload.KindsOf(&p.Case) {
		if stepIn := clientKinds[kind].publishers; stepIn != nil {
			stepIn(s)
		}
	}
	if s.system, err = s.hooks.dial(s.observing(a)); err != nil {
		return nil, err
	}
	for i := range p.Case.AllPublishers() {
		if err := s.addGenerator(i, tag); err != nil {
			return nil, errors.Join(err, s.system.Close(ctx))
		}
	}
	if s.hooks.join != nil {
		if err := s.hooks.join(ctx, s.observing(a), tag); err != nil {
			return nil, errors.Join(err, s.system.Close(ctx))
		}
	}
	if err := s.openRoomGate(ctx, t, a); err != nil {
		return nil, errors.Join(err, s.system.Close(ctx))
	}
	return s, nil
}

// addGenerator creates the generator that produces the load of one publisher.
func (s *publishers) addGenerator(publisher int, tag uint32) error {
	c, sizes := &s.plan.Case, &s.plan.Sizes
	sender, err := measure.NewSender(measure.SenderConfig{
		Tag:        tag,
		Publisher:  uint32(publisher),
		Streams:    c.AllStreams(),
		PayloadLen: c.MessageBytes(),
		Senders:    c.AllPublishers(),
		Alone:      s.completing,
	})
	if err != nil {
		return err
	}
	client, err := s.keys.withKeys(s.system.Publisher(publisher), publisher, sender)
	if err != nil {
		return err
	}
	g := newGenerator(c, publisher, client, s.clock, sender, sizes.Seed)
	g.shapes, g.alarms, g.changed = s.shapes, &s.alarms, s.changed
	g.canary = sizes.Canary
	g.turn = sizes.Turn
	g.dither = slices.Contains(s.plan.Pprof, runplan.ProfileCPU)
	s.hooks.added.call(g)
	if s.lead != nil {
		g.lead = s.lead.join(g.streams, &g.stop)
	}
	if s.plan.AwaitsDeliveries() {
		g.lone = newLoneWait(len(g.streams))
		for i := range g.streams {
			s.loneLanes = append(s.loneLanes, loneLane{g.lone, i})
		}
	}
	s.generators = append(s.generators, g)
	return nil
}

// Values for the parts of a limit that do not apply.
const (
	unlimited  = math.MaxInt64 / 2 // messages; halved so that rounding in share cannot overflow
	noDeadline = math.MaxInt64
)

// endless is the limit of a phase that only End ends.
var endless = limit{maxMessages: unlimited, endAt: noDeadline}

// Mark ends the warm-up. Everything counted so far is excluded from the results.
func (s *publishers) Mark(_ context.Context, startNs int64) error {
	s.hooks.marked.call(startNs)
	s.fillTo = 0
	s.windows.wanted.Store(false)
	s.warnings = append(s.warnings, s.unfilledWarnings()...)
	for _, g := range s.generators {
		g.sender.Mark()
		g.blocked = 0
		if g.lone != nil {
			g.lone.givenUp = 0
		}
	}
	if counts := s.counts(); counts != nil {
		s.atMark = *counts
	}
	s.monitor.Mark()
	s.beginObserving()
	return nil
}

// Measure publishes the messages to measure, within the limits of Plan.PublisherLimits.
func (s *publishers) Measure(ctx context.Context) (*role.Published, error) {
	if s.slicer != nil {
		return s.run(ctx, stamped.PhaseMeasure, endless)
	}
	if p := s.profile; p != nil {
		done, err := s.run(ctx, stamped.PhaseMeasure, limit{maxMessages: unlimited, startAt: p.StartAt, endAt: p.EndAt})
		s.finishProfile(ctx, err == nil)
		return done, err
	}
	limits := s.plan.PublisherLimits()
	if limits.MaxMessages == 0 { // the phase ends by time, or when the trial has enough data
		limits.MaxMessages = unlimited
	}
	return s.run(ctx, stamped.PhaseMeasure, limit{
		maxMessages: limits.MaxMessages,
		minMessages: limits.MinMessages,
		extra:       min(limits.Extra, s.room.spare()),
		endAt:       noDeadline,
		duration:    limits.Duration, // if not 0, overrides endAt
	})
}

// run runs all generators for one phase, then waits until the clients have written everything. The
// message counts in total are for all publishers together. Cancellation of ctx is not an error.
// An asynchronous error of the clients ends the phase at once.
func (s *publishers) run(ctx context.Context, phase stamped.Phase, total limit) (*role.Published, error) {
	for _, g := range s.generators {
		g.stop.Store(false)
	}
	failer, ok := s.system.(driver.Failer)
	if !ok {
		return s.runGenerators(ctx, phase, total)
	}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		select {
		case <-failer.Failed():
			cancel()
			s.End()
		case <-ctx.Done():
		}
	})
	done, err := s.runGenerators(ctx, phase, total)
	cancel()
	watching.Wait()
	if failure := failer.Err(); failure != nil {
		return done, failure
	}
	return done, err
}

// runGenerators is run without the watch for asynchronous errors.
func (s *publishers) runGenerators(ctx context.Context, phase stamped.Phase, total limit) (*role.Published, error) {
	if s.lead != nil {
		end := s.lead.begin(phase)
		defer end()
	}
	if phase == stamped.PhaseMeasure {
		total.overtime = s.plan.Overtime()
	}
	awaitSlicer := s.slicer.start(ctx, phase)
	run := s.runApart
	switch {
	case s.fillTo > 0:
		run = s.runFill
	case s.plan.Case.Load == workload.LoadOpen && len(s.generators) >= minForTimetable:
		run = s.runByTimetable
	}
	errs := run(ctx, phase, func(publisher int) limit {
		own := total
		own.maxMessages = s.share(total.maxMessages, publisher)
		own.minMessages = s.share(total.minMessages, publisher)
		own.extra = s.share(total.extra, publisher)
		return own
	})
	if err := awaitSlicer(); err != nil {
		return s.publishedIn(phase), err
	}
	if s.lead != nil && s.plan.Case.Unpaced() && phase == stamped.PhaseMeasure {
		if s.leadResult = s.lead.result(); s.leadResult != nil {
			s.leadResult.ClimbNs = s.climbNs
		}
	}

	done := s.publishedIn(phase)
	if ctx.Err() != nil { // any errors in errs are consequences of the cancellation
		return done, nil
	}
	for i, err := range errs {
		if err != nil {
			return done, fmt.Errorf("publisher %d: %w", i, err)
		}
	}
	if err := s.system.Flush(ctx); err != nil && ctx.Err() == nil {
		return done, fmt.Errorf("flush: %w", err)
	}
	done.Cuts = s.cuts.Cuts()
	if s.room != nil {
		return done, s.room.Err()
	}
	return done, nil
}

// runApart runs each generator in a goroutine of its own, and returns the error of each.
func (s *publishers) runApart(ctx context.Context, phase stamped.Phase, limitOf func(publisher int) limit) []error {
	defer s.alarms.close()
	errs := make([]error, len(s.generators))
	var wg sync.WaitGroup
	for i, g := range s.generators {
		wg.Go(func() { errs[i] = g.run(ctx, phase, limitOf(i)) })
	}
	wg.Wait()
	return errs
}

// runByTimetable is runApart for an open loop of many publishers.
func (s *publishers) runByTimetable(ctx context.Context, phase stamped.Phase, limitOf func(publisher int) limit) []error {
	run := func(c workload.Case, limitOf func(int) limit) []error {
		t := newTimetable(s.clock, alarm.New())
		s.timetable.Store(t)
		return t.run(ctx, s.generators, &c, limitOf)
	}
	if coldTime := s.generators[0].coldTime; coldTime > 0 {
		for _, g := range s.generators {
			g.coldTime = 0
		}
		errs := run(workload.Warming(s.plan.Case), func(int) limit { return limit{maxMessages: unlimited, duration: coldTime} })
		if errors.Join(errs...) != nil {
			return errs
		}
	}
	return run(s.generators[0].caseIn(phase), limitOf)
}

// share returns the part of a total number of messages that one publisher sends.
func (s *publishers) share(messages int64, publisher int) int64 {
	return int64(s.plan.Case.Share(int(messages), publisher))
}

// publishedIn returns how many messages of the phase the subscribers must expect, per publisher and stream.
func (s *publishers) publishedIn(phase stamped.Phase) *role.Published {
	p := &role.Published{Counts: make([]int64, s.plan.Case.AllStreams()), StreamsUse: s.streamsInUse(), Cuts: s.cuts.Cuts()}
	for _, g := range s.generators {
		g.sender.AddExpected(phase, p.Counts)
	}
	return p
}

// End ends the current phase. Every generator finishes its current batch first.
func (s *publishers) End() {
	s.warm.Store(false)
	for _, g := range s.generators {
		g.end()
	}
	if t := s.timetable.Load(); t != nil {
		t.interrupt()
	}
}

// Pass takes a report of the subscribers. Any goroutine may call it.
func (s *publishers) Pass(positions []role.Position) {
	if len(positions) > 0 && positions[0].Lone {
		p := positions[0]
		lane := s.loneLanes[p.Lane]
		lane.wait.pass(lane.index, positionAt(p.Phase, p.Messages))
		return
	}
	if s.lead != nil {
		s.lead.pass(positions)
	}
	if s.passed != nil {
		if messages := s.passed.pass(positions); s.room != nil && len(positions) > 0 {
			s.room.Deliver(messages, positions[len(positions)-1].Received)
		}
	}
}

// Progress returns how much has been published since the mark. It must be called from one goroutine only.
func (s *publishers) Progress() role.Progress {
	s.sent.refresh(s.generators, s.changed)
	p := role.Progress{Published: s.sent.messages, PublishedBytes: s.sent.bytes, Warm: s.warm.Load(), LoginRefused: s.hooks.loginRefused()}
	p = withOutages(p, s.cuts, s.hooks.pulse)
	p.Windows = s.windows.latest(s.monitor)
	if s.lead != nil {
		p.PeakLead = s.lead.peak()
	}
	s.polled.call(&p)
	return p
}

// Stop closes the publishers, which waits until the broker has read everything, and returns their result.
func (s *publishers) Stop(ctx context.Context) (*role.Result, error) {
	s.Doubt(false)
	r := &role.Result{Lead: s.leadResult}
	if s.slicer != nil {
		r.Slices = &s.slicer.result
	}
	if counts := s.counts(); counts != nil {
		r.Publisher = new(counts.Since(s.atMark))
	}
	r.Conns = s.monitor.Timelines()
	s.addObservations(r)
	r.Warn = finding.CodeShortWarmup.Warnings(s.warnings...)
	if s.hooks.leave != nil {
		s.hooks.leave(ctx, r)
	}
	r.Warn = append(r.Warn, closeWarning("publishers", s.system.Close(ctx))...)
	r.Warn = append(r.Warn, s.room.close(ctx)...)
	r.Traces = s.tracer.Result()
	r.Senders = slices.Grow(r.Senders, len(s.generators))
	for _, g := range s.generators {
		r.Senders = append(r.Senders, g.sender.Result())
		r.BlockedNs, r.MostBlockedNs = r.BlockedNs+g.blocked, max(r.MostBlockedNs, g.blocked)
		if g.lone != nil {
			r.GivenUp += g.lone.givenUp
		}
	}
	s.hooks.stopped.call(r)
	return r, nil
}

// counts returns the clients' counters, or nil if the clients of this messaging system keep none.
func (s *publishers) counts() *role.PublisherCounts {
	counting, ok := redial.FirstPublishers(s.system).(sut.CountingPublishers)
	if !ok {
		return nil
	}
	return new(counting.Counts())
}

// streamsInUse returns the number of QUIC streams that each connection has used. Unused connections are left out.
func (s *publishers) streamsInUse() []int {
	counts := s.counts()
	if counts == nil {
		return nil
	}
	return slices.DeleteFunc(counts.StreamsUsed, func(n int) bool { return n == 0 })
}

// closeWarning turns an error from Close into a one-line warning. It returns nil if err is nil.
func closeWarning(what string, err error) finding.Findings {
	if err == nil {
		return nil
	}
	return finding.Findings{finding.CodeCleanUp.Warning("closing the %s: %s", what, strings.ReplaceAll(err.Error(), "\n", "; "))}
}

// Conns returns the present state of the publishers' connections.
func (s *publishers) Conns() []transport.Timeline { return s.monitor.Finals() }
