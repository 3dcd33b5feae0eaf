package cluster

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"time"
)

// dialEvery is the delay between connection attempts.
const dialEvery = 200 * time.Millisecond

// Dial connects this process to rank 0 at addr and authenticates with token. Ranks are the numbered processes of a
// multi-machine benchmark run, and rank 0 leads the run.
//
// Rank 0 may start later than this process, so Dial retries until it succeeds or ctx is done. It fails immediately if rank
// 0 has a different token (ErrToken) or refuses the hello (*RefusedError).
func Dial(ctx context.Context, addr string, token Token, hello Hello) (*Conn, error) {
	for {
		c, err := dialOnce(ctx, addr, token, hello)
		if err == nil {
			return c, nil
		}
		var refused *RefusedError
		if errors.Is(err, ErrToken) || errors.As(err, &refused) {
			return nil, err
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("no answer from rank 0 at %s: %w", addr, err)
		case <-time.After(dialEvery):
		}
	}
}

// RefusedError is returned by Dial if rank 0 accepts the token but rejects the Hello.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return "rank 0 refused: " + e.Reason }

// dialOnce makes a single connection attempt, including the handshake.
func dialOnce(ctx context.Context, addr string, token Token, hello Hello) (*Conn, error) {
	d := net.Dialer{Timeout: greetingTimeout}
	tcp, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = tcp.Close() }) // aborts the handshake when ctx is done
	c, err := introduce(tcp, token, hello)
	if aborted := !stop(); aborted {
		err = ctx.Err()
	}
	if err != nil {
		_ = tcp.Close()
		return nil, err
	}
	return c, nil
}

// introduce performs the dialler's side of the handshake: it authenticates with token, sends hello and waits for the
// answer.
func introduce(tcp net.Conn, token Token, hello Hello) (*Conn, error) {
	_ = tcp.SetDeadline(time.Now().Add(greetingTimeout))
	// The certificate need not be verified, because rank 0 authenticates itself by proving that it knows the token.
	conf := &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS13}
	c := &Conn{Conn: tls.Client(tcp, conf), Hello: hello}
	if err := token.proveToRank0(c.Conn); err != nil {
		return nil, err
	}
	if err := json.NewEncoder(c).Encode(hello); err != nil {
		return nil, err
	}
	var reply answer
	if err := readLine(c, &reply); err != nil {
		return nil, err
	}
	if reply.Refused != "" {
		return nil, &RefusedError{Reason: reply.Refused}
	}
	return c, tcp.SetDeadline(time.Time{}) // clear the handshake deadline
}
