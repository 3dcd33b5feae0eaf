package other

import (
	"context"
	"sync"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/target/marker"
	"felix/latencydemo/internal/trial/target/sut"
)

// This file spreads the clients over the nodes of a server. A driver is asked for the clients of each node separately, so it
// never sees more than one address.

// spread gives each node a run of consecutive connections. Drivers assign clients to connections round-robin, by their
// numbers, and consecutive numbers fall on different connections whatever their count is.
type spread struct{ conns, nodes int }

// first returns the first connection of a node. first(nodes) is the number of connections.
func (s spread) first(node int) int { return (node*s.conns + s.nodes - 1) / s.nodes }

func (s spread) connsOf(node int) int { return s.first(node+1) - s.first(node) }

// place returns the node of a client, and its number among the clients of that node.
func (s spread) place(client int) (node, local int) {
	lap, conn := client/s.conns, client%s.conns
	node = conn * s.nodes / s.conns
	return node, lap*s.connsOf(node) + conn - s.first(node)
}

// spreadPublishers are the publishers of all nodes.
type spreadPublishers struct {
	*driver.Failure // the first of any node
	spread
	byNode []driver.Publishers

	watchers     sync.WaitGroup
	stopWatching context.CancelFunc
}

func (o *otherSystem) spreadPublishers(ctx context.Context, a *role.Access) (driver.Publishers, error) {
	c := &o.trial.Case
	watchCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	p := &spreadPublishers{Failure: driver.NewFailure(), spread: spread{c.PubConns, len(a.Nodes.Publishers)}, stopWatching: stop}
	if c.PubConns > c.Publishers { // the other connections would stay idle, and with them whole nodes
		p.conns = c.Publishers
	}
	publishers := make([]int, p.nodes)
	for i := range c.Publishers {
		node, _ := p.place(i)
		publishers[node]++
	}
	for node, addr := range a.Nodes.Publishers {
		part := o.trial
		part.Whole = c
		part.Seed += uint64(node) << 32 // each node numbers its publishers from 0
		part.Case.Publishers, part.Case.PubConns = publishers[node], spread{c.PubConns, p.nodes}.connsOf(node)
		pubs, err := o.publishersAt(ctx, &part, a.At(addr))
		if err != nil {
			sut.CloseQuietly(ctx, p.Close)
			return nil, err
		}
		p.byNode = append(p.byNode, pubs)
		if failer, ok := pubs.(driver.Failer); ok {
			p.watchers.Go(func() {
				select {
				case <-failer.Failed():
					p.Fail(failer.Err())
				case <-watchCtx.Done():
				}
			})
		}
	}
	return p, nil
}

func (p *spreadPublishers) Publisher(i int) driver.Publisher {
	node, local := p.place(i)
	return p.byNode[node].Publisher(local)
}

// NodeOf makes p a sut.Spread.
func (p *spreadPublishers) NodeOf(i int) driver.Publishers {
	node, _ := p.place(i)
	return p.byNode[node]
}

func (p *spreadPublishers) Flush(ctx context.Context) error {
	for _, pubs := range p.byNode {
		if err := pubs.Flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p *spreadPublishers) Close(ctx context.Context) error {
	p.stopWatching()
	p.watchers.Wait()
	return sut.CloseAll(ctx, p.byNode)
}

// spreadSubscribers are the subscribers of all nodes. They implement driver.Settler, for which one node may need them too.
type spreadSubscribers struct {
	spread
	system *otherSystem
	access *role.Access
	byNode []driver.Subscribers

	mu        sync.Mutex // guards listeners and heard
	listeners []*marker.Listener
	firstOf   map[int]*marker.Listener // by group, because a marker reaches only one member
}

func (o *otherSystem) spreadSubscribers(ctx context.Context, a *role.Access) (driver.Subscribers, error) {
	nodes := a.AllNodes().Subscribers
	s := &spreadSubscribers{spread: spread{o.trial.Case.SubConns, len(nodes)}, system: o, access: a}
	s.firstOf = map[int]*marker.Listener{}
	for node, addr := range nodes {
		part := o.trial
		part.Case.SubConns = s.connsOf(node)
		subs, err := o.subscribersAt(ctx, &part, a.At(addr))
		if err != nil {
			sut.CloseQuietly(ctx, s.Close)
			return nil, err
		}
		s.byNode = append(s.byNode, subs)
	}
	return s, nil
}

func (s *spreadSubscribers) Subscribe(ctx context.Context, stream, i int) (driver.Subscription, error) {
	node, _ := s.place(stream*s.system.trial.Case.SubscribersPerStream() + i)
	subscription, err := s.byNode[node].Subscribe(ctx, stream, i)
	if err != nil {
		return nil, err
	}
	nodes := s.access.AllNodes()
	l := marker.NewListener(subscription, s.system.plan.Form, stream, nodes.Subscribers[node], len(nodes.Publishers))
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &s.system.trial.Case
	if group := stream*c.Fanout + c.GroupOf(i); s.firstOf[group] == nil {
		s.firstOf[group] = l
	} else {
		l.Join(s.firstOf[group])
	}
	s.listeners = append(s.listeners, l)
	return l, nil
}

func (s *spreadSubscribers) Settle(ctx context.Context) error {
	for _, subs := range s.byNode {
		if err := sut.Settle(ctx, subs); err != nil {
			return err
		}
	}
	if s.system.trial.End == driver.FarEnd { // whose markers come from the near end
		return nil
	}
	delay, err := marker.Send(ctx, New, s.system.plan, s.access, s.listeners)
	if s.access.Settled != nil {
		s.access.Settled(delay)
	}
	if s.access.Nodes != nil {
		return err
	}
	// The address may hide nodes that the markers did not go through, so those get as much time again.
	role.Sleep(ctx, time.Duration(delay.WithinNs))
	// The check has passed at this address. What has kept a marker back will hit the load too, and then the record counts it.
	return ctx.Err()
}

func (s *spreadSubscribers) Close(ctx context.Context) error {
	return sut.CloseAll(ctx, s.byNode)
}
