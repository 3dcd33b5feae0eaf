package kafka

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"felix/latencydemo/driver"
)

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// inTurn puts the connections of dial under s.Logins, because the library connects again by itself however often it is refused.
// Its client needs a loginHook.
func inTurn(s *driver.Server, dial dialFunc) kgo.Opt {
	if s.Logins == nil || s.User == "" {
		return kgo.Dialer(dial)
	}
	return kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		end, err := s.Logins.Begin(ctx, addr)
		if err != nil {
			return nil, &net.OpError{Op: "dial", Net: network, Err: err} // after which the library keeps its messages, and tries again
		}
		conn, err := dial(ctx, network, addr)
		if err != nil {
			end(err)
			return nil, err
		}
		return &loginConn{conn, end}, nil
	})
}

// loginConn is a connection whose login has an outcome to report.
type loginConn struct {
	net.Conn
	end func(error)
}

// Close ends the turn of a connection that the library replaces before it calls the hook. Otherwise the hook follows at once.
func (c *loginConn) Close() error {
	const forHook = 100 * time.Millisecond
	time.AfterFunc(forHook, func() { c.end(net.ErrClosed) })
	return c.Conn.Close()
}

// loginHook implements kgo.HookBrokerConnect, which the library calls after the login.
type loginHook struct{}

func (loginHook) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if c, ok := conn.(*loginConn); ok {
		if refusesLogin(err) {
			err = fmt.Errorf("%w: %w", driver.ErrLogin, err)
		}
		c.end(err)
	}
}

func refusesLogin(err error) bool { return errors.Is(err, kerr.SaslAuthenticationFailed) }
