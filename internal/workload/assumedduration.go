package workload

import (
	"math"
	"time"

	"felix/internal/settings"
)

// This file estimates the duration of one benchmark run, a trial, from fixed costs. DurationModel uses the
// estimate until it has observed real trials. The result is accurate to within a factor of two.

// The costs describe a quiet machine with two cores. Broker and clients share these cores, so the
// costs of all of them add up. They were fitted to these measurements:
//   - 4 KiB x 64: 240 MB/s with one subscriber, 29 MB/s published with ten;
//   - 256 B x 64: 0.7 million messages/s with one subscriber, 0.09 million with ten;
//   - closed loops of single messages: 80 us with one subscriber, 260 us with ten.
const (
	startTime = 400 * time.Millisecond // process start-up and shutdown, handshakes, writing the result
	connTime  = 5 * time.Millisecond   // additional time per connection

	// Seconds per frame; a frame carries one batch. Frames cost more in a closed loop, where
	// publishers wait for acks, because every process has to wake up for each frame.
	publishFrameCost       = 5e-6
	publishFrameClosedCost = 30e-6
	deliverFrameCost       = 10e-6 // per subscriber
	deliverFrameClosedCost = 20e-6 // per subscriber

	// Seconds per message, on top of the cost of its frame.
	publishMessageCost = 0.1e-6
	deliverMessageCost = 0.05e-6

	// Seconds per payload byte.
	publishByteCost = 0.7e-9
	publishJSONCost = 4e-9 // extra cost of publishing as JSON: base64, encoding and decoding
	deliverByteCost = 3.3e-9

	idleTripTime = 60e-6 // seconds for the round trip of a frame and its ack on idle processors
)

// assumedSeconds estimates the duration of one trial from the fixed costs alone.
func (m *DurationModel) assumedSeconds(c *Cell) float64 {
	conns := (c.Case.PubConns + c.Case.SubConns) * c.Case.TenantCount()
	setup := startTime.Seconds() + connTime.Seconds()*float64(conns)
	publishing := m.publishSeconds(c)
	return setup + warmupSeconds(c) + secondsUntilDelivered(c, publishing)
}

// warmupSeconds estimates the duration of the warm-up.
func warmupSeconds(c *Cell) float64 {
	rate := messagesPerSec(&c.Case)
	if c.Sizes.Warmup != nil {
		return float64(*c.Sizes.Warmup) / rate
	}
	// The limits of the automatic warm-up in latencydemo, the benchmark command.
	const (
		minSeconds  = 0.5
		maxSeconds  = 5
		minMessages = 500
		minBytes    = 16 << 20
	)
	messages := float64(minMessages)
	if c.Case.MeasuresThroughput() {
		messages = float64(minBytes / c.Case.MessageBytes())
	}
	needed := max(minSeconds, messages/rate)
	return min(needed, maxSeconds)
}

// publishSeconds estimates how long the publishers need to send the measured messages.
func (m *DurationModel) publishSeconds(c *Cell) float64 {
	rate := messagesPerSec(&c.Case)
	switch {
	case c.Case.Burst > 0:
		return float64(c.Case.Burst) / rate
	case c.Sizes.Total > 0 && c.Sizes.Duration > 0: // whichever ends first
		return min(float64(c.Sizes.Total)/rate, c.Sizes.Duration.Seconds())
	case c.Sizes.Total > 0:
		return float64(c.Sizes.Total) / rate
	case c.Sizes.Duration > 0:
		return c.Sizes.Duration.Seconds()
	case c.Case.MeasuresThroughput():
		return max(m.throughputMessages(c)/rate, MinThroughputTime.Seconds())
	default: // a latency trial of automatic length
		autoSeconds := min(AutoLatencyMessages/rate, AutoLatencyMeasureTime.Seconds())
		return max(autoSeconds, MinLatencyMessages/rate)
	}
}

// throughputMessages estimates how many messages a throughput trial of automatic length publishes.
// Such a trial runs until it has sent far more than buffers can hold, or reaches its delivery limit.
func (m *DurationModel) throughputMessages(c *Cell) float64 {
	sizing := Sizing{
		WindowBytes:   m.sendWindowBytes(c),
		MessageBytes:  c.Case.MessageBytes(),
		MaxDeliveries: DefaultMaxDeliveries,
	}
	if c.Sizes.MaxDeliveries > 0 {
		sizing.MaxDeliveries = c.Sizes.MaxDeliveries
	}
	// The lag of the slowest subscriber may be at most MaxBacklogShare of the run. With a share of
	// a quarter, the assumed lag of 8 MiB calls for a run of 32 MiB.
	assumedBacklog := int64(8 << 20)
	if !c.Case.OrderPromised() { // round robin fills the window of every QUIC stream
		assumedBacklog = sizing.WindowBytes
	}
	bytesToOutweighBacklog := float64(assumedBacklog) / MaxBacklogShare

	neededBytes := max(float64(sizing.NeedBytes()), bytesToOutweighBacklog)
	neededMessages := neededBytes / float64(sizing.MessageBytes)
	allowedMessages := float64(sizing.MaxDeliveries) / float64(c.Case.Fanout)
	return min(neededMessages, allowedMessages)
}

// sendWindowBytes estimates how far QUIC flow control lets the publishers send ahead of the
// subscribers.
func (m *DurationModel) sendWindowBytes(c *Cell) int64 {
	connWindow, streamWindow := m.receiveWindows(c)
	return Window(connWindow, streamWindow, c.Case.QUICStreamsPerConn())
}

// receiveWindows returns the flow-control windows of one connection and one QUIC stream, in bytes.
func (m *DurationModel) receiveWindows(c *Cell) (conn, stream int64) {
	const connToStreamRatio = 4 // as in the default settings
	if c.Sizes.SendWindow > 0 {
		return c.Sizes.SendWindow, c.Sizes.SendWindow / connToStreamRatio
	}
	conn = DefaultSendWindow
	stream = DefaultSendWindow / connToStreamRatio
	// The case overrides the profile. An absent setting fails to parse, and so changes nothing.
	layers := []map[string]string{m.profiles[c.Case.Profile], c.Case.TransportSet}
	for _, layer := range layers {
		if size, err := settings.ParseSize(layer["conn_recv_window"]); err == nil {
			conn = size
		}
		if size, err := settings.ParseSize(layer["stream_recv_window"]); err == nil {
			stream = size
		}
	}
	return conn, stream
}

// secondsUntilDelivered estimates the time from the first measured publish to the last delivery.
// Subscribers usually keep up with the publishers, but a case can make some read slowly or stall.
func secondsUntilDelivered(c *Cell, publishSeconds float64) float64 {
	const maxBacklog = 64 << 20 // assumed upper limit of the bytes queued for a slow subscriber
	bytesPerSec := messagesPerSec(&c.Case) * float64(c.Case.MessageBytes())
	streamBytesPerSec := bytesPerSec / float64(c.Case.AllStreams())

	end := publishSeconds
	for _, slow := range c.Case.Slow {
		readRate := float64(slow.BytesPerSec)
		backlogGrowth := max(0, streamBytesPerSec-readRate)
		backlog := min(backlogGrowth*publishSeconds, maxBacklog)
		end = max(end, publishSeconds+backlog/readRate)
	}
	return max(end, c.Case.Stall.Until().Seconds())
}

// messagesPerSec estimates the combined rate of all publishers: the lowest of the rates that the
// processors, the network and the case's load allow.
func messagesPerSec(c *Case) float64 {
	fanout := float64(c.Fanout)
	publishCost, deliverCost := messageCosts(c)
	cpuLimit := 1 / (publishCost + fanout*deliverCost)
	linkLimit := linkBytesPerSec(c) / float64(c.MessageBytes())
	capacity := min(cpuLimit, linkLimit)

	switch c.Load {
	case LoadOpen:
		return min(c.Rate, capacity)
	case LoadClosed:
		batch := float64(c.Batch)
		messagesInFlight := float64(c.Publishers*c.Inflight) * batch
		roundTrip := idleTripTime + c.Link.RTT.Seconds() + batch*fanout*deliverCost
		return min(messagesInFlight/roundTrip, capacity)
	}
	return capacity
}

// messageCosts returns the seconds needed to publish one message, and to deliver it to one
// subscriber. The messages of a batch share the cost of their frame.
func messageCosts(c *Case) (publish, deliver float64) {
	size := float64(c.MessageBytes())
	batch := float64(c.Batch)
	publishFrame := publishFrameCost
	deliverFrame := deliverFrameCost
	if c.Load == LoadClosed {
		publishFrame = publishFrameClosedCost
		deliverFrame = deliverFrameClosedCost
	}
	publish = publishFrame/batch + publishMessageCost + publishByteCost*size
	if c.Encoding == EncodingJSON {
		publish += publishJSONCost * size
	}
	deliver = deliverFrame/batch + deliverMessageCost + deliverByteCost*size
	return publish, deliver
}

// linkBytesPerSec estimates the highest publish rate that the simulated network can carry to all
// subscribers. It is infinite if the network sets no limit.
func linkBytesPerSec(c *Case) float64 {
	limit := math.Inf(1)
	if c.Link.Rate > 0 {
		limit = float64(c.Link.BytesPerSec()) / float64(c.Fanout)
	}
	if c.Link.RTT > 0 && c.Link.Loss > 0 {
		// Random loss limits each connection to mathisConstant * packetBytes / (RTT * sqrt(loss)). See
		// Mathis et al., "The macroscopic behavior of the TCP congestion avoidance algorithm", 1997.
		const mathisConstant = 1.22
		const packetBytes = 1400
		lossFraction := c.Link.Loss / 100
		numerator := float64(c.PubConns) * mathisConstant * packetBytes
		denominator := c.Link.RTT.Seconds() * math.Sqrt(lossFraction)
		limit = min(limit, numerator/denominator)
	}
	return limit
}
