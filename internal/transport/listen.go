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

// Listener accepts connections. All of them share its socket.
type Listener struct {
	cfg        Config
	quic       *quic.Listener
	sock       *socket
	addr       *net.UDPAddr
	handshakes *handshakes // limits clients that are not connected yet

	mu     sync.Mutex
	conns  map[*Conn]struct{} // accepted and still open
	closed bool

	closeOnce sync.Once
	closeErr  error
}

// Listen listens for connections at addr. "127.0.0.1:0" chooses a free port.
func Listen(addr string, tlsConf *tls.Config, cfg Config) (*Listener, error) {
	cfg, err := cfg.Resolve()
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	if err := checkTLS(tlsConf); err != nil {
		return nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	sock, err := openSocket(addr, cfg)
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	sock.shared = true
	l := &Listener{cfg: cfg, sock: sock, handshakes: newHandshakes(cfg), conns: make(map[*Conn]struct{})}
	sock.quic.VerifySourceAddress = l.handshakes.verifySourceAddress
	sock.quic.ConnContext = l.connContext
	if err := l.start(tlsConf); err != nil {
		_ = sock.close() // err already says why listening failed
		return nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	return l, nil
}

func (l *Listener) start(tlsConf *tls.Config) error {
	local, ok := l.sock.conn.LocalAddr().(*net.UDPAddr)
	if !ok {
		return fmt.Errorf("local address is a %T, want a UDP address", l.sock.conn.LocalAddr())
	}
	l.addr = local
	if err := l.cfg.checkPacketSize(local.IP); err != nil {
		return err
	}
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
	ctx, err := l.handshakes.begin(ctx, client)
	if err == nil && l.cfg.Diagnose {
		ctx = withDiagnosis(ctx)
	}
	return ctx, err
}

// Accept returns the next connection with a complete handshake. It blocks until there is one or ctx
// is done. After Close the error matches net.ErrClosed; after a failure of the socket it does not.
// The caller must close the connection.
//
// Call Accept in a loop that does nothing else: quic-go refuses clients while 32 connections are
// waiting.
//
// The client completes the handshake before the server. If it closes the connection in between, its
// Dial has succeeded, but Accept never returns the connection.
func (l *Listener) Accept(ctx context.Context) (*Conn, error) {
	qc, err := l.quic.Accept(ctx)
	if err != nil {
		return nil, fmt.Errorf("accept: %w", l.acceptError(err))
	}
	l.handshakes.done(qc)
	// The lock is held until the connection is in conns. So either Close sees it there, or Accept
	// sees that the listener is closed.
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		_ = qc.CloseWithError(CodeShutdown, "shutting down") // no caller gets this connection
		return nil, fmt.Errorf("accept: %w", net.ErrClosed)
	}
	p := l.sock.registerPeer(qc.RemoteAddr())
	c := newConn(qc, l.sock, p, l.cfg, l.forget, nil)
	l.conns[c] = struct{}{}
	return c, nil
}

// acceptError returns err, except after a failure of the socket. Then quic-go closes the transport
// by itself, and err matches net.ErrClosed as if the user had called Close. The result does not.
func (l *Listener) acceptError(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || !errors.Is(err, quic.ErrTransportClosed) {
		return err
	}
	return errors.New("the socket failed: " + err.Error()) // not wrapped, because of net.ErrClosed
}

// forget removes a connection. The connection's goroutine calls it last.
func (l *Listener) forget(c *Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, c)
}

// Addr returns the listener's address, including the port that was chosen.
func (l *Listener) Addr() *net.UDPAddr { return l.addr }

func (l *Listener) SocketInfo() SocketInfo { return l.sock.info(nil) }

// Handshakes returns how many clients are not connected yet. Their handshake is in progress, or the
// connection waits for Accept.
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
	l.mu.Unlock() // a connection that closes needs the lock in forget

	err := l.quic.Close()
	l.refuseWaiting()
	// The socket stays open for a moment, to repeat closing packets that get lost.
	var stay time.Duration
	for _, c := range open {
		_ = c.Close(CodeShutdown, "shutting down") // cannot fail: only a dialled connection closes a socket
		stay = max(stay, c.lingerTime())
	}
	time.Sleep(stay)
	return errors.Join(err, l.sock.close())
}

// refuseWaiting closes the connections that Accept has not returned.
func (l *Listener) refuseWaiting() {
	for {
		qc, err := l.quic.Accept(context.Background())
		if err != nil {
			return // no more connections
		}
		_ = qc.CloseWithError(CodeShutdown, "shutting down") // an error would have no receiver
	}
}
