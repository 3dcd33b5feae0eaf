package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/latencydemo/driver"
)

// minChannelLife limits how often a channel is renewed.
const minChannelLife = 250 * time.Millisecond

var errLost = &driver.PublishError{Cause: "connection lost", Err: errors.New("the channel ended before the confirm")}

// nackError returns the outcome of a message that a queue has not accepted. The other queues of the exchange may have, and a
// queue that fails may have delivered the message first.
func nackError(c *driver.Case) error {
	const cause = "basic.nack, as from a queue that is full or down"
	partly := c.Fanout > 1 || workload.Has(c, workload.PlannedOutage)
	return &driver.PublishError{Cause: cause, Refused: true, Partly: partly, Err: errors.New(cause)}
}

// batch is what one call of PublishFunc has sent.
type batch struct {
	messages []sentMessage
	answer   *driver.Answer
}

type sentMessage struct {
	confirm *amqp.DeferredConfirmation
	id      messageID
}

// messageID is the start of a body, where the benchmark has its stamp. A return has no delivery tag, and a property that
// named the message would add to what is measured.
type messageID [32]byte

func idOf(body []byte) (id messageID) {
	copy(id[:], body)
	return id
}

// awaitConfirms resolves the batches of ch until it is closed. It reports why the server has closed it, as for a missing
// permission or too large a message.
func (p *publishers) awaitConfirms(ch *channel, closed <-chan *amqp.Error) {
	defer ch.flow.resume() // the publishers then learn that the channel has ended
	for {
		select {
		case b := <-ch.unconfirmed:
			p.resolve(ch, b)
		case r, open := <-ch.returns:
			ch.noteReturn(&r, open)
		case active, open := <-ch.flow.requests:
			ch.flow.note(active, open)
		case reason := <-closed:
			if reason != nil && reason.Server {
				err := fmt.Errorf("the server closed a publisher's channel: %s", reason.Reason)
				if reason.Code == amqp.AccessRefused {
					err = driver.Permanent(err)
				}
				p.Fail(err)
			}
			if silent, ok := errors.AsType[*driver.TimeoutError](optional.OrZero(ch.conn.socket.readErr.Load())); ok {
				p.Fail(silent)
			}
			_ = ch.turn.Drain(context.Background()) // a batch that is being written is the last one; never fails
			for len(ch.unconfirmed) > 0 {
				p.resolve(ch, <-ch.unconfirmed)
			}
			return
		}
	}
}

// watchFirstConfirm ends the connection if a new channel gets no answer. In RabbitMQ 3.10, one that began while the leader of a
// quorum queue was frozen keeps asking that node, for seconds with each message. A channel that has worked follows the queue to
// its next leader, long before a new one can, so it is never given up.
func (p *publishers) watchFirstConfirm(ch *channel) (stop func()) {
	ch.answered.Store(false)
	return p.server.Watch(p.firstConfirm, driver.Watched{
		State: func() (uint64, bool) { return 0, len(ch.window) > 0 && !ch.answered.Load() },
		Expire: func(err error) {
			p.Fail(fmt.Errorf("no confirm: %w", err))
			ch.conn.socket.abort()
		},
	})
}

// resolve waits for the confirms of b. The library completes them also when the channel ends.
func (p *publishers) resolve(ch *channel, b batch) {
	for _, m := range b.messages {
		acked := ch.await(m.confirm)
		if !ch.answered.Load() {
			ch.answered.Store(true)
		}
		err := ch.returned[m.id]
		switch {
		case err != nil:
			delete(ch.returned, m.id)
		case acked:
		case ch.IsClosed():
			err = errLost
		default:
			err = p.nacked
			ch.stale.Store(p.renews && time.Since(ch.openedAt) > minChannelLife)
		}
		b.answer.Resolve(err)
	}
	ch.window.Leave(len(b.messages))
}

// await is confirm.Wait, but takes the returns and the requests to pause that arrive meanwhile.
func (ch *channel) await(confirm *amqp.DeferredConfirmation) (acked bool) {
	for {
		select {
		case <-confirm.Done():
			return confirm.Acked()
		case r, open := <-ch.returns:
			ch.noteReturn(&r, open)
		case active, open := <-ch.flow.requests:
			ch.flow.note(active, open)
		}
	}
}

func (ch *channel) noteReturn(r *amqp.Return, open bool) {
	if !open {
		ch.returns = nil
		return
	}
	cause := "basic.return: " + r.ReplyText
	ch.returned[idOf(r.Body)] = &driver.PublishError{Cause: cause, Refused: true, Err: errors.New(cause)}
}
