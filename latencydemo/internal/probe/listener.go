package probe

import (
	"context"
	"crypto/tls"
	"net"
	"sync"

	"felix/internal/transport"
)

// listener accepts streams over QUIC, TLS or plain TCP, and calls handle for each stream in a new
// goroutine. With TLS and TCP, each stream is a connection of its own.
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
	if cfg.Network == QUIC {
		quicListener, err := transport.Listen(cfg.Addr, cfg.TLS, cfg.Transport)
		if err != nil {
			return nil, err
		}
		l.quic = quicListener
		l.wg.Go(l.acceptQUIC)
		return l, nil
	}

	tcpListener, err := net.Listen("tcp", cfg.Addr)
	if err != nil {
		return nil, err
	}
	l.tcp = tcpListener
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
		l.wg.Go(func() { l.handle(quicStream{Stream: s, conn: c}) })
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

// serveTCP performs the TLS handshake if TLS is configured, runs the handler and closes c.
func (l *listener) serveTCP(c *net.TCPConn) {
	if !l.register(c) {
		_ = c.Close() // nothing was written, so an error does not matter
		return
	}
	defer l.unregisterAndClose(c)

	if l.tls == nil {
		l.handle(tcpStream{c})
		return
	}
	tlsConn := tls.Server(c, l.tls)
	ctx, cancel := context.WithTimeout(context.Background(), helloTimeout)
	defer cancel()
	if err := tlsConn.HandshakeContext(ctx); err != nil {
		return // not one of our dialers, or it rejected the certificate; the client sees the error too
	}
	l.handle(tcpStream{tlsConn})
}

// register adds c to the connections that close will close. It returns false if it is too late for that.
func (l *listener) register(c net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false
	}
	l.tcpConns[c] = struct{}{}
	return true
}

func (l *listener) unregisterAndClose(c net.Conn) {
	l.mu.Lock()
	delete(l.tcpConns, c)
	l.mu.Unlock()
	_ = c.Close() // may be closed already
}

// close stops accepting, closes all connections and waits for the handlers. Later calls return the
// same error.
func (l *listener) close() error {
	l.closeOnce.Do(func() {
		if l.quic != nil {
			l.closeErr = l.quic.Close()
		} else {
			l.closeErr = l.tcp.Close()
			l.closeTCPConns()
		}
		l.wg.Wait()
	})
	return l.closeErr
}

func (l *listener) closeTCPConns() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for c := range l.tcpConns {
		_ = c.Close() // unblocks the connection's handler
	}
}
