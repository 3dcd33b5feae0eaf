package runrecord

// Conn holds the statistics of one end of a QUIC connection in a benchmark run. Counters start at the end of the warm-up.
// Gauges, such as the congestion window, hold their value at the end of the run. A nil pointer, which is
// null in JSON, means that the value is unknown.
type Conn struct {
	// Which end this is.
	ID      string  `json:"id"`
	Process string  `json:"process"`
	Role    string  `json:"role"`   // broker | publisher | subscriber
	Local   string  `json:"local"`  // host:port
	Remote  string  `json:"remote"` // host:port
	Peer    *string `json:"peer"`   // ID of the other end

	// The state of the path at the end of the run.
	MTUBytes      *int  `json:"mtu_bytes"`  // UDP payload of a full packet
	CwndBytes     int64 `json:"cwnd_bytes"` // congestion window
	RTTMinNs      int64 `json:"rtt_min_ns"`
	RTTSmoothedNs int64 `json:"rtt_smoothed_ns"`
	RTTLatestNs   int64 `json:"rtt_latest_ns"`

	// QUIC packets and their bytes.
	PacketsSent     int64   `json:"packets_sent"`
	PacketsReceived int64   `json:"packets_received"`
	PacketsLost     int64   `json:"packets_lost"` // can decrease, because quic-go subtracts spurious losses
	LostBy          *LostBy `json:"lost_by"`
	LinkDropped     *int64  `json:"link_dropped"` // sent packets that the emulated network (--link) dropped
	BytesSent       int64   `json:"bytes_sent"`
	BytesReceived   int64   `json:"bytes_received"`

	// The UDP socket, and the time spent sending.
	DatagramsSent  *int64            `json:"datagrams_sent"`
	SendCalls      *int64            `json:"send_calls"`       // successful system calls; each can carry many datagrams
	SendErrors     map[string]uint64 `json:"send_errors"`      // errno name -> count
	SharedSocket   bool              `json:"shared_socket"`    // other connections may use the same socket
	WriteBlockedNs *int64            `json:"write_blocked_ns"` // time in stream writes, which is mostly waiting
	SendCallsNs    *int64            `json:"send_calls_ns"`    // time in send calls

	// The means are weighted by the bytes that this end sent. Unlike the final values above, they show the state under load.
	RTTMeanNs     *int64 `json:"rtt_mean_ns"`
	CwndMeanBytes *int64 `json:"cwnd_mean_bytes"`
	// StandingQueueBytes is the average number of bytes queued on the path to the other end. It is estimated as the send
	// rate times the excess of the round-trip time over the minimum round-trip time.
	StandingQueueBytes *int64 `json:"standing_queue_bytes"`
	CongestionEvents   *int64 `json:"congestion_events"` // number of times the congestion window shrank
	Held               *Held  `json:"held"`              // what limited the sender; null without --diagnose

	Busiest     bool   `json:"busiest"` // this end sent the most bytes in the run
	Samples     int    `json:"samples"` // number of samples in the connection's timeline
	CloseReason string `json:"close_reason,omitempty"`
}

// Held breaks down a sender's time by what was limiting the sender, from the end of the warm-up to the last data sent. The
// durations do not overlap.
type Held struct {
	NothingToSendNs int64 `json:"nothing_to_send_ns"`
	CongestionNs    int64 `json:"congestion_ns"`    // full congestion window, or pacing
	ConnCreditNs    int64 `json:"conn_credit_ns"`   // blocked by connection-level flow control
	StreamCreditNs  int64 `json:"stream_credit_ns"` // blocked by stream-level flow control
	SocketNs        int64 `json:"socket_ns"`        // waiting for a send call to return
	WorkingNs       int64 `json:"working_ns"`       // not blocked: packing packets, or waiting for a CPU

	DataBlocked       int64 `json:"data_blocked"`        // number of DATA_BLOCKED frames sent
	StreamDataBlocked int64 `json:"stream_data_blocked"` // number of STREAM_DATA_BLOCKED frames sent
	Timeouts          int64 `json:"timeouts"`            // probe timeouts (PTO): an acknowledgement was late or lost
}

// LostBy breaks down the lost packets of a sender by where they were lost. A packet passes
//
//	the network path -> the receiver's kernel -> the receiver's quic-go queue
//
// The last two have counters, and the path is blamed for the rest. The counts are null if the other
// end is unknown.
type LostBy struct {
	Kernel   *int64 `json:"kernel"`    // in the receiver's kernel
	OwnQueue *int64 `json:"own_queue"` // in the receiver's quic-go queue, which holds 256 packets per connection
	Path     *int64 `json:"path"`      // on the network path
}
