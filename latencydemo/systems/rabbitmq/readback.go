package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
)

// ReadsExactly implements driver.ExactReader.
func (rabbitMQ) ReadsExactly() {}

// ReadBack takes the trial's messages out of the queues of the groups.
func (rabbitMQ) ReadBack(ctx context.Context, t *driver.Trial, s *driver.Server, r driver.Reading) error {
	if t.End == driver.NearEnd {
		return fmt.Errorf("%w: a queue keeps no message that the middle has taken", driver.ErrUnknown)
	}
	switch far, _ := routeOf(s.Streams[r.Stream]); far.reading {
	case counts:
		return fmt.Errorf("%w: reading queue %s could count against the messages of others", driver.ErrUnknown, far.key)
	case leaves:
		return fmt.Errorf("%w where stream %s ends", driver.ErrUnknown, far.key)
	}
	o, err := parseOptions(t)
	if err != nil {
		return err
	}
	c, err := dial(ctx, s, nil)
	if err != nil {
		return err
	}
	defer c.socket.abort()
	defer context.AfterFunc(ctx, c.socket.abort)() // the library can give up on no request
	var unsure error
	for _, group := range r.Groups {
		var messages, bytes int64
		queue, takes := queueOf(s.Streams[r.Stream], group), takenFrom(s, s.Streams[r.Stream])
		window := autoPrefetch(t)
		if takes != nil { // what is not taken would fill it
			window = noPrefetch
		}
		err := emptyQueue(c, queue, window, func(d *amqp.Delivery) error {
			messages, bytes = messages+1, bytes+int64(len(d.Body))
			if r.Found(group, o.addressed(d, s.Streams[r.Stream])); takes != nil && !takes(d.Body) {
				return nil
			}
			return d.Ack(false)
		})
		refusal, _ := errors.AsType[*amqp.Error](err)
		switch {
		case err == nil && o.mayHaveDropped(&t.Case, messages, bytes):
			unsure = fmt.Errorf("%w what the limits in %s have removed", driver.ErrUnknown, queueArguments)
		case err == nil:
		case refusal != nil && refusal.Code == amqp.NotFound && strings.Contains(refusal.Reason, "no queue"):
			// It is gone. The code is the same for one whose node is down.
		case refusal != nil && refusal.Code == amqp.AccessRefused:
			return fmt.Errorf("%w: %s", driver.ErrUnknown, refusal.Reason)
		default:
			return fmt.Errorf("read queue %s: %w", queue, err)
		}
	}
	return cmp.Or(c.close(ctx), unsure)
}

// emptyQueue passes the messages of a queue to take, until it has none and no other consumer can hold any.
//
// A quorum queue without a leader counts 0 messages and 0 consumers, whereas basic.get needs the leader. So the counts are
// believed only between two calls of basic.get that find nothing.
func emptyQueue(c *conn, queue string, prefetch int, take func(*amqp.Delivery) error) error {
	ch, err := c.Channel()
	if err != nil {
		return err
	}
	defer ch.Close()
	if err := ch.Qos(prefetch, 0, false); err != nil {
		return err
	}
	for wasEmpty := false; ; {
		q, err := ch.QueueDeclarePassive(queue, true, false, false, false, nil)
		if err == nil && q.Messages > 0 {
			wasEmpty, err = false, consumeAtLeast(ch, queue, q.Messages, take)
		}
		if err != nil {
			return err
		}
		if q.Consumers > 0 {
			return errors.New("the server has not yet noticed that a consumer is gone")
		}
		d, got, err := ch.Get(queue, false)
		if got {
			err = take(&d)
		}
		if err != nil || wasEmpty && !got {
			return err
		}
		wasEmpty = !got
	}
}

// consumeAtLeast passes n messages to take, and those that are on their way by then.
func consumeAtLeast(ch *amqp.Channel, queue string, n int, take func(*amqp.Delivery) error) error {
	const tag = "final-read"
	deliveries, err := ch.Consume(queue, tag, false, false, false, false, nil)
	if err != nil {
		return err
	}
	for d := range deliveries { // to the end in any case, or the library's goroutine would stay
		if err == nil {
			err = take(&d)
		}
		if n--; n == 0 && err == nil {
			err = ch.Cancel(tag, false)
		}
	}
	return err
}
