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
	// Allowed reports whether the fault has begun. Until then, the errors of clients are passed on.
	Allowed func() bool
	// Dial opens a new set. Calls do not overlap.
	Dial func(context.Context) (C, error)
}

// Closer is a set of clients.
type Closer interface{ Close(context.Context) error }

// set is what one call of a driver has opened.
type set[C Closer] struct {
	clients C

	// Guarded by pool.mu.
	users   int
	damaged bool // a client has failed, so no other joins
}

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
	s := &set[C]{clients: first}
	return &pool[C]{Policy: policy, first: s, open: []*set[C]{s}, dialling: make(driver.Window, 1)}
}

// joinFirst counts a client of the first set.
func (p *pool[C]) joinFirst() *set[C] {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.first.users++
	return p.first
}

// join returns a set in which no client has failed. It tries until it has one, or ctx is done.
func (p *pool[C]) join(ctx context.Context) (*set[C], error) {
	if err := p.dialling.Enter(ctx, 1); err != nil {
		return nil, err
	}
	defer p.dialling.Leave(1)
	for {
		if s := p.joinNewest(); s != nil {
			return s, nil
		}
		if role.Sleep(ctx, retryPause); ctx.Err() != nil {
			return nil, ctx.Err()
		}
		clients, err := p.Dial(ctx)
		p.mu.Lock()
		if err == nil {
			p.open = append(p.open, &set[C]{clients: clients})
		}
		if ctx.Err() == nil {
			p.dialErr = err
		}
		p.mu.Unlock()
	}
}

func (p *pool[C]) joinNewest() *set[C] {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.open) == 0 || p.open[len(p.open)-1].damaged {
		return nil
	}
	newest := p.open[len(p.open)-1]
	newest.users++
	return newest
}

// leave takes a failed client out of s.
func (p *pool[C]) leave(s *set[C]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.damaged = true
	if s.users--; s.users == 0 {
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

// intact returns the clients of the sets in which none has failed.
func (p *pool[C]) intact() (all []C) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.open {
		if !s.damaged {
			all = append(all, s.clients)
		}
	}
	return all
}

// Close closes every set. No client may be in use.
func (p *pool[C]) Close(ctx context.Context) error {
	defer p.closing.Wait()
	var errs []error
	if p.dialErr != nil {
		errs = append(errs, fmt.Errorf("they could not connect again: %w", p.dialErr))
	}
	for _, s := range p.open {
		if s.damaged {
			p.closing.Go(s.discard)
		} else {
			errs = append(errs, s.clients.Close(ctx))
		}
	}
	return errors.Join(errs...)
}
