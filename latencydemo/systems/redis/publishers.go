package redis

import (
	"cmp"
	"context"
	"fmt"

	"felix/internal/felix/fifo"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/socket"
	"felix/latencydemo/systems/redis/resp"
)

func (pubSub) Publishers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Publishers, error) {
	return socket.DialPublishers(ctx, t, s, func(failure *driver.Failure) (socket.Client, error) {
		conn, err := connect(ctx, t, s)
		if err != nil {
			return nil, err
		}
		c := &publisherConn{Conn: conn, failure: failure}
		c.Spread = spreadOf(t)
		c.start(t)
		return c, nil
	})
}

// publisherConn sends commands without waiting for the replies to earlier ones. Only the socket limits how many are under way.
type publisherConn struct {
	*socket.Conn
	failure *driver.Failure // receives a refusal for lack of permission
	adding  *adding         // nil unless the messages go to Streams

	// Guarded by the lock of Conn.
	unanswered fifo.Queue[request]
	refused    error // a refusal that had no ack to carry it, and so fails the next publish
}

// request is a batch or a ping that waits for replies.
type request struct {
	replies int
	answer  *driver.Answer // nil if nobody asked for an ack
	ping    bool
}

func (c *publisherConn) AddBatch(_ context.Context, stream string, payloads [][]byte, acks driver.Acks) (driver.Ack, error) {
	if c.refused != nil {
		return nil, c.refused
	}
	if c.adding != nil {
		c.adding.add(c.Conn, stream, payloads)
	} else {
		for _, payload := range payloads {
			channel := c.SubjectOf(stream, payload)
			c.Commit(appendPublish(c.Space(publishOverhead+len(channel)+len(payload)), channel, payload))
		}
	}
	if acks == driver.AcksNone {
		c.unanswered.Push(request{replies: len(payloads)})
		return driver.Accepted, nil
	}
	answer := driver.NewAnswer(len(payloads))
	c.unanswered.Push(request{replies: len(payloads), answer: answer})
	return answer, nil
}

func (c *publisherConn) Ping() {
	c.Add(pingCommand)
	c.unanswered.Push(request{replies: 1, ping: true})
}

func (c *publisherConn) Handle(data []byte) (int, error) {
	var r reply
	n, err := r.read(data)
	if n == 0 {
		return 0, err
	}
	c.Lock()
	defer c.Unlock()
	switch {
	case c.unanswered.Len() == 0:
		return 0, cmp.Or(r.err(), socket.Garbled(data))
	case r.kind == c.kindOfAck(), c.unanswered.Front().ping: // even a refused ping is a sign of life
		c.resolve(nil)
	case r.kind == resp.KindError:
		c.resolve(c.refusalOf(r.err()))
	default: // a PONG must not pass for the ack that the server has left out
		return 0, socket.Garbled(data)
	}
	return n, nil
}

// kindOfAck tells the reply to PUBLISH, which counts receivers, from that to XADD, which is the ID of the entry.
func (c *publisherConn) kindOfAck() byte {
	if c.adding != nil {
		return resp.KindString
	}
	return resp.KindInteger
}

// resolve gives the oldest unanswered command its outcome.
func (c *publisherConn) resolve(outcome error) {
	oldest := c.unanswered.Front()
	if oldest.answer != nil {
		oldest.answer.Resolve(outcome)
	} else if c.refused == nil {
		c.refused = outcome
	}
	if oldest.replies--; oldest.replies == 0 {
		c.unanswered.Pop()
	}
}

// refusalOf returns the outcome of a message to which the server replied with an error. If a permission is missing, every
// later publish would be refused too, so it also ends the trial.
func (c *publisherConn) refusalOf(reply error) error {
	if isNoPerm(reply) {
		c.failure.Fail(driver.Permanent(fmt.Errorf("the server refused a publish: %w", reply)))
	}
	return &driver.PublishError{Cause: reply.Error(), Refused: true, Err: reply}
}

func (c *publisherConn) Ended(err error) {
	for lost := socket.Lost(err); c.unanswered.Len() > 0; {
		c.resolve(lost)
	}
}

func (c *publisherConn) Flush(ctx context.Context) error {
	c.Lock()
	defer c.Unlock()
	err := c.Await(ctx, func() bool { return c.unanswered.Len() == 0 })
	return cmp.Or(err, c.refused)
}
