package rabbitmq

import (
	"context"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
)

// This file finds how much of its max-length-bytes a queue has used. AMQP counts only messages.

// weigh renews the weight of a queue that needs one, but seldom, because the management API is slow.
func (v *survey) weigh(ctx context.Context, q *reachedQueue) error {
	const pause = 500 * time.Millisecond
	if !q.needsWeight() || time.Since(q.weighedAt) < pause {
		return nil
	}
	told, err := v.management.weigh(ctx, q.name)
	if err == nil && (told.WhyUnknown() == "" || q.weight.WhyUnknown() != "") {
		q.weight = told
	}
	q.weighedAt = time.Now()
	return err
}

func (q *reachedQueue) needsWeight() bool {
	_, inBytes := q.limit(maxLengthBytes)
	return inBytes && !q.own && q.Type != amqp.QueueTypeStream
}

// weighFirst waits for statistics that have the messages which were there before the run.
func (v *survey) weighFirst(ctx context.Context, q *reachedQueue) error {
	if !q.needsWeight() {
		return nil
	}
	old, _ := v.server.BeforeClients("waiting in "+q.name, func() driver.Told[int64] { return driver.Known(int64(q.first.Messages)) }).Get()
	for renewed := time.Now().Add(statisticsAge + time.Second); v.management != nil && time.Now().Before(renewed); time.Sleep(statisticsAge / 50) {
		if w, _ := q.weight.Get(); w.messages >= old {
			break
		}
		if err := v.weigh(ctx, q); err != nil {
			return err
		}
	}
	w, _ := q.weight.Get()
	if q.bytesAtFirst = w.bytes; old > 0 {
		q.unweighed = q.weight.WhyUnknown()
	}
	return nil
}

// usage is what the waiting messages take of a limit.
type usage struct {
	most          int64 // from which the room follows
	seen, atFirst int64 // from which it follows that the queue has become full
}

// bytes takes no mean: whatever the statistics have weighed may still be there, and any other message may be the load's largest.
func (q *reachedQueue) bytes(c *driver.Case) usage {
	w, weighed := q.weight.Get()
	waiting := int64(q.now.Messages)
	if waiting == 0 {
		return usage{}
	}
	further := max(0, waiting-w.messages)
	if q.isRead() && q.now != q.first { // those of the load may have taken the place of others
		further = waiting
	}
	u := usage{most: w.bytes + further*int64(c.LargestMessage()), seen: w.bytes, atFirst: q.bytesAtFirst}
	if !weighed {
		u.seen = max(0, waiting-int64(q.first.Messages)) * int64(c.MessageBytes())
	}
	return u
}
