package probe

import (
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
