package rabbitmq

import (
	"cmp"
	"context"
	"fmt"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
)

// This file decides whether subscribers can read the far end of a path without destroying it, or what it holds.

const exchangeHint = "give --sub-stream the exchange that feeds the queue"

// reading is what it does to a message of others if a subscriber gets it from the user's queue.
type reading string

const (
	handsBack reading = ""       // it returns to the queue after the run
	counts    reading = "counts" // it returns, and that may count towards a delivery limit
	leaves    reading = "leaves" // nothing, since the queue is a stream
)

const deliveryLimit = "delivery-limit"

// readingOf takes it that a quorum queue has a delivery limit, unless the server shows that it has none.
func readingOf(d *declaration, limitedByDefault bool) reading {
	limit, given := d.limit(deliveryLimit)
	unlimited := d.Policy != nil && (given && limit < 0 && limitedByDefault || !given && !limitedByDefault)
	switch {
	case d.Type == amqp.QueueTypeStream:
		return leaves
	case d.Type == amqp.QueueTypeQuorum && !unlimited:
		return counts
	}
	return handsBack
}

// describeFarQueue is describe for a user who may only read. It also sees through a server that lets a quorum queue be declared
// again as a classic one.
func (c *conn) describeFarQueue(ctx context.Context, m *management, name string) (declaration, error) {
	d, err := c.describe(ctx, m, kindQueue, name)
	if err == nil && d.Policy == nil {
		d.Type = cmp.Or(c.typeOfQueue(ctx, name), d.Type)
	}
	return d, err
}

// checkFarQueue refuses a queue at which the subscribers would miss messages, or destroy those of other people.
func (c *conn) checkFarQueue(ctx context.Context, t *driver.Trial, m *management, q amqp.Queue) (reading, error) {
	refuse := func(hint, format string, args ...any) (reading, error) {
		return handsBack, &driver.HintError{Err: fmt.Errorf(format, args...), Hint: hint}
	}
	d, err := c.describeFarQueue(ctx, m, q.Name)
	if err != nil {
		return handsBack, err
	}
	how := readingOf(&d, c.isAtLeast(4))
	switch limit, limited := d.limit(deliveryLimit); {
	case how == leaves && t.Case.Members() > 1:
		return refuse("use --fanout", "--group-size %d: stream %s hands each message to every consumer", t.Case.Members(), q.Name)
	case how == leaves && workload.Has(&t.Case, workload.PlannedOutage):
		return refuse(exchangeHint, "a subscriber that returns to stream %s would miss what has come meanwhile", q.Name)
	case how == leaves:
		return leaves, nil
	case q.Consumers > 0:
		return refuse(exchangeHint, "queue %s has a consumer, which would take messages of the run", q.Name)
	case t.Case.Fanout > 1:
		return refuse("use --group-size, or "+exchangeHint, "--fanout %d: queue %s hands each message out once", t.Case.Fanout, q.Name)
	case t.Set[consumerAcks] != "on":
		return refuse("leave it out", "%s=off would delete other people's messages from queue %s", consumerAcks, q.Name)
	case !t.InUse:
		return handsBack, nil
	case t.Sample != nil:
		return refuse(exchangeHint+", or a stream queue",
			"with {stamp}, an output may also hold the data of others, which the run would take out of queue %s", q.Name)
	case d.AutoDelete:
		return refuse(exchangeHint, "queue %s is auto-delete: the server would delete it when the run's consumer leaves", q.Name)
	case how == counts && limited && limit == 0:
		return refuse(exchangeHint, "queue %s has a delivery limit of 0: it would drop any message of others that the run gets", q.Name)
	case how == counts && t.Case.Works() && !hasOwnPrefetch(t): // see acksOnArrival
		return refuse("set prefetch=N, or "+exchangeHint,
			"--slow %s: without a prefetch, the subscribers of quorum queue %s ack each message before its time", t.Case.Slow, q.Name)
	case how == counts && q.Messages > 0:
		hint := exchangeHint + ", or wait until the queue is empty"
		if m == nil {
			hint += "; if it has no delivery limit, --broker-admin shows that"
		}
		return refuse(hint, "quorum queue %s is not empty (%d waiting): a run could use up the delivery limit of those messages", q.Name, q.Messages)
	}
	return how, nil
}

// hasOwnPrefetch reports whether the user has limited the prefetch. At a user's queue, there is otherwise no limit.
func hasOwnPrefetch(t *driver.Trial) bool {
	o, _ := parseOptions(t) // Promise has checked the settings
	return t.Set[prefetch] != auto && o.prefetch != noPrefetch
}

// checkFarExchange refuses an exchange that would go with the bindings of the subscribers.
func (c *conn) checkFarExchange(ctx context.Context, m *management, name string) error {
	d, err := c.describe(ctx, m, kindExchange, name)
	if err != nil || !d.AutoDelete {
		return err
	}
	hint := "bind a queue of yours to it first"
	switch bindings, err := m.bindingsFrom(ctx, name); {
	case isUntold(err):
		hint = "keep a queue of yours bound to it, and add --broker-admin, which shows that"
	case err != nil || len(bindings) > 0:
		return err
	}
	return &driver.HintError{Err: fmt.Errorf("exchange %s is auto-delete: it would go with the run's queue, if no other is bound to it", name), Hint: hint}
}
