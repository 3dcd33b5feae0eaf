package drive

import (
	"context"
	"slices"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/hedge"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/redial"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/target/sut"
)

// reconnect makes the publishers outlast the outages of their trial, planned or not.
func (s *publishers) reconnect() {
	d := publisherRedialler(s.plan, s.monitor)
	if s.cuts = reconnect(&s.hooks, d, s.clock, redial.Publishers); s.cuts != nil && s.lead != nil {
		s.lead.patience += s.plan.OutagePatience() // the runner decides when an outage has lasted too long
	}
}

// reconnect does the same for the subscribers.
func (s *Subscribers) reconnect() {
	d := subscriberRedialler(s.plan, s.monitor)
	s.cuts = reconnect(&s.hooks, d, s.clock, func(first driver.Subscribers, policy redial.Policy[driver.Subscribers]) driver.Subscribers {
		s.listMore = true
		return redial.Subscribers(first, policy, subscribesAtOnce(s.plan))
	})
}

// reconnect has wrap applied to the clients of a side, if its trial may have an outage. Otherwise the log is nil.
func reconnect[C redial.Closer, One any](
	h *hooks[C, One], d *redialler[C], clock *clock.Clock, wrap func(C, redial.Policy[C]) C,
) (log *redial.Log) {
	log = &redial.Log{Now: clock.Now}
	if d.plan.Reconnects() {
		h.marked.add(func(int64) { log.Open() })
	} else if !d.plan.Case.Fault.Planned() {
		return nil
	}
	dial := h.dial
	h.dial = func(a *role.Access) (C, error) {
		first, err := dial(a)
		if err != nil {
			return first, err
		}
		return wrap(first, d.policy(a, log)), nil
	}
	return log
}

// redialler opens further clients for one side.
type redialler[C redial.Closer] struct {
	plan    *runplan.Plan
	access  *role.Access // of the first clients
	monitor *transport.Monitor
	open    func(sut.Target, context.Context, *role.Access, *transport.Monitor, sut.Tracing) (C, error)
	nodesOf func(runplan.Nodes) []string
	turns   int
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

// policy is called once the first clients have connected through a.
func (d *redialler[C]) policy(a *role.Access, log *redial.Log) redial.Policy[C] {
	d.plan, d.access = new(*d.plan), a
	return redial.Policy[C]{FaultDue: d.faultDue, Unplanned: log, Dial: d.dial, Logins: a.Logins}
}

func (d *redialler[C]) faultDue() bool { return d.access.FaultDue != nil && d.access.FaultDue() }

// dial tries one way after the other. A frozen node accepts connections and says nothing, so the next is tried beside one that
// takes long.
func (d *redialler[C]) dial(ctx context.Context) (C, error) {
	const staggerOfFault, usualStagger, staggerPerConn = 200 * time.Millisecond, 2 * time.Second, 2 * time.Millisecond
	ways, stagger := d.waysBack(), usualStagger
	if d.faultDue() {
		ways, stagger = d.waysAroundFault(), staggerOfFault
	}
	stagger += time.Duration(max(d.plan.Case.PubConns, d.plan.Case.SubConns)) * staggerPerConn
	try := func(ctx context.Context, i int) (none C, err error) {
		own := *d.plan // a target changes its plan and itself, while earlier clients still read theirs
		t, err := target.For(&own)
		if err != nil {
			return none, err
		}
		ctx, cancel := context.WithTimeout(ctx, runplan.StartTimeout+own.Sizes.ExtraPatience()+runplan.ConnectTime(&own.Case))
		defer cancel()
		var clients C
		err = d.access.Logins.Try(func() (err error) {
			clients, err = d.open(t, ctx, ways[i], d.monitor, sut.Tracing{})
			return err
		})
		return clients, err
	}
	return hedge.Attempts[C]{Count: len(ways), Stagger: stagger, Try: try, Discard: redial.Discard[C]}.First(ctx)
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
	first, err := w.target.Publishers(ctx, w.access, monitor, sut.Tracing{})
	if err != nil || log == nil {
		return first, err
	}
	return redial.Publishers(first, publisherRedialler(w.plan, monitor).policy(w.access, log)), nil
}

// subscribers does the same for those that receive them.
func (w wayBack) subscribers(ctx context.Context, monitor *transport.Monitor, log *redial.Log) (driver.Subscribers, error) {
	first, err := w.target.Subscribers(ctx, w.access, monitor, sut.Tracing{})
	if err != nil || log == nil {
		return first, err
	}
	return redial.Subscribers(first, subscriberRedialler(w.plan, monitor).policy(w.access, log), subscribesAtOnce(w.plan)), nil
}
