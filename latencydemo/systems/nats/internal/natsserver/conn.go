package natsserver

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// Hooks customises a connection to nats-server.
type Hooks struct {
	OnError  func(error) // gets an error that the server reports on an open connection, such as a denied subject
	OnClosed func(error) // gets the reason when the connection closes
	// Reconnect lets the library connect again, to any node of the cluster, and keep its subscriptions.
	Reconnect bool
	// Ping replaces the library's own pings, unless it is zero.
	Ping driver.Timeout
}

// Dial opens a connection of nats.go, for JetStream or a question. Reconnection is disabled unless hooks ask for it, because
// messages would be lost silently during a reconnect.
func Dial(ctx context.Context, t *driver.Trial, s *driver.Server, hooks Hooks) (*nats.Conn, error) {
	opts := nats.GetDefaultOptions()
	opts.Servers = []string{"nats://" + s.Addr}
	opts.AllowReconnect = hooks.Reconnect
	opts.InboxPrefix = s.ReplyPrefix
	// The library's pause of 2 s would count as the time that the server needs to recover.
	opts.MaxReconnect, opts.ReconnectWait, opts.ReconnectJitter, opts.ReconnectJitterTLS = -1, 20*time.Millisecond, 0, 0
	opts.Timeout, opts.FlusherTimeout = s.AtLeast(clients.ConnectTimeout).After, s.AtLeast(opts.FlusherTimeout).After
	dialer := &libraryDialer{server: s, ping: hooks.Ping}
	opts.CustomDialer, opts.SkipHostLookup = dialer, true
	if hooks.Ping.After > 0 {
		opts.PingInterval = 0
	}
	if err := setLogin(&opts, s); err != nil {
		return nil, err
	}
	opts.ClosedCB = func(c *nats.Conn) {
		hooks.OnClosed(cmp.Or(lastError(c), errors.New("the server closed the connection")))
	}
	opts.AsyncErrorCB = func(_ *nats.Conn, _ *nats.Subscription, err error) {
		if errors.Is(err, nats.ErrPermissionViolation) {
			err = driver.Permanent(err)
		} else if hooks.Reconnect {
			return // a failed write, or a missed heartbeat
		}
		if !errors.Is(err, nats.ErrSlowConsumer) { // a subscription counts the messages that it drops itself
			hooks.OnError(err)
		}
	}
	err := open(t, s, func(o opening) error { return dialer.logIn(ctx, &opts, o) })
	return dialer.conn.Load(), err
}

// newJetStream returns the JetStream API of a connection. Its requests follow --idle-timeout unless their context has a deadline.
func newJetStream(conn *nats.Conn, s *driver.Server, options ...jetstream.JetStreamOpt) (jetstream.JetStream, error) {
	return jetstream.New(conn, slices.Insert(options, 0, jetstream.WithDefaultTimeout(RequestTimeout(s).After))...)
}

// DialJetStream is Dial for the JetStream API.
func DialJetStream(
	ctx context.Context, t *driver.Trial, s *driver.Server, hooks Hooks, options ...jetstream.JetStreamOpt,
) (jetstream.JetStream, error) {
	conn, err := Dial(ctx, t, s, hooks)
	if err != nil {
		return nil, err
	}
	js, err := newJetStream(conn, s, options...)
	if err != nil {
		conn.Close()
	}
	return js, err
}

func RequestTimeout(s *driver.Server) driver.Timeout { return s.AtLeast(clients.ServerTimeout) }

// lastError returns the latest error of c, unless it only says that the client library has dropped messages.
func lastError(c *nats.Conn) error {
	if err := c.LastError(); !errors.Is(err, nats.ErrSlowConsumer) {
		return err
	}
	return nil
}

// Ask calls ask with a connection of its own. The server answers a request that the user may not make with an error
// on the connection, and never with a reply. So such an error cancels the context of ask, and Ask returns it.
func Ask(ctx context.Context, t *driver.Trial, s *driver.Server, ask func(context.Context, *nats.Conn) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	conn, err := Dial(ctx, t, s, Hooks{OnError: cancel, OnClosed: cancel})
	if err != nil {
		return err
	}
	defer conn.Close()
	return CauseOf(ctx, ask(ctx, conn))
}

// CauseOf returns err, or the cause with which ctx was cancelled if err is only a result of that.
func CauseOf(ctx context.Context, err error) error {
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// AskJetStream is Ask for the JetStream API.
func AskJetStream(ctx context.Context, t *driver.Trial, s *driver.Server, ask func(context.Context, jetstream.JetStream) error) error {
	return Ask(ctx, t, s, func(ctx context.Context, conn *nats.Conn) error {
		js, err := newJetStream(conn, s)
		if err != nil {
			return err
		}
		err = ask(ctx, js)
		if _, limited := ctx.Deadline(); !limited && errors.Is(err, context.DeadlineExceeded) {
			return RequestTimeout(s).Name(err)
		}
		return err
	})
}
