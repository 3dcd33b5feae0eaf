package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
)

// At an end of a path, a stream is a queue or an exchange of the user's, which must exist. Publishers send to it. Subscribers bind
// queues of the trial's own to an exchange. From a queue they take only the benchmark's messages, and the others go back to it.

// route says how the clients of an end reach one stream. Its String is what Prepare returns.
type route struct {
	exchange string  // "" for a queue
	key      string  // the routing key, which for a queue is its name
	ownStem  string  // begins the names of the subscribers' queues, if they have their own
	reading  reading // of a queue at the far end
}

// anyKey binds a queue to all that a topic exchange gets.
const anyKey = "#"

const routeSeparator = "\n" // which the name of no queue or exchange has, since RabbitMQ removes it

func (r route) String() string {
	return strings.Join([]string{r.exchange, r.ownStem, string(r.reading), r.key}, routeSeparator)
}

// routeOf takes a name from Prepare. ok is false unless that is a route.
func routeOf(stream string) (r route, ok bool) {
	r.exchange, stream, _ = strings.Cut(stream, routeSeparator)
	r.ownStem, stream, _ = strings.Cut(stream, routeSeparator)
	how, key, ok := strings.Cut(stream, routeSeparator)
	r.reading, r.key = reading(how), key
	return r, ok
}

func (r route) isUsersQueue() bool { return r.exchange == "" }

// queueOf returns the queue from which a group of subscribers reads a stream from Prepare.
func queueOf(stream string, group int) string {
	switch r, onPath := routeOf(stream); {
	case !onPath:
		return queueName(stream, group)
	case r.isUsersQueue():
		return r.key
	default:
		return queueName(r.ownStem, group)
	}
}

// takenFrom returns what tells the messages that subscribers may take from the queues of a stream, or nil if they may take all.
func takenFrom(s *driver.Server, stream string) func(payload []byte) bool {
	if r, onPath := routeOf(stream); onPath && r.isUsersQueue() && r.reading != leaves {
		return s.Ours
	}
	return nil
}

// prepareEnd is Prepare at an end of a path.
func prepareEnd(ctx context.Context, t *driver.Trial, s *driver.Server) (streams []string, err error) {
	if t.Case.Subjects > 0 {
		return nil, &driver.HintError{Err: errors.New("--subjects: on a path, a stream of RabbitMQ has one routing key"), Hint: "leave it out"}
	}
	c, err := dial(ctx, s, nil)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.close(ctx)) }()
	m := managementOf(s)
	if err := m.verify(ctx, c); err != nil {
		return nil, err
	}
	for i, name := range s.Streams {
		r, q, err := c.awaitRoute(ctx, name)
		switch {
		case err != nil:
			return nil, err
		case t.End == driver.NearEnd:
		case r.isUsersQueue():
			if r.reading, err = c.checkFarQueue(ctx, t, m, q); err != nil {
				return nil, err
			}
		default:
			if t.InUse {
				if err := c.checkFarExchange(ctx, m, r.exchange); err != nil {
					return nil, err
				}
			}
			r.ownStem = ownPrefix + s.TrialID + "-" + strconv.Itoa(i)
			if !strings.HasPrefix(r.exchange, reservedPrefix) { // for a user whose permissions cover certain names
				r.ownStem = r.exchange + "-" + r.ownStem
			}
			for group := range t.Case.Fanout {
				s.Own().Add(driver.Object{Kind: kindQueue, Name: queueName(r.ownStem, group)})
			}
		}
		streams = append(streams, r.String())
	}
	return streams, nil
}

// awaitRoute finds the queue, the exchange, or the EXCHANGE/KEY with the given name. It also returns the counts of a queue. It
// waits a little, because a shovel or a service that has just been started may still be declaring it.
func (c *conn) awaitRoute(ctx context.Context, name string) (r route, q amqp.Queue, err error) {
	const patience, pause = 3 * time.Second, 200 * time.Millisecond
	exchange, key, _ := strings.Cut(name, "/")
	for began := time.Now(); ; time.Sleep(pause) {
		for _, r := range []route{{key: name}, {exchange: name}, {exchange: exchange, key: key}} {
			q, err := c.lookUp(ctx, r)
			if !refusedAs(err, amqp.NotFound) {
				return r, q, err
			}
		}
		if time.Since(began) > patience {
			return r, q, &driver.HintError{
				Err:  fmt.Errorf("the server has no queue or exchange %s", name),
				Hint: "name one that your shovel or service uses, as QUEUE, EXCHANGE or EXCHANGE/KEY",
			}
		}
	}
}

// lookUp fails unless the queue or the exchange of r exists.
func (c *conn) lookUp(ctx context.Context, r route) (q amqp.Queue, err error) {
	const durable = true
	err = c.onChannel(ctx, func(ch *amqp.Channel) (err error) {
		if !r.isUsersQueue() {
			return ch.ExchangeDeclarePassive(r.exchange, amqp.ExchangeFanout, durable, false, false, false, nil)
		}
		q, err = ch.QueueDeclarePassive(r.key, durable, false, false, false, nil)
		return err
	})
	return q, err
}

// bind gives a group of subscribers its queue at the far end. Without a key, it gets all that a topic or fanout exchange has.
func (r route) bind(c *conn, ch *amqp.Channel, queue string, o options) error {
	if r.isUsersQueue() {
		return nil
	}
	keys := []string{r.key}
	if r.key == "" {
		keys = append(keys, anyKey)
	}
	if err := c.declareQueue(ch, queue, o); err != nil {
		return err
	}
	for _, key := range keys {
		if err := ch.QueueBind(queue, key, r.exchange, false, nil); err != nil {
			return fmt.Errorf("bind queue %s: %w", queue, err)
		}
	}
	return nil
}

// Owed implements driver.Debtor. AMQP tells only how many messages wait in a queue, and not which queues an exchange feeds.
func (rabbitMQ) Owed(ctx context.Context, _ *driver.Trial, s *driver.Server, stream int) (driver.Debt, error) {
	r, _ := routeOf(s.Streams[stream])
	if !r.isUsersQueue() {
		return driver.Debt{}, driver.ErrUnknown
	}
	c, err := dial(ctx, s, nil)
	if err != nil {
		return driver.Debt{}, err
	}
	q, err := c.lookUp(ctx, r)
	return driver.Debt{Messages: int64(q.Messages)}, errors.Join(err, c.close(ctx))
}
