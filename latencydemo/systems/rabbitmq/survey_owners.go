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
	const yes = 1
	held, _ := v.server.BeforeClients("others in "+q.name, func() driver.Told[int64] {
		isStream := q.Type == amqp.QueueTypeStream
		others := isStream || q.first.Messages > 0
		if others && (isStream || q.subscribed && q.Type == amqp.QueueTypeClassic) {
			others = v.findOther(ctx, q, isStream)
		}
		if others {
			return driver.Known[int64](yes)
		}
		return driver.Known[int64](0)
	}).Get()
	return held == yes
}

// findOther also returns true if it could not read all. What it has got of a queue goes back when its channel closes.
func (v *survey) findOther(ctx context.Context, q *reachedQueue, isStream bool) (found bool) {
	const prefetch, silence = 100, time.Second // AMQP does not tell where a stream ends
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
