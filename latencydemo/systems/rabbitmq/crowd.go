package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
)

// Crowd gives each client an exclusive queue, which the server deletes when the connection ends. Messages reach it through the
// default exchange, or one of the crowd's own if the user has named the stream, and so may have no right to the default one.
func (rabbitMQ) Crowd(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Crowd, error) {
	o, err := parseOptions(t)
	if err != nil {
		return nil, err
	}
	c := &crowd{options: o, server: s}
	if t.Case.Churn > 0 {
		c.sender, c.sending, err = c.open(ctx, c.declareExchange)
	}
	return c, err
}

// name returns that of a queue of the crowd.
func (c *crowd) name(part string) string {
	if c.server.StreamsNamed {
		return givenName(c.server.Streams[0]) + "-" + c.server.CrowdName(part)
	}
	return c.server.CrowdName(part)
}

// churnExchange returns the name of the crowd's exchange, which begins with the name from --stream.
func churnExchange(s *driver.Server, given string) string { return given + "-" + s.CrowdName("churn") }

func (c *crowd) declareExchange(_ *conn, ch *amqp.Channel) error {
	if !c.server.StreamsNamed {
		return nil
	}
	const durable, autoDelete, internal, noWait = false, false, false, false
	c.exchange = churnExchange(c.server, givenName(c.server.Streams[0]))
	return ch.ExchangeDeclare(c.exchange, amqp.ExchangeDirect, durable, autoDelete, internal, noWait, nil)
}

type crowd struct {
	options
	server   *driver.Server
	sender   *conn // nil without churn
	sending  *amqp.Channel
	exchange string // of the churn; "" is the default one
}

// open connects, opens a channel and calls use.
func (c *crowd) open(ctx context.Context, use func(*conn, *amqp.Channel) error) (*conn, *amqp.Channel, error) {
	client, err := c.dialClient(ctx, c.server, nil)
	if err != nil {
		return nil, nil, err
	}
	var ch *amqp.Channel
	err = client.ask(ctx, func() (err error) {
		if ch, err = client.Channel(); err != nil {
			return err
		}
		return use(client, ch)
	})
	if err != nil {
		client.socket.abort()
		return nil, nil, err
	}
	return client, ch, nil
}

func (c *crowd) Idle(ctx context.Context, n int) (driver.Guest, error) {
	return c.join(ctx, "idle-"+strconv.Itoa(n), "")
}

func (c *crowd) Visit(ctx context.Context, n int) (driver.Visitor, error) {
	return c.join(ctx, "churn-"+strconv.Itoa(n), c.exchange)
}

func (c *crowd) join(ctx context.Context, part, exchange string) (_ driver.Visitor, err error) {
	const durable, autoDelete, exclusive, autoAck, noLocal, noWait = false, false, true, true, false, false
	g := &guest{crowd: c, queue: c.name(part)}
	g.conn, _, err = c.open(ctx, func(client *conn, ch *amqp.Channel) (err error) {
		args := client.extensions(amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeClassic})
		if _, err := ch.QueueDeclare(g.queue, durable, autoDelete, exclusive, noWait, args); err != nil {
			return fmt.Errorf("declare queue %s: %w", g.queue, err)
		}
		if exchange != "" {
			if err := ch.QueueBind(g.queue, g.queue, exchange, noWait, nil); err != nil {
				return fmt.Errorf("bind queue %s: %w", g.queue, err)
			}
		}
		g.deliveries, err = ch.Consume(g.queue, "", autoAck, exclusive, noLocal, noWait, nil)
		return err
	})
	if err != nil {
		return nil, err
	}
	return g, nil
}

func (c *crowd) Close(ctx context.Context) (err error) {
	if c.sender == nil {
		return nil
	}
	if c.exchange != "" {
		err = c.sender.onChannel(ctx, func(ch *amqp.Channel) error { return deleteUnusedExchange(ch, c.exchange) })
	}
	if refusedAs(err, amqp.PreconditionFailed) { // something is still bound to it, so Remove decides
		err = nil
	}
	return errors.Join(err, c.sender.close(ctx))
}

type guest struct {
	crowd      *crowd
	queue      string
	conn       *conn
	deliveries <-chan amqp.Delivery
}

func (g *guest) Run(ctx context.Context, deliver func([][]byte)) error {
	for {
		select {
		case d, open := <-g.deliveries:
			if !open {
				return errors.New("the server ended the consumer or its connection")
			}
			deliver([][]byte{driver.Addressed(d.Body, d.RoutingKey, g.queue)})
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (g *guest) Dropped() uint64 { return 0 }

func (g *guest) Send(ctx context.Context, payload []byte) error {
	return g.crowd.sending.PublishWithContext(ctx, g.crowd.exchange, g.queue, false, false, amqp.Publishing{Body: payload})
}

func (g *guest) Leave(ctx context.Context) error { return g.conn.close(ctx) }
