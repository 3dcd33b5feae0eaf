package transport

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/quic-go/quic-go"
)

// Config configures one QUIC endpoint: either a listener with all its connections, or a single dialled
// connection. The zero value is ready to use and selects the defaults described below.
type Config struct {
	// ConnRecvWindow and StreamRecvWindow are the flow control windows: the maximum number of unread
	// bytes per connection and per stream. The peer is granted the full window from the start. If zero,
	// 64 MiB and 16 MiB respectively.
	ConnRecvWindow, StreamRecvWindow int64

	// UDPSendBuffer and UDPRecvBuffer are the socket buffers to request from the kernel, in bytes. The
	// kernel may grant less: see SocketInfo. If zero, 8 MiB.
	UDPSendBuffer, UDPRecvBuffer int
	// UDPBufferForce requests the buffers with SO_SNDBUFFORCE and SO_RCVBUFFORCE, which bypass
	// net.core.wmem_max and rmem_max but require CAP_NET_ADMIN. Linux only.
	UDPBufferForce bool

	// PacketSize is the initial packet size, from 1200 to 1452 bytes. The size never decreases, so the
	// handshake fails if the network path cannot carry it. If zero, 1200.
	PacketSize int
	// PacketSizeAnywhere allows a PacketSize above 1280 for all addresses, not only for loopback.
	PacketSizeAnywhere bool
	// DisableMTUDiscovery keeps packets at PacketSize.
	DisableMTUDiscovery bool

	// GSO (segmentation offload, UDP_SEGMENT) sends several packets of a connection per system call.
	// GRO (receive offload, UDP_GRO) receives several packets per system call. Both require Linux 5.
	// SocketInfo reports which offloads are in effect.
	GSO, GRO Offload
	// GSOMerge combines consecutive full-size writes by quic-go into one system call. quic-go writes at
	// most 20 KiB per call, but the kernel accepts 64 KiB.
	GSOMerge Offload
	// RawSyscalls reads the socket, and sends small packets, without telling the Go runtime of a system
	// call. That saves a lone message the wake-up of the runtime's monitor thread. In a process
	// with one thread, acks also yield to other goroutines once. Linux only.
	RawSyscalls Offload
	// RecvGateBytes pauses reading from the socket while a connection has more than this many bytes in
	// quic-go's receive queue, which drops packets once it holds 256. Pausing increases latency under
	// load. If zero, reading never pauses.
	RecvGateBytes int64
	// Shared lets dialled connections share one socket. If nil, each opens its own socket. Accepted
	// connections always share the listener's socket.
	Shared *SharedSocket

	// ProgressTimeout closes a connection whose full packets have been lost for this long, or for ten round trips if
	// that is longer, although small ones are acked. quic-go cannot recover from such an MTU black hole. If lost packets fill
	// the congestion window, only the peer's keep-alives tell it from a cut, which takes three to six times as long.
	// IsNoProgress recognizes the resulting error. The timeout applies only to connections that may
	// send packets larger than 1200 bytes, and whose peer answers no heartbeats. If zero, 10 s; if negative, nothing watches the data.
	// On a connection that was quiet before, the detection can take up to 4 s longer.
	ProgressTimeout time.Duration

	// IdleTimeout closes a connection that has received nothing, or no answer to its heartbeats, for this long. The smaller of the two
	// endpoints' values applies, but quic-go raises the peer's value to at least 5 s. If zero, 30 s; if
	// negative, there is no timeout.
	IdleTimeout time.Duration
	// KeepAlive is the idle time after which a keep-alive packet is sent. quic-go caps it at half the
	// idle timeout. If zero, 10 s; if negative, keep-alives are disabled.
	KeepAlive time.Duration

	// MaxIncomingStreams and MaxIncomingUniStreams limit how many bidirectional and unidirectional
	// streams the peer may have open at the same time. If zero, 4,096.
	MaxIncomingStreams, MaxIncomingUniStreams int64

	// HandshakeTimeout limits the duration of Dial. On a listener, it limits how long a client may be
	// silent during the handshake. If zero, 5 s.
	HandshakeTimeout time.Duration

	// MaxHandshakes is the maximum number of concurrent handshakes on a listener. Further clients are
	// refused. A single address may use up to half of the limit. If zero, 2,048.
	MaxHandshakes int
	// UnverifiedHandshakes is the number of clients per second that may connect without address
	// validation. Further clients must first answer a QUIC Retry, which costs one round trip. If zero,
	// 1,000; if negative, every client is validated.
	UnverifiedHandshakes int

	// Diagnose records in ConnStats.Held why each connection was not sending. It reduces throughput by 16 %.
	Diagnose bool

	// Monitor optionally records the connections' statistics over time. If nil, statistics are
	// available only from Conn.Stats.
	Monitor *Monitor
	// Role labels the connections in the statistics, for example "broker", "publisher" or "subscriber".
	Role string

	// ListenPacket optionally replaces net.ListenPacket, for example to simulate a network in tests.
	// The endpoint closes the returned connection. Unless that connection is a *net.UDPConn, buffer
	// sizes and socket counters are reported as unavailable.
	ListenPacket func(network, addr string) (net.PacketConn, error)

	// Logger receives warnings about sockets and about an untested quic-go, each once per process. Connection opens and
	// closes are logged at debug level. If nil, nothing is logged.
	Logger *slog.Logger
}

// Defaults for the Config fields that are left zero.
const (
	defaultConnRecvWindow       = 64 << 20
	defaultStreamRecvWindow     = 16 << 20
	defaultUDPBuffer            = 8 << 20
	defaultIdleTimeout          = 30 * time.Second
	defaultKeepAlive            = 10 * time.Second
	defaultMaxIncomingStreams   = 4096
	defaultHandshakeTimeout     = 5 * time.Second
	defaultProgressTimeout      = 10 * time.Second
	defaultMaxHandshakes        = 2048
	defaultUnverifiedHandshakes = 1000
)

const (
	// quic-go accepts packet sizes from 1,200 bytes (the RFC 9000 minimum) to 1,452 (its buffer size).
	// The default is 1,200, which every QUIC-capable path carries. quic-go's own default of 1,280 fails
	// in the many tunnels that carry only 1,252. Starting lower costs one more step of path MTU
	// discovery.
	minPacketSize = 1200
	maxPacketSize = 1452
	// safePacketSize is the maximum PacketSize for non-loopback addresses, without PacketSizeAnywhere.
	safePacketSize = 1280

	maxUDPBuffer = 1 << 30

	// noIdleTimeout stands in for "never". quic-go cannot disable the idle timeout, and takes 0 to
	// mean its default.
	noIdleTimeout = 10 * 365 * 24 * time.Hour
)

// Resolve returns the configuration with all defaults filled in, or an error that names the invalid
// field. Resolving a resolved configuration does not change it.
func (c Config) Resolve() (Config, error) {
	c.ConnRecvWindow = cmp.Or(c.ConnRecvWindow, defaultConnRecvWindow)
	c.StreamRecvWindow = cmp.Or(c.StreamRecvWindow, defaultStreamRecvWindow)
	c.UDPSendBuffer = cmp.Or(c.UDPSendBuffer, defaultUDPBuffer)
	c.UDPRecvBuffer = cmp.Or(c.UDPRecvBuffer, defaultUDPBuffer)
	c.PacketSize = cmp.Or(c.PacketSize, minPacketSize)
	c.IdleTimeout = cmp.Or(c.IdleTimeout, defaultIdleTimeout)
	c.KeepAlive = cmp.Or(c.KeepAlive, defaultKeepAlive)
	c.MaxIncomingStreams = cmp.Or(c.MaxIncomingStreams, defaultMaxIncomingStreams)
	c.MaxIncomingUniStreams = cmp.Or(c.MaxIncomingUniStreams, defaultMaxIncomingStreams)
	c.HandshakeTimeout = cmp.Or(c.HandshakeTimeout, defaultHandshakeTimeout)
	c.ProgressTimeout = cmp.Or(c.ProgressTimeout, defaultProgressTimeout)
	c.MaxHandshakes = cmp.Or(c.MaxHandshakes, defaultMaxHandshakes)
	c.UnverifiedHandshakes = cmp.Or(c.UnverifiedHandshakes, defaultUnverifiedHandshakes)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c, c.check()
}

// check validates a configuration whose defaults have been filled in.
func (c Config) check() error {
	if err := c.checkWindows(); err != nil {
		return err
	}
	if err := c.checkSocketSettings(); err != nil {
		return err
	}
	return c.checkLimits()
}

func (c Config) checkWindows() error {
	// A window must have room for one packet, or the connection could never transfer data.
	if c.StreamRecvWindow < maxPacketSize {
		return fmt.Errorf("stream receive window of %d bytes: want at least %d", c.StreamRecvWindow, maxPacketSize)
	}
	if c.ConnRecvWindow < c.StreamRecvWindow {
		return fmt.Errorf("connection receive window of %d bytes: want at least the stream receive window of %d",
			c.ConnRecvWindow, c.StreamRecvWindow)
	}
	return nil
}

func (c Config) checkSocketSettings() error {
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
	const lastValid = OffloadOff
	if max(c.GSO, c.GRO, c.GSOMerge, c.RawSyscalls) > lastValid {
		return fmt.Errorf("gso %v, gro %v, gso_merge %v, raw_syscalls %v: want auto, on or off",
			c.GSO, c.GRO, c.GSOMerge, c.RawSyscalls)
	}
	if c.RecvGateBytes < 0 {
		return fmt.Errorf("receive gate of %d bytes: want at least 1, or 0 for none", c.RecvGateBytes)
	}
	return nil
}

func (c Config) checkLimits() error {
	if c.MaxIncomingStreams < 0 || c.MaxIncomingUniStreams < 0 {
		return fmt.Errorf("at most %d bidirectional and %d unidirectional incoming streams: want at least 1 each",
			c.MaxIncomingStreams, c.MaxIncomingUniStreams)
	}
	if c.MaxHandshakes < 2 { // a single address may use only half of the limit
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
	return fmt.Errorf(
		"packet size of %d bytes to %s: want at most %d, except to loopback addresses or with packet_size_anywhere",
		c.PacketSize, ip, safePacketSize)
}

// quicConfig translates a resolved configuration for quic-go.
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
		EnableDatagrams:                true, // for heartbeats
		DisablePathMTUDiscovery:        c.DisableMTUDiscovery,
	}
	if c.IdleTimeout < 0 {
		q.MaxIdleTimeout = noIdleTimeout
	}
	if c.Diagnose {
		q.Tracer = traceDiagnosis // derives ConnStats.Held from quic-go's events
	}
	return q
}
