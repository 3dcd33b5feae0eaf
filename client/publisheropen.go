package client

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"felix/internal/transport"
)

// NewPublisher returns a Publisher with PublishConnPool connections and PublishStreamsPerConn
// authenticated streams per connection. It opens them concurrently, and fails if any of them fails.
func (c *Client) NewPublisher(ctx context.Context) (*Publisher, error) {
	p, err := c.openPublisher(ctx)
	if err != nil {
		return nil, fmt.Errorf("open publisher: %w", err)
	}
	return p, nil
}

func (c *Client) openPublisher(ctx context.Context) (*Publisher, error) {
	if c.closed() {
		return nil, errClientClosed
	}
	conns, streams, err := c.openPublishStreams(ctx)
	if err != nil {
		return nil, err
	}
	p := startPublisher(c, conns, streams)
	if !c.addPublisher(p) { // Client.Close was called in the meantime
		cancelled, cancel := context.WithCancel(ctx)
		cancel() // nothing was published, so Close need not wait
		return nil, errors.Join(errClientClosed, p.Close(cancelled))
	}
	return p, nil
}

// openPublishStreams opens the connections and streams of a Publisher concurrently. The streams are
// grouped by connection. If any of them fails, it closes all the connections.
func (c *Client) openPublishStreams(ctx context.Context) ([]*transport.Conn, []*authStream, error) {
	perConn := c.cfg.PublishStreamsPerConn
	conns := make([]*transport.Conn, c.cfg.PublishConnPool)
	streams := make([]*authStream, len(conns)*perConn)
	group, groupCtx := errgroup.WithContext(ctx)
	for i := range conns {
		connStreams := streams[i*perConn : (i+1)*perConn]
		group.Go(func() error {
			first, err := c.takeConn(groupCtx, "publisher") // a connection comes with its first stream
			if err != nil {
				return err
			}
			conns[i] = first.conn
			connStreams[0] = first
			for j := 1; j < perConn; j++ {
				group.Go(func() error {
					s, err := c.openStream(groupCtx, first.conn)
					connStreams[j] = s
					return err
				})
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		closeConns(conns)
		return nil, nil, err
	}
	return conns, streams, nil
}

// startPublisher returns a Publisher with a running worker for each stream.
func startPublisher(c *Client, conns []*transport.Conn, streams []*authStream) *Publisher {
	p := &Publisher{
		client:    c,
		cfg:       c.cfg,
		conns:     conns,
		admission: admission{budget: semaphore.NewWeighted(c.cfg.PublishInflightBytes)},
		calls:     openCalls{idle: make(chan struct{})},
		closing:   make(chan struct{}),
		closed:    make(chan struct{}),
		refused:   map[string]uint64{},
		failed:    map[string]uint64{},
	}
	for i, s := range streams {
		w := newWorker(p, i, s)
		p.workers = append(p.workers, w)
		p.loops.Go(w.writeLoop)
		p.loops.Go(w.readLoop)
	}
	return p
}
