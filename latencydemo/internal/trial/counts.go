package trial

import (
	"context"
	"slices"
	"time"

	"felix/internal/runrecord"
	"felix/internal/transport"
)

// These are the counters of the clients and of the broker. A record shows how much they grew between the mark, which is the
// end of the warm-up, and the end of the trial. Checkpoints are the numbered places where a message may wait or be dropped:
// 1 and 2 in the publishing client, 3 to 6 in the broker, and 7 in the subscribing client.

// publisherCounts is what the publishing clients of a process have counted together.
type publisherCounts struct {
	Written uint64 `json:"written"` // messages passed to the transport
	// How long publishes waited for the client's admission (checkpoint 1) and for its queue (checkpoint 2), and how long
	// the writes of the client took, which is mostly waiting.
	BlockedAdmissionNs int64 `json:"blocked_admission_ns"`
	BlockedQueueNs     int64 `json:"blocked_queue_ns"`
	BlockedWriteNs     int64 `json:"blocked_write_ns"`

	// The highest values since the start of the process.
	AdmittedHighWaterBytes int64 `json:"admitted_high_water_bytes"`
	QueueHighWater         int   `json:"queue_high_water"` // batches

	WriterWakeups transport.Wakeups `json:"writer_wakeups"`
	AckWakeups    transport.Wakeups `json:"ack_wakeups"`

	StreamsUsed []int `json:"streams_used"` // by connection: QUIC streams that have carried a batch
}

// since subtracts the counts at the mark. The highest values and StreamsUsed stay, because they are no sums.
func (now publisherCounts) since(atMark publisherCounts) publisherCounts {
	now.Written -= atMark.Written
	now.BlockedAdmissionNs -= atMark.BlockedAdmissionNs
	now.BlockedQueueNs -= atMark.BlockedQueueNs
	now.BlockedWriteNs -= atMark.BlockedWriteNs
	now.WriterWakeups.Sub(atMark.WriterWakeups)
	now.AckWakeups.Sub(atMark.AckWakeups)
	return now
}

// subscriptionCounts is what the subscribing client has counted for one subscription.
type subscriptionCounts struct {
	Dropped        uint64            `json:"dropped"`          // messages that the client itself dropped, at checkpoint 7
	QueueHighWater int               `json:"queue_high_water"` // frames
	Wakeups        transport.Wakeups `json:"wakeups"`          // of the goroutine that reads from the network
}

// serverCounts is what a broker has counted since its start.
type serverCounts struct {
	Flow runrecord.Flow `json:"flow"` // only the fields that the broker itself counts
	// Ingress counts the messages that the broker dropped before it passed them on to the subscriptions, by index of the
	// stream.
	Ingress       map[uint16]uint64      `json:"ingress"`
	Subscriptions []brokerSubscription   `json:"subscriptions"`
	Checkpoints   []runrecord.Checkpoint `json:"checkpoints"`
	// Dropped counts the deliveries that another system's server has dropped, for all subscriptions together. The other
	// fields are empty then.
	Dropped uint64       `json:"dropped"`
	Loops   []loopCounts `json:"loops"`
}

// brokerSubscription is what the broker has counted for one subscription, in messages.
type brokerSubscription struct {
	ID            uint64 `json:"id"`
	Remote        string `json:"remote"`         // the client's address
	DroppedQueue  uint64 `json:"dropped_queue"`  // at checkpoint 5
	DroppedWriter uint64 `json:"dropped_writer"` // at checkpoint 6
	Discarded     uint64 `json:"discarded"`      // held when the subscription ended
	Held          uint64 `json:"held"`           // not written yet; 0 once the subscription has ended
	WriteNs       int64  `json:"write_ns"`
}

// loopCounts counts how often one of the broker's goroutines woke up to work.
type loopCounts struct {
	Place string `json:"place"` // what the goroutine does, such as stream_read
	transport.Wakeups
}

// subscription finds a subscription by its id and the client's address. Ids are unique only within a broker's life, and
// addresses only within a client's life. It returns nil if the broker does not know the subscription, or if c is nil.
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

// ingressDropsSince returns how much the counts of Ingress have grown since base was read.
func (c *serverCounts) ingressDropsSince(base *serverCounts) map[uint16]uint64 {
	out := map[uint16]uint64{}
	for stream, n := range c.Ingress {
		out[stream] = n - base.Ingress[stream]
	}
	return out
}

const (
	// settleTime bounds the wait for counters. They settle within milliseconds, unless the broker still holds
	// messages for a subscriber that does not read.
	settleTime  = 5 * time.Second
	settleEvery = 5 * time.Millisecond
)

// settledCounters returns the broker's counters as soon as the broker holds no more messages, or after settleTime. It waits
// because a message can reach its subscriber before the broker counts it as written. It returns nil without an error if the
// counters are unknown.
func settledCounters(ctx context.Context, b brokerSide) (*serverCounts, error) {
	counts, err := b.counters(ctx)
	if err != nil {
		return counts, err
	}
	end := time.Now().Add(settleTime)
	for counts != nil && counts.anyHeld() && time.Now().Before(end) {
		sleep(ctx, settleEvery)
		newer, err := b.counters(ctx)
		if err != nil {
			break // keep the previous counters
		}
		counts = newer
	}
	return counts, nil
}

// anyHeld reports whether the broker still holds messages for a subscription.
func (c *serverCounts) anyHeld() bool {
	return slices.ContainsFunc(c.Subscriptions, func(s brokerSubscription) bool { return s.Held > 0 })
}

// minus returns how much a count has grown. It returns nil if one of the values is nil, which means unknown.
func minus(now, was *int64) *int64 {
	if now == nil || was == nil {
		return nil
	}
	return new(*now - *was)
}
