package drive

import (
	"cmp"
	"net"
	"slices"
	"sync"
	"time"

	"felix/internal/machine/meters"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// observer is the driver.Observer of the publishers or of the subscribers. It follows their TCP connections and the limits
// that the server announces to them, from beginObserving until Freeze.
type observer struct {
	now   func() int64
	conns *meters.ConnMeter

	mu        sync.Mutex
	throttles []*throttle
	measuring bool
	markedAt  int64
	limits    runrecord.ServerLimits
	rollbacks []driver.Rollback
}

func newObserver(p *runplan.Plan, clock *clock.Clock) *observer {
	return &observer{now: clock.Now, conns: meters.NewConnMeter(cmp.Or(p.Sizes.ConnStats, workload.DefaultConnStats))}
}

// observing returns an access whose clients report to o.
func (o *observer) observing(a *role.Access) *role.Access {
	observed := *a
	observed.Observer = o
	return &observed
}

func (o *observer) Connected(tcp net.Conn) { o.conns.Add(tcp, o.now()) }

func (o *observer) NewThrottle(settings string) driver.Throttle {
	o.mu.Lock()
	defer o.mu.Unlock()
	t := &throttle{settings: settings}
	o.throttles = append(o.throttles, t)
	return t
}

// throttled reports whether the server is telling any client to hold back.
func (o *observer) throttled() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.throttles, (*throttle).holds)
}

// NoteWindow keeps the smallest.
func (o *observer) NoteWindow(w driver.ServerWindow) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if l := &o.limits; l.Inflight == 0 || w.Messages < l.Inflight {
		l.Inflight, l.InflightName, l.InflightSetting = w.Messages, w.Name, w.Setting
	}
}

// NoteRollback implements driver.RollbackObserver.
func (o *observer) NoteRollback(r driver.Rollback) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Contains(o.rollbacks, r) {
		o.rollbacks = append(o.rollbacks, r)
	}
}

func (o *observer) beginObserving() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.measuring, o.markedAt = true, o.now()
	o.conns.Mark(o.markedAt)
	for _, t := range o.throttles {
		t.take()
	}
}

// Routes implements role.Router.
func (o *observer) Routes() []meters.Route { return o.conns.Busiest() }

// Follow is for usage.Process.Followers.
func (o *observer) Follow(now int64) { o.conns.Follow(now) }

// Freeze implements role.Freezer.
func (o *observer) Freeze() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.conns.Stop(o.now())
	if !o.measuring {
		return
	}
	o.measuring = false
	for _, t := range o.throttles {
		if ns := int64(t.take()); ns > o.limits.ThrottledNs {
			o.limits.ThrottledNs, o.limits.ThrottledBy = ns, t.settings
		}
	}
}

// addObservations must be called before the connections are closed.
func (o *observer) addObservations(r *role.Result) {
	o.Freeze()
	o.mu.Lock()
	defer o.mu.Unlock()
	r.TCP, r.TCPMarkedAt, r.Limits = o.conns.Stop(o.now()), o.markedAt, o.limits
	r.Rollbacks = slices.Clone(o.rollbacks)
}

// throttle implements driver.Throttle.
type throttle struct {
	settings string

	mu    sync.Mutex
	until time.Time     // nothing before it remains to be counted
	held  time.Duration // up to until
}

func (t *throttle) Hold(from time.Time, length time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if until := from.Add(length); until.After(t.until) {
		t.held += min(length, until.Sub(t.until))
		t.until = until
	}
}

func (t *throttle) holds() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Until(t.until) > 0
}

func (t *throttle) Release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if ahead := time.Until(t.until); ahead > 0 {
		t.held, t.until = t.held-ahead, t.until.Add(-ahead)
	}
}

// take returns for how long the client has been held since the previous call.
func (t *throttle) take() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	ahead := max(0, t.until.Sub(now))
	past := t.held - ahead
	t.held, t.until = ahead, now.Add(ahead)
	return past
}
