package rabbitmq

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
)

// queueExpiry is how long the server keeps a queue without a consumer, besides the pauses of the trial. It clears what a killed trial
// has left behind: an exchange goes with its last queue. Until then, a queue at the far end of a path copies the messages of others.
const queueExpiry = time.Minute

// factExpiry carries an expiry other than queueExpiry plus Trial.Away to the check of a user's server. That has a case of its own, but declares
// one of the trial's queues, and the server refuses a second declaration that differs.
const factExpiry = "queue_expiry"

// expiryOf returns the expiry of the queues of a trial. Those without subscribers must outlast the whole run.
func expiryOf(t *driver.Trial) time.Duration {
	if expiry, err := time.ParseDuration(t.Set[factExpiry]); err == nil {
		return expiry
	}
	c := &t.Case
	if workload.Has(c, workload.NoDeliveries) {
		const day = 24 * time.Hour
		const longest = 3650 * day                           // that the server accepts
		return min(day+(2*t.Longest).Truncate(day), longest) // in whole days, because the records of most runs should agree
	}
	if workload.Has(c, workload.PausedSubscribers) { // FillTime is a guess, and no path has a backlog
		return 30*time.Minute + 2*c.Backlog.FillTime(c)
	}
	return queueExpiry + t.Away
}

// ownPrefix begins the names of the trial's exchanges and queues, or follows the name from --stream.
const ownPrefix = "latencydemo-"

// reservedPrefix begins the names that only the server may give.
const reservedPrefix = "amq."

// Prepare chooses names that nothing on the server has, and returns those of the exchanges. The subscribers declare them, with
// their queues. A name from --stream only begins them, for a user whose permissions cover certain names.
func (r rabbitMQ) Prepare(
	ctx context.Context, t *driver.Trial, s *driver.Server,
) (exchanges []string, remove func(context.Context) error, err error) {
	remove = func(ctx context.Context) error { return r.Remove(ctx, t, s) }
	if t.End != driver.BothEnds {
		if exchanges, err = prepareEnd(ctx, t, s); len(s.Own().All()) == 0 {
			remove = nil
		}
		return exchanges, remove, err
	}
	const maxPrefix = 200 // of the 255 bytes that a name can have
	prefix := ownPrefix + strings.ToLower(rand.Text()[:12])
	if s.StreamsNamed {
		if name := s.Streams[0]; len(name) > maxPrefix || strings.HasPrefix(name, reservedPrefix) {
			return nil, nil, &driver.HintError{
				Err:  fmt.Errorf("--stream %.40q cannot begin the name of a queue", name),
				Hint: fmt.Sprintf("use at most %d bytes, which do not begin with amq.", maxPrefix),
			}
		}
		prefix = s.Streams[0] + "-" + prefix
	}
	c, err := dial(ctx, s, nil) // a server that refuses the client has nothing to delete later
	if err != nil {
		return nil, nil, err
	}
	if err := cmp.Or(managementOf(s).verify(ctx, c), c.close(ctx)); err != nil {
		return nil, nil, err
	}
	if !c.toRabbitMQ() && t.Set[queueType] == "quorum" {
		return nil, nil, &driver.HintError{
			Err:  fmt.Errorf("%s=quorum needs RabbitMQ, and the server is %s", queueType, cmp.Or(c.server(), "nameless")),
			Hint: "leave it out; --system-set " + queueArguments + " takes the arguments that this server knows",
		}
	}
	for i := range s.Streams {
		exchanges = append(exchanges, prefix+"-"+strconv.Itoa(i))
	}
	listObjects(t, s, exchanges)
	if workload.Has(&t.Case, workload.NoDeliveries) {
		err = declareUnread(ctx, t, s, exchanges)
	}
	return exchanges, remove, err
}

const (
	kindQueue    driver.ObjectKind = "queue"
	kindExchange driver.ObjectKind = "exchange"
)

// listObjects notes what the clients will declare, but for the queues that go with their connections.
func listObjects(t *driver.Trial, s *driver.Server, exchanges []string) {
	for _, exchange := range exchanges {
		s.Own().Add(driver.Object{Kind: kindExchange, Name: exchange})
		for i := range max(1, t.Case.Fanout) { // the check of a server has one subscriber
			s.Own().Add(driver.Object{Kind: kindQueue, Name: queueName(exchange, i)})
		}
	}
	if workload.Has(&t.Case, workload.PassingClients) && s.StreamsNamed {
		s.Own().Add(driver.Object{Kind: kindExchange, Name: churnExchange(s, s.Streams[0])})
	}
}

// givenName returns the name from --stream with which Prepare has begun that of an exchange.
func givenName(exchange string) string {
	return exchange[:max(0, strings.LastIndex(exchange, "-"+ownPrefix))]
}

// namesakeWarnings says so if the server has a queue or an exchange with the name from --stream, because the user may take the
// result for theirs. AMQP does not tell the type or the arguments of a queue.
func (c *conn) namesakeWarnings(ctx context.Context, t *driver.Trial, name string) []string {
	const durable = true
	exists := func(lookUp func(*amqp.Channel) error) bool {
		err := c.onChannel(ctx, lookUp)
		refusal, refused := errors.AsType[*amqp.Error](err)
		return err == nil || refused && refusal.Code == amqp.ResourceLocked // the exclusive queue of another client
	}
	var theirs string
	switch {
	case exists(func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclarePassive(name, durable, false, false, false, nil)
		return err
	}):
		theirs = "queue"
	case exists(func(ch *amqp.Channel) error {
		return ch.ExchangeDeclarePassive(name, amqp.ExchangeFanout, durable, false, false, false, nil)
	}):
		theirs = "exchange"
	default:
		return nil
	}
	ours, settings := "queues", queueArguments
	if c.toRabbitMQ() {
		ours, settings = t.Set[queueType]+" queues", queueType+" and "+queueArguments
	}
	return []string{fmt.Sprintf("your %s %s is not measured: the run uses %s of its own, %s-%s*; give them the type and the "+
		"arguments of yours with --system-set %s", theirs, name, ours, name, ownPrefix, settings)}
}

// onChannel makes a request on a channel of its own, because the server closes one on which it refuses something.
func (c *conn) onChannel(ctx context.Context, request func(*amqp.Channel) error) error {
	return c.ask(ctx, func() error {
		ch, err := c.Channel()
		if err != nil {
			return err
		}
		return errors.Join(request(ch), ch.Close())
	})
}

// declareUnread gives each exchange a queue that nobody consumes. Without one, the server would return or drop every message.
func declareUnread(ctx context.Context, t *driver.Trial, s *driver.Server, exchanges []string) error {
	o, err := parseOptions(t)
	if err != nil {
		return err
	}
	c, err := dial(ctx, s, nil)
	if err != nil {
		return err
	}
	return errors.Join(c.ask(ctx, func() error {
		ch, err := c.Channel()
		for i := 0; i < len(exchanges) && err == nil; i++ {
			err = c.declare(ch, exchanges[i], queueName(exchanges[i], 0), o)
		}
		return err
	}), c.close(ctx))
}

// queueName returns the name of the i-th queue of an exchange.
func queueName(exchange string, i int) string { return exchange + "-" + strconv.Itoa(i) }

// declare creates an exchange and a queue that gets its messages, unless they exist. Both are durable, because RabbitMQ 4
// has deprecated transient queues.
func (c *conn) declare(ch *amqp.Channel, exchange, queue string, o options) error {
	if r, onPath := routeOf(exchange); onPath {
		return r.bind(c, ch, queue, o)
	}
	const durable, autoDelete, internal, noWait = true, true, false, false
	if err := c.declareQueue(ch, queue, o); err != nil {
		return err
	}
	kind, key := o.routing()
	if err := ch.ExchangeDeclare(exchange, kind, durable, autoDelete, internal, noWait, nil); err != nil {
		return fmt.Errorf("declare exchange %s: %w", exchange, err)
	}
	if err := ch.QueueBind(queue, key, exchange, noWait, nil); err != nil {
		return fmt.Errorf("bind queue %s: %w", queue, err)
	}
	return nil
}

func (c *conn) declareQueue(ch *amqp.Channel, queue string, o options) error {
	const durable, autoDelete, exclusive, noWait = true, false, false, false
	args := amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeClassic, amqp.QueueTTLArg: o.expiry.Milliseconds()}
	if o.quorum {
		args[amqp.QueueTypeArg] = amqp.QueueTypeQuorum
	}
	args = c.extensions(args)
	maps.Copy(args, o.arguments)
	if _, err := ch.QueueDeclare(queue, durable, autoDelete, exclusive, noWait, args); err != nil {
		return o.declareError(queue, err)
	}
	return nil
}
