package driver

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"syscall"

	"felix/internal/machine/netstat"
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
	// ErrHungUp means that the server holds other connections of the trial, and closed this one before the client was logged in.
	ErrHungUp = errors.New("the server hung up")
	// ErrSilent means that the connection was accepted, and the time for the login ran out. Any program may be listening there.
	ErrSilent = errors.New("the address was reached, and nothing has answered")
	// ErrSlow is ErrSilent for a server that has already spoken its protocol.
	ErrSlow = errors.New("the server was reached, and is slow to answer")
	// ErrBusy means that the server has said that it is too busy or too full for the client.
	ErrBusy = errors.New("the server was reached, and takes no client now")
)

// Unanswered adds ErrSlow or ErrSilent to a timeout on a connection that was accepted. It returns any other err as it is.
func Unanswered(err error, serverHasSpoken bool) error {
	timeout, isNetError := errors.AsType[net.Error](err)
	switch {
	case !isNetError || !timeout.Timeout() || errors.Is(err, ErrSlow) || errors.Is(err, ErrSilent) || errors.Is(err, ErrNoTLS):
		return err
	case serverHasSpoken:
		return fmt.Errorf("%w: %w", ErrSlow, err)
	}
	return fmt.Errorf("%w: %w", ErrSilent, err)
}

// AmbiguousLoginError is an ErrLogin that need not be about the credentials. Its hint follows the advice on those.
type AmbiguousLoginError struct {
	Err  error
	Hint string
}

func (e *AmbiguousLoginError) Error() string { return e.Err.Error() }
func (e *AmbiguousLoginError) Unwrap() error { return e.Err }

// Connect is the dialer behind every connection of a driver. It connects to s.Addr over TCP, and calls greet, which may begin TLS
// with Secure and log in. If greet fails, the connection is closed. Otherwise it belongs to the caller.
func (s *Server) Connect(ctx context.Context, greet func(context.Context, net.Conn) error) error {
	end, err := s.Logins.Begin(ctx, s.Addr)
	if err != nil {
		return err
	}
	err = s.connect(ctx, greet)
	end(err)
	return err
}

func (s *Server) connect(ctx context.Context, greet func(context.Context, net.Conn) error) error {
	dialer := net.Dialer{
		KeepAlive: -1, // only the timeouts that the record names give up a silent server
		Control:   func(_, _ string, socket syscall.RawConn) error { return socket.Control(netstat.UseAllSourcePorts) },
	}
	tcp, err := dialer.DialContext(ctx, "tcp", s.Addr)
	if err != nil {
		if mayBeDown := s.FaultDue != nil && s.FaultDue(); s.taken() > 0 && !mayBeDown { // its queue of new connections is full
			return Unanswered(err, true)
		}
		return err
	}
	conn := &countedConn{TCPConn: tcp.(*net.TCPConn)}
	if err := greet(ctx, conn); err != nil {
		_ = conn.Close() // err says more
		if taken := s.taken(); taken > 0 && turnedAway(err) {
			return fmt.Errorf("%w after %d connections: %w", ErrHungUp, taken, err)
		}
		return Unanswered(err, s.taken() > 0)
	}
	if s.Observer != nil {
		s.Observer.Connected(tcp)
	}
	if s.Taken != nil {
		s.Taken.Add(1)
		conn.among.Store(s.Taken)
	}
	return nil
}

// countedConn leaves Server.Taken when it is closed.
type countedConn struct {
	*net.TCPConn
	among atomic.Pointer[atomic.Int64]
}

func (c *countedConn) Close() error {
	if open := c.among.Swap(nil); open != nil {
		open.Add(-1)
	}
	return c.TCPConn.Close()
}

func (s *Server) taken() int64 {
	if s.Taken == nil {
		return 0
	}
	return s.Taken.Load()
}

// turnedAway reports whether the server has closed a new connection, or has answered TLS in the clear, as some do to say that
// they are full.
func turnedAway(err error) bool {
	_, inTheClear := errors.AsType[tls.RecordHeaderError](err)
	return inTheClear || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// Dial is Connect for a client that logs in later. The connection has passed through Secure.
func (s *Server) Dial(ctx context.Context) (conn net.Conn, err error) {
	err = s.connect(ctx, func(ctx context.Context, tcp net.Conn) (err error) {
		conn, err = s.Secure(ctx, tcp)
		return err
	})
	if plain, ok := conn.(*countedConn); ok { // callers may rely on the type, so this connection stays counted
		return plain.TCPConn, err
	}
	return conn, err
}

// Layered reports whether Secure puts anything on a connection.
func (s *Server) Layered() bool { return s.TLS != nil || s.WebSocket != nil }

// Secure begins TLS on a connection of Connect and then WebSocket, as far as s has them. It closes conn if a handshake fails.
func (s *Server) Secure(ctx context.Context, conn net.Conn) (net.Conn, error) {
	conn, err := s.beginTLS(ctx, conn)
	if err != nil || s.WebSocket == nil {
		return conn, err
	}
	return s.upgrade(ctx, conn)
}

func (s *Server) beginTLS(ctx context.Context, conn net.Conn) (net.Conn, error) {
	conf := s.TLS
	if conf == nil {
		return conn, nil
	}
	if conf.ServerName == "" {
		conf = conf.Clone()
		conf.ServerName, _, _ = net.SplitHostPort(s.Addr) // it has just been dialled
	}
	secure := tls.Client(conn, conf)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close() // err says more
		// A server without TLS answers in its own protocol, hangs up, or waits for the end of a line.
		if s.taken() == 0 && (turnedAway(err) || errors.Is(err, context.DeadlineExceeded)) {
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
