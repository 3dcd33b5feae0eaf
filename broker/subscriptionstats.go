package broker

import "time"

// SubscriptionStats are the statistics of one subscription, in messages. At any time
//
//	Published = Written + DroppedQueue + DroppedWriter + DiscardedClosed + Queued + QueuedWriter
//
// A message waits first in the subscriber queue (checkpoint 5), and then in the writer's queue
// (checkpoint 6).
type SubscriptionStats struct {
	ID     uint64 `json:"id"`
	Remote string `json:"remote"` // the client's UDP address
	Scope  string `json:"scope"`

	// Published counts the messages that were published since the subscription began, plus the
	// replayed ones. Replayed counts only the replayed ones.
	Published uint64 `json:"published"`
	Replayed  uint64 `json:"replayed"`
	Written   uint64 `json:"written"` // messages for which QUIC's Write has returned without an error
	// DroppedQueue and DroppedWriter count messages that were dropped at checkpoints 5 and 6. Under
	// PolicyBlock they are 0.
	DroppedQueue    uint64 `json:"dropped_queue"`
	DroppedWriter   uint64 `json:"dropped_writer"`
	DiscardedClosed uint64 `json:"discarded_closed"` // messages that were left when the subscription ended
	Queued          uint64 `json:"queued"`           // at checkpoint 5, including replay and a blocked publish
	QueuedWriter    uint64 `json:"queued_writer"`    // at checkpoint 6 or being written

	QueuedBytes     int64 `json:"queued_bytes"`      // counted against Config.SubscriberQueueMaxBytes
	EgressHeldBytes int64 `json:"egress_held_bytes"` // counted against Config.SubscriberEgressMaxBytes
	LaneQueueLen    int   `json:"lane_queue_len"`    // frames at checkpoint 6, excluding frames being written

	// High-water marks of the subscriber queue (checkpoint 5) and the writer's queue (checkpoint 6).
	HighWaterItems        int   `json:"high_water_items"`
	HighWaterBytes        int64 `json:"high_water_bytes"`
	WriterHighWaterFrames int   `json:"writer_high_water_frames"`
	WriterHighWaterBytes  int64 `json:"writer_high_water_bytes"`

	// BlockedNs is the time that publishes waited for room at checkpoint 5. WriterBlockedNs is the time
	// that queued messages waited for room at checkpoint 6. Both include a wait still in progress.
	BlockedNs       int64 `json:"blocked_ns"`
	WriterBlockedNs int64 `json:"writer_blocked_ns"`
	// WriteNs is the time spent in QUIC's Write. Most of it is waiting: for the client's
	// flow-control credit, the congestion window or the socket.
	WriteNs      int64  `json:"write_ns"`
	WrittenBytes uint64 `json:"written_bytes"` // payload bytes
	Live         bool   `json:"live"`          // the subscription has not ended
}

// stats returns the statistics, except for Live. The caller must hold s.mu.
func (s *subscription) stats() SubscriptionStats {
	q, o := &s.queue, &s.outbox
	st := SubscriptionStats{
		ID:     s.id,
		Remote: s.conn.remote,
		Scope:  s.stream.scope.String(),

		Published:       q.published,
		Replayed:        q.replayed,
		Written:         s.written,
		DroppedQueue:    q.dropped,
		DroppedWriter:   o.dropped,
		DiscardedClosed: s.discarded,
		Queued:          q.msgs,
		QueuedWriter:    o.msgs + s.group.msgs,

		QueuedBytes:     q.bytes,
		EgressHeldBytes: s.egress,
		LaneQueueLen:    o.frames.Len(),

		HighWaterItems:        q.highItems,
		HighWaterBytes:        q.highBytes,
		WriterHighWaterFrames: o.highFrames,
		WriterHighWaterBytes:  s.egressHigh,

		BlockedNs:       int64(q.blockedFor),
		WriterBlockedNs: o.blocked.SumNs,
		WriteNs:         int64(s.writeTime),
		WrittenBytes:    s.writtenBytes,
	}
	if q.blocked != nil { // a publish is waiting now
		st.BlockedNs += int64(time.Since(q.blockedSince))
	}
	if o.stalled { // the feeder is waiting now
		st.WriterBlockedNs += int64(time.Since(o.stalledSince))
	}
	return st
}
