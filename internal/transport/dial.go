package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"syscall"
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
	cfg, err := cfg.Resolve()
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", addr, err)
	}
	if err := checkTLS(tlsConf); err != nil {
		return nil, fmt.Errorf("dial %s: %w", addr, err)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, cfg.HandshakeTimeout, errDialTimeout)
	defer cancel()
	remote, err := resolveAddr(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", addr, err)
	}
	if err := cfg.checkPacketSize(remote.IP); err != nil {
		return nil, fmt.Errorf("dial %s: %w", addr, err)
	}
	sock, opened, release, err := socketFor(remote, cfg)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", addr, err)
	}
	p := sock.registerPeer(remote) // datagram counters for this address; nil if the socket has none
	var receivedBefore uint64
	if p != nil {
		receivedBefore = p.received.Load() // can be non-zero if a shared socket has other connections to remote
	}
	qc, err := handshake(ctx, sock, remote, tlsConf, cfg)
	if opened {
		// quic-go changes the buffer sizes when it first uses a socket, so setup can only finish now.
		// This applies even if the handshake failed, because other connections may share the socket.
		sock.finishSetup(cfg)
	}
	if err != nil {
		answered := false
		if p != nil {
			answered = p.received.Load() > receivedBefore
			sock.udp.peers.unregister(addrPort(remote), p, nil)
		}
		_ = release() // err already says why the dial failed
		return nil, dialError(addr, err, cfg, answered)
	}
	return newConn(qc, sock, p, cfg, nil, release), nil
}

// socketFor returns the socket to dial from and a function that releases it. The result opened is true
// for a new socket and false for a shared socket that was already in use.
func socketFor(remote *net.UDPAddr, cfg Config) (sock *socket, opened bool, release func() error, err error) {
	if cfg.Shared != nil {
		sock, opened, err = cfg.Shared.acquire(remote, cfg)
		return sock, opened, func() error { return cfg.Shared.release(sock) }, err
	}
	local, err := localFor(remote, cfg)
	if err != nil {
		return nil, false, nil, err
	}
	sock, err = openSocket(local, cfg)
	return sock, true, sock.close, err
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

// resolveAddr resolves "host:port" to a UDP address. Like net.Dial, it prefers IPv4.
func resolveAddr(ctx context.Context, addr string) (*net.UDPAddr, error) {
	if ap, err := netip.ParseAddrPort(addr); err == nil {
		return udpAddr(ap.Addr(), ap.Port()), nil
	}
	host, service, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil || port == 0 {
		return nil, fmt.Errorf("port %q: want 1 to 65535", service)
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	chosen := ips[0] // LookupNetIP returns at least one
	for _, ip := range ips {
		if ip.Unmap().Is4() {
			chosen = ip
			break
		}
	}
	return udpAddr(chosen, uint16(port)), nil
}

// udpAddr builds a net.UDPAddr. IPv4 addresses use the 16-byte form, as with net.ParseIP, because
// simulated networks compare addresses byte by byte.
func udpAddr(ip netip.Addr, port uint16) *net.UDPAddr {
	ip = ip.Unmap()
	return &net.UDPAddr{IP: net.IP(ip.AsSlice()).To16(), Port: int(port), Zone: ip.Zone()}
}

// localFor returns the local address that the kernel would use to reach remote, with port 0. With the
// socket bound to that address, a connection knows its own address as the peer sees it, and the kernel
// need not report the address with every packet.
//
// If there is no route, localFor returns the wildcard address. It fails only if too many files are
// open.
func localFor(remote *net.UDPAddr, cfg Config) (string, error) {
	if cfg.ListenPacket != nil {
		return ":0", nil // simulated networks have their own routes
	}
	// Connecting a UDP socket sends no packet; the kernel only looks up the route.
	route, err := net.DialUDP("udp", nil, remote)
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		return "", fmt.Errorf("open udp socket: %w", err)
	}
	if err == nil {
		defer func() { _ = route.Close() }()
		if local, ok := route.LocalAddr().(*net.UDPAddr); ok {
			return (&net.UDPAddr{IP: local.IP, Zone: local.Zone}).String(), nil
		}
	}
	if remote.IP.To4() != nil {
		return "0.0.0.0:0", nil
	}
	return "[::]:0", nil
}
