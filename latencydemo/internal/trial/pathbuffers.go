package trial

import "felix/internal/workload"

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

// buffersOnPath returns the buffer sizes of this trial, or nil if they are unknown.
func (j *judgement) buffersOnPath(sendWindow int64) *pathBuffers {
	if j.Description.Buffers == nil {
		return nil
	}
	buffers := *j.Description.Buffers
	buffers.publishWindow = sendWindow
	for _, s := range j.socketRecords() {
		if s.RecvBufferBytes != nil {
			buffers.sockets += int64(*s.RecvBufferBytes)
		}
	}
	return &buffers
}

// felixBuffers computes the buffer sizes of the Felix broker and client from the plan's settings,
// excluding kernel buffers.
func (p *Plan) felixBuffers(sendWindow int64) pathBuffers {
	tenants := int64(p.Case.TenantCount())
	streams := int64(p.Case.AllStreams())
	buffers := pathBuffers{
		clientAdmission: tenants * p.Client.PublishInflightBytes,
		publishWindow:   sendWindow,
		ingress:         p.ingressBytes(),
		queue:           streams * p.queueBytesPerSubscription(),
		egress:          streams * p.egressBytesPerSubscription(),
		eventWindow:     p.eventWindowBytes(),
	}
	// One more limit bounds queue and egress together, because a batch counts until it is written.
	sharedLimit := p.Broker.SubscriberQueueMaxTotal
	if buffers.queue+buffers.egress > sharedLimit {
		buffers.egress = min(buffers.egress, sharedLimit)
		buffers.queue = sharedLimit - buffers.egress
	}
	if p.Client.ClientSubQueuePolicy != "block" { // with "block" the client has no queue
		queuedFrames := streams * int64(p.Client.ClientSubQueueCapacity)
		buffers.clientQueue = queuedFrames * p.largestFrameBytes()
	}
	return buffers
}

// ingressBytes returns what the broker can hold before the fanout: the batches that it has admitted,
// plus one batch on each publishing QUIC stream that waits to be admitted.
func (p *Plan) ingressBytes() int64 {
	tenants := int64(p.Case.TenantCount())
	conns := tenants * int64(p.Case.PubConns)

	// The broker queues at least PubQueueDepth publishes of each tenant.
	queueShares := max(int64(p.Broker.PubWorkersPerConn), tenants)
	queueSlots := queueShares * int64(p.Broker.PubQueueDepth)

	queueLimit := queueSlots * p.largestBatchBytes()
	brokerLimit := p.atLeastOneBatch(p.Broker.PubInflightBytes)
	connsLimit := conns * p.atLeastOneBatch(p.Broker.PubConnInflight)
	admitted := min(queueLimit, brokerLimit, connsLimit)

	quicStreams := conns * int64(p.Case.PubStreamsPerConn)
	waitingBatches := min(int64(p.Case.AllStreams()), quicStreams)
	return admitted + waitingBatches*p.largestBatchBytes()
}

func (p *Plan) queueBytesPerSubscription() int64 {
	byteLimit := p.atLeastOneBatch(p.Broker.SubscriberQueueMaxBytes)
	batchLimit := int64(p.Broker.SubscriberQueueCapacity)
	return min(byteLimit, batchLimit*p.largestBatchBytes())
}

// egressBytesPerSubscription assumes that the subscriptions of a connection share its budget equally.
// For example, four subscriptions on a connection with 16 MiB get 4 MiB each.
func (p *Plan) egressBytesPerSubscription() int64 {
	subscriptions := int64(p.Case.Fanout * p.Case.Streams)
	conns := int64(p.Case.SubConns)
	subscriptionsPerConn := (subscriptions + conns - 1) / conns // rounded up
	byteLimit := p.atLeastOneBatch(p.Broker.SubscriberEgressMax / subscriptionsPerConn)
	frameLimit := int64(p.Broker.SubscriberLaneDepth) + 1 // those queued, plus the one being written
	return min(byteLimit, frameLimit*p.largestFrameBytes())
}

// eventWindowBytes returns what QUIC's flow control lets the broker send ahead of the subscribers.
func (p *Plan) eventWindowBytes() int64 {
	conns := int64(p.Case.TenantCount()) * int64(p.Case.SubConns)
	connWindows := conns * p.Transport.ConnRecvWindow
	streamWindows := int64(p.Case.AllStreams()) * p.Transport.StreamRecvWindow
	return min(connWindows, streamWindows)
}

// atLeastOneBatch returns what a budget of bytes really holds. A budget always admits one batch, even
// a batch that is larger than the whole budget.
func (p *Plan) atLeastOneBatch(budget int64) int64 {
	return max(budget, p.largestBatchBytes())
}

func (p *Plan) largestBatchBytes() int64 {
	return int64(p.Case.Batch * p.Case.LargestMessage())
}

// largestFrameBytes returns the size of the largest frame that a subscriber receives. The broker joins
// batches into frames of at most EventBatchMaxBytes, but sends a larger batch unsplit.
func (p *Plan) largestFrameBytes() int64 {
	return max(p.largestBatchBytes(), int64(p.Broker.EventBatchMaxBytes))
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
