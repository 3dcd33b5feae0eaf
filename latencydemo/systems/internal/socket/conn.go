// Package socket is the connection under the clients of MQTT, core NATS and Redis.
//
// The libraries of these systems are made for programs with a few connections, and give each several goroutines and large
// buffers. With thousands of them, a run measures the garbage collector. A Conn has one goroutine, which reads into a buffer
// that starts small. It borrows a buffer for writing only while it has something to write, and makes no garbage for a message.
package socket

import (
	"cmp"
	"context"
	"net"
	"sync"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// OwnClient is the name of a client that needs no library, for the record.
const OwnClient = "latencydemo's own"

// ClientName returns the name of a client on a Conn, for the record. The library with the given module path serves it for
// the given purpose.
func ClientName(module, purpose string) string {
	return OwnClient + ", with " + cmp.Or(driver.ModuleVersion(module), module) + " for " + purpose
}

// Protocol gives the bytes of a Conn their meaning.
type Protocol interface {
	// Handle acts on the frame at the start of data, and returns its length, or 0 if the frame is incomplete. It must not keep
	// data. The Conn is not locked. What Handle adds to it is sent when the frames of one read are handled. While Handle blocks,
	// nothing is read, so a slow subscriber pushes back on the server. An error ends the connection.
	Handle(data []byte) (int, error)
	// Ping adds a request that the server must answer. The Conn is locked.
	Ping()
	// Ended follows the last call of Handle, with the reason. That is net.ErrClosed after Close. The Conn is locked.
	Ended(err error)
}

// Conn is a connection to a server, which never reconnects. Its lock also guards the state of its Protocol.
type Conn struct {
	// Spread names the subjects of the load. It stays zero for other messages, and must be set before the first of the load.
	Spread driver.Spread

	tcp       *stream
	conn      net.Conn // tcp, or TLS and WebSocket on it
	protocol  Protocol
	in        input
	unhurried bool       // Handle may take long for each frame, so no answer waits for those of the same read
	turn      sync.Mutex // held by the publisher that adds a batch

	sync.Mutex
	out     output
	subject []byte // the result of SubjectOf
	alive   liveness
	err     error         // why nothing more can be sent
	aborted error         // why this side has closed the connection
	changed chan struct{} // closed by Wake; nil while nobody waits
}

// Dial connects to s without TLS, and calls greet to log in, which may use Secure and Ask. Together they get the time of
// clients.ToConnect. The caller must then call Start.
func Dial(ctx context.Context, t *driver.Trial, s *driver.Server, greet func(context.Context, *Conn) error) (*Conn, error) {
	c := &Conn{in: newInput(t.Case.PubConns + t.Case.SubConns), unhurried: t.Case.Works()}
	c.alive.server = s
	c.alive.timeout, _ = t.Timeout(clients.PingTimeout.Name) // Promise has checked it
	err := clients.ToConnect(ctx, s, c.alive.timeout, func(ctx context.Context) error {
		return s.Connect(ctx, func(ctx context.Context, tcp net.Conn) (err error) {
			if c.tcp, err = newStream(tcp, s.AtLeast(clients.ServerTimeout)); err != nil {
				return err
			}
			c.conn = c.tcp
			return greet(ctx, c)
		})
	})
	if err != nil {
		return nil, err
	}
	return c, nil
}

// Secure begins TLS and WebSocket, if s has them. It must precede Start.
func (c *Conn) Secure(ctx context.Context, s *driver.Server) (err error) {
	if s.Layered() {
		c.in.skip(len(c.in.unhandled())) // what came in the clear must not pass for the words of a verified server
		c.conn, err = s.Secure(ctx, c.tcp)
	}
	return err
}

// Ask sends request, which may be empty, and passes the next frame to handle, as to Protocol.Handle. It must precede Start.
func (c *Conn) Ask(ctx context.Context, request []byte, handle func([]byte) (int, error)) (err error) {
	stop := context.AfterFunc(ctx, func() { _ = c.tcp.Close() })
	defer func() {
		if !stop() {
			err = ctx.Err()
		}
	}()
	if len(request) > 0 {
		_, _ = c.conn.Write(request) // if this fails the read does too, unless it finds the server's reason
	}
	for {
		if data := c.in.unhandled(); len(data) > 0 {
			if n, err := handle(data); n > 0 || err != nil {
				c.in.skip(n)
				return err
			}
		}
		if err := c.in.fill(c.conn); err != nil {
			return err
		}
	}
}

// Start passes all that arrives to p.
func (c *Conn) Start(p Protocol) {
	c.Lock()
	defer c.Unlock()
	c.protocol = p
	c.watch()
	go c.readLoop()
}

// Await waits until done returns true, which it asks after each read and each write. It fails if ctx is done or the connection
// has ended before. c must be locked, and is unlocked meanwhile.
func (c *Conn) Await(ctx context.Context, done func() bool) error {
	for !done() {
		if err := cmp.Or(c.err, ctx.Err()); err != nil {
			return err
		}
		if c.changed == nil {
			c.changed = make(chan struct{})
		}
		changed := c.changed
		c.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		c.Lock()
	}
	return nil
}

// AwaitAnswer sends what was added, and is then like Await, within the timeout of a write.
func (c *Conn) AwaitAnswer(ctx context.Context, done func() bool) error {
	asked := time.Now()
	c.Send()
	err := c.tcp.timeout.Within(ctx, func(ctx context.Context) error { return c.Await(ctx, done) })
	if err == nil && c.err == nil {
		c.alive.server.NoteRoundTrip(time.Since(asked))
	}
	return err
}

// Wake makes Await ask at once. Handle calls it for an answer behind which a delivery may block. c must be locked.
func (c *Conn) Wake() {
	if c.changed != nil {
		close(c.changed)
		c.changed = nil
	}
}

// abort closes the connection for a reason of this side. c must be locked.
func (c *Conn) abort(err error) {
	c.aborted, c.err = cmp.Or(c.aborted, err), cmp.Or(c.err, err)
	c.alive.stop()
	_ = c.tcp.Close() // err says more
	c.Wake()
}

// Close ends the connection at once, whatever is unwritten.
func (c *Conn) Close() {
	c.Lock()
	defer c.Unlock()
	if !c.out.writing {
		c.tcp.hasty.Store(true)
		_ = c.conn.Close() // TLS says goodbye, to a server that may have left
	}
	c.abort(net.ErrClosed)
}
