package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// connectTimeout is the usual time for connecting and logging in.
const connectTimeout = 10 * time.Second

// conn is a connection that never reconnects.
type conn struct {
	*amqp.Connection
	socket  *socket
	timeout driver.Timeout // of a request
}

// dial connects and logs in to the virtual host of s. wrap, unless it is nil, wraps the socket.
func dial(ctx context.Context, s *driver.Server, wrap func(net.Conn) net.Conn) (*conn, error) {
	return dialBeating(ctx, s, 0, wrap)
}

// dialBeating is dial with a heartbeat of the client's choice. 0 accepts that of the server.
func dialBeating(ctx context.Context, s *driver.Server, beat time.Duration, wrap func(net.Conn) net.Conn) (c *conn, err error) {
	err = s.AtLeast(connectTimeout).Within(ctx, func(ctx context.Context) error {
		return s.Connect(ctx, func(ctx context.Context, tcp net.Conn) error {
			c, err = logIn(ctx, s, tcp, beat, wrap)
			return err
		})
	})
	return c, err
}

func logIn(ctx context.Context, s *driver.Server, tcp net.Conn, beat time.Duration, wrap func(net.Conn) net.Conn) (*conn, error) {
	raw, err := s.Secure(ctx, tcp)
	if err != nil {
		return nil, err
	}
	if wrap != nil {
		raw = wrap(raw)
	}
	c := &conn{socket: &socket{Conn: raw}, timeout: s.AtLeast(clients.ServerTimeout)}
	properties := amqp.NewConnectionProperties()
	properties.SetClientConnectionName("latencydemo")
	config := amqp.Config{Vhost: vhostOf(s), Locale: "en_US", Properties: properties, Heartbeat: beat}
	for _, mechanism := range mechanisms(s) {
		config.SASL = append(config.SASL, askingWhy{mechanism, properties})
	}
	err = c.ask(ctx, func() (err error) {
		c.Connection, err = amqp.Open(c.socket, config)
		return err
	})
	if err != nil {
		c.socket.abort()
		if s.TLS == nil && c.socket.gotTLSAlert.Load() {
			return nil, driver.ErrNeedsTLS
		}
		if readErr := optional.OrZero(c.socket.readErr.Load()); errors.Is(err, amqp.ErrCredentials) && tellsWhy(c.Connection) {
			err = fmt.Errorf("the connection ended during the login: %w", cmp.Or(readErr, io.ErrUnexpectedEOF))
		} else {
			err = loginError(err, config.Vhost, readErr)
		}
		return nil, driver.Unanswered(err, c.socket.greeted.Load())
	}
	return c, nil
}

func vhostOf(s *driver.Server) string { return cmp.Or(s.Path, "/") }

const guestUser = "guest"

// mechanisms returns the ways to log in, best first. Without credentials, these are the client's certificate and the user
// guest, whom a new server accepts from its own machine.
func mechanisms(s *driver.Server) []amqp.Authentication {
	if s.User != "" || s.Password != "" {
		return []amqp.Authentication{&amqp.PlainAuth{Username: s.User, Password: s.Password}}
	}
	asGuest := &amqp.PlainAuth{Username: guestUser, Password: guestUser}
	if s.TLS != nil && len(s.TLS.Certificates) > 0 {
		return []amqp.Authentication{&amqp.ExternalAuth{}, asGuest}
	}
	return []amqp.Authentication{asGuest}
}

// failureClose is the capability with which a server says that it refuses a login. Without it, it only hangs up, as it does when it
// stops.
const failureClose = "authentication_failure_close"

// askingWhy adds failureClose to the capabilities of the client. The library replaces those just before it calls Response.
type askingWhy struct {
	amqp.Authentication
	properties amqp.Table
}

func (a askingWhy) Response() string {
	if capabilities, ok := a.properties["capabilities"].(amqp.Table); ok {
		capabilities[failureClose] = true
	}
	return a.Authentication.Response()
}

func tellsWhy(c *amqp.Connection) bool {
	capabilities, _ := c.Properties["capabilities"].(amqp.Table)
	tells, _ := capabilities[failureClose].(bool)
	return tells
}

// loginError names the cause of a failed handshake. The library reports only the text of readErr, the socket's error.
func loginError(err error, vhost string, readErr error) error {
	refusal, isAMQP := errors.AsType[*amqp.Error](err)
	switch {
	case !isAMQP:
		return err
	case errors.Is(err, amqp.ErrVhost) || refusal.Code == amqp.NotAllowed:
		return &driver.HintError{
			Err:  fmt.Errorf("virtual host %q: %s", vhost, refusal.Reason),
			Hint: "name a virtual host in which the user has permissions, as in amqp://HOST/NAME; without one it is /",
		}
	case refusal.Code == amqp.AccessRefused:
		return fmt.Errorf("%w: %s", driver.ErrLogin, refusal.Reason)
	case readErr != nil && !errors.Is(readErr, net.ErrClosed):
		return fmt.Errorf("no greeting in AMQP 0-9-1: %w", readErr)
	}
	return fmt.Errorf("no greeting in AMQP 0-9-1: %w", err)
}

// dialAll opens n connections with dialOne. If one fails, it closes the others.
func dialAll(ctx context.Context, n int, dialOne func(ctx context.Context, i int) (*conn, error)) ([]*conn, error) {
	conns := make([]*conn, n)
	err := clients.ForEach(ctx, n, driver.MaxDials(n), func(_ context.Context, i int) (err error) {
		conns[i], err = dialOne(ctx, i)
		return err
	})
	if err != nil {
		_ = closeAll(ctx, slices.DeleteFunc(conns, func(c *conn) bool { return c == nil })) // err says more
		return nil, err
	}
	return conns, nil
}

func closeAll(ctx context.Context, conns []*conn) error {
	errs := make([]error, len(conns))
	var closing sync.WaitGroup
	for i, c := range conns {
		closing.Go(func() { errs[i] = c.close(ctx) })
	}
	closing.Wait()
	return cmp.Or(errs...)
}

// close waits until the server has handled all that was sent. A connection that has already ended is no error here,
// because its publishers and subscribers have reported that.
func (c *conn) close(ctx context.Context) error {
	defer c.socket.abort()
	if err := c.ask(ctx, c.Close); !errors.Is(err, amqp.ErrClosed) {
		return err
	}
	return nil
}

// ask calls request, which waits for the server. The library can give up on no request, so the connection ends if ctx is
// done or c.timeout passes first.
func (c *conn) ask(ctx context.Context, request func() error) error {
	return c.timeout.Within(ctx, func(ctx context.Context) error {
		stop := context.AfterFunc(ctx, c.socket.abort)
		err := request()
		if !stop() {
			return fmt.Errorf("wait for the server: %w", ctx.Err())
		}
		return err
	})
}

// socket lets the messages of a batch share a write. The library alone would write each by itself, in pieces of 4 KiB.
type socket struct {
	net.Conn

	mu   sync.Mutex
	held bool   // whether Write collects in out
	out  []byte // what is not sent yet

	readErr atomic.Pointer[error]

	greeted     atomic.Bool // whether the server has sent anything
	gotTLSAlert atomic.Bool // whether it began with one, which is how a port for TLS answers plain AMQP
}

func (s *socket) Read(b []byte) (int, error) {
	const tlsAlert = 21 // the type of its record; no frame of AMQP has that type
	n, err := s.Conn.Read(b)
	if !s.greeted.Load() && n > 0 {
		s.greeted.Store(true)
		s.gotTLSAlert.Store(b[0] == tlsAlert)
	}
	if err != nil {
		s.readErr.Store(new(err))
	}
	return n, err
}

func (s *socket) Write(b []byte) (int, error) {
	const maxHeld = 64 << 10
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.held {
		return s.Conn.Write(b)
	}
	s.out = append(s.out, b...)
	if len(s.out) < maxHeld {
		return len(b), nil
	}
	return len(b), s.flush()
}

// hold collects what is written until release is called.
func (s *socket) hold() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = true
}

func (s *socket) release() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = false
	return s.flush()
}

func (s *socket) flush() (err error) {
	if len(s.out) > 0 {
		_, err = s.Conn.Write(s.out)
		s.out = s.out[:0]
	}
	return err
}

// abort ends the connection without a word, and with it every call that waits for the server.
func (s *socket) abort() { _ = s.Close() } // fails if it has ended already
