package driver

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"
)

// Reasons why a client cannot connect. If an error of a Driver wraps one of them, the benchmark adds advice. It recognizes
// the errors of crypto/tls by itself.
var (
	// ErrLogin means that the server wants credentials, or other ones.
	ErrLogin = errors.New("the server refused the login")
	// ErrNoTLS means that Server.TLS is set, and the server does not speak TLS. Server.Dial finds that out.
	ErrNoTLS = errors.New("the server does not answer in TLS")
	// ErrNeedsTLS means that Server.TLS is nil, and the server has said that it wants TLS.
	ErrNeedsTLS = errors.New("the server wants TLS")
)

// Dial connects to s.Addr over TCP, with TLS if s.TLS is set.
func (s *Server) Dial(ctx context.Context) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", s.Addr)
	if err != nil || s.TLS == nil {
		return conn, err
	}
	return s.Secure(ctx, conn)
}

// Secure begins TLS on a connection to s.Addr, for a driver that cannot use Dial. It closes conn if that fails.
func (s *Server) Secure(ctx context.Context, conn net.Conn) (net.Conn, error) {
	conf := s.TLS
	if conf.ServerName == "" {
		conf = conf.Clone()
		conf.ServerName, _, _ = net.SplitHostPort(s.Addr) // it has just been dialled
	}
	secure := tls.Client(conn, conf)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close() // err says more
		// A server without TLS answers in its own protocol, hangs up, or waits for the end of a line.
		_, garbled := errors.AsType[tls.RecordHeaderError](err)
		if garbled || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("%w: %w", ErrNoTLS, err)
		}
		return nil, err
	}
	return secure, nil
}

// MaxDials returns how many of n connections should be opened at once. Few connections are opened in order. Thousands would
// then take minutes over a real network, and all at once they would overflow the server's listen backlog, which may be as
// short as 100.
func MaxDials(n int) int {
	const few, atOnce = 64, 16
	if n <= few {
		return 1
	}
	return atOnce
}
