package drive

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/redial"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// faultTime tells the clients of a process when the fault of their case is due. The runner causes it a little later.
type faultTime struct {
	after  time.Duration // the end of the warm-up
	steps  workload.RateProfile
	clock  *clock.Clock
	at     atomic.Int64 // 0 during the warm-up
	passed atomic.Bool

	watches     []*stopWatch // one for each client
	connectTime atomic.Int64 // see driver.Server

	mu       sync.Mutex
	timeouts []role.Timeout
}

// publishThroughFault times the stops of the publishers.
func publishThroughFault(s *publishers) {
	f := &faultTime{after: s.plan.Case.Fault.At, steps: s.plan.Case.RateProfile, clock: s.clock}
	outlast(f, &s.hooks)
	if s.lead != nil {
		s.lead.patience += workload.MaxFaultTime + workload.FaultPatience // the runner decides when the outage has lasted too long
	}
	var failures measure.Failures
	s.hooks.added.add(func(g *generator) {
		g.succeeded.add(f.newStopWatch().published)
		if s.plan.Traits.Stores {
			g.failures = &failures
		}
	})
	s.polled.add(func(p *role.Progress) {
		p.Failed = failures.ByStream()
		p.AllSucceededAt = math.MaxInt64
		for _, w := range f.watches {
			p.AllSucceededAt = min(p.AllSucceededAt, w.last.Load())
		}
	})
}

// subscribeThroughFault does the same for the subscribers.
func subscribeThroughFault(s *Subscribers) {
	c := &s.plan.Case
	f := &faultTime{after: c.Fault.At, steps: c.RateProfile, clock: s.clock}
	outlast(f, &s.hooks)
	s.hooks.added.add(func(sub *subscriber) {
		sub.stops = f.newStopWatch()
		if mayHoldBack(s.plan, sub.members[0].subscription) {
			sub.skips = &measure.Skips{Tag: s.tag, Form: s.plan.Form}
		}
		if sub.members[0].partitioned != nil {
			sub.partitions, sub.keyed = make(partitionTimes, c.PartitionCount()), c.Keys > 0
		}
	})
}

// mayHoldBack reports whether the server owes a subscription its messages, and may send some after later ones.
func mayHoldBack(p *runplan.Plan, s driver.Subscription) bool {
	promise := p.Promise()
	return p.Traits.Stores && promise.Delivery == runrecord.AtLeastOnce && promise.Ack != runrecord.AckReceived &&
		(promise.Order == runrecord.OrderNone || redial.MarksRedeliveries(s))
}

// outlast sets the hooks that both sides need.
func outlast[Clients, One any](f *faultTime, h *hooks[Clients, One]) {
	dial := h.dial
	h.dial = func(a *role.Access) (Clients, error) { return dial(f.watching(a)) }
	h.marked.add(f.mark)
	h.faultPassed = func() { f.passed.Store(true) }
	h.stopped.add(func(r *role.Result) {
		r.Timeouts = f.timeoutsSoFar()
		for _, w := range f.watches {
			r.LongestStop = longerStop(r.LongestStop, w.longest)
		}
	})
}

// FaultPassed implements role.ClientSide.
func (s *publishers) FaultPassed() { s.hooks.faultPassed() }

// FaultPassed implements role.ClientSide.
func (s *Subscribers) FaultPassed() { s.hooks.faultPassed() }

func (f *faultTime) mark(startNs int64) { f.at.Store(startNs + int64(f.after)) }

// watching returns an access whose clients tell f of their timeouts.
func (f *faultTime) watching(a *role.Access) *role.Access {
	watched := *a
	watched.FaultDue, watched.TimedOut, watched.ConnectTime = f.reached, f.noteTimeout, &f.connectTime
	return &watched
}

// noteTimeout keeps the first of the equal timeouts that many clients have at about the same time.
func (f *faultTime) noteTimeout(settings string) {
	const maxTimeouts, sameTime = 1 << 12, 100 * time.Millisecond
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.clock.Now()
	for _, earlier := range slices.Backward(f.timeouts) {
		if now-earlier.At > int64(sameTime) {
			break
		}
		if earlier.Settings == settings {
			return
		}
	}
	if len(f.timeouts) < maxTimeouts {
		f.timeouts = append(f.timeouts, role.Timeout{At: now, Settings: settings})
	}
}

func (f *faultTime) timeoutsSoFar() []role.Timeout {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.timeouts)
}

func (f *faultTime) reached() bool {
	const clockError = 20 * time.Millisecond // between machines
	at := f.at.Load()
	return at != 0 && f.clock.Now() >= at-int64(clockError)
}

// restBetween returns how much of a time lies in steps of rate 0, in which no message is missed.
func (f *faultTime) restBetween(from, to int64) int64 {
	start := f.at.Load() - int64(f.after)
	return int64(f.steps.RestBetween(time.Duration(from-start), time.Duration(to-start)))
}

// stopWatch finds the longest stop of one client, among those that end after the fault is due. A stop lasts from the intended
// time of a message until it gets through, or from that of the newest message before, if that is earlier. So neither the
// messages of other partitions nor a few old ones divide it, and it covers the messages that never arrive.
type stopWatch struct {
	fault   *faultTime
	last    atomic.Int64 // the newest message that got through; 0 before the first
	longest runrecord.Stop
}

// newStopWatch returns the watch of one more client. It must not be called concurrently.
func (f *faultTime) newStopWatch() *stopWatch {
	w := &stopWatch{fault: f}
	f.watches = append(f.watches, w)
	return w
}

func (w *stopWatch) published(done success) {
	w.progress(done.at, measure.Span{Oldest: done.batch.Intended, Newest: done.batch.Intended})
}

// progress notes that messages were acknowledged, or delivered for the first time, at the given time.
func (w *stopWatch) progress(at int64, messages measure.Span) {
	last := w.last.Load()
	if due := w.fault.at.Load(); due != 0 && at >= due && !w.fault.passed.Load() {
		since := min(cmp.Or(last, due), messages.Oldest)
		since += w.fault.restBetween(since, messages.Oldest)
		w.longest = longerStop(w.longest, runrecord.Stop{AtNs: since, Ns: at - since})
	}
	w.last.Store(max(last, messages.Newest))
}

// partitionTimes holds when each partition of a subscriber has last delivered.
type partitionTimes []atomic.Int64

// oldest returns the earliest of the times. With keys, a partition that has never delivered may have no key, and is left out.
func (times partitionTimes) oldest(keyed bool) (oldest int64) {
	for i := range times {
		switch at := times[i].Load(); {
		case at == 0 && !keyed:
			return 0
		case at != 0:
			oldest = min(cmp.Or(oldest, at), at)
		}
	}
	return oldest
}

func longerStop(a, b runrecord.Stop) runrecord.Stop {
	if b.Ns > a.Ns {
		return b
	}
	return a
}
