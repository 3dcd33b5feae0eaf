package role

import (
	"context"
	"net"
	"slices"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// This file defines the counters that a trial collects from the clients and the broker. The trial
// reports their increase from the end of the warm-up (the mark) to the end of the trial.
//
// Most counters belong to a checkpoint: a bounded place where a message can wait or be dropped.
//
//	publishing client   1 byte budget, 2 queue
//	broker              3 byte budget, 4 publish queue, 5 subscription's queue, 6 writer's queue
//	subscribing client  7 queue

// PublisherCounts holds the combined counters of all publishing clients in a process.
type PublisherCounts struct {
	Written uint64 `json:"written"`          // messages passed to the transport
	Frames  uint64 `json:"frames,omitempty"` // in which they went; 0 if the client does not count them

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

// Since returns c minus atMark. The high-water marks and StreamsUsed are not sums, so they are left unchanged.
func (c PublisherCounts) Since(atMark PublisherCounts) PublisherCounts {
	c.Written -= atMark.Written
	c.Frames -= atMark.Frames
	c.BlockedAdmissionNs -= atMark.BlockedAdmissionNs
	c.BlockedQueueNs -= atMark.BlockedQueueNs
	c.BlockedWriteNs -= atMark.BlockedWriteNs
	c.WriterWakeups.Sub(atMark.WriterWakeups)
	c.AckWakeups.Sub(atMark.AckWakeups)
	return c
}

// SubscriptionCounts holds the subscribing client's counters for one subscription.
type SubscriptionCounts struct {
	Dropped        uint64            `json:"dropped"`          // messages that the client knows to be dropped
	OwnDropped     uint64            `json:"own_dropped"`      // those of Dropped that Felix's client has dropped, and not its broker
	QueueHighWater int               `json:"queue_high_water"` // frames
	Wakeups        transport.Wakeups `json:"wakeups"`          // wake-ups of the goroutine that reads from the network
}

// ServerCounts holds a broker's counters since its start.
type ServerCounts struct {
	// Flow has only the fields that the broker itself counts.
	Flow runrecord.Flow `json:"flow"`
	// Ingress counts, per stream index, the messages that the broker dropped before passing them on
	// to the subscriptions.
	Ingress map[uint32]uint64 `json:"ingress"`
	// Subscriptions may include subscriptions that have ended.
	Subscriptions []BrokerSubscription `json:"subscriptions"`
	// Checkpoints describes the broker's checkpoints, 3 to 6.
	Checkpoints []runrecord.Checkpoint `json:"checkpoints"`
	// Dropped is the total number of deliveries dropped by a server other than Felix. Such a server
	// sets no other field but DroppedAge, the time since it has told that number.
	Dropped    uint64        `json:"dropped"`
	DroppedAge time.Duration `json:"dropped_age_ns,omitempty"`
	// Loops counts the wake-ups of the broker's goroutines.
	Loops []LoopCounts `json:"loops"`
}

// BrokerSubscription holds the broker's counters for one subscription, in messages.
type BrokerSubscription struct {
	ID            uint64 `json:"id"`
	Remote        string `json:"remote"`         // the client's address
	DroppedQueue  uint64 `json:"dropped_queue"`  // at checkpoint 5
	DroppedWriter uint64 `json:"dropped_writer"` // at checkpoint 6
	Discarded     uint64 `json:"discarded"`      // still queued when the subscription ended
	Held          uint64 `json:"held"`           // not written yet; 0 once the subscription has ended
	WriteNs       int64  `json:"write_ns"`       // time spent writing to the subscriber
}

// LoopCounts counts how often one of the broker's goroutines woke up to work.
type LoopCounts struct {
	Place string `json:"place"` // what the goroutine does, such as stream_read
	transport.Wakeups
}

// SubscriptionIndex has the subscriptions of a broker by their id.
type SubscriptionIndex map[uint64][]*BrokerSubscription

// Index returns that of c.Subscriptions. c may be nil.
func (c *ServerCounts) Index() SubscriptionIndex {
	index, all := SubscriptionIndex{}, optional.OrZero(c).Subscriptions
	for i, s := range all {
		index[s.ID] = append(index[s.ID], &all[i])
	}
	return index
}

// Find looks up a subscription by its id and the client's address. Both are needed, because ids are unique only within a
// broker's lifetime and addresses only within a client's. It returns nil if there is no match.
func (index SubscriptionIndex) Find(id uint64, remote string) *BrokerSubscription {
	for _, s := range index[id] {
		if sameSocket(s.Remote, remote) {
			return s
		}
	}
	return nil
}

// WriteNsByClient returns the time that the broker spent writing to each client, by its address. c may be nil.
func (c *ServerCounts) WriteNsByClient() map[string]int64 {
	if c == nil {
		return nil
	}
	ns := map[string]int64{}
	for _, s := range c.Subscriptions {
		ns[s.Remote] += s.WriteNs
	}
	return ns
}

// IngressDropsSince returns the increase of Ingress since the snapshot base, per stream index.
func (c *ServerCounts) IngressDropsSince(base *ServerCounts) map[uint32]uint64 {
	out := map[uint32]uint64{}
	for stream, n := range c.Ingress {
		out[stream] = n - min(n, base.Ingress[stream]) // a server that has restarted counts from 0
	}
	return out
}

// DroppedDeliveries returns the total of all drops, with fanout subscribers to each stream. c may be nil.
func (c *ServerCounts) DroppedDeliveries(fanout int) int64 {
	if c == nil {
		return 0
	}
	n := c.Dropped
	for _, dropped := range c.Ingress {
		n += dropped * uint64(fanout) // dropped before the fanout, so lost to every subscriber
	}
	for _, s := range c.Subscriptions {
		n += s.DroppedQueue + s.DroppedWriter
	}
	return int64(n)
}

// These functions return by how much a counter has grown between two readings. They differ in how
// they treat a reading that is unknown (nil).

// Increase returns now-was as a signed number, which is negative if the counter has decreased.
func Increase(now, was uint64) int64 { return int64(now) - int64(was) }

// IncreasePtr is like Increase for optional counters. It returns nil if now is nil, and treats a nil was as 0.
func IncreasePtr(now, was *uint64) *int64 {
	if now == nil {
		return nil
	}
	return new(Increase(*now, optional.OrZero(was)))
}

const (
	// settleTimeout limits the wait for final counters. Counters settle within milliseconds, unless
	// the broker still holds messages for a subscriber that does not read.
	settleTimeout = 5 * time.Second
	settleEvery   = 5 * time.Millisecond // polling interval
)

// SettledCounters polls the broker's counters until the broker holds no more messages, or
// settleTimeout has passed. Polling is necessary because a message can reach its subscriber before
// the broker counts it as written. It returns nil, nil if the broker does not report counters.
func SettledCounters(ctx context.Context, b BrokerSide) (*ServerCounts, error) {
	counts, err := b.Counters(ctx)
	if err != nil {
		return counts, err
	}
	deadline := time.Now().Add(settleTimeout)
	holds := func(s BrokerSubscription) bool { return s.Held > 0 }
	for counts != nil && slices.ContainsFunc(counts.Subscriptions, holds) && time.Now().Before(deadline) {
		Sleep(ctx, settleEvery)
		newer, err := b.Counters(ctx)
		if err != nil {
			break // as after a timeout, the most recent counters have to do
		}
		counts = newer
	}
	return counts, nil
}

// WakeupsOf returns the wake-up counters of the broker loop named place. They are zero if c is nil or has no such loop.
func (c *ServerCounts) WakeupsOf(place string) transport.Wakeups {
	if c == nil {
		return transport.Wakeups{}
	}
	for _, loop := range c.Loops {
		if loop.Place == place {
			return loop.Wakeups
		}
	}
	return transport.Wakeups{}
}

// SameConn reports whether two ends belong to the same connection. It compares Pair, an identifier that is unique to a
// connection and equal at both ends. If either end has no Pair, it compares addresses.
func SameConn(a, b transport.ConnStats) bool {
	if a.Pair != "" && b.Pair != "" {
		return a.Pair == b.Pair
	}
	return sameSocket(a.Local, b.Remote) && sameSocket(a.Remote, b.Local)
}

// EndIndex finds the other end of a connection among thousands. The zero value is empty.
type EndIndex struct {
	ends     []*transport.ConnStats
	byPair   map[string][]int // positions in ends
	unpaired []int            // of the ends without a Pair
}

// Add appends an end. The index keeps the pointer.
func (x *EndIndex) Add(end *transport.ConnStats) {
	if x.byPair == nil {
		x.byPair = map[string][]int{}
	}
	if end.Pair == "" {
		x.unpaired = append(x.unpaired, len(x.ends))
	} else {
		x.byPair[end.Pair] = append(x.byPair[end.Pair], len(x.ends))
	}
	x.ends = append(x.ends, end)
}

// PeerOf returns the position of another end for which SameConn holds, or -1.
func (x *EndIndex) PeerOf(end *transport.ConnStats) int {
	isPeer := func(other *transport.ConnStats) bool { return other != end && SameConn(*other, *end) }
	if end.Pair == "" {
		return slices.IndexFunc(x.ends, isPeer)
	}
	for _, i := range slices.Concat(x.byPair[end.Pair], x.unpaired) {
		if isPeer(x.ends[i]) {
			return i
		}
	}
	return -1
}

// sameSocket reports whether two UDP addresses of this machine name the same socket. A client binds to the wildcard address,
// while the broker sees a specific source address. So if either IP is unspecified, only the ports are compared.
func sameSocket(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	if errA != nil || errB != nil || portA != portB {
		return false
	}
	matchesAny := func(ip net.IP) bool { return ip == nil || ip.IsUnspecified() }
	ipA, ipB := net.ParseIP(hostA), net.ParseIP(hostB)
	return matchesAny(ipA) || matchesAny(ipB) || ipA.Equal(ipB)
}
