package core

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats.go"

	"felix/internal/felix/fifo"
	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/socket"
)

// queues stand between a connection and its subscribers where the connection must be read although one of them is slow.
type queues struct {
	// With drops, each queue drops what exceeds the limits, as those of nats.go do. Without, the connection is not read while
	// all together have more than maxBytes.
	drops                 bool
	maxMessages, maxBytes int

	mu      sync.Mutex // also guards each queue
	notFull sync.Cond
	memory  int // of the messages in all queues
}

// newQueues returns the queues of one connection, or nil if it needs none.
func newQueues(t *driver.Trial) *queues {
	c, qs := &t.Case, &queues{}
	qs.notFull.L = &qs.mu
	switch {
	case workload.Has(c, workload.PublishingSubscribers): // a request is answered while its connection still has it
		return nil
	case c.Policy == driver.PolicyProduction:
		const fullQueues = 16 // more subscriptions share the library's limits as if they were so many
		sharing := max(fullQueues, c.Subscribers())
		qs.drops = true
		qs.maxMessages = max(1, nats.DefaultSubPendingMsgsLimit*fullQueues/sharing)
		qs.maxBytes = max(c.LargestMessage(), nats.DefaultSubPendingBytesLimit*fullQueues/sharing)
	case c.SubConns < c.Subscribers(), len(c.Stall) > 0, c.Works(): // others need their messages, and the server its PONG
		qs.maxBytes = t.InboxBytes()
	default:
		return nil
	}
	return qs
}

func (qs *queues) add() *queue {
	q := &queue{queues: qs}
	q.arrived.L = &qs.mu
	return q
}

// queue is the mailbox of one subscription.
type queue struct {
	*queues
	arrived  sync.Cond
	messages fifo.Queue[*socket.Buffer]
	bytes    int   // of the payloads
	err      error // why the subscription has ended
	dropped  atomic.Uint64
}

func memoryOf(message *socket.Buffer) int {
	const overhead = 32 // a Buffer, and the pointer to it
	return cap(message.Bytes) + overhead
}

func (q *queue) Put(payload []byte) {
	message := socket.Borrow(len(payload))
	message.Bytes = append(message.Bytes, payload...)
	q.mu.Lock()
	defer q.mu.Unlock()
	for !q.drops && q.memory > q.maxBytes && q.err == nil {
		q.notFull.Wait()
	}
	switch {
	case q.err != nil:
		message.Return()
	case q.drops && (q.messages.Len() >= q.maxMessages || q.bytes+len(payload) > q.maxBytes):
		q.dropped.Add(1)
		message.Return()
	default:
		q.messages.Push(message)
		q.bytes += len(payload)
		q.memory += memoryOf(message)
		q.arrived.Signal()
	}
}

// Run delivers what has arrived before the connection ended, too.
func (q *queue) Run(ctx context.Context, deliver func([][]byte)) error {
	stop := context.AfterFunc(ctx, func() { q.End(ctx.Err()) })
	defer stop()
	for batch := make([][]byte, 1); ; {
		message, err := q.take()
		if err != nil {
			return err
		}
		if batch[0] = message.Bytes; ctx.Err() == nil {
			deliver(batch)
		}
		message.Return()
	}
}

func (q *queue) take() (*socket.Buffer, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.messages.Len() == 0 {
		if q.err != nil {
			return nil, q.err
		}
		q.arrived.Wait()
	}
	message := q.messages.Pop()
	q.bytes -= len(message.Bytes)
	q.memory -= memoryOf(message)
	q.notFull.Signal()
	return message, nil
}

func (q *queue) End(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.err = cmp.Or(q.err, err)
	q.arrived.Signal()
	q.notFull.Signal()
}

func (q *queue) Dropped() uint64 { return q.dropped.Load() }
