package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"

	"felix/internal/transport"
)

// Client talks to one broker as one tenant. Its methods may be called from several goroutines.
type Client struct {
	cfg    Config
	events *eventPool // connections for subscriptions and cache requests

	mu         sync.Mutex
	closing    bool        // Close has begun
	spare      *authStream // on the connection that Dial opened, until something uses it
	publishers map[*Publisher]struct{}

	closeOnce sync.Once
	closeErr  error
}

var errClientClosed = fmt.Errorf("client: %w", net.ErrClosed)

// Dial opens and authenticates one connection. So a wrong address, certificate or token fails here,
// with ErrUnreachable, ErrCertificate, ErrHandshake or ErrAuth.
//
// The first Publisher or the first subscription uses this connection. Further connections open when
// they are needed.
//
// Without a deadline in ctx, Dial takes at most the transport's handshake timeout plus 5 s for the
// authentication.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	cfg, err := cfg.resolve()
	if err != nil {
		return nil, fmt.Errorf("client configuration: %w", err)
	}
	c := &Client{cfg: cfg, publishers: map[*Publisher]struct{}{}}
	c.events = newEventPool(c)
	c.spare, err = c.dialConn(ctx, "client")
	if err != nil {
		return nil, err
	}
	return c, nil
}

// takeConn returns the first stream of a connection. It takes the connection that Dial opened if
// that is unused and still alive. Otherwise it opens a new one.
func (c *Client) takeConn(ctx context.Context, role string) (*authStream, error) {
	c.mu.Lock()
	s := c.spare
	c.spare = nil
	c.mu.Unlock()
	if s != nil {
		if s.conn.Context().Err() == nil {
			return s, nil
		}
		s.conn.Close(transport.CodeDone, "") // the connection is dead; Close frees its socket
	}
	return c.dialConn(ctx, role)
}

// Close closes the publishers (see Publisher.Close, which gets ctx), the subscriptions and the
// connections. It returns the errors of the publishers: what they could not confirm. When Close
// returns, all goroutines of the Client have ended. A second call waits for the first and returns
// the same error.
func (c *Client) Close(ctx context.Context) error {
	c.closeOnce.Do(func() {
		c.mu.Lock()
		c.closing = true
		spare := c.spare
		c.spare = nil
		publishers := slices.Collect(maps.Keys(c.publishers))
		c.mu.Unlock()

		errs := make([]error, len(publishers))
		var wg sync.WaitGroup
		for i, p := range publishers {
			wg.Go(func() { errs[i] = p.Close(ctx) })
		}
		wg.Go(c.events.close)
		if spare != nil {
			spare.conn.Close(transport.CodeDone, "")
		}
		wg.Wait()
		c.closeErr = errors.Join(errs...)
	})
	return c.closeErr
}

func (c *Client) closed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closing
}

// orClosed returns err, or errClientClosed if the Client is closed: then err is only a consequence.
func (c *Client) orClosed(err error) error {
	if c.closed() {
		return errClientClosed
	}
	return err
}

// addPublisher registers a publisher, so that Close closes it. It returns false if the Client is
// already closed.
func (c *Client) addPublisher(p *Publisher) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return false
	}
	c.publishers[p] = struct{}{}
	return true
}

func (c *Client) removePublisher(p *Publisher) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.publishers, p)
}
