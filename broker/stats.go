package broker

import (
	"time"

	"felix/internal/transport"
)

// Stats is a snapshot of a broker's statistics. The snapshot is not atomic, so its parts may be
// slightly inconsistent with each other. Each subscription is read under its own lock, however, so
// the equation documented at SubscriptionStats always holds.
//
// A checkpoint is a numbered place where messages can wait or be dropped. A publish needs room at
// checkpoints 3 (bytes in flight) and 4 (publish queue) before it is offered to the subscriptions of
// its stream. Each subscription has a subscriber queue (5), followed by a queue for its writer (6).
type Stats struct {
	StartedAt     time.Time           `json:"started_at"`
	Flow          Flow                `json:"flow"`
	Ingress       IngressStats        `json:"ingress"` // details of checkpoints 3 and 4
	Streams       []StreamStats       `json:"streams"`
	Tenants       []TenantStats       `json:"tenants"`       // tenants that have a stream
	Subscriptions []SubscriptionStats `json:"subscriptions"` // all live and up to 4,096 ended subscriptions
	Checkpoints   []Checkpoint        `json:"checkpoints"`   // numbers 3 to 6; the others are in the client
	Wakeups       []Loop              `json:"wakeups"`
	Connections   int                 `json:"connections"` // open connections
	Subscribers   int                 `json:"subscribers"` // open connections that have subscriptions
	// SubscribesAccepted and SubscribesRefused count subscribe requests.
	SubscribesAccepted uint64 `json:"subscribes_accepted"`
	SubscribesRefused  uint64 `json:"subscribes_refused"`
	// AuthFailures counts streams whose authentication was refused or came too late.
	AuthFailures  uint64 `json:"auth_failures"`
	ClientStreams int    `json:"client_streams"` // open control and publish streams
	// UnfinishedBytes is the memory currently held by incomplete requests and large unwritten
	// replies; see Config.UnfinishedMaxBytes.
	UnfinishedBytes int64 `json:"unfinished_bytes"`
	// RingBytes is the memory that all replay rings use.
	RingBytes int64 `json:"ring_bytes"`
	// LiveBatches is how many pooled buffers are in use: being read, queued, being written or kept
	// for replay.
	LiveBatches int64 `json:"live_batches"`
	// SubscriberHeld is the memory currently held by messages waiting for subscribers; see
	// Config.SubscriberQueueMaxBytesTotal.
	SubscriberHeld int64 `json:"subscriber_held_bytes"`
	// WriterBlocked is the distribution of the times that messages at checkpoint 5 waited for room
	// at checkpoint 6. Waits still in progress are not included.
	WriterBlocked WaitHistogram `json:"writer_blocked"`
}

// Loop counts how often one of the broker's loops woke up to work, and how much work it found. It
// shows whether the loop wakes up for every single message or handles hundreds at a time.
type Loop struct {
	Place string `json:"place"` // the name of the loop, such as "stream_read"
	transport.Wakeups
}

// Flow counts messages and payload bytes since the start of the broker. A delivery is one message
// for one subscription.
//
// At any time ReceivedMsgs = AcceptedMsgs + RejectedMsgs + IngressDroppedMsgs. A publish that waits
// for room at checkpoint 3 or 4 counts as received when its wait ends.
type Flow struct {
	ReceivedMsgs uint64 `json:"received_msgs"` // read from publish and control streams
	AcceptedMsgs uint64 `json:"accepted_msgs"` // admitted at checkpoints 3 and 4
	// RejectedMsgs counts messages that were refused: their stream does not exist, the client has
	// no permission, or they were acked and found no room at checkpoint 3 or 4.
	RejectedMsgs uint64 `json:"rejected_msgs"`
	// IngressDroppedMsgs counts messages that the broker dropped before they reached their stream.
	// Either an unacked publish found no room, or the connection ended while the publish waited.
	// Stats.Ingress breaks the count down by reason.
	IngressDroppedMsgs uint64 `json:"ingress_dropped_msgs"`
	PublishedMsgs      uint64 `json:"published_msgs"` // messages that were given an offset
	QueuedMsgs         uint64 `json:"queued_msgs"`    // deliveries that entered a subscriber queue
	SentMsgs           uint64 `json:"sent_msgs"`      // deliveries written to QUIC
	BytesIn            uint64 `json:"bytes_in"`       // payload bytes received
	BytesOut           uint64 `json:"bytes_out"`      // payload bytes written, counted for each delivery
}

// StreamStats are the statistics of one configured stream.
type StreamStats struct {
	Scope         string `json:"scope"`
	PublishedMsgs uint64 `json:"published_msgs"`
	NextOffset    uint64 `json:"next_offset"`   // the offset that the next message will get
	FirstOffset   uint64 `json:"first_offset"`  // the offset of the oldest message that can be replayed
	RingBytes     int64  `json:"ring_bytes"`    // memory that the replay ring uses
	RingBatches   int    `json:"ring_batches"`  // batches in the replay ring; LiveBatches includes them
	Subscriptions int    `json:"subscriptions"` // live subscriptions
	// IngressDroppedMsgs and IngressRejectedMsgs count the stream's messages that found no room at
	// checkpoint 3 or 4.
	IngressDroppedMsgs  uint64 `json:"ingress_dropped_msgs"`
	IngressRejectedMsgs uint64 `json:"ingress_rejected_msgs"`
}

// TenantStats shows one tenant's use of the memory limits that all tenants share. Within its share
// a tenant always finds room. Bytes beyond the share are borrowed, and a publish or delivery that
// needs them can be refused when others have borrowed too.
type TenantStats struct {
	Tenant string `json:"tenant"`
	// The tenant's part of Config.PubInflightBytes, at checkpoint 3.
	IngressHeldBytes  int64 `json:"ingress_held_bytes"`
	IngressShareBytes int64 `json:"ingress_share_bytes"`
	// The tenant's part of Config.SubscriberQueueMaxBytesTotal, from checkpoint 5 until the bytes
	// are written.
	SubscriberHeldBytes  int64 `json:"subscriber_held_bytes"`
	SubscriberShareBytes int64 `json:"subscriber_share_bytes"`
	// BudgetDroppedMsgs counts deliveries that were dropped because SubscriberQueueMaxBytesTotal
	// was reached, although the subscription's own queue had room. SubscriptionStats.DroppedQueue
	// includes these drops.
	BudgetDroppedMsgs uint64 `json:"budget_dropped_msgs"`
	// RingBytes is the memory that the replay rings of the tenant's streams use.
	RingBytes int64 `json:"ring_bytes"`
}

// SubscriptionStats are the statistics of one subscription, in messages. At any time
//
//	Published = Written + DroppedQueue + DroppedWriter + DiscardedClosed + Queued + QueuedWriter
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

// Checkpoint holds the limits, high-water marks and drops of one checkpoint, over all its queues.
type Checkpoint struct {
	Number         int    `json:"number"`
	Name           string `json:"name"`
	Bound          int64  `json:"bound"`       // maximum items per queue
	BoundBytes     int64  `json:"bound_bytes"` // maximum bytes per queue
	Policy         string `json:"policy"`
	HighWater      int64  `json:"high_water"` // peak number of items in any one queue
	HighWaterBytes int64  `json:"high_water_bytes"`
	// Checkpoint 3 also limits the bytes of each connection. ConnHighWaterBytes is the peak for any
	// one connection. Both are 0 at the other checkpoints.
	ConnBoundBytes     int64 `json:"conn_bound_bytes,omitempty"`
	ConnHighWaterBytes int64 `json:"conn_high_water_bytes,omitempty"`

	BlockedNs int64  `json:"blocked_ns"`
	Dropped   uint64 `json:"dropped"` // messages; at checkpoints 5 and 6, counted once per subscription
}
