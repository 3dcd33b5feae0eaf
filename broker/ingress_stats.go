package broker

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/felix/transport"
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

// ingressCounts holds the counters of the ingress, guarded by ingress.mu. A message counts as
// received when the ingress has admitted, rejected or dropped it, so at any time
//
//	received = accepted + rejected + dropped
//
// A rejected message was refused with an error for the client. A dropped message got no answer:
// either it wanted no ack, or its connection was gone.
type ingressCounts struct {
	received, accepted, rejected, dropped uint64
	bytesIn                               uint64 // payload bytes

	waiting int           // publishes currently waiting for room
	waits   WaitHistogram // completed waits, from start to end
	parked  WaitHistogram // waits of admitted publishes for room in subscriber queues
	// blocked is the time spent at each of the two checkpoints, indexed by checkpoint number.
	blocked [publishQueueCheckpoint + 1]WaitHistogram

	inlineRuns   transport.Wakeups // publishes fanned out directly by a client stream's goroutine
	executorRuns transport.Wakeups // wake-ups of shards and of goroutines started on demand
	connHigh     int64             // peak bytes held by any one connection
}

// tenantCounts counts one tenant's messages that found no room, indexed by the limit that was full.
type tenantCounts struct {
	dropped, rejected [numReasons]uint64
	gone              [numReasons]uint64 // the connection ended while the messages waited
}

// A tenantIngress is the state of one tenant over all work queues.
type tenantIngress struct {
	tenantCounts
	bytes       budget // limits the tenant's in-flight bytes
	parkedLanes int    // streams whose publish waits for room in a subscriber queue
}

// countReceived counts a batch as received. Like all count methods except
// countUnsubmitted, it requires in.mu to be held.
func (in *ingress) countReceived(b *batch) {
	in.counts.received += uint64(b.count)
	in.counts.bytesIn += uint64(b.payloadSize)
}

// countAccepted counts an admitted batch, which has taken its bytes. The batch is pending until
// finishPublish.
func (in *ingress) countAccepted(b *batch) {
	in.countReceived(b)
	in.counts.accepted += uint64(b.count)
	in.counts.connHigh = max(in.counts.connHigh, b.ingress.conn.held)
	in.pending++
}

// countRejected counts a batch that found no room and is answered with an error.
func (in *ingress) countRejected(b *batch, l *lane, why reason) {
	in.countReceived(b)
	n := uint64(b.count)
	in.counts.rejected += n
	l.rejected += n
	l.tenant.counts.rejected[why] += n
}

// countDropped counts a batch that found no room and gets no answer.
func (in *ingress) countDropped(b *batch, l *lane, why reason) {
	in.countReceived(b)
	n := uint64(b.count)
	in.counts.dropped += n
	l.dropped += n
	l.tenant.counts.dropped[why] += n
}

// countGone counts a batch whose connection ended while it waited for room. Only the tenant's
// counts tell it apart from a dropped batch.
func (in *ingress) countGone(b *batch, l *lane, why reason) {
	in.countReceived(b)
	n := uint64(b.count)
	in.counts.dropped += n
	l.dropped += n
	l.tenant.counts.gone[why] += n
}

// countBlocked records how long a publish has waited for one limit.
func (in *ingress) countBlocked(limit reason, waited time.Duration) {
	in.counts.blocked[limit.checkpoint()].add(waited)
}

// countUnsubmitted counts messages that were refused before submit, for example because the client
// has no permission. The caller must not hold the lock.
func (in *ingress) countUnsubmitted(messages, payloadBytes int) {
	in.mu.Lock()
	in.counts.received += uint64(messages)
	in.counts.rejected += uint64(messages)
	in.counts.bytesIn += uint64(payloadBytes)
	in.mu.Unlock()
}
