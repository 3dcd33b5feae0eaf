package transport

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"slices"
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
	if !QUICIsTested() {
		warnOnce(cfg.Logger, "untested quic-go "+QUICVersion+": a broker in this program drops bursts sooner, can time out when it stops, "+
			"and can close the wrong connections when out of memory; build with "+testedQUIC)
	}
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

// SocketInfo describes a UDP socket as the kernel actually configured it, which may differ from the
// requested Config.
type SocketInfo struct {
	// SendBufferGranted and RecvBufferGranted are the usable buffer sizes in bytes, or -1 if unknown.
	// On Linux they are half the values that the kernel reports.
	SendBufferGranted int `json:"send_buffer_granted"`
	RecvBufferGranted int `json:"recv_buffer_granted"`
	// Warnings describe requested settings that could not be applied, and possible remedies.
	Warnings []string `json:"warnings,omitempty"`
	// IgnoredSettings is how many of Warnings are about a setting without effect. They come before those about buffers.
	IgnoredSettings int `json:"ignored_settings,omitempty"`
	// GSO reports whether a send call may carry several packets (UDP_SEGMENT). It is nil if unknown.
	GSO *bool `json:"gso"`
	// GRO reports whether the kernel may merge received packets (UDP_GRO). It is nil if unknown.
	GRO *bool `json:"gro"`
	// RecvGateBytes is the threshold of the receive gate, which pauses reading while a connection has
	// more than this many bytes in quic-go's receive queue. It is 0 if there is no gate.
	RecvGateBytes int64 `json:"recv_gate_bytes"`
	// Shared is true if several connections may use the socket.
	Shared bool `json:"shared"`
	// Reads counts the wake-ups of the goroutine that reads the socket. Nil if they are not counted.
	Reads *Wakeups `json:"reads,omitempty"`
	// Gate counts the waits of the receive gate. Nil if there is no gate.
	Gate *RecvGateStats `json:"gate,omitempty"`
	// Unavailable maps the JSON name of each null or -1 field to the reason why the value is missing.
	Unavailable map[string]string `json:"unavailable,omitempty"`
}

// info describes the socket.
func (s *socket) info() SocketInfo {
	const unknown = -1
	info := SocketInfo{
		SendBufferGranted: unknown,
		RecvBufferGranted: unknown,
		Warnings:          slices.Clone(s.warnings),
		IgnoredSettings:   len(s.warnings),
		GSO:               s.gso,
		GRO:               s.gro,
		Shared:            s.shared,
		Unavailable:       s.unavailable,
	}
	if s.udp == nil {
		return info // a simulated socket has nothing more to report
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
	if gate := s.udp.gate; gate != nil {
		info.RecvGateBytes = gate.limit
		info.Gate = gate.stats()
	}
	if receiveCounted {
		info.Reads = new(s.udp.reads.Snapshot())
	}
	return info
}

// The JSON names of the fields that may lack a value. They are the keys of SocketInfo.Unavailable and
// ConnStats.Unavailable.
var (
	bufferInfoNames  = []string{"send_buffer_granted", "recv_buffer_granted"}
	offloadInfoNames = []string{"gso", "gro"}
	readInfoNames    = []string{"reads"}

	sendStatNames    = []string{mtuStatName, "datagrams_sent", "send_calls", "send_errors", "sending"}
	receiveStatNames = []string{"datagrams_received", "bytes_handed_over"}
)

// whyNoReadBatch explains why read counters and the receive gate are unavailable when receiveCounted is
// false.
const whyNoReadBatch = "quic-go reads single datagrams on " + runtime.GOOS

// setUnavailableOnThisSystem records which values the operating system cannot provide.
func (s *socket) setUnavailableOnThisSystem() {
	if whyNoBufferSize != "" {
		for _, name := range bufferInfoNames {
			s.setUnavailable(name, whyNoBufferSize)
		}
	}
	if !receiveCounted {
		for _, name := range readInfoNames {
			s.setUnavailable(name, whyNoReadBatch)
		}
		s.connUnavailable = sameReason("not counted on "+runtime.GOOS, receiveStatNames)
	}
}

// setAllUnavailable records why the socket provides no values at all.
func (s *socket) setAllUnavailable(reason string) {
	s.unavailable = sameReason(reason, bufferInfoNames, offloadInfoNames, readInfoNames)
	s.connUnavailable = missingSocketStats(reason)
}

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
	return sameReason(reason, sendStatNames, receiveStatNames)
}

// sameReason returns a map from every name in the lists to reason.
func sameReason(reason string, lists ...[]string) map[string]string {
	reasons := make(map[string]string)
	for _, names := range lists {
		for _, name := range names {
			reasons[name] = reason
		}
	}
	return reasons
}

// warned is the set of warnings already logged, so that, for example, eight connections with the same
// undersized buffer produce one warning. The set stays small, because the messages depend only on
// settings and kernel limits.
var warned sync.Map

// warnOnce logs text as a warning, unless this process has already logged the same text.
func warnOnce(logger *slog.Logger, text string) {
	if !logger.Enabled(context.Background(), slog.LevelWarn) {
		return // and leave the warning to an endpoint that has a log
	}
	if _, alreadyLogged := warned.LoadOrStore(text, true); !alreadyLogged {
		logger.Warn(text)
	}
}
