package natsserver

import (
	"context"
	"net"
	"slices"
	"sync/atomic"

	"github.com/nats-io/nats.go"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
)

// libraryDialer is the nats.CustomDialer of one connection of nats.go. The library gets sockets that have their TLS already.
type libraryDialer struct {
	server *driver.Server
	ping   driver.Timeout // unless it is zero, a socket ends when the server falls silent

	opening opening
	first   net.Conn                  // what the next Dial returns, during logIn
	conn    atomic.Pointer[nats.Conn] // nil until logIn has succeeded
}

// logIn makes the first connection. It dials before the library does, which would take no context, and hide why a dial has failed.
func (d *libraryDialer) logIn(ctx context.Context, opts *nats.Options, o opening) error {
	d.opening = o
	return d.connect(ctx, d.server, func(ctx context.Context, c *librarySocket) error {
		d.first = c
		stop := context.AfterFunc(ctx, c.abort)
		conn, err := opts.Connect()
		if !stop() {
			conn.Close() // also if it is nil
			return ctx.Err()
		}
		d.conn.Store(conn)
		return err
	})
}

// Dial connects again, to any node of the cluster.
func (d *libraryDialer) Dial(_, addr string) (conn net.Conn, err error) {
	if conn, d.first = d.first, nil; conn != nil {
		return conn, nil
	}
	node := d.node(addr)
	node.Logins = nil // the library logs in after Connect has returned
	end, err := d.server.Logins.Begin(context.Background(), addr)
	if err != nil {
		return nil, err
	}
	err = d.connect(context.Background(), node, func(_ context.Context, c *librarySocket) error {
		conn, c.loggedIn = c, end
		return nil
	})
	if err != nil {
		end(err)
	}
	return conn, err
}

// SkipTLSHandshake keeps the library from beginning TLS.
func (*libraryDialer) SkipTLSHandshake() bool { return true }

// node returns the server at addr. A cluster advertises IP addresses by default, and its certificates have the name that the user gave.
func (d *libraryDialer) node(addr string) *driver.Server {
	node := *d.server
	node.Addr = addr
	given, _, _ := net.SplitHostPort(d.server.Addr) // both have been parsed before
	host, _, _ := net.SplitHostPort(addr)
	if node.TLS != nil && node.TLS.ServerName == "" && net.ParseIP(host) != nil && net.ParseIP(given) == nil {
		node.TLS = node.TLS.Clone()
		node.TLS.ServerName = given
	}
	return &node
}

// connect passes use a socket on which the server's INFO is still to be read.
func (d *libraryDialer) connect(ctx context.Context, node *driver.Server, use func(context.Context, *librarySocket) error) error {
	return clients.ToConnect(ctx, node, d.ping, func(ctx context.Context) error {
		return node.Connect(ctx, func(ctx context.Context, tcp net.Conn) error {
			if d.ping.After > 0 {
				tcp = node.WatchConn(tcp, d.ping, d.sendPing)
			}
			c := &librarySocket{Conn: tcp, tcp: tcp}
			info, err := d.opening.meet(ctx, c, node)
			if err == nil {
				c.unread, c.loggingIn = slices.Concat([]byte("INFO "+info.text+socket.LineEnd), c.unread), true
				err = driver.Unanswered(use(ctx, c), true)
			}
			if err != nil {
				c.abort() // ends the watch
			}
			return loginError(err)
		})
	})
}

func (d *libraryDialer) sendPing() {
	if conn := d.conn.Load(); conn != nil {
		_ = conn.FlushTimeout(d.ping.After) // the socket notices whether an answer comes
	}
}

// librarySocket implements newConn.
type librarySocket struct {
	net.Conn // tcp, or TLS and WebSocket on it
	tcp      net.Conn
	unread   []byte

	loggingIn bool        // the server has yet to answer CONNECT
	line      []byte      // what the library has yet to read of a line of the login
	loggedIn  func(error) // gets the outcome of the login; may be nil
}

func (c *librarySocket) abort() { _ = c.tcp.Close() } // fails if it has ended already

func (c *librarySocket) Secure(ctx context.Context, s *driver.Server) (err error) {
	if s.Layered() {
		c.unread = nil // what came in the clear must not pass for the words of a verified server
		c.Conn, err = s.Secure(ctx, c.tcp)
	}
	return err
}

func (c *librarySocket) Ask(ctx context.Context, request []byte, handle func([]byte) (int, error)) (err error) {
	stop := context.AfterFunc(ctx, c.abort)
	defer func() {
		if !stop() {
			err = ctx.Err()
		}
	}()
	if len(request) > 0 {
		_, _ = c.Write(request) // if this fails the read does too
	}
	for piece := make([]byte, 1<<10); ; {
		n, err := handle(c.unread)
		if c.unread = c.unread[n:]; n > 0 || err != nil {
			return err
		}
		if n, err = c.Conn.Read(piece); n == 0 && err != nil {
			return err
		}
		c.unread = append(c.unread, piece[:n]...)
	}
}

// nextLineOfLogin sets c.line, unless the next line is a PING. A busy server sends its first one before it has answered the login,
// which the library would take for a failure.
func (c *librarySocket) nextLineOfLogin() error {
	return c.Ask(context.Background(), nil, func(data []byte) (int, error) { // the library has set a deadline
		line, n, err := socket.Line(data)
		switch op, args := CutWord(line); {
		case n == 0:
		case IsOp(op, "PING"):
			_, _ = c.Write([]byte(PongLine)) // if this fails the next read does too, unless it finds the server's reason
		default:
			c.line, c.loggingIn = slices.Clone(data[:n]), IsOp(op, "INFO") || IsOp(op, "+OK")
			if IsOp(op, "-ERR") {
				c.endLogin(loginError(Error(args)))
			} else if !c.loggingIn {
				c.endLogin(nil)
			}
		}
		return n, err
	})
}

func (c *librarySocket) endLogin(outcome error) {
	if c.loggedIn != nil {
		c.loggedIn(outcome)
	}
}

func (c *librarySocket) Read(b []byte) (int, error) {
	for c.loggingIn && len(c.line) == 0 {
		if err := c.nextLineOfLogin(); err != nil {
			c.endLogin(err)
			return 0, err
		}
	}
	if len(c.line) > 0 {
		n := copy(b, c.line)
		c.line = c.line[n:]
		return n, nil
	}
	if len(c.unread) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}
