package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// redialDelay is the pause between connection attempts.
const redialDelay = 200 * time.Millisecond

// Dial connects this process to rank 0 at addr and authenticates with token. Ranks are the numbered
// processes of a multi-machine benchmark run, and rank 0 leads the run.
//
// Rank 0 may start later than this process, so Dial retries until it succeeds or ctx is done. It fails
// immediately if rank 0 has a different token (ErrToken) or refuses the hello (*RefusedError).
func Dial(ctx context.Context, addr string, token Token, hello Hello) (*Conn, error) {
	for {
		c, err := dialOnce(ctx, addr, token, hello)
		if err == nil {
			return c, nil
		}
		if _, refused := errors.AsType[*RefusedError](err); refused || errors.Is(err, ErrToken) {
			return nil, err // rank 0 has turned this process down, so another attempt would be pointless
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("no answer from rank 0 at %s: %w", addr, err)
		case <-time.After(redialDelay):
		}
	}
}

// dialOnce makes a single connection attempt, including the handshake.
func dialOnce(ctx context.Context, addr string, token Token, hello Hello) (*Conn, error) {
	dialer := net.Dialer{Timeout: greetingTimeout}
	tcp, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}

	// The handshake takes no context, so interrupt it by closing the connection when ctx is done.
	stopWatching := context.AfterFunc(ctx, func() { _ = tcp.Close() })
	c, err := introduce(tcp, token, hello)
	interrupted := !stopWatching()
	if interrupted {
		err = ctx.Err() // even if the handshake succeeded, the connection is being closed
	}
	if err != nil {
		_ = tcp.Close()
		return nil, err
	}
	return c, nil
}

// RefusedError is returned by Dial if rank 0 accepts the token but rejects the Hello.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return "rank 0 refused: " + e.Reason }
