package runplan

import (
	"cmp"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
)

// PathBuffers is the number of message bytes that each buffer between the publishers and the slowest subscriber of each stream
// can hold. Buffered messages are published but not yet delivered, so the sum tells how much of a trial the system can absorb.
// If a buffer has both a byte limit and an item limit, the smaller limit applies.
type PathBuffers struct {
	clientAdmission int64 // in the publishing clients
	PublishWindow   int64 // inside QUIC, towards the broker: the send window
	ingress         int64 // in the broker, before it copies messages to the subscriptions (the fanout)
	Queue           int64 // in the broker's queues, one for each subscription
	egress          int64 // in the broker, held by the goroutines that write to the subscribers
	EventWindow     int64 // inside QUIC, towards the subscribers: the receive windows
	clientQueue     int64 // in the subscribing clients
	Sockets         int64 // in the receive buffers of the kernel

	frame int64 // the most that a subscriber reads at once
}

func (p PathBuffers) Total() int64 {
	return p.clientAdmission + p.PublishWindow + p.ingress + p.AfterFanout()
}

func (p PathBuffers) AfterFanout() int64 {
	return p.Queue + p.egress + p.EventWindow + p.clientQueue + p.Sockets
}

// FelixBuffers computes the buffer sizes of the Felix broker and client from the plan's settings,
// excluding kernel buffers.
func (p *Plan) FelixBuffers(sendWindow int64) PathBuffers {
	tenants := int64(p.Case.TenantCount())
	streams := int64(p.Case.AllStreams())
	buffers := PathBuffers{
		clientAdmission: tenants * int64(p.Case.PublisherPools()) * p.Client.PublishInflightBytes,
		PublishWindow:   sendWindow,
		ingress:         p.ingressBytes(),
		Queue:           streams * p.queueBytesPerSubscription(p.largestJoinedBytes()),
		egress:          streams * p.egressBytesPerSubscription(),
		EventWindow:     p.EventWindowBytes(),
		frame:           p.largestFrameBytes(),
	}
	// One more limit bounds queue and egress together, because a batch counts until it is written.
	sharedLimit := p.Broker.SubscriberQueueMaxTotal
	if buffers.Queue+buffers.egress > sharedLimit {
		buffers.egress = min(buffers.egress, sharedLimit)
		buffers.Queue = sharedLimit - buffers.egress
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
	quicStreams := conns * int64(p.Case.PubStreamsPerConn)
	waitingBatches := min(tenants*int64(max(p.Case.Streams, p.Case.PublisherPools())), quicStreams)
	return p.admittedBytes(p.largestJoinedBytes()) + waitingBatches*p.largestJoinedBytes()
}

// admittedBytes returns what checkpoints 3 and 4 hold if each place has a batch of this size.
func (p *Plan) admittedBytes(batchBytes int64) int64 {
	tenants := int64(p.Case.TenantCount())
	conns := tenants * int64(p.Case.PubConns)

	// The broker queues at least PubQueueDepth publishes of each tenant.
	queueShares := max(int64(p.Broker.PubWorkersPerConn), tenants)
	queueSlots := queueShares * int64(p.Broker.PubQueueDepth)

	queueLimit := queueSlots * batchBytes
	brokerLimit := p.atLeastOneBatch(p.Broker.PubInflightBytes)
	connsLimit := conns * p.atLeastOneBatch(p.Broker.PubConnInflight)
	return min(queueLimit, brokerLimit, connsLimit)
}

// queueBytesPerSubscription is like admittedBytes for checkpoint 5.
func (p *Plan) queueBytesPerSubscription(batchBytes int64) int64 {
	byteLimit := p.atLeastOneBatch(p.Broker.SubscriberQueueMaxBytes)
	batchLimit := int64(p.Broker.SubscriberQueueCapacity)
	return min(byteLimit, batchLimit*batchBytes)
}

// egressBytesPerSubscription assumes that the subscriptions of a connection share its budget equally.
// For example, four subscriptions on a connection with 16 MiB get 4 MiB each.
func (p *Plan) egressBytesPerSubscription() int64 {
	subscriptions := int64(max(1, p.Case.Fanout*p.Case.Streams))
	conns := int64(max(1, p.Case.SubConns))
	subscriptionsPerConn := (subscriptions + conns - 1) / conns // rounded up
	byteLimit := p.atLeastOneBatch(p.Broker.SubscriberEgressMax / subscriptionsPerConn)
	frameLimit := int64(p.Broker.SubscriberLaneDepth) + 1 // those queued, plus the one being written
	return min(byteLimit, frameLimit*p.largestFrameBytes())
}

// EventWindowBytes returns what QUIC's flow control lets the broker send ahead of the subscribers.
func (p *Plan) EventWindowBytes() int64 {
	conns := int64(p.Case.TenantCount()) * int64(p.Case.SubConns)
	connWindows := conns * p.Transport.ConnRecvWindow
	streamWindows := int64(p.Case.AllStreams()) * p.Transport.StreamRecvWindow
	return min(connWindows, streamWindows)
}

// atLeastOneBatch returns what a budget of bytes really holds. A budget always admits one batch, even
// a batch that is larger than the whole budget.
func (p *Plan) atLeastOneBatch(budget int64) int64 {
	return max(budget, p.LargestBatchBytes())
}

func (p *Plan) LargestBatchBytes() int64 {
	return int64(p.Case.Batch * p.Case.LargestMessage())
}

// largestJoinedBytes returns the most that takes one place in a queue of the broker. That is a batch of the load, or small ones
// that the client or the broker has joined.
func (p *Plan) largestJoinedBytes() int64 {
	const joinLimit = 16 << 10 // of the broker, whatever its settings
	joined := min(int64(p.Broker.EventBatchMaxEvents*p.Case.LargestMessage()), int64(p.Broker.EventBatchMaxBytes), joinLimit)
	return max(p.LargestBatchBytes(), joined)
}

// largestFrameBytes returns the size of the largest frame that a subscriber receives. The broker joins
// batches into frames of at most EventBatchMaxBytes, but sends a larger batch unsplit.
func (p *Plan) largestFrameBytes() int64 {
	return max(p.LargestBatchBytes(), int64(p.Broker.EventBatchMaxBytes))
}

// DelayBound returns the maximum time, in ns, that a message may take from the broker's fanout to its subscriber: the time to
// read all buffered bytes at the rate of the slowest subscriber, plus the longest configured subscriber pause (stall). It
// returns nil if any subscriber reads without a rate limit.
func (p PathBuffers) DelayBound(c *workload.Case) *int64 {
	var slowestRate int64
	for stream := range c.AllStreams() {
		for i := range c.SubscribersPerStream() {
			rate := c.Slow.Of(stream, i)
			if rate == 0 { // no limit
				return nil
			}
			slowestRate = min(cmp.Or(slowestRate, rate), rate)
		}
	}
	if slowestRate == 0 { // no subscriber
		return nil
	}
	const framesInHand = 2 // the subscriber still works on one, and has taken the next out of the buffers
	bytesPerStream := float64(p.AfterFanout())/float64(c.AllStreams()) + float64(framesInHand*p.frame)
	readSeconds := bytesPerStream / float64(slowestRate)
	ns := int64(readSeconds*1e9) + c.Stall.Longest().Nanoseconds()
	return &ns
}

// BrokerConnWindow returns the flow-control window, in bytes, that the listening end grants a connection. For a broker that the
// trial starts, this is the configured window. For an external broker and for TCP, the user states it with --send-window.
func (p *Plan) BrokerConnWindow() int64 {
	if p.External != nil || !p.Traits.QUIC {
		if p.Sizes.SendWindow > 0 {
			return p.Sizes.SendWindow
		}
		return runsize.DefaultSendWindow
	}
	return p.BrokerTransport().ConnRecvWindow
}

// BrokerStreamWindow is like BrokerConnWindow for a single stream.
func (p *Plan) BrokerStreamWindow() int64 {
	if p.External != nil || !p.Traits.QUIC {
		return p.BrokerConnWindow() / 4 // the ratio of the default settings
	}
	return p.BrokerTransport().StreamRecvWindow
}
