package broker

import (
	"cmp"
	"slices"
)

// IngressStats shows how often, and for how long, publishes found no room in the broker. A publish
// must pass two limits, called checkpoints: checkpoint 3 limits the bytes in flight, and checkpoint
// 4 the number of queued publishes. All fields are read under one lock, together with the ingress
// counters of Flow and StreamStats.
type IngressStats struct {
	// Counts are the messages that found no room, by checkpoint, reason and tenant. Entries with
	// only zeros are left out.
	Counts []IngressCount `json:"counts"`

	Waiting         int           `json:"waiting"`          // publishes currently waiting for room
	WaitedPublishes uint64        `json:"waited_publishes"` // number of completed waits
	WaitNs          int64         `json:"wait_ns"`          // total duration of the completed waits
	WaitHist        WaitHistogram `json:"wait_hist"`        // durations of the completed waits
	// QueueDepth is how many publishes are queued at checkpoint 4, and HeldBytes how many bytes are
	// held at checkpoint 3. Both are 0 when nothing is being published.
	QueueDepth int   `json:"queue_depth"`
	HeldBytes  int64 `json:"held_bytes"`
	// ConnHighWaterBytes is the peak number of bytes that any one connection has held at checkpoint 3.
	ConnHighWaterBytes int64 `json:"conn_high_water_bytes"`
	// Blocked3 and Blocked4 are the waiting times at checkpoints 3 and 4. Blocked5 is the time that
	// admitted publishes waited for room in subscriber queues (checkpoint 5).
	Blocked3 WaitHistogram `json:"blocked_3"`
	Blocked4 WaitHistogram `json:"blocked_4"`
	Blocked5 WaitHistogram `json:"blocked_5"`
}

// IngressCount counts the messages of one tenant that found no room, for one reason.
type IngressCount struct {
	Checkpoint int `json:"checkpoint"` // 3 or 4
	// Reason is the limit that had no room: "conn_bytes", "bytes" or "items". It is "gone" if the
	// publisher's connection ended while the publish waited.
	Reason       string `json:"reason"`
	Tenant       string `json:"tenant"`
	DroppedMsgs  uint64 `json:"dropped_msgs"`  // unacked messages, and all messages with the reason "gone"
	RejectedMsgs uint64 `json:"rejected_msgs"` // acked messages that were answered "overloaded"
}

// The numbers of the two checkpoints of the ingress.
const (
	inflightBytesCheckpoint = 3
	publishQueueCheckpoint  = 4
)

// checkpoint returns the checkpoint that the limit belongs to.
func (r reason) checkpoint() int {
	if r == reasonItems {
		return publishQueueCheckpoint
	}
	return inflightBytesCheckpoint
}

// connGoneName is the IngressCount.Reason of messages whose connection ended while they waited.
const connGoneName = "gone"

// reasonNames holds the IngressCount.Reason of each limit.
var reasonNames = [numReasons]string{
	reasonConnBytes: "conn_bytes",
	reasonBytes:     "bytes",
	reasonItems:     "items",
}

// fillStats sets the ingress part of st and returns checkpoints 3 and 4. st.Streams must be in the
// order of streams, and st.Tenants must be complete.
//
// fillStats holds in.mu throughout, so the functions below need no lock of their own.
func (in *ingress) fillStats(st *Stats, streams []*stream) (checkpoints []Checkpoint) {
	in.mu.Lock()
	defer in.mu.Unlock()
	st.Ingress = in.snapshot()

	st.Flow.ReceivedMsgs = in.counts.received
	st.Flow.AcceptedMsgs = in.counts.accepted
	st.Flow.RejectedMsgs = in.counts.rejected
	st.Flow.IngressDroppedMsgs = in.counts.dropped
	st.Flow.BytesIn = in.counts.bytesIn

	for i, s := range streams {
		st.Streams[i].IngressDroppedMsgs = s.lane.dropped
		st.Streams[i].IngressRejectedMsgs = s.lane.rejected
	}
	for i := range st.Tenants {
		t := &st.Tenants[i]
		t.IngressHeldBytes = in.tenants[t.Tenant].bytes.held
		t.IngressShareBytes = in.all.Share
	}
	st.Wakeups = append(st.Wakeups,
		Loop{Place: "publish_inline", Wakeups: in.counts.inlineRuns},
		Loop{Place: "publish_executor", Wakeups: in.counts.executorRuns},
	)
	return []Checkpoint{in.describeBytesCheckpoint(&st.Ingress), in.describeQueueCheckpoint(&st.Ingress)}
}

// snapshot returns the current IngressStats.
func (in *ingress) snapshot() IngressStats {
	queued := 0
	for _, q := range in.queues {
		queued += q.slotsInUse
	}
	counts := &in.counts
	return IngressStats{
		Counts:             in.refusedMessages(),
		Waiting:            counts.waiting,
		WaitedPublishes:    counts.waits.Total(),
		WaitNs:             counts.waits.SumNs,
		WaitHist:           counts.waits,
		QueueDepth:         queued,
		HeldBytes:          in.all.held,
		ConnHighWaterBytes: counts.connHigh,
		Blocked3:           counts.blocked[inflightBytesCheckpoint],
		Blocked4:           counts.blocked[publishQueueCheckpoint],
		Blocked5:           counts.parked,
	}
}

// describeBytesCheckpoint returns checkpoint 3.
func (in *ingress) describeBytesCheckpoint(s *IngressStats) Checkpoint {
	return Checkpoint{
		Number:             inflightBytesCheckpoint,
		Name:               "ingress admission",
		Policy:             in.cfg.enqueuePolicyText(),
		BoundBytes:         in.all.max,
		HighWaterBytes:     in.all.high,
		ConnBoundBytes:     in.cfg.PubConnInflightBytes,
		ConnHighWaterBytes: s.ConnHighWaterBytes,
		BlockedNs:          s.Blocked3.SumNs,
		Dropped:            s.droppedAt(inflightBytesCheckpoint),
	}
}

// describeQueueCheckpoint returns checkpoint 4. With several queues, the bound and the high-water
// mark are the largest of any one queue.
func (in *ingress) describeQueueCheckpoint(s *IngressStats) Checkpoint {
	var slots, peakSlots int
	for _, q := range in.queues {
		slots = max(slots, q.totalSlots())
		peakSlots = max(peakSlots, q.peakSlotsInUse)
	}
	return Checkpoint{
		Number:    publishQueueCheckpoint,
		Name:      "publish queue",
		Policy:    in.cfg.enqueuePolicyText(),
		Bound:     int64(slots),
		HighWater: int64(peakSlots),
		BlockedNs: s.Blocked4.SumNs,
		Dropped:   s.droppedAt(publishQueueCheckpoint),
	}
}

// droppedAt returns the number of messages that were dropped at a checkpoint.
func (s *IngressStats) droppedAt(checkpoint int) uint64 {
	var dropped uint64
	for _, count := range s.Counts {
		if count.Checkpoint == checkpoint {
			dropped += count.DroppedMsgs
		}
	}
	return dropped
}

// refusedMessages returns IngressStats.Counts, sorted by checkpoint, reason and tenant.
func (in *ingress) refusedMessages() []IngressCount {
	out := []IngressCount{} // not nil, so that JSON shows an empty list
	for name, t := range in.tenants {
		out = t.appendCounts(out, name)
	}
	slices.SortFunc(out, func(x, y IngressCount) int {
		return cmp.Or(
			cmp.Compare(x.Checkpoint, y.Checkpoint),
			cmp.Compare(x.Reason, y.Reason),
			cmp.Compare(x.Tenant, y.Tenant),
		)
	})
	return out
}

// appendCounts appends the tenant's entries of IngressStats.Counts to dst.
func (t *tenantCounts) appendCounts(dst []IngressCount, tenant string) []IngressCount {
	add := func(checkpoint int, reasonName string, dropped, rejected uint64) {
		if dropped+rejected == 0 {
			return
		}
		dst = append(dst, IngressCount{
			Checkpoint:   checkpoint,
			Reason:       reasonName,
			Tenant:       tenant,
			DroppedMsgs:  dropped,
			RejectedMsgs: rejected,
		})
	}
	for r := reasonConnBytes; r < numReasons; r++ {
		add(r.checkpoint(), reasonNames[r], t.dropped[r], t.rejected[r])
	}
	add(inflightBytesCheckpoint, connGoneName, t.gone[reasonConnBytes]+t.gone[reasonBytes], 0)
	add(publishQueueCheckpoint, connGoneName, t.gone[reasonItems], 0)
	return dst
}
