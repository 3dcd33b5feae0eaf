package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"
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
	return connectTo(ctx, remote, forHostOf(addr, tlsConf), cfg)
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

// RetryPause is the delay before retrying a handshake that the server refused.
const RetryPause = 100 * time.Millisecond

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
		if !RefusedByServer(err) {
			return qc, err
		}
		// The server has too many handshakes in progress, or is shutting down. Give up just before the
		// deadline, because the refusal is a more informative error than a timeout.
		if deadline, _ := ctx.Deadline(); time.Until(deadline) < 2*RetryPause {
			return nil, err
		}
		select {
		case <-time.After(RetryPause):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// A SharedSocket lets several dialled connections share one UDP socket. Pass the same SharedSocket as
// Config.Shared to every Dial. The zero value is ready to use.
//
// The first Dial opens the socket, and its Config determines the socket's settings. The socket closes
// when its last connection ends; a later Dial opens a new socket.
//
// One goroutine reads the socket for all connections. Socket statistics are kept per remote address, so
// connections to the same address cannot be counted separately.
type SharedSocket struct {
	mu   sync.Mutex
	sock *socket // nil while no connection uses a socket
}

// acquire returns the socket for a connection to remote, and reports whether this call opened the
// socket. Each successful call must be paired with a call to release.
func (s *SharedSocket) acquire(remote *net.UDPAddr, cfg Config) (sock *socket, opened bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	local, err := localFor(remote, cfg)
	if err != nil {
		return nil, false, err
	}
	if s.sock == nil {
		if err := s.openLocked(local, cfg); err != nil {
			return nil, false, err
		}
		opened = true
	}
	if s.sock.sharedAddr != local {
		// A socket is bound to one local address, and the route to remote starts from another.
		return nil, false, fmt.Errorf("the shared socket has the address %s, but %s is reached from %s: "+
			"use a socket for each connection (sockets: own)", s.sock.sharedAddr, remote, local)
	}
	s.sock.users++
	return s.sock, opened, nil
}

// openLocked opens s.sock on the local address. The caller must hold s.mu.
func (s *SharedSocket) openLocked(local string, cfg Config) error {
	sock, err := openSocket(local, cfg)
	if err != nil {
		return err
	}
	sock.shared = true
	sock.sharedAddr = local
	s.sock = sock
	return nil
}

// release drops one reference to the socket, and closes the socket if no references remain.
func (s *SharedSocket) release(sock *socket) error {
	s.mu.Lock()
	sock.users--
	last := sock.users == 0
	if last {
		s.sock = nil
	}
	s.mu.Unlock()

	if last {
		// Closing waits for quic-go's goroutines, so it happens outside the lock.
		return sock.close()
	}
	return nil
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

// addrPort converts an address to a comparable key. An IPv4 address and its IPv4-mapped IPv6 form have the
// same key.
func addrPort(addr net.Addr) netip.AddrPort {
	udp, ok := addr.(*net.UDPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	ap := udp.AddrPort()
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
}
