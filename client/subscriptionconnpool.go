package client

import (
	"context"
	"maps"
	"slices"
	"sync"
)

// eventPool spreads a Client's subscriptions round-robin over a fixed number of connections. Each slot
// of the pool holds one connection, which is opened on first use and reopened if it has died.
type eventPool struct {
	client *Client
	slots  []eventSlot

	mu      sync.Mutex                 // guards the fields below
	next    int                        // round-robin counter; selects the next slot
	closing bool                       // close has begun
	subs    map[*Subscription]struct{} // all open subscriptions
	conns   map[*eventConn]struct{}    // all open connections
}

// eventSlot holds one connection of the pool.
type eventSlot struct {
	mu   ctxMutex   // guards conn; held while dialling, so that only one caller dials
	conn *eventConn // nil until the slot is used
}

func newEventPool(c *Client) *eventPool {
	p := &eventPool{
		client: c,
		slots:  make([]eventSlot, c.cfg.EventConnPool),
		subs:   map[*Subscription]struct{}{},
		conns:  map[*eventConn]struct{}{},
	}
	for i := range p.slots {
		p.slots[i].mu = newCtxMutex()
	}
	return p
}

// nextConn advances to the next slot and returns its connection, for a new subscription.
func (p *eventPool) nextConn(ctx context.Context) (*eventConn, error) {
	p.mu.Lock()
	slot := &p.slots[p.next%len(p.slots)]
	p.next++
	p.mu.Unlock()
	return p.slotConn(ctx, slot)
}

// firstConn returns the connection in the first slot, which carries all cache requests.
func (p *eventPool) firstConn(ctx context.Context) (*eventConn, error) {
	return p.slotConn(ctx, &p.slots[0])
}

// slotConn returns the connection in slot, opening a new connection if the slot is empty or its
// connection has died.
func (p *eventPool) slotConn(ctx context.Context, slot *eventSlot) (*eventConn, error) {
	if err := slot.mu.lock(ctx); err != nil {
		return nil, err
	}
	defer slot.mu.unlock()

	if p.client.closed() {
		return nil, errClientClosed
	}
	if slot.conn != nil {
		if slot.conn.alive() {
			return slot.conn, nil
		}
		p.removeConn(slot.conn)
		slot.conn.close()
		slot.conn = nil
	}
	conn, err := p.openConn(ctx)
	if err != nil {
		return nil, err
	}
	slot.conn = conn
	return conn, nil
}

// openConn returns a new connection, which is registered with the pool.
func (p *eventPool) openConn(ctx context.Context) (*eventConn, error) {
	control, err := p.client.takeConn(ctx, "subscriber")
	if err != nil {
		return nil, err
	}
	conn := newEventConn(p.client, control)
	if !p.addConn(conn) {
		conn.close()
		return nil, errClientClosed
	}
	return conn, nil
}

// addConn registers a connection to be closed with the pool. It returns false if the pool is already
// closing.
func (p *eventPool) addConn(conn *eventConn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closing {
		return false
	}
	p.conns[conn] = struct{}{}
	return true
}

func (p *eventPool) removeConn(conn *eventConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, conn)
}

// addSubscription registers a subscription to be closed with the pool. It returns false if the pool is
// already closing.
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
	for _, conn := range conns {
		wg.Go(conn.close)
	}
	wg.Wait()
}
