package transport

import "time"

// Held breaks down a connection's lifetime by the reason that it was held back from sending. The
// durations add up to the age of the connection. When several reasons apply at once, the time is
// charged to the first one listed.
type Held struct {
	// Congestion is the time during which the congestion window was full, or the pacer was delaying
	// packets to spread them over the round trip.
	Congestion time.Duration `json:"congestion_ns"`
	// ConnCredit and StreamCredit are the times spent waiting for flow control credit, which the peer
	// grants as it reads, for the whole connection and per stream.
	ConnCredit   time.Duration `json:"conn_credit_ns"`
	StreamCredit time.Duration `json:"stream_credit_ns"`
	// NothingToSend is the time without data to send, up to the most recent data sent. Idle is the time
	// without data to send since then.
	NothingToSend time.Duration `json:"nothing_to_send_ns"`
	Idle          time.Duration `json:"idle_ns"`
	// Socket is the time spent waiting for send system calls.
	Socket time.Duration `json:"socket_ns"`
	// Working is the remaining time, spent packing and encrypting packets or waiting for a processor.
	Working time.Duration `json:"working_ns"`

	DataBlocked       uint64 `json:"data_blocked"`        // DATA_BLOCKED frames sent
	StreamDataBlocked uint64 `json:"stream_data_blocked"` // STREAM_DATA_BLOCKED frames sent
	Timeouts          uint64 `json:"timeouts"`            // probe timeouts: an acknowledgement was late or lost
}

// Since returns the difference between h and an earlier snapshot of the same connection.
func (h Held) Since(earlier Held) Held {
	// Sending data moves the Idle time so far into NothingToSend. If that happened between the
	// snapshots, h.NothingToSend includes earlier.Idle, and all of h.Idle is new.
	nothingToSend := h.NothingToSend - earlier.NothingToSend - earlier.Idle
	idle := h.Idle
	if nothingToSend < 0 { // no data was sent
		nothingToSend = 0
		idle = h.Idle - earlier.Idle
	}
	return Held{
		Congestion:        h.Congestion - earlier.Congestion,
		ConnCredit:        h.ConnCredit - earlier.ConnCredit,
		StreamCredit:      h.StreamCredit - earlier.StreamCredit,
		NothingToSend:     nothingToSend,
		Idle:              idle,
		Socket:            h.Socket - earlier.Socket,
		Working:           h.Working - earlier.Working,
		DataBlocked:       h.DataBlocked - earlier.DataBlocked,
		StreamDataBlocked: h.StreamDataBlocked - earlier.StreamDataBlocked,
		Timeouts:          h.Timeouts - earlier.Timeouts,
	}
}
