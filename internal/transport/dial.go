package transport

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"github.com/quic-go/quic-go"
)

// Dial opens a QUIC connection to addr ("host:port") and returns when the handshake is complete. Unless
// Config.Shared is set, the connection gets its own socket, which closes with the connection. The
// caller must close the connection.
//
// Dial takes at most Config.HandshakeTimeout. The error may wrap ErrUntrusted, ErrNoAnswer or
// ErrRefused. On Linux, without Config.Shared, Dial fails immediately with ErrRefused if the host
// reports that the port is closed.
func Dial(ctx context.Context, addr string, tlsConf *tls.Config, cfg Config) (*Conn, error) {
	c, err := resolveAndConnect(ctx, addr, tlsConf, cfg)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", addr, err)
	}
	return c, nil
}

// resolveAndConnect validates the arguments of Dial, and connects within the handshake timeout.
func resolveAndConnect(ctx context.Context, addr string, tlsConf *tls.Config, cfg Config) (*Conn, error) {
	cfg, err := cfg.Resolve()
	if err != nil {
		return nil, err
	}
	if err := checkTLS(tlsConf); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, cfg.HandshakeTimeout, errDialTimeout)
	defer cancel()
	remote, err := resolveAddr(ctx, addr)
	if err != nil {
		return nil, err
	}
	if err := cfg.checkPacketSize(remote.IP); err != nil {
		return nil, err
	}
	return connectTo(ctx, remote, tlsConf, cfg)
}

// connectTo obtains a socket and performs the handshake on it. On failure, it releases the socket.
func connectTo(ctx context.Context, remote *net.UDPAddr, tlsConf *tls.Config, cfg Config) (*Conn, error) {
	lease, err := leaseSocket(remote, cfg)
	if err != nil {
		return nil, err
	}
	sock := lease.sock
	counters := sock.registerPeer(remote) // nil if the socket does not count datagrams
	var receivedBefore uint64             // can be non-zero if a shared socket has other connections to remote
	if counters != nil {
		receivedBefore = counters.received.Load()
	}

	qc, err := handshake(ctx, sock, remote, tlsConf, cfg)
	if lease.isNew {
		// quic-go changes the buffer sizes when it first uses a socket, so setup can only finish now.
		// This applies even if the handshake failed, because other connections may share the socket.
		sock.finishSetup(cfg)
	}
	if err != nil {
		answered := false
		if counters != nil {
			answered = counters.received.Load() > receivedBefore
			sock.udp.peers.unregister(addrPort(remote), counters, nil)
		}
		_ = lease.release() // err already says why the dial failed
		return nil, explainHandshakeError(err, cfg, answered)
	}

	c := newConn(qc, sock, counters, cfg)
	c.startDialled(lease.release)
	return c, nil
}

// A socketLease is one connection's use of a socket, which is either its own or shared.
type socketLease struct {
	sock    *socket
	isNew   bool         // the socket was opened for this lease
	release func() error // closes the socket, unless other connections still use it
}

// leaseSocket returns the socket from which to dial remote.
func leaseSocket(remote *net.UDPAddr, cfg Config) (socketLease, error) {
	if cfg.Shared != nil {
		sock, opened, err := cfg.Shared.acquire(remote, cfg)
		if err != nil {
			return socketLease{}, err
		}
		release := func() error { return cfg.Shared.release(sock) }
		return socketLease{sock: sock, isNew: opened, release: release}, nil
	}
	local, err := localFor(remote, cfg)
	if err != nil {
		return socketLease{}, err
	}
	sock, err := openSocket(local, cfg)
	if err != nil {
		return socketLease{}, err
	}
	return socketLease{sock: sock, isNew: true, release: sock.close}, nil
}

// retryPause is the delay before retrying a handshake that the server refused.
const retryPause = 100 * time.Millisecond

// handshake connects to the server, retrying refusals until shortly before the deadline. ctx must have
// a deadline.
func handshake(ctx context.Context, sock *socket, remote net.Addr, tlsConf *tls.Config, cfg Config) (*quic.Conn, error) {
	// ICMP errors reveal a closed port immediately. They are enabled only during the handshake, because
	// anybody can forge them. They stay off on a shared socket, where one error would end all the other
	// connections.
	if sock.udp != nil && !sock.shared {
		reportICMP(sock.raw, true)
		defer reportICMP(sock.raw, false)
	}
	for {
		dialCtx := ctx
		if cfg.Diagnose {
			dialCtx = withDiagnosis(ctx) // each attempt is a new connection
		}
		qc, err := sock.quic.Dial(dialCtx, remote, tlsConf, cfg.quicConfig())
		if !refusedByServer(err) {
			return qc, err
		}
		// The server has too many handshakes in progress, or is shutting down. Give up just before the
		// deadline, because the refusal is a more informative error than a timeout.
		if deadline, _ := ctx.Deadline(); time.Until(deadline) < 2*retryPause {
			return nil, err
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
