package probe

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"

	"felix/internal/transport"
)

// dialer opens streams to one listener and hides the differences between QUIC, TLS and plain TCP. QUIC streams share a
// fixed number of connections. With TLS and TCP, each stream is a connection of its own.
type dialer struct {
	cfg         Config
	quicStreams int               // number of QUIC streams requested so far; selects the next connection
	quicConns   []*transport.Conn // used round-robin; each element is nil until first used

	mu         sync.Mutex // guards tcpStreams
	tcpStreams []stream   // kept for close
}

func newDialer(cfg Config) *dialer {
	d := &dialer{cfg: cfg}
	if cfg.Network == QUIC {
		d.quicConns = make([]*transport.Conn, max(cfg.Conns, 1))
	}
	return d
}

// open opens a stream, sends the greeting h and waits until the listener is ready. It must not be called concurrently.
func (d *dialer) open(ctx context.Context, h hello) (stream, error) {
	var s stream
	var err error
	if d.cfg.Network == QUIC {
		s, err = d.dialQUIC(ctx)
	} else {
		s, err = d.dialTCP(ctx)
	}
	if err != nil {
		return nil, err
	}
	if err := sendHello(ctx, s, h); err != nil {
		s.cancel()
		return nil, err
	}
	return s, nil
}

func (d *dialer) dialQUIC(ctx context.Context) (stream, error) {
	i := d.quicStreams % len(d.quicConns)
	d.quicStreams++
	if d.quicConns[i] == nil {
		c, err := transport.Dial(ctx, d.cfg.Addr, d.cfg.TLS, d.cfg.Transport)
		if err != nil {
			return nil, err
		}
		d.quicConns[i] = c
	}
	conn := d.quicConns[i]
	s, err := conn.OpenStreamSync(ctx)
	if err != nil {
		return nil, fmt.Errorf("open a stream: %w", err)
	}
	return quicStream{s, conn}, nil
}

func (d *dialer) dialTCP(ctx context.Context) (stream, error) {
	var netDialer net.Dialer
	c, err := netDialer.DialContext(ctx, "tcp", d.cfg.Addr)
	if err != nil {
		return nil, err
	}
	s := tcpStream{c.(*net.TCPConn)} // Dialer returns this type for "tcp"
	if d.cfg.Network == TLS {
		tlsConn := tls.Client(c, d.cfg.TLS)
		if err := tlsConn.HandshakeContext(ctx); err != nil {
			return nil, errors.Join(fmt.Errorf("dial %s: %w", d.cfg.Addr, err), c.Close())
		}
		s = tcpStream{tlsConn}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tcpStreams = append(d.tcpStreams, s)
	return s, nil
}

// close closes every connection that d has opened.
func (d *dialer) close() {
	for _, c := range d.quicConns {
		if c != nil {
			_ = c.Close(transport.CodeDone, "done") // fails only if the connection is already closed
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.tcpStreams {
		s.cancel()
	}
}

// listener is the counterpart of dialer. It accepts streams and calls handle for each stream in a new goroutine.
type listener struct {
	handle func(stream)
	quic   *transport.Listener // nil over TCP
	tcp    net.Listener        // nil over QUIC
	tls    *tls.Config         // nil without TLS

	closeOnce sync.Once
	closeErr  error

	wg       sync.WaitGroup // tracks the accept loops and the handlers
	mu       sync.Mutex     // guards closed and tcpConns
	closed   bool
	tcpConns map[net.Conn]struct{} // open connections, kept for close
}

// listen opens cfg.Addr and accepts streams in the background until the listener is closed.
func listen(cfg Config, handle func(stream)) (*listener, error) {
	l := &listener{handle: handle, tcpConns: map[net.Conn]struct{}{}}
	var err error
	if cfg.Network == QUIC {
		if l.quic, err = transport.Listen(cfg.Addr, cfg.TLS, cfg.Transport); err != nil {
			return nil, err
		}
		l.wg.Go(l.acceptQUIC)
		return l, nil
	}
	if l.tcp, err = net.Listen("tcp", cfg.Addr); err != nil {
		return nil, err
	}
	if cfg.Network == TLS {
		l.tls = cfg.TLS
	}
	l.wg.Go(l.acceptTCP)
	return l, nil
}

func (l *listener) addr() string {
	if l.quic != nil {
		return l.quic.Addr().String()
	}
	return l.tcp.Addr().String()
}

func (l *listener) acceptQUIC() {
	for {
		c, err := l.quic.Accept(context.Background())
		if err != nil {
			return // the listener is closed
		}
		l.wg.Go(func() { l.acceptStreams(c) })
	}
}

func (l *listener) acceptStreams(c *transport.Conn) {
	for {
		s, err := c.AcceptStream(context.Background())
		if err != nil {
			return // the connection has ended
		}
		l.wg.Go(func() { l.handle(quicStream{s, c}) })
	}
}

func (l *listener) acceptTCP() {
	for {
		c, err := l.tcp.Accept()
		if err != nil {
			return // the listener is closed
		}
		l.wg.Go(func() { l.serveTCP(c.(*net.TCPConn)) })
	}
}

// serveTCP registers c for close, performs the TLS handshake if TLS is configured, and runs the handler.
func (l *listener) serveTCP(c *net.TCPConn) {
	l.mu.Lock()
	if l.closed { // close has already gone through tcpConns
		l.mu.Unlock()
		_ = c.Close()
		return
	}
	l.tcpConns[c] = struct{}{}
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		delete(l.tcpConns, c)
		l.mu.Unlock()
		_ = c.Close() // may be closed already
	}()
	s := tcpStream{c}
	if l.tls != nil {
		tlsConn := tls.Server(c, l.tls)
		ctx, cancel := context.WithTimeout(context.Background(), helloTimeout)
		defer cancel()
		if tlsConn.HandshakeContext(ctx) != nil {
			return // not one of our dialers, or it rejected the certificate; the client sees the error too
		}
		s = tcpStream{tlsConn}
	}
	l.handle(s)
}

// close stops accepting, closes all connections and waits for the handlers. Later calls return the same error.
func (l *listener) close() error {
	l.closeOnce.Do(func() {
		if l.quic != nil {
			l.closeErr = l.quic.Close()
		} else {
			l.closeErr = l.tcp.Close()
			l.mu.Lock()
			l.closed = true
			for c := range l.tcpConns {
				_ = c.Close() // unblocks the connection's handler
			}
			l.mu.Unlock()
		}
		l.wg.Wait()
	})
	return l.closeErr
}
