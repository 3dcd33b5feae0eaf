package drive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/hedge"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/redial"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/target/sut"
)

// reconnect makes the publishers outlast the outages of their trial, planned or not.
func (s *publishers) reconnect() {
	d := publisherRedialler(s.plan, s.monitor)
	if s.cuts = reconnect(&s.hooks, d, s.observer, redial.Publishers); s.cuts != nil && s.lead != nil {
		s.lead.patience += s.plan.OutagePatience() // the runner decides when an outage has lasted too long
	}
}

// reconnect does the same for the subscribers.
func (s *Subscribers) reconnect() {
	d := subscriberRedialler(s.plan, s.monitor)
	s.cuts = reconnect(&s.hooks, d, s.observer, func(first driver.Subscribers, policy redial.Policy[driver.Subscribers]) driver.Subscribers {
		s.listMore = true
		return redial.Subscribers(first, policy, subscribesAtOnce(s.plan))
	})
}

// reconnect has wrap applied to the clients of a side, if its trial may have an outage. Otherwise the log is nil.
func reconnect[C redial.Closer, One any](
	h *hooks[C, One], d *redialler[C], o *observer, wrap func(C, redial.Policy[C]) C,
) (log *redial.Log) {
	log = &redial.Log{Now: o.now, TimeoutOf: quicTimeoutOf(d.plan)}
	if d.plan.Reconnects() {
		h.marked.add(func(int64) { log.Open() })
	} else if !workload.Has(&d.plan.Case, workload.PlannedOutage) {
		return nil
	}
	h.pulse = &measure.Pulse{}
	h.marked.add(h.pulse.Beat) // so that there is a gap before the first message too
	dial := h.dial
	h.dial = func(a *role.Access) (C, error) {
		a, began := reportingTo(log, a), time.Now()
		h.logins.OnPause(log.NoteTimeout)
		first, err := dial(a)
		if err != nil {
			return first, err
		}
		policy := d.policy(a, log, began)
		h.scout = d.scout(o)
		return wrap(first, policy), nil
	}
	return log
}

// reportingTo returns an access whose clients tell log what happens to their connections. log may be nil.
func reportingTo(log *redial.Log, a *role.Access) *role.Access {
	if log == nil {
		return a
	}
	reporting := *a
	reporting.Broke, reporting.Roll = log.NoteBreak, &log.Roll
	reporting.TimedOut = func(settings string) {
		if log.NoteTimeout(settings); a.TimedOut != nil {
			a.TimedOut(settings)
		}
	}
	return &reporting
}

// quicTimeoutOf returns redial.Log.TimeoutOf.
func quicTimeoutOf(p *runplan.Plan) func(error) string {
	setting := fmt.Sprintf("idle_timeout_ms=%d", p.Transport.IdleTimeout)
	return func(err error) string {
		_, idle := errors.AsType[*quic.IdleTimeoutError](err)
		return phrase.Either(idle, setting, "")
	}
}

// withOutages adds what the runner needs to find outages. log may be nil.
func withOutages(p role.Progress, log *redial.Log, pulse *measure.Pulse) role.Progress {
	if log != nil {
		p.At, p.Cuts, p.Beats = log.Now(), log.Cuts(), pulse.Beats()
	}
	return p
}

// Doubt implements role.ClientSide.
func (s *publishers) Doubt(doubts bool) { s.hooks.scout.Doubt(doubts) }

// Doubt implements role.ClientSide.
func (s *Subscribers) Doubt(doubts bool) { s.hooks.scout.Doubt(doubts) }

// redialler opens further clients for one side.
type redialler[C redial.Closer] struct {
	plan    *runplan.Plan
	access  *role.Access // of the first clients
	monitor *transport.Monitor
	open    func(sut.Target, context.Context, *role.Access, *transport.Monitor, sut.Tracing) (C, error)
	nodesOf func(runplan.Nodes) []string
	turns   int

	connectTime time.Duration // of the first clients
	triedFor    atomic.Int64  // ns of attempts that have failed in a row
}

func publisherRedialler(p *runplan.Plan, monitor *transport.Monitor) *redialler[driver.Publishers] {
	return &redialler[driver.Publishers]{
		plan: p, monitor: monitor, open: sut.Target.Publishers, nodesOf: func(n runplan.Nodes) []string { return n.Publishers },
	}
}

func subscriberRedialler(p *runplan.Plan, monitor *transport.Monitor) *redialler[driver.Subscribers] {
	return &redialler[driver.Subscribers]{
		plan: p, monitor: monitor, open: sut.Target.Subscribers, nodesOf: func(n runplan.Nodes) []string { return n.Subscribers },
	}
}

// policy is called once the first clients have connected through a, with the time at which they began to.
func (d *redialler[C]) policy(a *role.Access, log *redial.Log, began time.Time) redial.Policy[C] {
	d.plan, d.access, d.connectTime = new(*d.plan), a, time.Since(began)
	return redial.Policy[C]{FaultDue: d.faultDue, Unplanned: log, Dial: d.dial, Logins: a.Logins}
}

func (d *redialler[C]) faultDue() bool { return d.access.FaultDue != nil && d.access.FaultDue() }

// dial tries one way after the other. A frozen node accepts connections and says nothing, so the next is tried beside one that
// takes long.
func (d *redialler[C]) dial(ctx context.Context) (C, error) {
	const staggerOfFault, usualStagger = 200 * time.Millisecond, 2 * time.Second
	ways, stagger, connect := d.waysBack(), usualStagger, d.insist
	if d.faultDue() {
		ways, stagger, connect = d.waysAroundFault(), staggerOfFault, d.connect
	}
	try := func(ctx context.Context, i int) (C, error) { return connect(ctx, ways[i], d.monitor) }
	return hedge.Attempts[C]{Count: len(ways), Stagger: stagger + d.timeForConns(), Try: try, Discard: redial.Discard[C]}.First(ctx)
}

// timeForConns is what many connections add to the time of an answer.
func (d *redialler[C]) timeForConns() time.Duration {
	const perConn = 2 * time.Millisecond
	return time.Duration(max(d.plan.Case.PubConns, d.plan.Case.SubConns)) * perConn
}

// answerTime is ample for a server that runs to let all clients in, or to answer them.
func (d *redialler[C]) answerTime() time.Duration {
	return 400*time.Millisecond + 2*d.connectTime + d.timeForConns()
}

func (d *redialler[C]) connect(ctx context.Context, way *role.Access, monitor *transport.Monitor) (clients C, err error) {
	own := *d.plan // a target changes its plan and itself, while earlier clients still read theirs
	t, err := target.For(&own)
	if err != nil {
		return clients, err
	}
	ctx, cancel := context.WithTimeout(ctx, runplan.StartTimeout+own.Sizes.ExtraPatience()+runplan.ConnectTime(&own.Case))
	defer cancel()
	err = d.access.Logins.Try(func() (err error) {
		clients, err = d.open(t, ctx, way, monitor, sut.Tracing{})
		return err
	})
	return clients, err
}

// insist is connect, with further attempts beside one that gets no answer. That one may never get any, and its timeout would
// then pass for a part of the outage. The first outcome counts.
func (d *redialler[C]) insist(ctx context.Context, way *role.Access, monitor *transport.Monitor) (C, error) {
	type outcome struct {
		clients C
		err     error
	}
	try := func(ctx context.Context, _ int) (o outcome, _ error) {
		o.clients, o.err = d.connect(ctx, way, monitor)
		return o, nil
	}
	discard := func(o outcome) {
		if o.err == nil {
			redial.Discard(o.clients)
		}
	}
	const shareOfSilence = 10 // which spares a server that stays away
	began, stagger := time.Now(), max(d.answerTime(), time.Duration(d.triedFor.Load())/shareOfSilence)
	first, err := hedge.Attempts[outcome]{Count: math.MaxInt, Stagger: stagger, Try: try, Discard: discard}.First(ctx)
	if first.err != nil && err == nil {
		d.triedFor.Add(int64(time.Since(began)))
	} else {
		d.triedFor.Store(0)
	}
	return first.clients, cmp.Or(err, first.err)
}

// scout keeps to the way of the first clients. That another node answers does not show that theirs has forgotten them.
func (d *redialler[C]) scout(o *observer) *redial.Scout {
	way := d.waysBack()[0]
	way.Scouting, way.Observer, way.Broke, way.Roll, way.TimedOut, way.RoundTrip = true, nil, nil, nil, nil, nil
	dial := func(ctx context.Context) error {
		clients, err := d.insist(ctx, way, transport.NewMonitor(-1))
		if err == nil {
			go redial.Discard(clients)
		}
		return err
	}
	callRoll := func(ctx context.Context) {
		if o.throttled() { // the server does not read from such a client, and has said so
			return
		}
		caller := driver.Caller{Patience: d.answerTime(), Dial: dial, TimedOut: d.access.TimedOut}
		t, _ := target.For(new(*d.plan)) // dial has just got one
		if callable, ok := t.(sut.Callable); ok {
			caller.Others = callable.Connections(d.monitor)
		}
		d.access.Roll.Call(ctx, caller)
	}
	return &redial.Scout{Dial: dial, CallRoll: callRoll}
}

// waysBack begins with the way of the first clients, so that the run goes on measuring the same. It has no node that only the server
// has named, which would lead past a proxy.
func (d *redialler[C]) waysBack() []*role.Access {
	again := *d.access
	again.FaultDue = func() bool { return true }
	ways := []*role.Access{&again}
	if named := unusedFirst(d.nodesOf(again.AllNodes()), d.nodesOf(optional.OrZero(again.Spare))); len(named) > 1 {
		for _, node := range named {
			ways = append(ways, again.At(node))
		}
	}
	return ways
}

// waysAroundFault has every known node, and begins with another each time.
func (d *redialler[C]) waysAroundFault() (ways []*role.Access) {
	a := d.access
	nodes := unusedFirst(d.nodesOf(a.AllNodes()), slices.Concat(d.nodesOf(optional.OrZero(a.Spare)), a.Advertised()))
	for i := range nodes {
		ways = append(ways, a.At(nodes[(d.turns+i)%len(nodes)]))
	}
	d.turns++
	return ways
}

// unusedFirst orders the nodes for a client that has failed. The one that failed it is in use, and may not even refuse it.
func unusedFirst(inUse, all []string) []string {
	unused := slices.DeleteFunc(slices.Clone(all), func(node string) bool { return slices.Contains(inUse, node) })
	return append(unused, inUse...)
}

// publishers opens the clients that send the replies. With a log, they outlast outages.
func (w wayBack) publishers(ctx context.Context, monitor *transport.Monitor, log *redial.Log) (driver.Publishers, error) {
	a, began := reportingTo(log, w.access), time.Now()
	first, err := w.target.Publishers(ctx, a, monitor, sut.Tracing{})
	if err != nil || log == nil {
		return first, err
	}
	return redial.Publishers(first, publisherRedialler(w.plan, monitor).policy(a, log, began)), nil
}

// subscribers does the same for those that receive them.
func (w wayBack) subscribers(ctx context.Context, monitor *transport.Monitor, log *redial.Log) (driver.Subscribers, error) {
	a, began := reportingTo(log, w.access), time.Now()
	first, err := w.target.Subscribers(ctx, a, monitor, sut.Tracing{})
	if err != nil || log == nil {
		return first, err
	}
	return redial.Subscribers(first, subscriberRedialler(w.plan, monitor).policy(a, log, began), subscribesAtOnce(w.plan)), nil
}
