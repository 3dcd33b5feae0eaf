package runplan

import (
	"cmp"

	"felix/internal/plan/workload"
)

// SafeBacklog is how many payload bytes can wait for the subscribers without a drop or a disconnect. 0 means any amount.
type SafeBacklog struct {
	PerStream int64
	Shared    int64 // of all streams together
	Assumed   bool  // the server has not told its settings, so these are the limits of its defaults
	// Notices says that the server's drops are counted by what it tells each subscriber. They are no fault, because it may be set to drop.
	Notices bool
	// UntilDrop says that the lead keeps to these assumed limits only once a message is missing. It needs Notices.
	UntilDrop bool
}

// AtFirst returns the limits that hold as long as no message is missing.
func (b SafeBacklog) AtFirst() SafeBacklog {
	if b.UntilDrop {
		return SafeBacklog{}
	}
	return b
}

// Total returns what can wait if it is spread evenly over so many streams.
func (b SafeBacklog) Total(streams int) int64 { return tighter(b.PerStream*int64(streams), b.Shared) }

// Least returns what can wait however it is spread.
func (b SafeBacklog) Least() int64 { return b.Total(1) }

// Then returns the safe backlog of a path through two servers. One client may forward all streams between them.
func (b SafeBacklog) Then(far SafeBacklog) SafeBacklog {
	return SafeBacklog{Shared: tighter(b.Least(), far.Least())}
}

// tighter returns the lower of two limits, of which 0 is none.
func tighter(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// SafeBacklogOf returns the safe backlog of c on a server that lets so many bytes wait for one subscriber. Most servers count
// them by connection, so streams that share one share its limit. Replies all come back over the publishers' connections.
func SafeBacklogOf(c *workload.Case, perSubscriber int64) SafeBacklog {
	if perSubscriber == 0 || workload.Has(c, workload.PublishingSubscribers) || c.SubConns <= 1 {
		return SafeBacklog{Shared: perSubscriber}
	}
	streamsPerConn := min(c.Streams, (c.SubscribersPerStream()*c.Streams+c.SubConns-1)/c.SubConns)
	return SafeBacklog{PerStream: max(1, perSubscriber/int64(max(1, streamsPerConn)))}
}

// FelixMaxBacklog returns what fits safely into the queues that drop messages when they are full. The arguments say which of
// the broker's queues do.
func (p *Plan) FelixMaxBacklog(ingress, queue, writer bool) SafeBacklog {
	var each, shared int64
	unjoined := p.LargestBatchBytes()                // publishes are joined only if they happen to wait together
	if ingress && p.Case.Acks == workload.AcksNone { // a publish that wants an ack waits for room
		shared = tighter(p.admittedBytes(unjoined), p.atLeastOneBatch(p.Broker.PubConnInflight))
	}
	if queue {
		each, shared = p.queueBytesPerSubscription(unjoined), tighter(shared, p.Broker.SubscriberQueueMaxTotal)
	}
	// The broker joins batches only if several wait, so a queue of frames may be full with one batch in each.
	batch := int64(p.Case.Batch * p.Case.MessageBytes())
	if writer {
		each = tighter(each, tighter(p.egressBytesPerSubscription(), int64(p.Broker.SubscriberLaneDepth)*batch))
	}
	if p.Client.ClientSubQueuePolicy != "block" {
		each = tighter(each, int64(p.Client.ClientSubQueueCapacity)*batch)
	}
	return SafeBacklog{PerStream: each * 3 / 4, Shared: shared * 3 / 4}
}
