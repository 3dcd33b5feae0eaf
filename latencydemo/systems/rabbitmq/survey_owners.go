package rabbitmq

import (
	"context"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// holdsOthers reports whether a queue had messages of others before the run. It reads only what it can read without taking it
// from anybody: a stream, or a classic queue that the subscribers are about to read. In any other, all that waits is of others.
func (v *survey) holdsOthers(ctx context.Context, q *reachedQueue) bool {
	held, _ := v.server.BeforeClients("others in "+q.name, func() driver.Told[int64] {
		switch isStream := q.Type == amqp.QueueTypeStream; {
		case !isStream && (q.first.Messages == 0 || !q.subscribed || q.Type != amqp.QueueTypeClassic):
			return driver.Known(int64(q.first.Messages))
		case v.findOther(ctx, q, isStream):
			return driver.Known[int64](1)
		case isStream:
			return driver.Unknown[int64]("AMQP does not tell where a stream ends")
		}
		return driver.Known[int64](0)
	}).OrDoubt(&v.always, "stream "+q.name+" holds messages of others")
	return held > 0
}

// findOther also returns true if it could not read all. What it has got of a queue goes back when its channel closes.
func (v *survey) findOther(ctx context.Context, q *reachedQueue, isStream bool) (found bool) {
	const prefetch, silence = 100, time.Second
	deadline := time.Now().Add(clients.TimeToRead)
	isOther := func(d amqp.Delivery) bool {
		return !clients.FromBench(v.server, d.Body) || time.Now().After(deadline) || ctx.Err() != nil
	}
	ch, err := v.conn.Channel()
	if err != nil {
		return true
	}
	defer ch.Close()
	for !isStream {
		if d, got, err := ch.Get(q.name, false); err != nil || !got || isOther(d) {
			return err != nil || got
		}
	}
	if ch.Qos(prefetch, 0, false) != nil {
		return true
	}
	deliveries, err := ch.Consume(q.name, "", false, false, false, false, amqp.Table{"x-stream-offset": "first"})
	for err == nil {
		select {
		case d, open := <-deliveries:
			if !open || isOther(d) {
				return true
			}
			err = d.Ack(false)
		case <-time.After(silence):
			return false
		}
	}
	return true
}
