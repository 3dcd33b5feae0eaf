package drive

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/transport"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/redial"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/target"
)

// faultTime tells the clients of a process when the fault of their case is due. The runner causes it a little later.
type faultTime struct {
	after time.Duration // the end of the warm-up
	clock *clock.Clock
	at    atomic.Int64 // 0 during the warm-up
}

// newFaultTime returns nil for a case without a fault.
func newFaultTime(p *plan.Plan, clock *clock.Clock) *faultTime {
	if !p.Case.Fault.Planned() {
		return nil
	}
	return &faultTime{after: p.Case.Fault.At, clock: clock}
}

func (f *faultTime) mark(startNs int64) {
	if f != nil {
		f.at.Store(startNs + int64(f.after))
	}
}

func (f *faultTime) reached() bool {
	const clockError = 20 * time.Millisecond // between machines
	at := f.at.Load()
	return at != 0 && f.clock.Now() >= at-int64(clockError)
}

// reconnectPublishers returns first, with publishers that outlast the fault.
func (f *faultTime) reconnectPublishers(
	first driver.Publishers, p *plan.Plan, a *role.Access, monitor *transport.Monitor,
) driver.Publishers {
	nodes := unusedFirst(a.AllNodes().Publishers, optional.OrZero(a.Spare).Publishers)
	dial := dialInTurn(p, a, nodes, func(ctx context.Context, t target.Target, a *role.Access) (driver.Publishers, error) {
		return t.Publishers(ctx, a, monitor, nil)
	})
	return redial.Publishers(first, redial.Policy[driver.Publishers]{Allowed: f.reached, Dial: dial})
}

// reconnectSubscribers returns first, with subscriptions that outlast the fault.
func (f *faultTime) reconnectSubscribers(
	first driver.Subscribers, p *plan.Plan, a *role.Access, monitor *transport.Monitor,
) driver.Subscribers {
	nodes := unusedFirst(a.AllNodes().Subscribers, optional.OrZero(a.Spare).Subscribers)
	dial := dialInTurn(p, a, nodes, func(ctx context.Context, t target.Target, a *role.Access) (driver.Subscribers, error) {
		return t.Subscribers(ctx, a, monitor, nil)
	})
	return redial.Subscribers(first, redial.Policy[driver.Subscribers]{Allowed: f.reached, Dial: dial}, subscribesAtOnce(&p.Case))
}

// unusedFirst orders the nodes for a client that has failed. The one that failed it is in use, and may not even refuse it.
func unusedFirst(inUse, all []string) []string {
	unused := slices.DeleteFunc(slices.Clone(all), func(node string) bool { return slices.Contains(inUse, node) })
	return append(unused, inUse...)
}

// dialInTurn returns a function that calls open for one node after the other.
func dialInTurn[C any](
	p *plan.Plan, a *role.Access, nodes []string, open func(context.Context, target.Target, *role.Access) (C, error),
) func(context.Context) (C, error) {
	base, attempts := *p, 0
	return func(ctx context.Context) (none C, err error) {
		own := base // a target changes its plan and itself, while earlier clients still read theirs
		t, err := target.For(&own)
		if err != nil {
			return none, err
		}
		ctx, cancel := context.WithTimeout(ctx, role.StartTimeout+plan.ConnectTime(&own.Case))
		defer cancel()
		node := nodes[attempts%len(nodes)]
		attempts++
		return open(ctx, t, a.At(node))
	}
}

// stopWatch finds the longest time without progress of one client, among those that end after the fault is due.
type stopWatch struct {
	fault   *faultTime
	last    atomic.Int64 // the latest progress; 0 before the first
	longest runrecord.Stop
}

// newStopWatch returns nil if f is nil.
func (f *faultTime) newStopWatch() *stopWatch {
	if f == nil {
		return nil
	}
	return &stopWatch{fault: f}
}

// progress notes a successful publish, or a new message, at the given time.
func (w *stopWatch) progress(at int64) {
	last := w.last.Load()
	if due := w.fault.at.Load(); due != 0 && at >= due {
		last = cmp.Or(last, due)
		w.longest = longerStop(w.longest, runrecord.Stop{AtNs: last, Ns: at - last})
	}
	w.last.Store(max(last, at))
}

func longerStop(a, b runrecord.Stop) runrecord.Stop {
	if b.Ns > a.Ns {
		return b
	}
	return a
}
