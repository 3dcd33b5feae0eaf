package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// A Listener accepts QUIC connections on one UDP socket, which all its connections share.
type Listener struct {
	cfg        Config
	quic       *quic.Listener
	sock       *socket
	addr       *net.UDPAddr
	handshakes *handshakeLimiter

	mu     sync.Mutex
	conns  map[*Conn]struct{} // accepted and still open
	closed bool

	closeOnce sync.Once
	closeErr  error
}

// shutdownMessage accompanies CodeShutdown when the listener closes a connection.
const shutdownMessage = "shutting down"

// Listen listens for QUIC connections on addr. With port 0, as in "127.0.0.1:0", a free port is chosen.
func Listen(addr string, tlsConf *tls.Config, cfg Config) (*Listener, error) {
	l, err := newListener(addr, tlsConf, cfg)
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	return l, nil
}

func newListener(addr string, tlsConf *tls.Config, cfg Config) (*Listener, error) {
	cfg, err := cfg.Resolve()
	if err != nil {
		return nil, err
	}
	if err := checkTLS(tlsConf); err != nil {
		return nil, err
	}
	sock, err := openSocket(addr, cfg)
	if err != nil {
		return nil, err
	}
	sock.shared = true
	l := &Listener{
		cfg:        cfg,
		sock:       sock,
		handshakes: newHandshakeLimiter(cfg),
		conns:      make(map[*Conn]struct{}),
	}
	sock.quic.VerifySourceAddress = l.handshakes.verifySourceAddress
	sock.quic.ConnContext = l.connContext
	if err := l.start(tlsConf); err != nil {
		_ = sock.close() // err already says why listening failed
		return nil, err
	}
	return l, nil
}

// start checks the socket's local address and starts quic-go's listener.
func (l *Listener) start(tlsConf *tls.Config) error {
	local, ok := l.sock.conn.LocalAddr().(*net.UDPAddr)
	if !ok {
		return fmt.Errorf("local address is a %T, want a UDP address", l.sock.conn.LocalAddr())
	}
	l.addr = local
	if err := l.cfg.checkPacketSize(local.IP); err != nil {
		return err
	}
	l.sock.enableResets(tlsConf, local)
	var err error
	if l.quic, err = l.sock.quic.Listen(tlsConf, l.cfg.quicConfig()); err != nil {
		return err
	}
	l.sock.finishSetup(l.cfg) // after quic.Listen, which changes the socket's buffers
	return nil
}

// connContext returns the context of a new connection, or an error if the client is refused.
// quic-go calls it before each handshake.
func (l *Listener) connContext(ctx context.Context, client *quic.ClientInfo) (context.Context, error) {
	ctx, err := l.handshakes.reserve(ctx, client)
	if err == nil && l.cfg.Diagnose {
		ctx = withDiagnosis(ctx)
	}
	return ctx, err
}

// Accept blocks until a connection has completed its handshake or ctx is done. The caller must close
// the returned connection. After Close, the error matches net.ErrClosed; after a socket failure, it
// does not.
//
// Call Accept in a tight loop: quic-go refuses clients while 32 connections are waiting to be accepted.
//
// A client completes the handshake before the server does. If the client closes the connection in
// between, its Dial succeeds but Accept never returns the connection.
func (l *Listener) Accept(ctx context.Context) (*Conn, error) {
	qc, err := l.quic.Accept(ctx)
	if err != nil {
		return nil, fmt.Errorf("accept: %w", l.acceptError(err))
	}
	l.handshakes.releaseAccepted(qc)
	// Hold the lock until the connection is in l.conns, so that a concurrent Close cannot miss it.
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		_ = qc.CloseWithError(CodeShutdown, shutdownMessage) // no caller gets this connection
		return nil, fmt.Errorf("accept: %w", net.ErrClosed)
	}
	p := l.sock.registerPeer(qc.RemoteAddr())
	c := newConn(qc, l.sock, p, l.cfg)
	c.startAccepted(l.forget)
	l.conns[c] = struct{}{}
	return c, nil
}

// acceptError distinguishes a socket failure from a call to Close. When the socket fails, quic-go
// closes the transport, and err matches net.ErrClosed as if Close had been called. acceptError replaces
// such an error with one that does not match, and returns other errors unchanged.
func (l *Listener) acceptError(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || !errors.Is(err, quic.ErrTransportClosed) {
		return err
	}
	return errors.New("the socket failed: " + err.Error()) // deliberately not wrapped
}

// forget removes an ended connection from l.conns. It is the last call of the connection's goroutine.
func (l *Listener) forget(c *Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, c)
}

// Addr returns the listener's address, including the port that was chosen.
func (l *Listener) Addr() *net.UDPAddr { return l.addr }

// SocketInfo describes the listener's socket.
func (l *Listener) SocketInfo() SocketInfo { return l.sock.info() }

// Handshakes returns the number of clients that are still in the handshake or waiting for Accept.
func (l *Listener) Handshakes() int { return l.handshakes.count() }

// StopAccepting refuses new connections but keeps the established ones, as the first step of a
// graceful shutdown. Handshakes in progress are refused, and later clients get no answer. Accept
// returns the connections that are already waiting, then net.ErrClosed.
func (l *Listener) StopAccepting() error { return l.quic.Close() }

// Close stops accepting, closes all open connections with CodeShutdown, waits for their goroutines
// and closes the socket.
func (l *Listener) Close() error {
	l.closeOnce.Do(func() { l.closeErr = l.close() })
	return l.closeErr
}

func (l *Listener) close() error {
	l.mu.Lock()
	l.closed = true
	open := slices.Collect(maps.Keys(l.conns))
	l.mu.Unlock() // closing a connection calls forget, which takes the lock

	err := l.quic.Close()
	l.refuseWaiting()
	var linger time.Duration
	for _, c := range open {
		_ = c.Close(CodeShutdown, shutdownMessage) // cannot fail: only a dialled connection closes a socket
		linger = max(linger, c.lingerTime())
	}
	time.Sleep(linger) // keep the socket open briefly, so that quic-go can repeat lost closing packets
	return errors.Join(err, l.sock.close())
}

// refuseWaiting closes the connections that Accept has not returned. quic-go's listener must already
// be closed, so that its Accept does not block.
func (l *Listener) refuseWaiting() {
	for {
		qc, err := l.quic.Accept(context.Background())
		if err != nil {
			return // no more connections
		}
		_ = qc.CloseWithError(CodeShutdown, shutdownMessage) // there is no caller to report an error to
	}
}
