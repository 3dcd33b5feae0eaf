package redis

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"

	"felix/internal/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// Redis has two implementations of driver.Publishers. Both spread the publishers of one process
// over its connections, round-robin.
//
//   - A synchronous publisher sends a batch through go-redis and waits for the replies itself. It
//     needs no background goroutines.
//   - An asynchronous publisher queues the batch on a asyncConn and returns, so that several
//     batches can be in flight.

type syncPublishers struct {
	*driver.Failure
	channels []string        // by stream
	clients  []*redis.Client // one per connection
}

func dialSyncPublishers(ctx context.Context, s *driver.Server, conns int) (driver.Publishers, error) {
	p := &syncPublishers{channels: s.Streams, Failure: driver.NewFailure()}
	var err error
	p.clients, err = clients.DialAll(ctx, conns, func() (*redis.Client, error) {
		client, _, err := dial(ctx, s)
		return client, err
	})
	if err != nil {
		return nil, errors.Join(err, p.Close(ctx))
	}
	return p, nil
}

func (p *syncPublishers) Publisher(i int) driver.Publisher {
	return &syncPublisher{channels: p.channels, client: p.clients[i%len(p.clients)], failure: p.Failure}
}

// Flush has nothing to wait for, because PublishFunc leaves no batch unanswered.
func (p *syncPublishers) Flush(context.Context) error { return nil }

func (p *syncPublishers) Close(context.Context) error {
	var err error
	for _, client := range p.clients {
		err = errors.Join(err, client.Close())
	}
	return err
}

type syncPublisher struct {
	channels []string // by stream
	client   *redis.Client
	failure  *driver.Failure
	payloads driver.Batch
}

// PublishFunc sends the batch as one go-redis pipeline and waits for all replies.
func (p *syncPublisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), _ workload.Acks,
) (driver.Ack, error) {
	payloads := p.payloads.Make(sizes, fill)
	_, err := p.client.Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for _, payload := range payloads {
			pipe.Publish(ctx, p.channels[stream], payload)
		}
		return nil
	})
	if _, replied := errors.AsType[redis.Error](err); replied {
		err = refusalOf(err, p.failure)
	} else if err != nil {
		return nil, err
	}
	answer := driver.NewAnswer(1)
	answer.Resolve(err)
	return answer, nil
}

type asyncPublishers struct {
	*driver.Failure
	channels []string // by stream
	conns    []*asyncConn
}

func dialAsyncPublishers(ctx context.Context, s *driver.Server, conns int) (driver.Publishers, error) {
	p := &asyncPublishers{channels: s.Streams, Failure: driver.NewFailure()}
	var err error
	p.conns, err = clients.DialAll(ctx, conns, func() (*asyncConn, error) {
		client, conn, err := dial(ctx, s)
		if err != nil {
			return nil, err
		}
		return startAsyncConn(client, conn, p.Failure, conns), nil
	})
	if err != nil {
		return nil, errors.Join(err, p.Close(ctx))
	}
	return p, nil
}

func (p *asyncPublishers) Publisher(i int) driver.Publisher {
	return &asyncPublisher{channels: p.channels, conn: p.conns[i%len(p.conns)]}
}

func (p *asyncPublishers) Flush(ctx context.Context) error {
	for _, c := range p.conns {
		if err := c.flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Close flushes and closes the connections. After an error it no longer waits for replies.
func (p *asyncPublishers) Close(ctx context.Context) error {
	err := p.Flush(ctx)
	for _, c := range p.conns {
		if err != nil {
			c.abort(err)
		}
		err = errors.Join(err, c.shutDown())
	}
	return err
}

type asyncPublisher struct {
	channels []string // by stream
	conn     *asyncConn
}

// PublishFunc writes the payloads into a free batch of the connection and queues the batch. It
// blocks while no batch is free.
func (p *asyncPublisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), acks workload.Acks,
) (driver.Ack, error) {
	b, err := p.conn.freeBatch(ctx)
	if err != nil {
		return nil, err
	}
	b.channel = p.channels[stream]
	b.payloads = b.buffer.Make(sizes, fill)
	b.answer = nil
	ack := driver.Accepted
	if acks != workload.AcksNone {
		b.answer = driver.NewAnswer(1)
		ack = b.answer
	}
	p.conn.queue <- b // never blocks: the queue has room for all batches
	return ack, nil
}
