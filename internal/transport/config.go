package transport

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/quic-go/quic-go"
)

// Config configures one endpoint: a listener with all its connections, or one dialled connection. The
// zero value is ready to use and has the defaults described below.
type Config struct {
	// ConnRecvWindow and StreamRecvWindow limit how many bytes the peer may send before this end has read
	// them: over all streams together, and on each stream. The peer gets the whole window from the start.
	// If zero, 64 MiB and 16 MiB.
	ConnRecvWindow, StreamRecvWindow int64

	// UDPSendBuffer and UDPRecvBuffer are the socket buffers to request from the kernel, in bytes. The
	// kernel may grant less: see SocketInfo. If zero, 8 MiB.
	UDPSendBuffer, UDPRecvBuffer int
	// UDPBufferForce requests the buffers with SO_SNDBUFFORCE and SO_RCVBUFFORCE. These ignore the limits
	// net.core.wmem_max and rmem_max, but need CAP_NET_ADMIN. Linux only.
	UDPBufferForce bool

	// PacketSize is the size of the first packets, from 1200 to 1452 bytes. Packets never become smaller,
	// so the handshake fails if the path does not carry this size. If zero, 1200. More than 1280 is only
	// accepted for loopback addresses, unless PacketSizeAnywhere is set.
	PacketSize         int
	PacketSizeAnywhere bool
	// DisableMTUDiscovery keeps packets at PacketSize.
	DisableMTUDiscovery bool

	// GSO sends several packets of a connection in one system call (UDP_SEGMENT, Linux 5). GRO receives
	// several packets in one system call (UDP_GRO, Linux 5). SocketInfo tells what is in effect.
	GSO, GRO Offload
	// GSOMerge joins several full send calls of quic-go into one. quic-go sends at most 20 KiB in one
	// call, but the kernel accepts 64 KiB.
	GSOMerge Offload
	// RecvGateBytes leaves packets in the kernel while a connection has more bytes than this in quic-go's
	// receive queue, which holds 256 packets and drops the rest. Such a gate costs latency under load. If
	// zero, there is none.
	RecvGateBytes int64
	// Shared lets dialled connections use one socket. If nil, each dialled connection has its own. The
	// connections of a listener always share its socket.
	Shared *SharedSocket

	// ProgressTimeout closes a connection if its full packets have not arrived for this long although the
	// peer still answers. IsNoProgress recognizes the error. The cause is a path that no longer carries
	// large packets (an MTU black hole), and quic-go does not recover from that. Only connections that
	// may send packets above 1200 bytes are watched. If zero, 10 s; if negative, never.
	ProgressTimeout time.Duration

	// IdleTimeout closes a connection after nothing was received for this long. The smaller value of both
	// ends applies, but quic-go treats a peer's value below 5 s as 5 s. If zero, 30 s; if negative,
	// never.
	IdleTimeout time.Duration
	// KeepAlive is the time without traffic after which a packet is sent to keep the connection open.
	// quic-go uses at most half the idle timeout. If zero, 10 s; if negative, no such packets are sent.
	KeepAlive time.Duration

	// MaxIncomingStreams and MaxIncomingUniStreams limit how many bidirectional and unidirectional
	// streams the peer may have open at the same time. If zero, 4,096.
	MaxIncomingStreams, MaxIncomingUniStreams int64

	// HandshakeTimeout limits the duration of Dial. On a listener, it limits how long a client may be
	// silent during the handshake. If zero, 5 s.
	HandshakeTimeout time.Duration

	// MaxHandshakes limits how many handshakes a listener has in progress. Further clients are refused.
	// One address may have half of the handshakes. If zero, 2,048.
	MaxHandshakes int
	// UnverifiedHandshakes is how many clients a second may connect without proving their address.
	// Further clients must prove it first, which takes one more round trip (QUIC Retry). If zero, 1,000;
	// if negative, every client must prove its address.
	UnverifiedHandshakes int

	// Diagnose records what holds each connection back from sending, as ConnStats.Held. It costs 16 % of
	// the throughput.
	Diagnose bool

	// Monitor records the statistics of the connections over time. If nil, they are only available from
	// Conn.Stats.
	Monitor *Monitor
	// Role labels the connections in the statistics, for example "broker", "publisher" or "subscriber".
	Role string

	// ListenPacket opens the packet connection instead of a UDP socket. Tests use it for simulated
	// networks. The endpoint closes the connection. If it is not a *net.UDPConn, buffer sizes and socket
	// counters are not available; the statistics show null and the reason.
	ListenPacket func(network, addr string) (net.PacketConn, error)

	// Logger receives warnings about sockets, each text once in a process. At debug level it also
	// receives the start and end of connections. If nil, nothing is logged.
	Logger *slog.Logger
}

const (
	// quic-go accepts packets from 1,200 bytes (the minimum of RFC 9000) to 1,452 (its buffer size).
	// Connections start with 1,200, because every path that carries QUIC carries packets of that size.
	// quic-go's own default of 1,280 fails in many tunnels, which carry 1,252. In return, path MTU
	// discovery takes one more step.
	minPacketSize = 1200
	maxPacketSize = 1452
	// The largest PacketSize that is accepted for addresses other than loopback.
	safePacketSize = 1280

	maxUDPBuffer = 1 << 30

	// quic-go cannot turn the idle timeout off: 0 means its default. So "never" is ten years.
	noIdleTimeout = 10 * 365 * 24 * time.Hour
)

// Resolve returns the configuration with all defaults filled in, or an error that names the invalid
// field. Resolving a resolved configuration does not change it.
func (c Config) Resolve() (Config, error) {
	c.ConnRecvWindow = cmp.Or(c.ConnRecvWindow, 64<<20)
	c.StreamRecvWindow = cmp.Or(c.StreamRecvWindow, 16<<20)
	c.UDPSendBuffer = cmp.Or(c.UDPSendBuffer, 8<<20)
	c.UDPRecvBuffer = cmp.Or(c.UDPRecvBuffer, 8<<20)
	c.PacketSize = cmp.Or(c.PacketSize, minPacketSize)
	c.IdleTimeout = cmp.Or(c.IdleTimeout, 30*time.Second)
	c.KeepAlive = cmp.Or(c.KeepAlive, 10*time.Second)
	c.MaxIncomingStreams = cmp.Or(c.MaxIncomingStreams, 4096)
	c.MaxIncomingUniStreams = cmp.Or(c.MaxIncomingUniStreams, 4096)
	c.HandshakeTimeout = cmp.Or(c.HandshakeTimeout, 5*time.Second)
	c.ProgressTimeout = cmp.Or(c.ProgressTimeout, 10*time.Second)
	c.MaxHandshakes = cmp.Or(c.MaxHandshakes, 2048)
	c.UnverifiedHandshakes = cmp.Or(c.UnverifiedHandshakes, 1000)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c, c.check()
}

func (c Config) check() error {
	// A window must have room for one packet, or the connection could never transfer data.
	if c.StreamRecvWindow < maxPacketSize {
		return fmt.Errorf("stream receive window of %d bytes: want at least %d", c.StreamRecvWindow, maxPacketSize)
	}
	if c.ConnRecvWindow < c.StreamRecvWindow {
		return fmt.Errorf("connection receive window of %d bytes: want at least the stream receive window of %d",
			c.ConnRecvWindow, c.StreamRecvWindow)
	}
	if c.UDPSendBuffer < 0 || c.UDPSendBuffer > maxUDPBuffer {
		return fmt.Errorf("udp send buffer of %d bytes: want 1 to %d", c.UDPSendBuffer, maxUDPBuffer)
	}
	if c.UDPRecvBuffer < 0 || c.UDPRecvBuffer > maxUDPBuffer {
		return fmt.Errorf("udp receive buffer of %d bytes: want 1 to %d", c.UDPRecvBuffer, maxUDPBuffer)
	}
	if c.PacketSize < minPacketSize || c.PacketSize > maxPacketSize {
		return fmt.Errorf("packet size of %d bytes: want %d to %d, or 0 for %d",
			c.PacketSize, minPacketSize, maxPacketSize, minPacketSize)
	}
	if c.GSO > OffloadOff || c.GRO > OffloadOff || c.GSOMerge > OffloadOff { // the last valid value
		return fmt.Errorf("gso %v, gro %v, gso_merge %v: want auto, on or off", c.GSO, c.GRO, c.GSOMerge)
	}
	if c.RecvGateBytes < 0 {
		return fmt.Errorf("receive gate of %d bytes: want at least 1, or 0 for none", c.RecvGateBytes)
	}
	if c.MaxIncomingStreams < 0 || c.MaxIncomingUniStreams < 0 {
		return fmt.Errorf("at most %d bidirectional and %d unidirectional incoming streams: want at least 1 each",
			c.MaxIncomingStreams, c.MaxIncomingUniStreams)
	}
	if c.MaxHandshakes < 2 { // one address may have half of them
		return fmt.Errorf("at most %d handshakes in progress: want at least 2", c.MaxHandshakes)
	}
	if c.HandshakeTimeout < 0 {
		return fmt.Errorf("handshake timeout of %v: want more than 0", c.HandshakeTimeout)
	}
	return nil
}

// checkPacketSize returns an error if some paths to ip may not carry packets of PacketSize.
func (c Config) checkPacketSize(ip net.IP) error {
	if c.PacketSize <= safePacketSize || c.PacketSizeAnywhere || ip.IsLoopback() {
		return nil
	}
	return fmt.Errorf("packet size of %d bytes to %s: want at most %d, except to loopback addresses or with packet_size_anywhere",
		c.PacketSize, ip, safePacketSize)
}

func (c Config) quicConfig() *quic.Config {
	q := &quic.Config{
		HandshakeIdleTimeout: c.HandshakeTimeout,
		MaxIdleTimeout:       c.IdleTimeout,
		KeepAlivePeriod:      max(c.KeepAlive, 0), // to quic-go, 0 means never
		// Grant the whole window from the start. With only the maximum set, quic-go starts at 512 KiB for
		// each stream, and writers wait until it has grown the window.
		InitialStreamReceiveWindow:     uint64(c.StreamRecvWindow),
		MaxStreamReceiveWindow:         uint64(c.StreamRecvWindow),
		InitialConnectionReceiveWindow: uint64(c.ConnRecvWindow),
		MaxConnectionReceiveWindow:     uint64(c.ConnRecvWindow),
		MaxIncomingStreams:             c.MaxIncomingStreams,
		MaxIncomingUniStreams:          c.MaxIncomingUniStreams,
		InitialPacketSize:              uint16(c.PacketSize),
		DisablePathMTUDiscovery:        c.DisableMTUDiscovery,
	}
	if c.IdleTimeout < 0 {
		q.MaxIdleTimeout = noIdleTimeout
	}
	if c.Diagnose {
		q.Tracer = traceDiagnosis // receives quic-go's events, from which it derives ConnStats.Held
	}
	return q
}
