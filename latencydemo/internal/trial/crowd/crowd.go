// Package crowd plays the clients beside those of the load: idle connections, and clients that come and go. It has a process of
// its own, so that its handshakes and its garbage do not delay the clients that are measured.
package crowd

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// Crowd is a role.Side. The trial calls Gather, Mark, Freeze, Disperse and Stop, and leaves some out if it is cut short.
type Crowd struct {
	plan    *runplan.Plan
	clock   *clock.Clock
	clients driver.Crowd
	repeats bool // see role.Access.MayLag

	alive    context.Context // ends all clients
	endAll   context.CancelFunc
	starting context.Context // ends the schedule
	endStart context.CancelFunc
	schedule sync.WaitGroup // the schedule, and the clients that it has under way
	staying  sync.WaitGroup // the idle clients

	markedAt     atomic.Int64 // 0 until Mark
	idle, churn  tally
	misaddressed atomic.Int64
	logins       driver.Logins // of those that follow a rate, which never wait for each other

	mu      sync.Mutex
	dropped role.Failures
	delay   runrecord.SubscriptionDelay
}

// New returns a crowd that has no client yet.
func New(p *runplan.Plan, clients driver.Crowd, a *role.Access, clock *clock.Clock) *Crowd {
	c := &Crowd{plan: p, clock: clock, clients: clients, repeats: a.MayLag}
	c.alive, c.endAll = context.WithCancel(context.Background())
	c.starting, c.endStart = context.WithCancel(c.alive)
	return c
}

// Gather opens the idle connections, unless they follow a rate, and begins the churn. If tryFirst is set, it first sends one
// client of each kind, which is not counted, and returns its error.
func (c *Crowd) Gather(ctx context.Context, tryFirst bool) error {
	defer context.AfterFunc(ctx, c.endAll)()
	if tryFirst {
		if err := c.tryOneOfEach(); err != nil {
			return err
		}
	}
	if c.plan.Case.ConnectRate == 0 {
		c.openAll(c.plan.CrowdConns())
	}
	if rate := c.plan.Case.Churn; rate > 0 {
		c.schedule.Go(func() { c.follow(rate, endless, &c.churn, c.visit) })
	}
	return nil
}

// Mark begins the measurement, and with it the arrival of clients at a connect rate.
func (c *Crowd) Mark(context.Context, int64) error {
	c.markedAt.Store(c.clock.Now())
	if rate := c.plan.Case.ConnectRate; rate > 0 {
		c.schedule.Go(func() { c.follow(rate, c.plan.CrowdConns(), &c.idle, c.stay) })
	}
	return nil
}

// Arrived returns how many idle clients have subscribed or failed.
func (c *Crowd) Arrived() int64 { return c.idle.tried() }

// LoginRefused returns role.Progress.LoginRefused.
func (c *Crowd) LoginRefused() string {
	if err := c.logins.Err(); err != nil {
		return err.Error()
	}
	return ""
}

// Freeze implements role.Freezer. No further client starts.
func (c *Crowd) Freeze() { c.endStart() }

// Disperse gives the clients that are under way their time, and then lets the idle ones leave.
func (c *Crowd) Disperse(ctx context.Context) {
	defer context.AfterFunc(ctx, c.endAll)()
	c.endStart()
	c.schedule.Wait()
	c.endAll()
	c.staying.Wait()
}

// Stop ends all clients. Those that are still under way are not counted.
func (c *Crowd) Stop(ctx context.Context) (*role.Result, error) {
	c.endAll()
	gone := make(chan struct{})
	go func() {
		c.Disperse(ctx)
		close(gone)
	}()
	select {
	case <-gone:
	case <-ctx.Done():
	}
	r := &role.Result{Crowd: c.result()}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanUpTime)
	defer cancel()
	if err := c.clients.Close(ctx); err != nil {
		r.Warn = append(r.Warn, finding.CodeCleanUp.Warning("closing the crowd: %v", err))
	}
	return r, nil
}

// cleanUpTime is what the driver gets even after the timeout of Stop. It is less than the margin of a role.
const cleanUpTime = 2500 * time.Millisecond

func (c *Crowd) result() *role.CrowdResult {
	c.mu.Lock()
	defer c.mu.Unlock()
	return &role.CrowdResult{
		Idle: c.idle.result(), Churn: c.churn.result(), Dropped: c.dropped, Misaddressed: c.misaddressed.Load(), SubscriptionDelay: c.delay,
	}
}
