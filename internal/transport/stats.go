package transport

import "time"

// SocketInfo describes a UDP socket as the kernel actually configured it, which may differ from the
// requested Config.
type SocketInfo struct {
	// SendBufferGranted and RecvBufferGranted are the usable buffer sizes in bytes, or -1 if unknown.
	// On Linux they are half the values that the kernel reports.
	SendBufferGranted int `json:"send_buffer_granted"`
	RecvBufferGranted int `json:"recv_buffer_granted"`
	// Warnings describe requested settings that could not be applied, and possible remedies.
	Warnings []string `json:"warnings,omitempty"`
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

// ConnStats is a snapshot of a connection's statistics. Counters are cumulative since the connection
// began. A nil pointer means that the value is not available; Unavailable gives the reason.
type ConnStats struct {
	At     time.Time `json:"at"`
	ID     string    `json:"id"`   // unique in the process
	Pair   string    `json:"pair"` // unique identifier shared by both endpoints of the connection
	Role   string    `json:"role"` // Config.Role, such as "broker"
	Local  string    `json:"local"`
	Remote string    `json:"remote"`
	Closed bool      `json:"closed"`
	// CloseReason is the error that ended the connection. Empty while it is open.
	CloseReason string `json:"close_reason,omitempty"`
	// NoProgress reports whether the connection was closed because its full-size packets did not reach
	// the peer. See IsNoProgress.
	NoProgress bool `json:"no_progress,omitempty"`

	// MTUBytes is the current UDP payload size of a full packet. With segmentation offload, it is the
	// segment size of the latest send call. Otherwise it is the largest size that was sent too often to
	// be a path MTU probe.
	MTUBytes  *int  `json:"mtu_bytes"`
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

	// SendCalls counts successful send system calls, and DatagramsSent the datagrams they carried.
	// SendErrors counts failed calls, which quic-go does not report, by error name, such as EMSGSIZE.
	DatagramsSent *uint64           `json:"datagrams_sent"`
	SendCalls     *uint64           `json:"send_calls"`
	SendErrors    map[string]uint64 `json:"send_errors,omitempty"`
	// Sending accumulates the round-trip time and congestion window over the send calls after the
	// handshake.
	Sending *SendStats `json:"sending"`

	// DatagramsReceived and BytesHandedOver count the datagrams and bytes read from the socket for this
	// peer and passed to quic-go. They include packets that quic-go then dropped because its 256-packet
	// queue was full; see ReceiveQueueBytes.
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
