package transport

import (
	"fmt"
	"net"
	"runtime"
	"slices"
	"sync"
	"syscall"

	"github.com/quic-go/quic-go"
)

// A socket is a configured UDP socket, or a simulated one, together with the quic.Transport that runs
// on it. It belongs to one listener, one dialled connection or one SharedSocket.
type socket struct {
	quic   *quic.Transport
	conn   net.PacketConn
	udp    *countedConn    // conn with counters; nil if conn is not a UDP socket, as in simulations
	raw    syscall.RawConn // access to the socket's options; nil if udp is nil
	shared bool            // several connections may use it

	// Immutable after openSocket.
	gso, gro        *bool             // whether segmentation and receive offload are in use; nil if unknown
	warnings        []string          // excludes the warnings kept in buffers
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
	s := &socket{conn: conn}
	udp, ok := conn.(*net.UDPConn)
	if !ok {
		reason := fmt.Sprintf("the packet connection is a %T, not a UDP socket", conn)
		s.unavailable = map[string]string{
			"gso": reason, "gro": reason, "send_buffer_granted": reason, "recv_buffer_granted": reason, "reads": reason,
		}
		s.connUnavailable = missingSocketStats(reason)
		s.warnNoEffect(cfg, reason)
		s.quic = &quic.Transport{Conn: conn}
		return s, nil
	}
	if s.raw, err = udp.SyscallConn(); err != nil {
		_ = conn.Close() // report the original error
		return nil, fmt.Errorf("open udp socket: %w", err)
	}
	silenceBufferWarning()
	s.buffers[sendBuffer] = requestBuffer(udp, s.raw, sendBuffer, cfg.UDPSendBuffer, cfg.UDPBufferForce)
	s.buffers[recvBuffer] = requestBuffer(udp, s.raw, recvBuffer, cfg.UDPRecvBuffer, cfg.UDPBufferForce)
	s.udp = newCountedConn(udp)
	s.setOffloads(cfg)
	if whyNoBufferSize != "" { // this system does not report the sizes
		s.setUnavailable("send_buffer_granted", whyNoBufferSize)
		s.setUnavailable("recv_buffer_granted", whyNoBufferSize)
	}
	if !receiveCounted { // on this system, quic-go does not read with countedConn.ReadBatch
		s.setUnavailable("reads", whyNoReadBatch)
		reason := "not counted on " + runtime.GOOS
		s.connUnavailable = map[string]string{"datagrams_received": reason, "bytes_handed_over": reason}
	}
	s.quic = &quic.Transport{Conn: s.udp}
	return s, nil
}

// whyNoReadBatch explains why read counters and the receive gate are unavailable when receiveCounted is
// false.
const whyNoReadBatch = "quic-go reads single datagrams on " + runtime.GOOS

// setUnavailable records why the SocketInfo field with the given JSON name has no value.
func (s *socket) setUnavailable(name, reason string) {
	if s.unavailable == nil {
		s.unavailable = make(map[string]string)
	}
	s.unavailable[name] = reason
}

// missingSocketStats returns a ConnStats.Unavailable map that gives the same reason for every
// socket-level statistic.
func missingSocketStats(reason string) map[string]string {
	return map[string]string{
		"mtu_bytes": reason, "datagrams_sent": reason, "send_calls": reason, "send_errors": reason, "sending": reason,
		"datagrams_received": reason, "bytes_handed_over": reason,
	}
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

// info describes the socket. connGSO says whether quic-go uses segmentation offload on the calling
// connection, and is nil when the caller is a listener.
func (s *socket) info(connGSO *bool) SocketInfo {
	info := SocketInfo{
		SendBufferGranted: -1, RecvBufferGranted: -1, // not known
		GSO: s.gso, GRO: s.gro, Shared: s.shared,
		Warnings: slices.Clone(s.warnings), Unavailable: s.unavailable,
	}
	if s.udp == nil {
		return info
	}
	s.buffersMu.Lock()
	defer s.buffersMu.Unlock()
	info.SendBufferGranted = s.buffers[sendBuffer].granted
	info.RecvBufferGranted = s.buffers[recvBuffer].granted
	for _, b := range s.buffers {
		if b.warning != "" {
			info.Warnings = append(info.Warnings, b.warning)
		}
	}
	if s.gso != nil && connGSO != nil { // if s.gso is nil, Unavailable already reports GSO as unknown
		info.GSO = connGSO
	}
	if g := s.udp.gate; g != nil {
		info.RecvGateBytes, info.Gate = g.limit, g.stats()
	}
	if receiveCounted {
		info.Reads = new(s.udp.reads.Snapshot())
	}
	return info
}

// close closes the quic.Transport, waits for its goroutines and closes the socket. Close the
// connections first, or their peers are not notified.
func (s *socket) close() error {
	s.closeOnce.Do(func() {
		s.closeErr = s.quic.Close()
		if err := s.conn.Close(); s.closeErr == nil {
			s.closeErr = err
		}
	})
	return s.closeErr
}
