package drive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"felix/internal/felix/transport"
	"felix/internal/plan/workload"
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

// Subscribers runs all subscriptions of a trial in one process, and records the latency of every
// message that they receive. The trial calls
// Mark at the end of the warm-up, Progress periodically, and Stop to collect the results.
type Subscribers struct {
	*observer

	plan    *runplan.Plan
	clock   *clock.Clock
	tag     uint32
	system  driver.Subscribers
	monitor *transport.Monitor
	subs    []*subscriber
	tracer  *tracing.Tracer // nil if tracing is off
	cuts    *redial.Log     // nil unless the plan Reconnects, or has a fault
	wg      sync.WaitGroup
	cancel  context.CancelFunc // ends every read
	awaits  []func()           // the results of subscriber.receive

	feedback *feedback                             // nil unless the plan is Led, or its near end stores
	lone     *loneTally                            // nil unless the plan AwaitsDeliveries
	report   atomic.Pointer[func([]role.Position)] // receives the feedback; nil until ReportTo

	access   *role.Access
	intruded atomic.Pointer[string] // see role.Progress

	roundTrip shortestRoundTrip
	delay     runrecord.SubscriptionDelay

	board  *progressBoard
	alarms alarms // of the workers

	// What the kinds of run set.
	hooks     hooks[driver.Subscribers, *subscriber]
	pause     *pause // for Enter
	listMore  bool   // see measure.ReceiverConfig
	tellFresh bool   // the receivers must tell which messages are new, which only those of a group do
}

// OpenSubscribers connects, makes every subscription, and starts receiving. tag
// identifies the messages of this trial. ctx limits only the setup: receiving goes on until stop.
func OpenSubscribers(
	ctx context.Context, p *runplan.Plan, t sut.Target, a *role.Access, tag uint32, clock *clock.Clock, afterDelivery func(),
) (*Subscribers, error) {
	s := &Subscribers{plan: p, tag: tag, clock: clock, monitor: transport.NewMonitor(p.Sizes.ConnStats), listMore: p.Traits.Stores}
	s.observer = newObserver(p, clock)
	a = s.observing(a)
	s.access = a
	var err error
	s.tracer, err = p.NewTracer(tag)
	if err != nil {
		return nil, err
	}
	s.hooks.dial = func(a *role.Access) (driver.Subscribers, error) {
		return t.Subscribers(ctx, a, s.monitor, sut.Tracing{Tracer: s.tracer, Clock: clock})
	}
	s.reconnect()
	s.hooks.guardLogins()
	for _, kind := range workload.KindsOf(&p.Case) {
		if stepIn := clientKinds[kind].subscribers; stepIn != nil {
			stepIn(s)
		}
	}
	watched := *s.roundTrip.watching(a)
	watched.Settled = func(d runrecord.SubscriptionDelay) { s.delay = d }
	fillers := Fillers(p)
	watched.Intact = func(payload []byte) bool { return measure.AnyAccepts(fillers, payload) }
	watched.DropNotices = p.Sizes.MaxBacklog.Notices
	if s.system, err = s.hooks.dial(&watched); err != nil {
		return nil, err
	}
	if led := p.Led(); led != nil {
		s.feedback = newFeedback(led, p.Sizes.MaxBacklog.Total(led.AllStreams()), tag)
		s.feedback.form, s.feedback.untilDrop = p.Form, p.Sizes.MaxBacklog.UntilDrop
		if p.Case.Interleaved() || p.Promise().Order != runrecord.OrderPerPublisher {
			s.feedback.byCount = p.SkippedWillArrive()
		}
	} else if p.NearEndStores() {
		s.feedback = newSlowFeedback(&p.Case, p.Form, tag)
	} else if a.ReportDeliveries {
		s.feedback = newSlowFeedback(&p.Case, p.Form, tag)
		s.feedback.byCount = p.Interleaved() // what a slow member holds still takes room
	}
	if a.ReportDeliveries {
		s.feedback.counting = true
	}
	report := func(p []role.Position) { (*s.report.Load())(p) }
	if p.AwaitsDeliveries() {
		s.lone = newLoneTally(&p.Case, p.Form, tag, report)
	}
	if err = s.subscribeAll(ctx, tag, fillers); err == nil && s.hooks.join != nil {
		err = s.hooks.join(ctx, a, tag)
	}
	if err != nil {
		return nil, errors.Join(err, s.system.Close(ctx))
	}

	readCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.cancel = cancel
	s.board = newProgressBoard(len(s.subs))
	for i, sub := range s.subs {
		for m := range sub.members {
			member, changed := &sub.members[m], func() {
				s.board.changed.touch(i)
				afterDelivery()
			}
			s.awaits = append(s.awaits, sub.receive(readCtx, member, clock, changed))
			if s.pause != nil && member.pausing != nil {
				s.wg.Go(func() { sub.pauseWhenDue(readCtx, member, changed) })
			}
		}
	}
	if s.feedback != nil {
		s.wg.Go(func() { s.feedback.run(readCtx, report) })
	}
	if err := sut.Settle(ctx, s.system); err != nil {
		_, _ = s.Stop(ctx) // err says more
		return nil, err
	}
	return s, nil
}

// ReportTo names the receiver of the feedback. It must be called before anything is published.
func (s *Subscribers) ReportTo(report func([]role.Position)) { s.report.Store(&report) }

// subscribeAll makes every subscription and stores it in s.subs.
func (s *Subscribers) subscribeAll(ctx context.Context, tag uint32, fillers []*stamped.Filler) error {
	c := &s.plan.Case
	subscriptions, err := s.connect(ctx)
	if err != nil {
		return err
	}
	for i := range c.Groups() {
		sub, err := s.newSubscriber(subscriptions[i*c.Members():][:c.Members()], i/c.Fanout, i%c.Fanout, tag, fillers)
		if err != nil {
			return err
		}
		s.subs = append(s.subs, sub)
	}
	return nil
}

// connect returns the subscriptions, ordered by stream. It stops at the first error.
func (s *Subscribers) connect(ctx context.Context) ([]driver.Subscription, error) {
	c := &s.plan.Case
	subscriptions := make([]driver.Subscription, c.Subscribers())
	g, failed := errgroup.WithContext(ctx)
	g.SetLimit(subscribesAtOnce(s.plan))
	for i := range subscriptions {
		g.Go(func() (err error) {
			stream, index := i/c.SubscribersPerStream(), i%c.SubscribersPerStream()
			if err = failed.Err(); err == nil {
				subscriptions[i], err = s.system.Subscribe(ctx, stream, index)
			}
			if err != nil {
				return fmt.Errorf("subscriber %d.%d: %w", stream, index, err)
			}
			return nil
		})
	}
	return subscriptions, g.Wait()
}

// subscribesAtOnce returns how many calls of Subscribe may overlap.
func subscribesAtOnce(p *runplan.Plan) int {
	if !p.ReadSystem().Traits().ConcurrentSubscribe {
		return 1
	}
	return driver.MaxDials(p.Case.Subscribers())
}

// newSubscriber prepares the measurements of group number index of a stream.
func (s *Subscribers) newSubscriber(
	subscriptions []driver.Subscription, stream, index int, tag uint32, fillers []*stamped.Filler,
) (*subscriber, error) {
	c := &s.plan.Case
	members, err := newMembers(s.plan, subscriptions, stream, index)
	if err != nil {
		return nil, err
	}
	for i := range members {
		members[i].worker = newWorker(c.Slow.TimeOf(stream, index*c.Members()+i), c.Subscribers(), s.clock.Now, s.alarms.sleep)
	}
	group := groupConfig(s.plan)
	if group == nil && s.tellFresh {
		group = &measure.GroupConfig{Members: 1, ByMember: true}
	}
	sub := &subscriber{members: members, interleaved: group != nil, pulse: s.hooks.pulse}
	s.hooks.added.call(sub)
	if s.feedback != nil {
		sub.cursor = s.feedback.newCursor(stream)
	}
	if s.lone != nil {
		sub.lone = s.lone.newCounter(stream)
	}
	shared := s.plan.SharedTags(tag)
	if s.plan.Path != nil { // whose subscriptions have told the messages of others from changed ones
		shared = nil
	}
	var intruded func()
	if s.access.Exclusive {
		intruded = func() { s.intruded.CompareAndSwap(nil, new(s.access.StreamName(stream))) }
	}
	id, _ := sub.idAndAddr()
	sub.receiver, err = measure.NewReceiver(measure.ReceiverConfig{
		ID:            fmt.Sprintf("%d.%d", stream, index),
		Tag:           tag,
		Shared:        shared,
		Intruded:      intruded,
		Stream:        uint32(stream),
		Publishers:    c.AllPublishers(),
		Receivers:     c.Groups(),
		OrderPromised: s.plan.PromisesOrder(),
		Group:         group,
		PayloadLen:    c.MessageBytes(),
		Fillers:       fillers,
		ListMore:      s.listMore,
		Tracer:        s.tracer,
		Subscription:  id,
	})
	if err != nil {
		return nil, err
	}
	return sub, nil
}

// Mark ends the warm-up. startNs is the time at which the measurement began.
func (s *Subscribers) Mark(_ context.Context, startNs int64) error {
	s.hooks.marked.call(startNs)
	for i, sub := range s.subs {
		sub.mark(startNs)
		if sub.warmupDropped.Load() > 0 {
			s.board.changed.touch(i)
		}
	}
	s.monitor.Mark()
	s.beginObserving()
	return nil
}

// Stop ends all subscriptions and returns what they recorded.
func (s *Subscribers) Stop(ctx context.Context) (*role.Result, error) {
	r := &role.Result{Conns: s.monitor.Timelines(), RoundTripNs: s.roundTrip.ns.Load(), SubscriptionDelay: s.delay}
	s.Doubt(false)
	s.addObservations(r)
	s.finishWork(ctx)
	s.cancel()
	for _, await := range s.awaits {
		await()
	}
	s.wg.Wait()
	s.alarms.close()
	r.Receivers = slices.Grow(r.Receivers, len(s.subs))
	for _, sub := range s.subs {
		r.Receivers = append(r.Receivers, sub.result())
	}
	s.hooks.stopped.call(r)
	if s.hooks.leave != nil {
		s.hooks.leave(ctx, r)
	}
	r.Traces = s.tracer.Result()
	r.Warn = append(r.Warn, closeWarning("subscribers", s.system.Close(ctx))...)
	return r, nil
}

// Addr returns the address at which publishers connect directly to the subscribers, or "" if there is a broker or a relay.
func (s *Subscribers) Addr() string {
	if listening, ok := s.system.(sut.ListeningSubscribers); ok {
		return listening.Addr()
	}
	return ""
}

// Conns returns the present state of the subscribers' connections.
func (s *Subscribers) Conns() []transport.Timeline { return s.monitor.Finals() }

// subscriber should get each message of a stream once: through one subscription, or through those of a group's members.
type subscriber struct {
	members     []member
	pause       *pause         // of all subscribers; nil without a backlog
	interleaved bool           // see groupConfig
	recording   sync.Mutex     // guards receiver, cursor, lone and stops if interleaved
	pulse       *measure.Pulse // of all subscribers; may be nil
	stops       *stopWatch     // nil without a fault
	partitions  partitionTimes // nil without a fault, or if the driver does not tell partitions
	skips       *measure.Skips // nil unless a fault may make the server hold messages back
	keyed       bool
	receiver    *measure.Receiver     // verifies the messages and records their latencies
	cursor      *cursor               // nil without feedback
	lone        *loneCounter          // nil unless the plan AwaitsDeliveries
	dropped     uint64                // messages dropped by the client's own queue, when it was last asked
	err         atomic.Pointer[error] // why the subscription ended, unless stop ended it

	// Counters at the end of the warm-up, to be subtracted. warmupDropped is atomic because progress may run during mark.
	warmupWakeups    transport.Wakeups
	warmupOwnDropped uint64
	warmupDropped    atomic.Uint64
}

// mark starts the measurement, and keeps the counters of the warm-up so that they can be subtracted.
func (s *subscriber) mark(startNs int64) {
	s.receiver.Mark(startNs)
	for _, m := range s.members {
		if m.hold != nil {
			m.hold.start(startNs)
		}
		if m.worker != nil {
			m.worker.started.Store(true)
		}
	}
	counts := s.counts()
	s.warmupWakeups, s.warmupOwnDropped = counts.Wakeups, counts.OwnDropped
	s.warmupDropped.Store(counts.Dropped)
}

// result returns the measurements since the warm-up. Call it after the last message.
func (s *subscriber) result() role.ReceiverResult {
	counts := s.counts()
	counts.Dropped -= s.warmupDropped.Load()
	counts.OwnDropped -= s.warmupOwnDropped
	counts.Wakeups.Sub(s.warmupWakeups)
	id, localAddr := s.idAndAddr()
	var spells [][]role.Spell
	for _, m := range s.members {
		if m.worker != nil {
			spells = append(spells, m.worker.result())
		}
	}
	return role.ReceiverResult{
		Spells:         spells,
		ReceiverResult: s.receiver.Result(),
		Subscription:   id,
		LocalAddr:      localAddr,
		Counts:         counts,
		WarmupDropped:  s.warmupDropped.Load(),
	}
}

// counts returns the client's counters for the subscription. Some messaging systems count only drops.
func (s *subscriber) counts() (counts role.SubscriptionCounts) {
	if counting, ok := redial.First(s.members[0].subscription).(sut.CountingSubscription); ok {
		counts = counting.Counts()
	}
	counts.Dropped = s.droppedByClients()
	return counts
}

func (s *subscriber) droppedByClients() (n uint64) {
	for _, m := range s.members {
		n += m.subscription.Dropped()
	}
	return n
}

// idAndAddr returns the broker's id for the subscription and the local address of its connection.
// For third-party systems, it returns 0 and "".
func (s *subscriber) idAndAddr() (id uint64, localAddr string) {
	if counting, ok := redial.First(s.members[0].subscription).(sut.CountingSubscription); ok {
		return counting.ID(), counting.LocalAddr()
	}
	return 0, ""
}
