package resp

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// Client sends commands over one connection, and waits for their replies. It never repeats a command, but the next one gets a new
// connection if the last has ended. It is safe for concurrent use.
type Client struct {
	// Dial returns a connection that is logged in.
	Dial func(context.Context) (net.Conn, error)
	// The timeouts are for the commands of one call, and for their replies. 0 is none.
	WriteTimeout, ReadTimeout time.Duration

	turn sync.Mutex // held during a call
	in   *reader    // nil without a connection
	out  []byte

	closing sync.Mutex // held to change conn, and by Close
	conn    net.Conn
	closed  bool
}

// Connect dials now, which the next command would otherwise do.
func (c *Client) Connect(ctx context.Context) error {
	c.turn.Lock()
	defer c.turn.Unlock()
	return c.connect(ctx)
}

// Do sends a command. If ctx is done before the reply, it ends the connection.
func (c *Client) Do(ctx context.Context, words ...string) Reply { return c.Pipeline(ctx, words)[0] }

// Pipeline is Do for several commands in one round trip. If the connection fails, each reply has that error.
func (c *Client) Pipeline(ctx context.Context, commands ...[]string) []Reply {
	c.turn.Lock()
	defer c.turn.Unlock()
	replies := make([]Reply, len(commands))
	err := c.connect(ctx)
	if err == nil {
		conn := c.conn
		stop := context.AfterFunc(ctx, func() { _ = conn.Close() }) // which alone ends a wait
		err = c.exchange(commands, replies)
		if interrupted := !stop(); interrupted || err != nil {
			c.hangUp()
			if interrupted && err != nil {
				err = ctx.Err()
			}
		}
	}
	for i := 0; err != nil && i < len(replies); i++ {
		replies[i] = Reply{Err: err}
	}
	return replies
}

func (c *Client) exchange(commands [][]string, replies []Reply) (err error) {
	c.out = c.out[:0]
	for _, words := range commands {
		c.out = AppendCommand(c.out, words...)
	}
	// These fail only on a connection that has ended. The read then fails too, unless it finds the server's reason.
	_ = c.conn.SetWriteDeadline(deadline(c.WriteTimeout))
	if _, err := c.conn.Write(c.out); errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	_ = c.conn.SetReadDeadline(deadline(c.ReadTimeout))
	for i := 0; err == nil && i < len(replies); i++ {
		replies[i], err = c.in.next(0)
	}
	return err
}

func deadline(timeout time.Duration) time.Time {
	if timeout == 0 {
		return time.Time{}
	}
	return time.Now().Add(timeout)
}

func (c *Client) connect(ctx context.Context) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case c.isClosed():
		return net.ErrClosed
	case c.in != nil && !hasEnded(c.conn):
		return nil
	case c.in != nil:
		c.hangUp()
	}
	conn, err := c.Dial(ctx)
	if err != nil {
		return err
	}
	c.closing.Lock()
	defer c.closing.Unlock()
	if c.closed {
		_ = conn.Close() // nothing was sent
		return net.ErrClosed
	}
	c.conn, c.in = conn, newReader(conn)
	return nil
}

// hasEnded reports whether the server has closed a connection between two commands, as it does at a restart or after its timeout.
// It sees that only on TCP, and on TLS directly over it.
func hasEnded(conn net.Conn) (ended bool) {
	if secured, ok := conn.(*tls.Conn); ok {
		conn = secured.NetConn()
	}
	tcp, ok := conn.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := tcp.SyscallConn()
	return err != nil || raw.Control(func(fd uintptr) {
		_, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK) // the socket does not block
		ended = !errors.Is(err, syscall.EAGAIN)                                   // unasked bytes are a goodbye
	}) != nil || ended
}

func (c *Client) hangUp() {
	_ = c.conn.Close() // it has failed already
	c.in = nil
}

func (c *Client) isClosed() bool {
	c.closing.Lock()
	defer c.closing.Unlock()
	return c.closed
}

// Close ends the connection, and a call that waits on it. Later calls fail with net.ErrClosed.
func (c *Client) Close() {
	c.closing.Lock()
	defer c.closing.Unlock()
	if c.closed = true; c.conn != nil {
		_ = c.conn.Close() // no reply is wanted any more
	}
}
