package runrecord

// Conn describes one end of a QUIC connection. Counts begin at the end of the warm-up. Other values, such as the
// congestion window, are those at the end.
type Conn struct {
	ID              string            `json:"id"`
	Process         string            `json:"process"`
	Role            string            `json:"role"`
	Local           string            `json:"local"`
	Remote          string            `json:"remote"`
	Peer            *string           `json:"peer"` // id of the other end
	MTUBytes        *int              `json:"mtu_bytes"`
	CwndBytes       int64             `json:"cwnd_bytes"`
	RTTMinNs        int64             `json:"rtt_min_ns"`
	RTTSmoothedNs   int64             `json:"rtt_smoothed_ns"`
	RTTLatestNs     int64             `json:"rtt_latest_ns"`
	PacketsSent     int64             `json:"packets_sent"`
	PacketsReceived int64             `json:"packets_received"`
	PacketsLost     int64             `json:"packets_lost"` // can decrease, because quic-go subtracts spurious losses
	LostBy          *LostBy           `json:"lost_by"`
	LinkDropped     *int64            `json:"link_dropped"` // packets from this end that the network of --link dropped
	BytesSent       int64             `json:"bytes_sent"`
	BytesReceived   int64             `json:"bytes_received"`
	DatagramsSent   *int64            `json:"datagrams_sent"`
	SendCalls       *int64            `json:"send_calls"`
	SendErrors      map[string]uint64 `json:"send_errors"` // errno name -> count
	SharedSocket    bool              `json:"shared_socket"`
	WriteBlockedNs  *int64            `json:"write_blocked_ns"` // time in stream writes, which is mostly waiting
	SendCallsNs     *int64            `json:"send_calls_ns"`    // time in send calls

	// The means are over the bytes that this end sent. Unlike the values at the end, they show the state under load.
	RTTMeanNs     *int64 `json:"rtt_mean_ns"`
	CwndMeanBytes *int64 `json:"cwnd_mean_bytes"`
	// StandingQueueBytes is how many bytes waited on the way to the other end, on average: the rate, times how much
	// longer the round trip was than the shortest one.
	StandingQueueBytes *int64 `json:"standing_queue_bytes"`
	CongestionEvents   *int64 `json:"congestion_events"` // how often the congestion window became smaller
	Held               *Held  `json:"held"`              // null without --diagnose

	Busiest     bool   `json:"busiest"`
	Samples     int    `json:"samples"` // number of samples in its time line
	CloseReason string `json:"close_reason,omitempty"`
}

// Held tells what held a sender back, from the mark to the last data that it sent. Each moment counts once.
type Held struct {
	NothingToSendNs int64 `json:"nothing_to_send_ns"`
	CongestionNs    int64 `json:"congestion_ns"`    // the congestion window was full, or packets were spread over the round trip
	ConnCreditNs    int64 `json:"conn_credit_ns"`   // the peer had to read first, on any stream of the connection
	StreamCreditNs  int64 `json:"stream_credit_ns"` // the peer had to read first, on this QUIC stream
	SocketNs        int64 `json:"socket_ns"`        // a send call had not returned
	WorkingNs       int64 `json:"working_ns"`       // nothing: the sender packed packets, or waited for a processor

	DataBlocked       int64 `json:"data_blocked"`        // frames that tell the peer that the connection has no credit
	StreamDataBlocked int64 `json:"stream_data_blocked"` // the same for a QUIC stream
	Timeouts          int64 `json:"timeouts"`            // an acknowledgement was late or lost
}

// LostBy tells where the packets were lost that this end sent: in the receiving kernel, in the receiver's own queue
// (quic-go keeps 256 packets per connection), or on the path. Counts are null if the other end is unknown.
type LostBy struct {
	Kernel   *int64 `json:"kernel"`
	OwnQueue *int64 `json:"own_queue"`
	Path     *int64 `json:"path"`
}
