package probe

import (
	"context"
	"io"
	"net"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/transport"
)

// stream is a bidirectional byte stream. It lets the rest of the package treat a QUIC stream and a TCP connection alike.
type stream interface {
	io.Reader
	io.Writer
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
	// closeWrite closes the sending direction. The stream can still be read.
	closeWrite() error
	// cancel aborts both directions immediately. Blocked reads and writes fail.
	cancel()
	localAddr() string
	// connID identifies the underlying connection, which several QUIC streams may share.
	connID() string
}

// quicStream implements stream for one stream of a QUIC connection.
type quicStream struct {
	*quic.Stream
	conn *transport.Conn
}

func (s quicStream) closeWrite() error { return s.Close() } // quic-go closes only the sending direction
func (s quicStream) localAddr() string { return s.conn.LocalAddr().String() }
func (s quicStream) connID() string    { return s.conn.ID() }

func (s quicStream) cancel() {
	s.CancelRead(quic.StreamErrorCode(transport.CodeDone))
	s.CancelWrite(quic.StreamErrorCode(transport.CodeDone))
}

// tcpStream implements stream for a TCP connection, with or without TLS.
type tcpStream struct{ halfCloser }

// halfCloser is implemented by *net.TCPConn and *tls.Conn.
type halfCloser interface {
	net.Conn
	CloseWrite() error
}

func (s tcpStream) closeWrite() error { return s.CloseWrite() }
func (s tcpStream) cancel()           { _ = s.Close() }
func (s tcpStream) localAddr() string { return s.LocalAddr().String() }
func (s tcpStream) connID() string    { return s.LocalAddr().String() }

// interruptWhenDone makes blocked reads or writes fail once ctx is done, by moving their deadline into the past. The caller
// must call stop exactly once, to stop watching ctx and clear the deadline.
func interruptWhenDone(ctx context.Context, setDeadline func(time.Time) error) (stop func()) {
	interrupted := make(chan struct{})
	unregister := context.AfterFunc(ctx, func() {
		longAgo := time.Unix(1, 0)
		_ = setDeadline(longAgo) // fails only if the stream is already closed
		close(interrupted)
	})
	return func() {
		if !unregister() {
			<-interrupted // wait for the callback, so that it cannot set the deadline after it is cleared
		}
		_ = setDeadline(time.Time{})
	}
}

// interrupter is a cached interruptWhenDone. Most callers pass the same context on every call, so the interrupter keeps
// watching a context until it is given a different one. It is not safe for concurrent use.
type interrupter struct {
	setDeadline func(time.Time) error
	done        <-chan struct{} // Done channel of the watched context, or nil
	stop        func()          // result of interruptWhenDone; nil if no context is watched
}

// watch starts watching ctx instead of the previous context.
func (i *interrupter) watch(ctx context.Context) {
	if ctx.Done() == i.done {
		return
	}
	i.unwatch()
	if ctx.Done() != nil { // a nil channel means that ctx can never be cancelled
		i.done, i.stop = ctx.Done(), interruptWhenDone(ctx, i.setDeadline)
	}
}

func (i *interrupter) unwatch() {
	if i.stop != nil {
		i.stop()
	}
	i.done, i.stop = nil, nil
}
