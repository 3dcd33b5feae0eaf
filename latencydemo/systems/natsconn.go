package systems

import (
	"context"
	"errors"

	"github.com/nats-io/nats.go"

	"felix/latencydemo/internal/system"
)

// This file opens, flushes and closes connections to nats-server, for core NATS and for JetStream.

// dialNATS opens a connection and arranges for onClosed to be called when it closes. Reconnection is disabled, because
// messages would be lost silently during a reconnect.
func dialNATS(s *system.Server, onClosed func(*nats.Conn, error)) (*nats.Conn, error) {
	opts := nats.GetDefaultOptions()
	opts.Servers = []string{"nats://" + s.Addr}
	opts.AllowReconnect = false
	opts.Timeout = connectTimeout
	opts.Secure = s.TLS != nil
	opts.TLSConfig = s.TLS
	if s.User != "" {
		opts.User = s.User
		opts.Password = s.Password
	} else {
		opts.Token = s.Password
	}
	opts.ClosedCB = func(c *nats.Conn) {
		err := c.LastError()
		if err == nil {
			err = errors.New("the server closed the connection")
		}
		onClosed(c, err)
	}
	// Silence the default handler. A subscription counts the messages that it drops itself, and
	// ClosedCB receives the other errors.
	opts.AsyncErrorCB = func(*nats.Conn, *nats.Subscription, error) {}
	return opts.Connect()
}

// dialNATSConns opens n connections. If any attempt fails, it closes the connections already opened.
func dialNATSConns(n int, s *system.Server, onClosed func(*nats.Conn, error)) ([]*nats.Conn, error) {
	var conns []*nats.Conn
	for range n {
		c, err := dialNATS(s, onClosed)
		if err != nil {
			closeNATS(conns)
			return nil, err
		}
		conns = append(conns, c)
	}
	return conns, nil
}

// dialNATSPublishers opens the publishers' connections. They need no handler for a closed
// connection, because the next publish on it fails.
func dialNATSPublishers(t *system.Trial, s *system.Server) ([]*nats.Conn, error) {
	return dialNATSConns(t.Case.PubConns, s, func(*nats.Conn, error) {})
}

func closeNATS(conns []*nats.Conn) {
	for _, c := range conns {
		c.Close()
	}
}

// flushNATS waits until the server has read everything sent on c. If ctx has no deadline, the library's 10 s timeout
// applies.
func flushNATS(ctx context.Context, c *nats.Conn) error {
	if _, hasDeadline := ctx.Deadline(); hasDeadline {
		return c.FlushWithContext(ctx)
	}
	return c.Flush()
}
