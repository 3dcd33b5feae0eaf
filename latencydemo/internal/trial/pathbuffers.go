package trial

import (
	"felix/internal/workload"
	"felix/latencydemo/internal/probe"
)

// pathBuffers is the number of message bytes that each buffer between the publishers and the slowest subscriber of each stream
// can hold. Buffered messages are published but not yet delivered, so the sum tells how much of a trial the system can absorb.
// If a buffer has both a byte limit and an item limit, the smaller limit applies.
type pathBuffers struct {
	clientAdmission int64 // in the publishing clients
	publishWindow   int64 // inside QUIC, towards the broker: the send window
	ingress         int64 // in the broker, before it copies messages to the subscriptions (the fanout)
	queue           int64 // in the broker's queues, one for each subscription
	egress          int64 // in the broker, held by the goroutines that write to the subscribers
	eventWindow     int64 // inside QUIC, towards the subscribers: the receive windows
	clientQueue     int64 // in the subscribing clients
	sockets         int64 // in the receive buffers of the kernel
}

func (p pathBuffers) total() int64 {
	return p.clientAdmission + p.publishWindow + p.ingress + p.afterFanout()
}

func (p pathBuffers) afterFanout() int64 {
	return p.queue + p.egress + p.eventWindow + p.clientQueue + p.sockets
}

// buffersOnPath returns the buffer sizes of this trial. It returns nil for an external broker and for TCP, whose buffer sizes
// are unknown.
func (t *trial) buffersOnPath(sendWindow int64) *pathBuffers {
	if t.External != nil || !t.overQUIC() {
		return nil
	}
	buffers := t.felixBuffers(sendWindow)
	if t.Case.Probe != workload.ProbeNone {
		// A probe measures the bare transport: its clients have no queues, and a simple relay or nothing replaces the broker.
		buffers = pathBuffers{publishWindow: sendWindow, eventWindow: buffers.eventWindow}
		if !t.oneHop() {
			const lengthBytes = 4 // the length prefix of each message
			buffers.queue = probe.MaxHeld(t.Case.Fanout, t.Case.Batch*(t.Case.MessageBytes()+lengthBytes))
		}
	}
	for _, s := range t.socketRecords() {
		if s.RecvBufferBytes != nil {
			buffers.sockets += int64(*s.RecvBufferBytes)
		}
	}
	return &buffers
}

// felixBuffers computes the buffer sizes of the Felix broker and client from the plan's settings, excluding kernel buffers.
func (p *Plan) felixBuffers(sendWindow int64) pathBuffers {
	c, broker := &p.Case, &p.Broker
	tenants, streams := int64(c.TenantCount()), int64(c.AllStreams())
	batchBytes := int64(c.Batch * c.LargestMessage())
	// A byte budget always admits one batch, even a batch that is larger than the whole budget.
	atLeastBatch := func(budget int64) int64 { return max(budget, batchBytes) }

	pubConns := tenants * int64(c.PubConns)
	// The broker queues at least PubQueueDepth publishes of each tenant.
	queuedPublishes := max(int64(broker.PubQueueDepth)*int64(broker.PubWorkersPerConn), int64(broker.PubQueueDepth)*tenants)
	admittedBytes := min(
		atLeastBatch(broker.PubInflightBytes),
		pubConns*atLeastBatch(broker.PubConnInflight),
		queuedPublishes*batchBytes,
	)
	// Each QUIC stream of a publisher also holds the batch that waits to be admitted.
	waitingBytes := min(streams, pubConns*int64(c.PubStreamsPerConn)) * batchBytes

	queue := min(atLeastBatch(broker.SubscriberQueueMaxBytes), int64(broker.SubscriberQueueCapacity)*batchBytes)
	// The broker joins batches into frames of at most EventBatchMaxBytes. A larger batch is sent unsplit.
	frameBytes := max(batchBytes, int64(broker.EventBatchMaxBytes))
	subConns := int64(c.SubConns)
	subscriptionsPerConn := (int64(c.Fanout*c.Streams) + subConns - 1) / subConns // rounded up
	egress := min(
		atLeastBatch(broker.SubscriberEgressMax/subscriptionsPerConn),
		int64(broker.SubscriberLaneDepth)*frameBytes+frameBytes, // the queued frames, plus the frame being written
	)

	out := pathBuffers{
		clientAdmission: tenants * p.Client.PublishInflightBytes,
		publishWindow:   sendWindow,
		ingress:         admittedBytes + waitingBytes,
		queue:           streams * queue,
		egress:          streams * egress,
		eventWindow:     min(tenants*subConns*p.Transport.ConnRecvWindow, streams*p.Transport.StreamRecvWindow),
	}
	// SubscriberQueueMaxTotal bounds queue and egress together: a batch counts until it is written.
	if out.queue+out.egress > broker.SubscriberQueueMaxTotal {
		out.queue = max(0, broker.SubscriberQueueMaxTotal-out.egress)
		out.egress = min(out.egress, broker.SubscriberQueueMaxTotal)
	}
	if p.Client.ClientSubQueuePolicy != "block" { // with "block" the client has no queue
		out.clientQueue = streams * int64(p.Client.ClientSubQueueCapacity) * frameBytes
	}
	return out
}

// delayBound returns the maximum time, in ns, that a message may take from the broker's fanout to its subscriber: the time to
// read all buffered bytes at the rate of the slowest subscriber, plus the longest configured subscriber pause (stall). It
// returns nil if any subscriber reads without a rate limit.
func (p pathBuffers) delayBound(c *workload.Case) *int64 {
	var slowestRate int64
	for stream := range c.AllStreams() {
		for i := range c.Fanout {
			rate := c.Slow.Of(stream, i)
			if rate == 0 { // no limit
				return nil
			}
			if slowestRate == 0 || rate < slowestRate {
				slowestRate = rate
			}
		}
	}
	bytesPerStream := float64(p.afterFanout()) / float64(c.AllStreams())
	readSeconds := bytesPerStream / float64(slowestRate)
	ns := int64(readSeconds*1e9) + c.Stall.Longest().Nanoseconds()
	return &ns
}
