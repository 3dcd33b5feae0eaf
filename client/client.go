package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// Client publishes to and subscribes from one broker, on behalf of one tenant. It is safe for
// concurrent use.
type Client struct {
	cfg    Config
	events *eventPool // connections for subscriptions and cache requests
	losses lossLog
	link   *link // nil without Config.Reconnect

	renewing sync.Map // has each *transport.Conn for which keepTokenFresh runs

	mu         sync.Mutex              // guards the fields in this group
	closing    bool                    // Close has begun
	publishers map[*Publisher]struct{} // open publishers, which Close must close
	// spare is the connection that Dial opened, with its first stream. It is nil once takeConn has
	// handed it out, and with Config.Reconnect.
	spare *authStream

	closeOnce sync.Once
	closeErr  error
}

var errClientClosed = fmt.Errorf("client: %w", net.ErrClosed)

// Dial connects to the broker and returns a Client. It opens and authenticates one connection
// immediately, so that a wrong address, certificate or token is reported early, as ErrUnreachable,
// ErrCertificate, ErrHandshake or ErrAuth.
//
// The first subscription reuses this connection, or without Config.Reconnect the first Publisher if that
// comes earlier. Further connections are opened on demand.
//
// Without a deadline in ctx, Dial takes at most the transport's handshake timeout plus 5 s for the
// authentication.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	cfg, err := cfg.resolve()
	if err != nil {
		return nil, fmt.Errorf("client configuration: %w", err)
	}
	c := &Client{cfg: cfg, losses: lossLog{logger: cfg.Logger}, publishers: map[*Publisher]struct{}{}}
	c.events = newEventPool(c)
	if cfg.Reconnect != nil {
		err = c.startLink(ctx)
	} else {
		c.spare, err = c.dialFirst(ctx)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// dialFirst opens the connection of Dial.
func (c *Client) dialFirst(ctx context.Context) (*authStream, error) {
	s, err := c.dialConn(ctx, "client", wire.Auth{})
	if err == nil && s.stopping {
		s.conn.Close(transport.CodeDone, "")
		s, err = nil, fmt.Errorf("%s: %w", c.cfg.Addr, ErrShuttingDown)
	}
	if errors.Is(err, ErrShuttingDown) { // it has answered only for the sake of clients that come back
		err = &kindError{kind: ErrUnreachable, err: err}
	}
	return s, err
}

// takeConn provides a connection for the caller's exclusive use and returns its first authenticated
// stream. It hands out the connection that Dial opened if that connection is unused and still alive,
// and dials a new one otherwise. role, such as "publisher", labels a new connection in the statistics.
func (c *Client) takeConn(ctx context.Context, role string, series wire.Series) (*authStream, error) {
	c.mu.Lock()
	spare := c.spare
	c.spare = nil
	c.mu.Unlock()
	if spare != nil {
		alive := spare.conn.Context().Err() == nil && !spare.expired()
		if alive {
			return spare, nil
		}
		spare.conn.Close(transport.CodeDone, "") // frees its socket
	}
	return c.dialConn(ctx, role, wire.Auth{Series: series})
}

// Close closes all publishers, subscriptions and connections, and waits for the Client's goroutines to
// exit. It passes ctx to each Publisher.Close and returns their joined errors, which count the batches
// that the broker did not confirm. A second call waits for the first and returns the same error.
func (c *Client) Close(ctx context.Context) error {
	c.closeOnce.Do(func() { c.closeErr = c.closeAll(ctx) })
	return c.closeErr
}

// closeAll does the work of the first call of Close. It closes everything concurrently.
func (c *Client) closeAll(ctx context.Context) error {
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
	if c.link != nil {
		c.link.close()
	}
	c.losses.flush()
	return errors.Join(errs...)
}

// closed reports whether Close has been called.
func (c *Client) closed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closing
}

// orClosed returns errClientClosed if Close has been called, and err otherwise. After Close, err is
// only a symptom of the shutdown.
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

// dialConn opens a connection and authenticates its first stream, as openStreamAs does. role labels the connection in the
// statistics, unless Config.Transport sets another label.
func (c *Client) dialConn(ctx context.Context, role string, as wire.Auth) (*authStream, error) {
	transportCfg := c.cfg.Transport
	if transportCfg.Role == "" {
		transportCfg.Role = role
	}
	resolved, _ := transportCfg.Resolve() // transport.Dial reports the error
	for giveUp := time.Now().Add(resolved.HandshakeTimeout); ; {
		conn, err := transport.Dial(ctx, c.cfg.Addr, c.cfg.TLS, transportCfg)
		if err != nil {
			return nil, dialError(err)
		}
		s, err := c.openStreamAs(ctx, conn, as)
		if err == nil {
			c.startHeartbeat(s)
			return s, nil
		}
		code := transport.CodeDone
		if as.Refusals != nil { // the broker may have moved the series here, and must not forget it
			code = transport.CodeSilent
		}
		conn.Close(code, "")
		if !transport.RefusedByServer(err) || time.Now().After(giveUp) {
			return nil, fmt.Errorf("%s: %w", c.cfg.Addr, err)
		}
		select { // the broker's accept queue was full
		case <-time.After(rand.N(2 * transport.RetryPause)):
		case <-ctx.Done(): // the next dial says so
		}
	}
}

func (c *Client) startHeartbeat(first *authStream) {
	switch {
	case !first.heartbeats:
	case c.link != nil:
		first.conn.StartHeartbeat(transport.RedialPeriod)
	default:
		first.conn.StartHeartbeat(0)
	}
}

// dialError classifies an error from transport.Dial as ErrUnreachable, ErrCertificate or ErrHandshake.
// A cancellation by the caller is returned unchanged.
func dialError(err error) error {
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case errors.Is(err, transport.ErrUntrusted):
		return &kindError{kind: ErrCertificate, err: err}
	case handshakeRefused(err):
		return &kindError{kind: ErrHandshake, err: err}
	}
	return &kindError{kind: ErrUnreachable, err: err}
}

// handshakeRefused reports whether err means that the peer answered but the QUIC or TLS handshake
// failed.
func handshakeRefused(err error) bool {
	var transportErr *quic.TransportError
	if errors.As(err, &transportErr) && transportErr.ErrorCode.IsCryptoError() {
		return true
	}
	return errors.As(err, new(*quic.ApplicationError)) ||
		errors.As(err, new(*quic.VersionNegotiationError))
}

// kindError makes errors.Is match kind, such as ErrUnreachable, without changing the text of err.
type kindError struct{ kind, err error }

func (e *kindError) Error() string   { return e.err.Error() }
func (e *kindError) Unwrap() []error { return []error{e.kind, e.err} }

// ctxMutex is a mutex whose waiters can give up when their context is done. It is a channel of
// capacity 1: a send locks it, and a receive unlocks it. Create one with newCtxMutex.
type ctxMutex chan struct{}

func newCtxMutex() ctxMutex { return make(ctxMutex, 1) }

// lock blocks until it holds the mutex. If ctx is done first, it returns ctx's error.
func (m ctxMutex) lock(ctx context.Context) error {
	select {
	case m <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// unlock releases the mutex. It need not be called by the goroutine that locked it.
func (m ctxMutex) unlock() { <-m }
