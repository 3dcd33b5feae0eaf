package broker

import (
	"cmp"
	"slices"

	"felix/internal/transport"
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

// ingressCounts holds the counters of the ingress, guarded by ingress.mu. A message counts as
// received when the ingress has admitted, rejected or dropped it, so at any time
//
//	received = accepted + rejected + dropped
type ingressCounts struct {
	received, accepted, rejected, dropped uint64
	bytesIn                               uint64 // payload bytes

	waiting int              // publishes currently waiting for room
	waits   WaitHistogram    // completed waits, from start to end
	blocked [5]WaitHistogram // time spent at each checkpoint; only indexes 3 and 4 are used
	parked  WaitHistogram    // waits of admitted publishes for room in subscriber queues

	inlineRuns   transport.Wakeups // publishes fanned out directly by a client stream's goroutine
	executorRuns transport.Wakeups // wake-ups of shards and of goroutines started on demand
	connHigh     int64             // peak bytes held by any one connection
}

// tenantCounts counts one tenant's messages that found no room, indexed by the limit that was full.
type tenantCounts struct {
	dropped, rejected [numReasons]uint64
	gone              [numReasons]uint64 // the connection ended while the messages waited
}

// checkpoint returns the checkpoint that the limit belongs to. Both byte limits belong to checkpoint 3.
func (r reason) checkpoint() int {
	if r == reasonItems {
		return 4
	}
	return 3
}

var reasonNames = [numReasons]string{reasonConnBytes: "conn_bytes", reasonBytes: "bytes", reasonItems: "items"}

// A tenantIngress is the state of one tenant over all work queues.
type tenantIngress struct {
	tenantCounts
	bytes budget // limits the tenant's in-flight bytes
}

// countReceived counts a batch as received. Like countAccepted, countRefused and countLost, it
// requires in.mu to be held.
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

// countRefused counts a batch that found no room: as dropped if drop is true, otherwise as rejected.
func (in *ingress) countRefused(b *batch, l *lane, why reason, drop bool) {
	in.countReceived(b)
	n := uint64(b.count)
	if drop {
		in.counts.dropped += n
		l.dropped += n
		l.tenant.counts.dropped[why] += n
	} else {
		in.counts.rejected += n
		l.rejected += n
		l.tenant.counts.rejected[why] += n
	}
}

// countLost counts a batch whose connection ended while it waited for room.
func (in *ingress) countLost(b *batch, l *lane, why reason) {
	in.countReceived(b)
	n := uint64(b.count)
	in.counts.dropped += n
	l.dropped += n
	l.tenant.counts.gone[why] += n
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

// fillStats sets the ingress part of st and returns checkpoints 3 and 4. st.Streams must be in the
// order of streams, and st.Tenants must be complete.
func (in *ingress) fillStats(st *Stats, streams []*stream) (checkpoints []Checkpoint) {
	in.mu.Lock()
	defer in.mu.Unlock()
	c := &in.counts
	st.Flow.ReceivedMsgs, st.Flow.AcceptedMsgs = c.received, c.accepted
	st.Flow.RejectedMsgs, st.Flow.IngressDroppedMsgs, st.Flow.BytesIn = c.rejected, c.dropped, c.bytesIn
	for i, s := range streams {
		st.Streams[i].IngressDroppedMsgs, st.Streams[i].IngressRejectedMsgs = s.lane.dropped, s.lane.rejected
	}
	for i := range st.Tenants {
		t := &st.Tenants[i]
		t.IngressHeldBytes, t.IngressShareBytes = in.tenants[t.Tenant].bytes.held, in.all.share
	}
	s := &st.Ingress
	s.Waiting = c.waiting
	s.WaitedPublishes, s.WaitNs, s.WaitHist = c.waits.Total(), c.waits.SumNs, c.waits
	s.HeldBytes, s.ConnHighWaterBytes = in.all.held, c.connHigh
	s.Blocked3, s.Blocked4, s.Blocked5 = c.blocked[3], c.blocked[4], c.parked
	admission := Checkpoint{
		Number: 3, Name: "ingress admission", BoundBytes: in.all.max,
		HighWaterBytes: in.all.high, BlockedNs: s.Blocked3.SumNs,
		ConnBoundBytes: in.cfg.PubConnInflightBytes, ConnHighWaterBytes: c.connHigh,
	}
	queue := Checkpoint{Number: 4, Name: "publish queue", BlockedNs: s.Blocked4.SumNs}
	for _, q := range in.queues {
		s.QueueDepth += q.slotsInUse
		queue.Bound = max(queue.Bound, int64(q.totalSlots()))
		queue.HighWater = max(queue.HighWater, int64(q.peakSlotsInUse))
	}
	s.Counts = in.refusedMessages()
	for _, n := range s.Counts {
		if n.Checkpoint == admission.Number {
			admission.Dropped += n.DroppedMsgs
		} else {
			queue.Dropped += n.DroppedMsgs
		}
	}
	admission.Policy = in.cfg.enqueuePolicyText()
	queue.Policy = admission.Policy // both checkpoints share one policy
	st.Wakeups = append(st.Wakeups, Loop{"publish_inline", c.inlineRuns}, Loop{"publish_executor", c.executorRuns})
	return []Checkpoint{admission, queue}
}

// refusedMessages returns the counts of messages that found no room, in a fixed order, without
// entries that have only zeros. The caller holds the lock.
func (in *ingress) refusedMessages() []IngressCount {
	out := []IngressCount{}
	for name, t := range in.tenants {
		for r := reasonConnBytes; r < numReasons; r++ {
			if t.dropped[r]+t.rejected[r] > 0 {
				out = append(out, IngressCount{
					Checkpoint: r.checkpoint(), Reason: reasonNames[r], Tenant: name,
					DroppedMsgs: t.dropped[r], RejectedMsgs: t.rejected[r],
				})
			}
		}
		if n := t.gone[reasonConnBytes] + t.gone[reasonBytes]; n > 0 {
			out = append(out, IngressCount{Checkpoint: 3, Reason: "gone", Tenant: name, DroppedMsgs: n})
		}
		if n := t.gone[reasonItems]; n > 0 {
			out = append(out, IngressCount{Checkpoint: 4, Reason: "gone", Tenant: name, DroppedMsgs: n})
		}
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
