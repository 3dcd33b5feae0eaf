package transport

import (
	"context"
	"maps"
	"time"
)

// mtuStatName is the key under which ConnStats.Unavailable explains a missing MTUBytes.
const mtuStatName = "mtu_bytes"

// Stats returns a snapshot of the connection's statistics, combining quic-go's counters with the UDP
// socket's. It may be called at any time, even after the connection has ended. Locks are held only long
// enough to copy counters.
func (c *Conn) Stats() ConnStats {
	counters, whyInexact := c.sample()
	s := expand(counters, time.Now(), ConnStats{
		ID:           c.id,
		Pair:         c.pair,
		Role:         c.cfg.Role,
		Local:        c.LocalAddr().String(),
		Remote:       c.RemoteAddr().String(),
		SharedSocket: c.sock.shared,
		Unavailable:  c.sock.connUnavailable,
	})
	if reason := context.Cause(c.Context()); reason != nil { // the connection has ended
		s.Closed = true
		s.CloseReason = reason.Error()
		s.NoProgress = IsNoProgress(reason)
	}
	switch {
	case whyInexact != "":
		if s.Unavailable = missingSocketStats(whyInexact); s.MTUBytes != nil {
			delete(s.Unavailable, mtuStatName)
		}
	case c.peer != nil && s.MTUBytes == nil: // all connections on the socket share its map, so the reason goes into a copy
		s.Unavailable = map[string]string{mtuStatName: "no full packet was sent yet"}
		maps.Copy(s.Unavailable, c.sock.connUnavailable)
	}
	return s
}

// whySocketStatsInexact returns the reason why the socket's counters cannot be attributed to this
// connection, or "" if they can.
func (c *Conn) whySocketStatsInexact() string {
	if reason := c.sock.udp.peers.whyInexact(c.peer); reason != "" {
		return reason
	}
	if c.hasMoved() {
		return "the connection moved to another address"
	}
	return ""
}

// ConnStats is a snapshot of a connection's statistics. Counters are cumulative since the connection
// began.
//
// The values have two sources. Those from quic-go are always present. Those that this package counts
// at the UDP socket may be missing, for example on a simulated network. A missing value is nil, and
// Unavailable gives the reason.
type ConnStats struct {
	At     time.Time `json:"at"`   // when the snapshot was taken
	ID     string    `json:"id"`   // unique in the process
	Pair   string    `json:"pair"` // unique identifier shared by both endpoints of the connection
	Role   string    `json:"role"` // Config.Role, such as "broker"
	Local  string    `json:"local"`
	Remote string    `json:"remote"`

	Closed bool `json:"closed"`
	// CloseReason is the error that ended the connection. Empty while it is open.
	CloseReason string `json:"close_reason,omitempty"`
	// NoProgress reports whether the connection was closed because its full-size packets did not reach
	// the peer. See IsNoProgress.
	NoProgress bool `json:"no_progress,omitempty"`

	// MTUBytes is the current UDP payload size of a full packet. With segmentation offload, it is the
	// segment size of the latest send call. Otherwise it is the largest size that was sent too often to
	// be a path MTU probe.
	MTUBytes *int `json:"mtu_bytes"`
	// MTUIsLowerBound says that a larger probe may have passed, and no data has filled such a packet since. That happens without
	// segmentation offload.
	MTUIsLowerBound bool `json:"mtu_is_lower_bound,omitempty"`

	CwndBytes int64 `json:"cwnd_bytes"` // congestion window

	RTTMin      time.Duration `json:"rtt_min_ns"`
	RTTSmoothed time.Duration `json:"rtt_smoothed_ns"`
	RTTLatest   time.Duration `json:"rtt_latest_ns"`

	// Counters from quic-go. PacketsLost and BytesLost decrease when a packet that was declared lost
	// arrives after all. PacketsReceived excludes duplicates and undecryptable packets. BytesReceived
	// includes every datagram that the connection has consumed from its receive queue.
	PacketsSent     uint64 `json:"packets_sent"`
	PacketsReceived uint64 `json:"packets_received"`
	PacketsLost     uint64 `json:"packets_lost"`
	BytesSent       uint64 `json:"bytes_sent"`
	BytesReceived   uint64 `json:"bytes_received"`
	BytesLost       uint64 `json:"bytes_lost"`

	// Send counters from the socket. SendCalls counts successful system calls, and DatagramsSent the
	// datagrams they carried. SendErrors counts failed calls by error name, such as EMSGSIZE; quic-go
	// does not report those.
	DatagramsSent *uint64           `json:"datagrams_sent"`
	SendCalls     *uint64           `json:"send_calls"`
	SendErrors    map[string]uint64 `json:"send_errors,omitempty"`
	// Sending accumulates the round-trip time and congestion window over the send calls after the
	// handshake.
	Sending *SendStats `json:"sending"`

	// Receive counters from the socket: the datagrams and bytes that were read for this peer and passed
	// to quic-go. They include packets that quic-go then dropped because its 256-packet queue was full;
	// see ReceiveQueueBytes.
	DatagramsReceived *uint64 `json:"datagrams_received"`
	BytesHandedOver   *uint64 `json:"bytes_handed_over"`

	// Held breaks down why the connection was not sending. It is nil unless Config.Diagnose is set.
	Held *Held `json:"held,omitempty"`

	// SharedSocket reports whether other connections may use the same socket, as on a listener. Socket
	// counters are kept per remote address, so they normally still describe this connection alone. If
	// several connections share both socket and remote address, the socket counters are nil, and
	// MTUBytes is the latest value from any of those connections.
	SharedSocket bool `json:"shared_socket"`

	// Unavailable maps the JSON name of each null field to the reason why the value is missing.
	Unavailable map[string]string `json:"unavailable,omitempty"`
}

// ReceiveQueueBytes returns the number of bytes passed to quic-go but not consumed by the connection,
// because they are still queued or were dropped. known is false if the socket has no counters.
//
// The result can be slightly negative, because quic-go counts a handshake datagram twice if it arrives
// before its decryption keys. The difference between two snapshots is exact.
func (s ConnStats) ReceiveQueueBytes() (bytes int64, known bool) {
	if s.BytesHandedOver == nil {
		return 0, false
	}
	return int64(*s.BytesHandedOver) - int64(s.BytesReceived), true
}
