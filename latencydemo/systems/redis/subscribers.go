package redis

import (
	"context"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/socket"
)

// Subscribers only checks that the server takes the client. Each subscription opens a connection of its own.
func (pubSub) Subscribers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Subscribers, error) {
	c, err := connect(ctx, t, s)
	if err != nil {
		return nil, err
	}
	c.Close()
	return &subscribers{trial: t, server: s}, nil
}

type subscribers struct {
	socket.Opened
	trial  *driver.Trial
	server *driver.Server
}

// Subscribe returns once the server has confirmed the subscription.
func (subs *subscribers) Subscribe(ctx context.Context, stream, _ int) (driver.Subscription, error) {
	conn, err := connect(ctx, subs.trial, subs.server)
	if err != nil {
		return nil, err
	}
	c := &subscriberConn{Conn: conn, channel: subs.server.Streams[stream], inbox: driver.NewInbox()}
	c.Spread = spreadOf(subs.trial)
	subs.Keep(c)
	c.Start(c)
	c.Lock()
	defer c.Unlock()
	if c.Spread.Wide() {
		c.Add(string(command("PSUBSCRIBE", patternOf(c.Spread, c.channel))))
	} else {
		c.Add(string(command("SUBSCRIBE", c.channel)))
	}
	return socket.Subscription{Inbox: c.inbox}, c.AwaitAnswer(ctx, func() bool { return c.subscribed })
}

// subscriberConn is the connection of one subscription.
type subscriberConn struct {
	*socket.Conn
	channel string
	inbox   *driver.Inbox

	// Guarded by the lock of Conn.
	subscribed bool
	pings      int // without a reply
}

func (c *subscriberConn) Handle(data []byte) (int, error) {
	var r reply
	n, err := r.read(data)
	if n == 0 {
		return 0, err
	}
	if r.isEvent("message") {
		c.inbox.Put(c.Spread.Addressed(r.items[2], r.items[1], c.channel))
		return n, nil
	}
	if r.isPatternMessage() {
		c.inbox.Put(c.Spread.Addressed(r.items[3], r.items[2], c.channel))
		return n, nil
	}
	c.Lock()
	defer c.Unlock()
	switch {
	case r.isEvent("subscribe"), r.isEvent("psubscribe"):
		c.subscribed = true
		c.Wake()
	case c.subscribed && c.pings > 0: // even a refused ping is a sign of life
		c.pings--
	default:
		err = r.err()
	}
	return n, err
}

func (c *subscriberConn) Ping() {
	c.Add(pingCommand)
	c.pings++
}

func (c *subscriberConn) Ended(err error) { c.inbox.End(socket.CutOff(err)) }
