package driver

import (
	"errors"
	"net"
	"os"
)

// Permanent marks the error of a client that a new connection would not help, such as a refusal to read. It ends even a long run,
// whose clients otherwise connect again.
func Permanent(err error) error { return permanentError{err} }

// IsPermanent reports whether err wraps a result of Permanent.
func IsPermanent(err error) bool {
	_, permanent := errors.AsType[permanentError](err)
	return permanent
}

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// NoteBreak is for a connection of a library that connects again by itself, and so never fails. The result tells the benchmark when
// the other end has ended it, which makes a gap in the deliveries an outage.
func (s *Server) NoteBreak(conn net.Conn) net.Conn {
	if s.Broke == nil {
		return conn
	}
	return breakingConn{conn, s.Broke}
}

type breakingConn struct {
	net.Conn
	broke func(error)
}

func (c breakingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil && !errors.Is(err, net.ErrClosed) && !errors.Is(err, os.ErrDeadlineExceeded) {
		c.broke(err)
	}
	return n, err
}

// ResumingSubscription is a Subscription whose server does not remember how far its subscriber has read.
type ResumingSubscription interface {
	Subscription
	// ResumeAfter makes it go on where an earlier subscription of the same subscriber has ended. It is called before Run.
	ResumeAfter(ended Subscription)
}
