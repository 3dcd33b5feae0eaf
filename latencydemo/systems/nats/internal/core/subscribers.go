package core

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

func (Driver) Subscribers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Subscribers, error) {
	subs := &subscribers{load: &t.Case, subjects: s.Streams}
	var err error
	subs.conns, err = clients.DialAll(ctx, t.Case.SubConns, func() (*routingConn, error) {
		c := &routingConn{queues: newQueues(t)}
		c.routes.Store(new([]route))
		c.onMessage, c.onEnd = c.route, c.end
		return c, c.dialForLoad(ctx, t, s)
	})
	if err != nil {
		return nil, errors.Join(err, subs.Close(ctx))
	}
	return subs, nil
}

// subscribers spreads the subscriptions of one process over a fixed set of connections, round-robin.
type subscribers struct {
	load     *driver.Case
	subjects []string // by stream
	conns    []*routingConn
}

// Subscribe returns once the server has registered the subscription.
func (subs *subscribers) Subscribe(ctx context.Context, stream, i int) (driver.Subscription, error) {
	c := subs.conns[(stream*subs.load.SubscribersPerStream()+i)%len(subs.conns)]
	group := "" // no queue group
	if subs.load.Members() > 1 {
		group = clients.GroupName(stream, subs.load.GroupOf(i))
	}
	sub := c.subscribe(subs.subjects[stream], group)
	if workload.Has(subs.load, workload.PublishingSubscribers) {
		return responder{sub, &c.conn}, c.Flush(ctx)
	}
	return sub, c.Flush(ctx)
}

func (subs *subscribers) Close(context.Context) error {
	for _, c := range subs.conns {
		c.Close()
		c.end(net.ErrClosed) // the reader may wait for room in a queue
	}
	return nil
}

// routingConn is a connection and the subscriptions on it.
type routingConn struct {
	conn
	queues *queues                 // nil if messages are delivered straight from the connection
	routes atomic.Pointer[[]route] // the first has the sid 1
}

// route leads the messages of one subject to a subscription.
type route struct {
	subject string
	to      mailbox
}

// mailbox is a subscription that a connection feeds.
type mailbox interface {
	driver.Subscription
	Put(payload []byte)
	End(error)
}

func (c *routingConn) subscribe(subject, group string) (sub mailbox) {
	if c.queues != nil {
		sub = c.queues.add()
	} else {
		sub = socket.Subscription{Inbox: driver.NewInbox()}
	}
	c.Lock()
	defer c.Unlock()
	routes := append(*c.routes.Load(), route{subject, sub})
	c.routes.Store(&routes)
	c.Add(fmt.Sprintf("SUB %s %s %d%s", c.Spread.Filter(subject, natsserver.AnyToken), group, len(routes), socket.LineEnd))
	return sub
}

func (c *routingConn) route(sid int, subject, payload []byte) {
	if routes := *c.routes.Load(); 1 <= sid && sid <= len(routes) {
		r := &routes[sid-1]
		r.to.Put(c.Spread.Addressed(payload, subject, r.subject))
	} else if len(routes) > 0 {
		routes[0].to.Put(driver.Misaddressed())
	}
}

// end ends every subscription on the connection.
func (c *routingConn) end(err error) {
	if !natsserver.IsDenial(err) {
		err = socket.CutOff(err)
	}
	for _, r := range *c.routes.Load() {
		r.to.End(err)
	}
}
