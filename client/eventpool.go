package client

import (
	"context"
	"maps"
	"slices"
	"sync"
)

// eventPool holds the connections for subscriptions, one in each slot. Subscriptions use the slots
// in turn. A connection opens when its slot is first used, and again if it has died since.
type eventPool struct {
	client *Client
	slots  []eventSlot

	mu      sync.Mutex
	next    int  // counts the calls of nextConn
	closing bool // close has begun
	subs    map[*Subscription]struct{}
	conns   map[*eventConn]struct{} // all connections that are not closed yet
}

type eventSlot struct {
	lock chan struct{} // guards conn: sending locks, receiving unlocks
	conn *eventConn    // nil until the slot is used
}

func newEventPool(c *Client) *eventPool {
	p := &eventPool{
		client: c,
		slots:  make([]eventSlot, c.cfg.EventConnPool),
		subs:   map[*Subscription]struct{}{},
		conns:  map[*eventConn]struct{}{},
	}
	for i := range p.slots {
		p.slots[i].lock = make(chan struct{}, 1)
	}
	return p
}

// nextConn returns the connection for a new subscription: that of the next slot.
func (p *eventPool) nextConn(ctx context.Context) (*eventConn, error) {
	p.mu.Lock()
	slot := &p.slots[p.next%len(p.slots)]
	p.next++
	p.mu.Unlock()
	return p.connIn(ctx, slot)
}

// firstConn returns the connection for cache requests: always that of the first slot.
func (p *eventPool) firstConn(ctx context.Context) (*eventConn, error) {
	return p.connIn(ctx, &p.slots[0])
}

// connIn returns the connection in a slot. If there is none or it has died, connIn opens a new one.
func (p *eventPool) connIn(ctx context.Context, slot *eventSlot) (*eventConn, error) {
	select {
	case slot.lock <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-slot.lock }()
	if p.client.closed() {
		return nil, errClientClosed
	}
	if old := slot.conn; old != nil {
		if old.quicConn.Context().Err() == nil {
			return old, nil
		}
		p.removeConn(old)
		old.close()
		slot.conn = nil
	}
	control, err := p.client.takeConn(ctx, "subscriber")
	if err != nil {
		return nil, err
	}
	e := newEventConn(p.client, control)
	if !p.addConn(e) {
		e.close()
		return nil, errClientClosed
	}
	slot.conn = e
	return e, nil
}

// addConn registers a connection, so that close closes it. It returns false if close has already
// begun.
func (p *eventPool) addConn(e *eventConn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closing {
		return false
	}
	p.conns[e] = struct{}{}
	return true
}

func (p *eventPool) removeConn(e *eventConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, e)
}

// addSubscription does for subscriptions what addConn does for connections.
func (p *eventPool) addSubscription(s *Subscription) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closing {
		return false
	}
	p.subs[s] = struct{}{}
	return true
}

func (p *eventPool) removeSubscription(s *Subscription) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.subs, s)
}

// close closes all subscriptions and then their connections, and waits for their goroutines.
func (p *eventPool) close() {
	p.mu.Lock()
	p.closing = true
	subs := slices.Collect(maps.Keys(p.subs))
	conns := slices.Collect(maps.Keys(p.conns))
	p.mu.Unlock()
	for _, s := range subs {
		s.Close()
	}
	var wg sync.WaitGroup
	for _, e := range conns {
		wg.Go(e.close)
	}
	wg.Wait()
}
