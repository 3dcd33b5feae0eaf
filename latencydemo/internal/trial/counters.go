package trial

import (
	"felix/internal/runrecord"
	"felix/internal/transport"
)

// This file defines the counters that a trial collects from the clients and the broker. The trial
// reports their increase from the end of the warm-up (the mark) to the end of the trial.
//
// Most counters belong to a checkpoint: a bounded place where a message can wait or be dropped.
//
//	publishing client   1 byte budget, 2 queue
//	broker              3 byte budget, 4 publish queue, 5 subscription's queue, 6 writer's queue
//	subscribing client  7 queue

// publisherCounts holds the combined counters of all publishing clients in a process.
type publisherCounts struct {
	Written uint64 `json:"written"` // messages passed to the transport

	// Time that publishes spent waiting.
	BlockedAdmissionNs int64 `json:"blocked_admission_ns"` // for the byte budget (checkpoint 1)
	BlockedQueueNs     int64 `json:"blocked_queue_ns"`     // for room in the queue (checkpoint 2)
	BlockedWriteNs     int64 `json:"blocked_write_ns"`     // in writes, which mostly wait

	// High-water marks since the start of the process.
	AdmittedHighWaterBytes int64 `json:"admitted_high_water_bytes"`
	QueueHighWater         int   `json:"queue_high_water"` // batches

	WriterWakeups transport.Wakeups `json:"writer_wakeups"`
	AckWakeups    transport.Wakeups `json:"ack_wakeups"`

	StreamsUsed []int `json:"streams_used"` // per connection, the number of QUIC streams that have carried a batch
}

// since returns c minus atMark. The high-water marks and StreamsUsed are not sums, so they are left unchanged.
func (c publisherCounts) since(atMark publisherCounts) publisherCounts {
	c.Written -= atMark.Written
	c.BlockedAdmissionNs -= atMark.BlockedAdmissionNs
	c.BlockedQueueNs -= atMark.BlockedQueueNs
	c.BlockedWriteNs -= atMark.BlockedWriteNs
	c.WriterWakeups.Sub(atMark.WriterWakeups)
	c.AckWakeups.Sub(atMark.AckWakeups)
	return c
}

// subscriptionCounts holds the subscribing client's counters for one subscription.
type subscriptionCounts struct {
	Dropped        uint64            `json:"dropped"`          // messages that the client itself dropped, at checkpoint 7
	QueueHighWater int               `json:"queue_high_water"` // frames
	Wakeups        transport.Wakeups `json:"wakeups"`          // wake-ups of the goroutine that reads from the network
}

// serverCounts holds a broker's counters since its start.
type serverCounts struct {
	// Flow has only the fields that the broker itself counts.
	Flow runrecord.Flow `json:"flow"`
	// Ingress counts, per stream index, the messages that the broker dropped before passing them on
	// to the subscriptions.
	Ingress map[uint16]uint64 `json:"ingress"`
	// Subscriptions may include subscriptions that have ended.
	Subscriptions []brokerSubscription `json:"subscriptions"`
	// Checkpoints describes the broker's checkpoints, 3 to 6.
	Checkpoints []runrecord.Checkpoint `json:"checkpoints"`
	// Dropped is the total number of deliveries dropped by a server other than Felix. Such a server
	// sets no other field.
	Dropped uint64 `json:"dropped"`
	// Loops counts the wake-ups of the broker's goroutines.
	Loops []loopCounts `json:"loops"`
}

// brokerSubscription holds the broker's counters for one subscription, in messages.
type brokerSubscription struct {
	ID            uint64 `json:"id"`
	Remote        string `json:"remote"`         // the client's address
	DroppedQueue  uint64 `json:"dropped_queue"`  // at checkpoint 5
	DroppedWriter uint64 `json:"dropped_writer"` // at checkpoint 6
	Discarded     uint64 `json:"discarded"`      // still queued when the subscription ended
	Held          uint64 `json:"held"`           // not written yet; 0 once the subscription has ended
	WriteNs       int64  `json:"write_ns"`       // time spent writing to the subscriber
}

// loopCounts counts how often one of the broker's goroutines woke up to work.
type loopCounts struct {
	Place string `json:"place"` // what the goroutine does, such as stream_read
	transport.Wakeups
}

// subscription looks up a subscription by its id and the client's address. Both are needed, because ids are unique only within a
// broker's lifetime and addresses only within a client's. It returns nil if there is no match or c is nil.
func (c *serverCounts) subscription(id uint64, remote string) *brokerSubscription {
	if c == nil {
		return nil
	}
	for i := range c.Subscriptions {
		if s := &c.Subscriptions[i]; s.ID == id && sameSocket(s.Remote, remote) {
			return s
		}
	}
	return nil
}

// writeNsTo returns the time that the broker spent writing to the client at remote, or 0 if c is nil.
func (c *serverCounts) writeNsTo(remote string) (ns int64) {
	if c == nil {
		return 0
	}
	for _, s := range c.Subscriptions {
		if s.Remote == remote {
			ns += s.WriteNs
		}
	}
	return ns
}

// ingressDropsSince returns the increase of Ingress since the snapshot base, per stream index.
func (c *serverCounts) ingressDropsSince(base *serverCounts) map[uint16]uint64 {
	out := map[uint16]uint64{}
	for stream, n := range c.Ingress {
		out[stream] = n - base.Ingress[stream]
	}
	return out
}

// These functions return by how much a counter has grown between two readings. They differ in how
// they treat a reading that is unknown (nil).

// increase returns now-was as a signed number, which is negative if the counter has decreased.
func increase(now, was uint64) int64 { return int64(now) - int64(was) }

// increasePtr is like increase for optional counters. It returns nil if now is nil, and treats a nil was as 0.
func increasePtr(now, was *uint64) *int64 {
	if now == nil {
		return nil
	}
	n := int64(*now)
	if was != nil {
		n -= int64(*was)
	}
	return &n
}

// minus returns now-was, or nil if either value is nil (unknown).
func minus(now, was *int64) *int64 {
	if now == nil || was == nil {
		return nil
	}
	return new(*now - *was)
}
