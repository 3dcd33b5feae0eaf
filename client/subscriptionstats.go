package client

import "felix/internal/transport"

// SubscriptionStats holds the counters of one subscription, accumulated since it began.
//
// The message counts are read together under a lock, so they always add up:
//
//	Messages = DeliveredMsgs + DroppedMsgs + QueuedMsgs + DiscardedMsgs
type SubscriptionStats struct {
	ID    uint64 `json:"id"`
	Local string `json:"local"` // see Subscription.LocalAddr
	Scope string `json:"scope"` // the subscribed stream, as tenant/namespace/stream

	// Totals read from the QUIC stream. A frame carries one or more messages.
	Frames   uint64 `json:"frames"`
	Messages uint64 `json:"messages"`
	Bytes    uint64 `json:"bytes"` // payload bytes

	// What became of the messages.
	DeliveredMsgs uint64 `json:"delivered_msgs"` // returned by Next
	DroppedMsgs   uint64 `json:"dropped_msgs"`   // dropped by the policy, because the queue was full
	DroppedFrames uint64 `json:"dropped_frames"` // the frames that held DroppedMsgs
	QueuedMsgs    uint64 `json:"queued_msgs"`    // currently waiting for Next
	DiscardedMsgs uint64 `json:"discarded_msgs"` // still queued when Close was called

	// QueueHighWater is the peak number of queued frames. It is 0 under PolicyBlock, which has no
	// queue.
	QueueHighWater int `json:"queue_high_water"`

	// Wakeups counts how often the goroutine that reads the QUIC stream woke up, and how many frames
	// (Items) and bytes (Bytes) it received.
	Wakeups transport.Wakeups `json:"wakeups"`
}

// Stats returns the totals so far. It may be called at any time, even after Close.
func (s *Subscription) Stats() SubscriptionStats {
	s.mu.Lock()
	st := s.stats
	s.mu.Unlock()
	st.ID = s.id
	st.Local = s.localAddr
	st.Scope = s.scope.String()
	st.Wakeups = s.wakeups.Snapshot()
	return st
}

// countFrame counts a frame that was read from the QUIC stream.
func (c *SubscriptionStats) countFrame(ev Events) {
	c.Frames++
	c.Messages += uint64(len(ev.Payloads))
	for _, p := range ev.Payloads {
		c.Bytes += uint64(len(p))
	}
}

// Wakeups counts how often a goroutine woke up, and how many items and bytes it handled each time. It is
// the type of the wake-up counts in PublisherStats and SubscriptionStats.
type Wakeups = transport.Wakeups
