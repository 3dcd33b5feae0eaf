package runrecord

import "cmp"

// Conn holds the statistics of one end of a QUIC or TCP connection in a benchmark run. Counters start at the end of the warm-up.
// Gauges, such as the congestion window, hold their value at the end of the run. An unknown value is null.
type Conn struct {
	// Which end this is.
	ID      string  `json:"id"`      // identifies this end
	Process string  `json:"process"` // name of the process that owns it
	Role    string  `json:"role"`    // broker | publisher | subscriber
	Local   string  `json:"local"`   // its own address, as host:port
	Remote  string  `json:"remote"`  // the address of the other end
	Peer    *string `json:"peer"`    // ID of the other end

	// The state of the path at the end of the run.
	MTUBytes      *int  `json:"mtu_bytes"`       // UDP payload of a full packet, but only a lower bound without GSO; for TCP, the path MTU
	CwndBytes     int64 `json:"cwnd_bytes"`      // congestion window
	RTTMinNs      int64 `json:"rtt_min_ns"`      // shortest round trip
	RTTSmoothedNs int64 `json:"rtt_smoothed_ns"` // smoothed round trip; for TCP, it includes delayed ACKs
	RTTLatestNs   int64 `json:"rtt_latest_ns"`   // latest round trip; 0 for TCP

	// QUIC packets and their bytes, or TCP segments and their payload. For TCP, a segment counts as lost if it had to be retransmitted.
	PacketsSent     int64   `json:"packets_sent"`     // packets that this end sent
	PacketsReceived int64   `json:"packets_received"` // packets that it received
	PacketsLost     int64   `json:"packets_lost"`     // sent packets that were lost; can decrease, because quic-go subtracts spurious losses
	LostBy          *LostBy `json:"lost_by"`          // where they were lost
	LinkDropped     *int64  `json:"link_dropped"`     // sent packets that the emulated network (--link) dropped
	BytesSent       int64   `json:"bytes_sent"`       // bytes of the sent packets
	BytesReceived   int64   `json:"bytes_received"`   // bytes of the received packets

	// WarmupLosses have set the congestion window with which the measurement begins. They are missing if there were none, or if the
	// other end is unknown.
	WarmupLosses *WarmupLosses `json:"warmup_losses,omitempty"`

	// The UDP socket, and the time spent sending.
	DatagramsSent  *int64            `json:"datagrams_sent"`   // datagrams that the kernel accepted
	SendCalls      *int64            `json:"send_calls"`       // successful system calls; each can carry many datagrams
	SendErrors     map[string]uint64 `json:"send_errors"`      // failed send calls, by the name of the error
	SharedSocket   bool              `json:"shared_socket"`    // other connections may use the same socket
	WriteBlockedNs *int64            `json:"write_blocked_ns"` // time in stream writes, which is mostly waiting
	SendCallsNs    *int64            `json:"send_calls_ns"`    // time in send calls

	// Unlike the final values above, the means show the state under load.
	RTTMeanNs     *int64 `json:"rtt_mean_ns"`     // mean smoothed round trip, weighted by the bytes sent
	CwndMeanBytes *int64 `json:"cwnd_mean_bytes"` // mean congestion window, weighted likewise
	// StandingQueueBytes is the average number of bytes queued on the path to the other end. It is estimated as the send
	// rate times the excess of the round-trip time over the minimum round-trip time.
	StandingQueueBytes *int64 `json:"standing_queue_bytes"`
	CongestionEvents   *int64 `json:"congestion_events"` // number of times the congestion window shrank
	Held               *Held  `json:"held"`              // what limited the sender; null without --diagnose

	Busiest     bool   `json:"busiest"`                // this end sent the most bytes in the run
	WorstOf     int    `json:"worst_of,omitempty"`     // this end stands for its hop, whose worst connection it has among so many
	Samples     int    `json:"samples"`                // number of samples in the connection's timeline
	CloseReason string `json:"close_reason,omitempty"` // why the connection ended, if it did

	TCP *ConnTCP `json:"tcp,omitempty"` // what only TCP has; missing for QUIC
}

// ConnTCP holds the kernel's statistics (tcp_info) of one end of a TCP connection during the measurement.
type ConnTCP struct {
	Ns              int64 `json:"ns"`                // the time that the counters cover
	BusyNs          int64 `json:"busy_ns"`           // time with unsent or unacknowledged data; includes the next two
	RwndLimitedNs   int64 `json:"rwnd_limited_ns"`   // time for which the other end's receive window held this sender
	SndbufLimitedNs int64 `json:"sndbuf_limited_ns"` // time for which its own send buffer held it

	DataSegmentsSent     int64 `json:"data_segments_sent"`     // sent segments with data, including retransmissions
	DataSegmentsReceived int64 `json:"data_segments_received"` // received segments with data
	Retransmitted        int64 `json:"retransmitted"`          // retransmitted segments, less those that DSACK showed to be needless
	OutOfOrder           int64 `json:"out_of_order"`           // segments received out of order

	// The rest comes from periodic samples.
	MSSBytes           int64 `json:"mss_bytes"`             // largest payload of a full segment
	PeerWindowMaxBytes int64 `json:"peer_window_max_bytes"` // largest receive window of the other end (snd_wnd)
	OwnWindowMaxBytes  int64 `json:"own_window_max_bytes"`  // largest receive window of this end (rcv_wnd); 0 if the kernel does not report it
	UnreadMeanBytes    int64 `json:"unread_mean_bytes"`     // mean of the bytes received but not yet read by the application
	NotSentMeanBytes   int64 `json:"not_sent_mean_bytes"`   // mean of the bytes written but not yet sent
	InFlightMeanBytes  int64 `json:"in_flight_mean_bytes"`  // mean of the bytes sent but not yet acknowledged
	OnPathMeanBytes    int64 `json:"on_path_mean_bytes"`    // mean of those among them that had not arrived; 0 unless the other end is in sight
	RecvBufferBytes    int64 `json:"recv_buffer_bytes"`     // largest size of the receive buffer (sk_rcvbuf)
	SendBufferBytes    int64 `json:"send_buffer_bytes"`     // largest size of the send buffer (sk_sndbuf)

	Samples            int64 `json:"samples"`              // number of samples
	SamplesUnread      int64 `json:"samples_unread"`       // those with unread bytes
	SamplesCwndLimited int64 `json:"samples_cwnd_limited"` // those in which unsent bytes waited behind a full congestion window
	SamplesRecovering  int64 `json:"samples_recovering"`   // those in which the sender was recovering from a loss

	// PeerApart says that another rank has sampled the other end, at other moments. So OnPathMeanBytes is unknown.
	PeerApart bool `json:"peer_apart,omitempty"`
}

// ShortestRTTNs returns the shortest round trip that any end with the given role has seen, or 0.
func (r *Record) ShortestRTTNs(role string) (least int64) {
	for i := range r.Conns {
		if rtt := r.Conns[i].RTTMinNs; r.Conns[i].Role == role && rtt > 0 {
			least = min(cmp.Or(least, rtt), rtt)
		}
	}
	return least
}

// Held breaks down a sender's time by what was limiting the sender, from the end of the warm-up to the last data sent. The
// durations do not overlap.
type Held struct {
	NothingToSendNs int64 `json:"nothing_to_send_ns"` // the application had no data
	CongestionNs    int64 `json:"congestion_ns"`      // full congestion window, or pacing
	ConnCreditNs    int64 `json:"conn_credit_ns"`     // blocked by connection-level flow control
	StreamCreditNs  int64 `json:"stream_credit_ns"`   // blocked by stream-level flow control
	SocketNs        int64 `json:"socket_ns"`          // waiting for a send call to return
	WorkingNs       int64 `json:"working_ns"`         // not blocked: packing packets, or waiting for a CPU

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

// WarmupLosses counts the packets that a sender has lost before the measurement.
type WarmupLosses struct {
	Packets  int64 `json:"packets"`   // all of them
	OwnQueue int64 `json:"own_queue"` // those in the receiver's quic-go queue, less two that the handshake hides by joining packets in a datagram
}

// Nodes holds the addresses, as HOST:PORT, over which the connections of the clients were spread.
type Nodes struct {
	Publishers  []string `json:"publishers"`  // addresses that the publishers used
	Subscribers []string `json:"subscribers"` // addresses that the subscribers used
}
