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

// Dial connects to addr ("host:port") and returns when the handshake is complete. The connection
// has its own socket, which is closed with it, unless Config.Shared is set. The caller must close
// the connection.
//
// Dial takes at most Config.HandshakeTimeout. Its errors include ErrUntrusted, ErrNoAnswer and
// ErrRefused. On Linux it returns ErrRefused at once if the host reports that no program listens on
// the port, unless Config.Shared is set.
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
	p := sock.registerPeer(remote) // counts the datagrams of this address; nil if the socket cannot count
	var receivedBefore uint64
	if p != nil {
		receivedBefore = p.received.Load() // not 0 if a shared socket has other connections to remote
	}
	qc, err := handshake(ctx, sock, remote, tlsConf, cfg)
	if opened {
		// After the first use by quic-go, which changes the socket's buffers. A failed handshake is such a
		// use too, and other connections may share the socket.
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

// socketFor returns the socket to dial from and a function that releases it. opened is false if
// other connections have used the socket before.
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

// retryPause is how long handshake waits after a refusal before it tries again.
const retryPause = 100 * time.Millisecond

// handshake connects to the server. While the server refuses, it tries again until shortly before
// the deadline, which ctx must have.
func handshake(ctx context.Context, sock *socket, remote net.Addr, tlsConf *tls.Config, cfg Config) (*quic.Conn, error) {
	// An ICMP error tells at once that a port is closed. Afterwards the errors are turned off, because
	// anybody can send forged ones. On a shared socket, an error would end all other connections.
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
		// The server had too many handshakes in progress, or it is stopping. Return while there is
		// still time, because this refusal explains more than a timeout.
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

// resolveAddr looks up the address. It prefers IPv4 addresses, like net.Dial.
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

// udpAddr returns an IPv4 address in its 16-byte form, as net.ParseIP does. Simulated networks
// compare addresses byte by byte.
func udpAddr(ip netip.Addr, port uint16) *net.UDPAddr {
	ip = ip.Unmap()
	return &net.UDPAddr{IP: net.IP(ip.AsSlice()).To16(), Port: int(port), Zone: ip.Zone()}
}

// localFor returns the local address from which the kernel's route leads to remote, with port 0. A
// connection on a socket with this address knows the address that its peer sees, and the kernel
// need not report an address for every packet. If there is no route, the result is any address.
// localFor fails only if too many files are open.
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
