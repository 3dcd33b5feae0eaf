package transport

import (
	"cmp"
	"fmt"
	"net"
	"sync"
	"syscall"

	"github.com/quic-go/quic-go"
)

// A socket is a configured UDP socket, or a simulated one, together with the quic.Transport that runs
// on it. It belongs to one listener, one dialled connection or one SharedSocket.
//
// Setup has two steps, because quic-go changes the buffer sizes when it first uses the socket: call
// openSocket, then Listen or Dial on the quic.Transport, then finishSetup.
type socket struct {
	quic   *quic.Transport
	conn   net.PacketConn
	shared bool // several connections may use it

	// Both are nil if conn is not a UDP socket, as in simulations.
	udp *countedConn    // conn with counters
	raw syscall.RawConn // access to the socket's options

	// What openSocket found out, for reporting. Immutable afterwards.
	gso             *bool             // whether segmentation offload is in use; nil if unknown
	gro             *bool             // whether receive offload is in use; nil if unknown
	warnings        []string          // settings that had no effect; each buffer keeps its own warning
	unavailable     map[string]string // for SocketInfo.Unavailable
	connUnavailable map[string]string // for ConnStats.Unavailable

	// buffersMu guards buffers, because finishSetup may run while another connection is using the
	// socket.
	buffersMu sync.Mutex
	buffers   [2]buffer // indexed by sendBuffer and recvBuffer

	// Used only by SharedSocket.
	sharedAddr string // requested local address
	users      int    // number of connections on the socket; guarded by SharedSocket.mu

	closeOnce sync.Once
	closeErr  error
}

// openSocket opens a packet connection on the local address addr, and configures its buffers and
// offloads before quic-go uses it.
func openSocket(addr string, cfg Config) (*socket, error) {
	open := cfg.ListenPacket
	if open == nil {
		open = net.ListenPacket
	}
	conn, err := open("udp", addr)
	if err != nil {
		return nil, fmt.Errorf("open udp socket: %w", err)
	}
	udp, isUDP := conn.(*net.UDPConn)
	if !isUDP {
		return newSimulatedSocket(conn, cfg), nil
	}
	s, err := newUDPSocket(udp, cfg)
	if err != nil {
		_ = conn.Close() // report the original error
		return nil, fmt.Errorf("open udp socket: %w", err)
	}
	return s, nil
}

// newUDPSocket applies cfg to a real UDP socket and wraps it with counters.
func newUDPSocket(udp *net.UDPConn, cfg Config) (*socket, error) {
	raw, err := udp.SyscallConn()
	if err != nil {
		return nil, err
	}
	s := &socket{conn: udp, raw: raw}
	silenceBufferWarning()
	s.buffers[sendBuffer] = requestBuffer(udp, raw, sendBuffer, cfg.UDPSendBuffer, cfg.UDPBufferForce)
	s.buffers[recvBuffer] = requestBuffer(udp, raw, recvBuffer, cfg.UDPRecvBuffer, cfg.UDPBufferForce)
	s.udp = newCountedConn(udp)
	s.setOffloads(cfg)
	s.setUnavailableOnThisSystem()
	s.quic = &quic.Transport{Conn: s.udp}
	return s, nil
}

// newSimulatedSocket wraps a packet connection that is not a UDP socket, and so has no buffers,
// offloads or counters.
func newSimulatedSocket(conn net.PacketConn, cfg Config) *socket {
	s := &socket{conn: conn, quic: &quic.Transport{Conn: conn}}
	reason := fmt.Sprintf("the packet connection is a %T, not a UDP socket", conn)
	s.setAllUnavailable(reason)
	s.warnNoEffect(cfg, reason)
	return s
}

// registerPeer returns the datagram counters for a remote address, or nil if the socket has no
// counters. It must be called before dialling the address, or on accepting a connection from it.
func (s *socket) registerPeer(remote net.Addr) *peer {
	if s.udp == nil {
		return nil
	}
	if s.shared {
		return s.udp.peers.register(addrPort(remote))
	}
	return s.udp.peers.setSole(addrPort(remote)) // the socket has only this connection
}

// finishSetup restores the buffer sizes, which quic-go changes on first use of the socket, and logs the
// socket's warnings. It must be called after that first use.
func (s *socket) finishSetup(cfg Config) {
	for _, w := range s.warnings {
		warnOnce(cfg.Logger, w)
	}
	if s.udp == nil {
		return
	}
	s.buffersMu.Lock()
	defer s.buffersMu.Unlock()
	for i := range s.buffers {
		s.buffers[i].restore(s.udp.UDPConn, s.raw)
		if w := s.buffers[i].warning; w != "" {
			warnOnce(cfg.Logger, w)
		}
	}
}

// close closes the quic.Transport, waits for its goroutines and closes the socket. Close the
// connections first, or their peers are not notified.
func (s *socket) close() error {
	s.closeOnce.Do(func() {
		quicErr := s.quic.Close()
		connErr := s.conn.Close()
		s.closeErr = cmp.Or(quicErr, connErr) // the first error
	})
	return s.closeErr
}
