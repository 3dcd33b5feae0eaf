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

// socket is a packet connection with its quic.Transport. It belongs to one listener, one dialled
// connection or one SharedSocket.
type socket struct {
	quic   *quic.Transport
	conn   net.PacketConn
	udp    *countedConn    // conn with counters; nil if conn is not a UDP socket, as in simulations
	raw    syscall.RawConn // access to the socket's options; nil if udp is nil
	shared bool            // several connections may use it

	// Not changed after openSocket.
	gso, gro        *bool             // see SocketInfo
	warnings        []string          // without those of the buffers
	unavailable     map[string]string // for SocketInfo.Unavailable
	connUnavailable map[string]string // for ConnStats.Unavailable

	// Guards buffers: finishSetup may run while another connection already uses the socket.
	buffersMu sync.Mutex
	buffers   [2]buffer // indexed by sendBuffer and recvBuffer

	// Only for a SharedSocket.
	sharedAddr string // requested local address
	users      int    // connections that use the socket; guarded by the lock of the SharedSocket

	closeOnce sync.Once
	closeErr  error
}

// openSocket opens a packet connection at the local address. It sets buffers and offloads before
// quic-go uses the socket.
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
		why := fmt.Sprintf("the packet connection is a %T, not a UDP socket", conn)
		s.unavailable = map[string]string{
			"gso": why, "gro": why, "send_buffer_granted": why, "recv_buffer_granted": why, "reads": why,
		}
		s.connUnavailable = missingSocketStats(why)
		s.warnNoEffect(cfg, why)
		s.quic = &quic.Transport{Conn: conn}
		return s, nil
	}
	if s.raw, err = udp.SyscallConn(); err != nil {
		_ = conn.Close() // err is more important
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
		why := "not counted on " + runtime.GOOS
		s.connUnavailable = map[string]string{"datagrams_received": why, "bytes_handed_over": why}
	}
	s.quic = &quic.Transport{Conn: s.udp}
	return s, nil
}

// whyNoReadBatch is the reason for what is missing if receiveCounted is false.
const whyNoReadBatch = "quic-go reads single datagrams on " + runtime.GOOS

// setUnavailable gives the reason why a field of SocketInfo is missing. name is its JSON name.
func (s *socket) setUnavailable(name, why string) {
	if s.unavailable == nil {
		s.unavailable = make(map[string]string)
	}
	s.unavailable[name] = why
}

// missingSocketStats returns ConnStats.Unavailable for a connection without any statistics from its
// socket.
func missingSocketStats(why string) map[string]string {
	return map[string]string{
		"mtu_bytes": why, "datagrams_sent": why, "send_calls": why, "send_errors": why, "sending": why,
		"datagrams_received": why, "bytes_handed_over": why,
	}
}

// registerPeer must be called before remote is dialled, or when it is accepted. It returns the counts
// of the datagrams to and from remote, or nil if the socket has no counters.
func (s *socket) registerPeer(remote net.Addr) *peer {
	if s.udp == nil {
		return nil
	}
	if s.shared {
		return s.udp.peers.register(addrPort(remote))
	}
	return s.udp.peers.setSole(addrPort(remote)) // the socket has only this connection
}

// finishSetup must be called after quic-go has started to use the socket. It restores the buffer
// sizes, which quic-go has then changed, and logs the socket's warnings.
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

// info describes the socket. gso tells whether quic-go uses segmentation offload on a connection.
// For a listener, it is nil.
func (s *socket) info(gso *bool) SocketInfo {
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
	if s.gso != nil && gso != nil { // without s.gso, Unavailable says that GSO is not known
		info.GSO = gso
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
