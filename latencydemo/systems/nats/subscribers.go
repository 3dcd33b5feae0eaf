package nats

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats.go"

	"felix/internal/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

func (core) Subscribers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Subscribers, error) {
	pushBack := t.Case.Policy != workload.PolicyProduction
	const reconnect = false // the benchmark does, after a fault
	return dialSubscribers(ctx, t, s, pushBack, reconnect)
}

// subscribers spreads the subscriptions of one process over a fixed set of connections.
type subscribers struct {
	trial    *driver.Trial
	subjects []string // by stream
	conns    []*subscriberConn

	// The client library reads all that arrives, however slow a subscriber is. With pushBack, a connection is not read while
	// its queues are full. Without, the library drops what a full queue cannot take.
	pushBack bool
}

// dialSubscribers opens the subscribers' connections.
func dialSubscribers(ctx context.Context, t *driver.Trial, s *driver.Server, pushBack, reconnect bool) (*subscribers, error) {
	subs := &subscribers{trial: t, subjects: s.Streams, pushBack: pushBack}
	var err error
	subs.conns, err = clients.DialAll(ctx, t.Case.SubConns, func() (*subscriberConn, error) {
		c := &subscriberConn{failure: driver.NewFailure()}
		hooks := connHooks{
			reconnect: reconnect,
			onError:   c.end,
			onClosed:  func(err error) { c.end(fmt.Errorf("the server cut the subscriber off: %w", err)) },
		}
		if pushBack {
			hooks.wrap = func(conn net.Conn) net.Conn { return driver.LimitReads(conn, t.InboxBytes(), c.queuedBytes) }
		}
		var err error
		c.Conn, err = dial(s, hooks)
		return c, err
	})
	if err != nil {
		return nil, errors.Join(err, subs.Close(ctx))
	}
	return subs, nil
}

// connOf returns the connection for the i-th subscriber of a stream. Connections are assigned round-robin.
func (subs *subscribers) connOf(stream, i int) *subscriberConn {
	subscriber := stream*subs.trial.Case.SubscribersPerStream() + i // index among the subscribers of all streams
	return subs.conns[subscriber%len(subs.conns)]
}

// Subscribe returns once the server has registered the subscription.
func (subs *subscribers) Subscribe(ctx context.Context, stream, i int) (driver.Subscription, error) {
	conn := subs.connOf(stream, i)
	inbox := conn.newInbox()
	queue := "" // no queue group
	if c := &subs.trial.Case; c.Members() > 1 {
		queue = clients.GroupName(stream, c.GroupOf(i))
	}
	sub, err := conn.QueueSubscribe(subs.subjects[stream], queue, func(m *nats.Msg) { inbox.Put(m.Data) })
	if err != nil {
		return nil, err
	}
	if err := sub.SetPendingLimits(subs.pendingLimits()); err != nil {
		return nil, err
	}
	conn.mu.Lock()
	conn.subs = append(conn.subs, sub)
	conn.mu.Unlock()
	err = flush(ctx, conn.Conn)
	return &subscription{Inbox: inbox, sub: sub}, err
}

// pendingLimits returns the size of a subscription's queue at which the client library drops messages. These are the
// library's defaults, 500,000 messages and 64 MiB, which more than 16 subscriptions share as if they were 16.
func (subs *subscribers) pendingLimits() (messages, bytes int) {
	const unlimited, fullQueues = -1, 16
	if subs.pushBack {
		return unlimited, unlimited
	}
	c := &subs.trial.Case
	sharing := max(fullQueues, c.Subscribers())
	messages = nats.DefaultSubPendingMsgsLimit * fullQueues / sharing
	bytes = nats.DefaultSubPendingBytesLimit * fullQueues / sharing
	return max(1, messages), max(c.LargestMessage(), bytes)
}

func (subs *subscribers) Close(context.Context) error {
	for _, c := range subs.conns {
		c.Close()
	}
	return nil
}

// subscriberConn is a connection and the subscriptions on it.
type subscriberConn struct {
	*nats.Conn
	failure *driver.Failure // the first argument of end

	mu      sync.Mutex // guards the slices
	inboxes []*driver.Inbox
	subs    []*nats.Subscription // of core NATS
}

// newInbox returns the inbox for a new subscription, and registers the inbox for end.
func (c *subscriberConn) newInbox() *driver.Inbox {
	c.mu.Lock()
	defer c.mu.Unlock()
	inbox := driver.NewInbox()
	c.inboxes = append(c.inboxes, inbox)
	return inbox
}

// end ends every subscription on the connection with err.
func (c *subscriberConn) end(err error) {
	c.failure.Fail(err)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, inbox := range c.inboxes {
		inbox.End(err)
	}
}

// queuedBytes returns the memory of the messages that the client library has read and not yet delivered.
func (c *subscriberConn) queuedBytes() int {
	const perMessage = 160 // a nats.Msg and its subject
	c.mu.Lock()
	defer c.mu.Unlock()
	total := 0
	for _, sub := range c.subs {
		if messages, bytes, err := sub.Pending(); err == nil { // a subscription that has ended holds nothing
			total += bytes + messages*perMessage
		}
	}
	return total
}

type subscription struct {
	*driver.Inbox
	sub     *nats.Subscription
	dropped atomic.Uint64 // the last count obtained from sub
}

// Dropped returns how many messages the client library has dropped. The library refuses to tell once
// the subscription has ended, so Dropped then repeats the last count.
func (s *subscription) Dropped() uint64 {
	if n, err := s.sub.Dropped(); err == nil {
		s.dropped.Store(uint64(n))
	}
	return s.dropped.Load()
}
