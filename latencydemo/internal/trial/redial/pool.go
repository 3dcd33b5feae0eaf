package redial

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
)

// retryPause precedes every attempt to connect.
const retryPause = 20 * time.Millisecond

// Policy says how to get new clients, which are driver.Publishers or driver.Subscribers.
type Policy[C Closer] struct {
	// FaultDue reports whether a planned fault has begun. Until then, the errors of clients are passed on, unless Unplanned takes them.
	FaultDue  func() bool
	Unplanned *Log // may be nil
	// Dial opens a new set. Calls do not overlap.
	Dial func(context.Context) (C, error)
	// Logins may be nil. A subscription that has a connection of its own logs in after Dial.
	Logins *driver.Logins
}

func (p *Policy[C]) goesOnAfter(err error) bool { return p.FaultDue() || p.Unplanned.takes(err) }

// lose notes a client that has failed. Call back when it is connected again.
func (p *Policy[C]) lose(why error) (back func()) {
	if p.Unplanned == nil {
		return func() {}
	}
	return p.Unplanned.lose(why, p.FaultDue())
}

// Closer is a set of clients.
type Closer interface{ Close(context.Context) error }

// set is what one call of a driver has opened.
type set[C Closer] struct {
	clients C
	intact  context.Context // done once a client has failed, so that no other joins
	damage  context.CancelFunc
	left    chan struct{} // closed when its last client has left
	users   int           // guarded by pool.mu
}

func newSet[C Closer](clients C) *set[C] {
	s := &set[C]{clients: clients, left: make(chan struct{})}
	s.intact, s.damage = context.WithCancel(context.Background())
	return s
}

func (s *set[C]) damaged() bool { return s.intact.Err() != nil }

// pool holds the sets that are in use.
type pool[C Closer] struct {
	Policy[C]
	first    *set[C]
	dialling driver.Window // of one slot
	closing  sync.WaitGroup

	mu      sync.Mutex
	open    []*set[C] // the newest last
	dialErr error     // of the latest attempt
}

func newPool[C Closer](first C, policy Policy[C]) *pool[C] {
	s := newSet(first)
	return &pool[C]{Policy: policy, first: s, open: []*set[C]{s}, dialling: make(driver.Window, 1)}
}

// joinFirst counts a client of the first set.
func (p *pool[C]) joinFirst() *set[C] {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.first.users++
	return p.first
}

// join returns a set in which no client has failed. It tries until it has one, or ctx is done. users is 0 to only
// have it ready. since is when the client has failed.
func (p *pool[C]) join(ctx context.Context, users int, since time.Time) (*set[C], error) {
	if err := p.dialling.Enter(ctx, 1); err != nil {
		return nil, err
	}
	defer p.dialling.Leave(1)
	for {
		if s := p.joinNewest(users); s != nil {
			return s, nil
		}
		if role.Sleep(ctx, p.pause(since)); ctx.Err() != nil {
			return nil, ctx.Err()
		}
		clients, err := p.Dial(ctx)
		p.mu.Lock()
		if err == nil {
			p.open = append(p.open, newSet(clients))
		}
		if ctx.Err() == nil {
			p.dialErr = err
			p.Unplanned.noteRetry(err)
		}
		p.mu.Unlock()
	}
}

// pause spares a server that stays away, unless the length of its outage is what the run measures.
func (p *pool[C]) pause(since time.Time) time.Duration {
	if p.FaultDue() {
		return retryPause
	}
	return pauseAfter(since)
}

func pauseAfter(since time.Time) time.Duration {
	const shareOfOutage, longest = 100, time.Second
	return min(max(retryPause, time.Since(since)/shareOfOutage), longest)
}

func (p *pool[C]) joinNewest(users int) *set[C] {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.open) == 0 || p.open[len(p.open)-1].damaged() {
		return nil
	}
	newest := p.open[len(p.open)-1]
	newest.users += users
	return newest
}

// leave takes a failed client out of s.
func (p *pool[C]) leave(s *set[C]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.damage()
	if s.users--; s.users == 0 {
		close(s.left)
		p.open = slices.DeleteFunc(p.open, func(other *set[C]) bool { return other == s })
		p.closing.Go(s.discard)
	}
}

func (s *set[C]) discard() { Discard(s.clients) }

// Discard closes clients that were never used or whose server has failed, so that an error would tell nothing new.
func Discard[C Closer](clients C) {
	ctx, cancel := context.WithTimeout(context.Background(), role.EndGrace)
	defer cancel()
	_ = clients.Close(ctx)
}

// intact returns the sets that are in use, and in which no client has failed.
func (p *pool[C]) intact() []*set[C] {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.open), func(s *set[C]) bool { return s.damaged() || s.users == 0 })
}

// Close closes every set. No client may be in use.
func (p *pool[C]) Close(ctx context.Context) error {
	defer p.closing.Wait()
	var errs []error
	if p.dialErr != nil {
		errs = append(errs, fmt.Errorf("they could not connect again: %w", p.dialErr))
	}
	for _, s := range p.open {
		if s.damaged() {
			p.closing.Go(s.discard)
		} else {
			errs = append(errs, s.clients.Close(ctx))
		}
	}
	return errors.Join(errs...)
}
