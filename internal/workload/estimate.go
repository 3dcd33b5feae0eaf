package workload

import (
	"math"
	"time"

	"felix/internal/settings"
)

// Model predicts how long a grid of benchmarks will take. A grid has one cell per benchmark case, and runs each cell
// several times; each run is a trial. The model starts from the cost constants below and improves as finished trials are
// reported to Observe. It is not safe for concurrent use.
type Model struct {
	profiles map[string]map[string]string // transport settings by profile name
	observed map[string]mean              // trial durations in seconds, by the cell's Digest
	logRatio map[bool]mean                // log(observed / assumed duration), by Case.MeasuresThroughput
}

// mean is a running average.
type mean struct {
	sum float64
	n   int
}

func (m mean) add(x float64) mean { return mean{m.sum + x, m.n + 1} }
func (m mean) value() float64     { return m.sum / float64(m.n) }

// NewModel returns a model without observations. profiles maps each profile (a named set of settings) to its transport
// settings, which matter because larger flow-control windows make a throughput trial longer. Profiles that are missing from
// the map are assumed to use the default windows.
func NewModel(profiles map[string]map[string]string) *Model {
	return &Model{profiles: profiles, observed: map[string]mean{}, logRatio: map[bool]mean{}}
}

// Trial estimates the duration of one trial, including process start-up and shutdown. If the cell has been observed, the
// estimate is the average of its trials. Otherwise it is the assumed duration, scaled by how far off the assumption was for
// other trials of the same kind (throughput or latency).
func (m *Model) Trial(c *Cell) time.Duration {
	if o := m.observed[Digest([]Cell{*c})]; o.n > 0 {
		return seconds(o.value())
	}
	assumed := m.assumedSeconds(c)
	if r := m.logRatio[c.Case.MeasuresThroughput()]; r.n > 0 {
		assumed *= math.Exp(r.value())
	}
	return seconds(assumed)
}

// Observe improves the model with the duration of a finished trial. Do not report trials that were aborted.
func (m *Model) Observe(c *Cell, elapsed time.Duration) {
	if elapsed <= 0 { // the logarithm below would be undefined
		return
	}
	digest, throughput := Digest([]Cell{*c}), c.Case.MeasuresThroughput()
	m.observed[digest] = m.observed[digest].add(elapsed.Seconds())
	m.logRatio[throughput] = m.logRatio[throughput].add(math.Log(elapsed.Seconds() / m.assumedSeconds(c)))
}

// Grid estimates the time needed to run the given number of trials per cell, back to back.
func (m *Model) Grid(g *Grid, trials int) time.Duration {
	var sum time.Duration
	for i := range g.Cells {
		sum += m.Trial(&g.Cells[i]) * time.Duration(trials)
	}
	return sum
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// Costs that the model assumes until trials have been observed. They describe a quiet machine with two cores. Broker and
// clients share these cores, so the costs of all of them add up. The estimate is accurate to within a factor of two.
//
// The costs were fitted to these measurements:
//   - 4 KiB x 64: 240 MB/s with one subscriber, 29 MB/s published with ten;
//   - 256 B x 64: 0.7 million messages/s with one subscriber, 0.09 million with ten;
//   - closed loops of single messages: 80 us with one subscriber, 260 us with ten.
const (
	startTime = 400 * time.Millisecond // process start-up and shutdown, handshakes, writing the result
	connTime  = 5 * time.Millisecond   // additional time per connection

	// Seconds per frame; a frame carries one batch. Frames cost more in a closed loop, where publishers wait for acks,
	// because every process has to wake up for each frame.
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

// assumedSeconds estimates the duration of one trial from the cost constants alone.
func (m *Model) assumedSeconds(c *Cell) float64 {
	conns := (c.Case.PubConns + c.Case.SubConns) * c.Case.TenantCount()
	setup := startTime.Seconds() + connTime.Seconds()*float64(conns)
	return setup + warmupTime(c) + deliverTime(c, m.publishTime(c))
}

// messagesPerSec estimates the combined rate of all publishers. Deliveries lower the rate, because they use the same cores.
func messagesPerSec(c *Case) float64 {
	size, fanout, batch := float64(c.MessageBytes()), float64(c.Fanout), float64(c.Batch)
	publishFrame, deliverFrame := publishFrameCost, deliverFrameCost
	if c.Load == LoadClosed {
		publishFrame, deliverFrame = publishFrameClosedCost, deliverFrameClosedCost
	}
	publish := publishFrame/batch + publishMessageCost + publishByteCost*size // seconds per message
	if c.Encoding == EncodingJSON {
		publish += publishJSONCost * size
	}
	deliver := deliverFrame/batch + deliverMessageCost + deliverByteCost*size // seconds per message and subscriber
	maxRate := 1 / (publish + fanout*deliver)
	maxRate = min(maxRate, linkBytesPerSec(c)/size)
	switch c.Load {
	case LoadOpen:
		return min(c.Rate, maxRate)
	case LoadClosed:
		roundTrip := idleTripTime + c.Link.RTT.Seconds() + batch*fanout*deliver
		return min(float64(c.Publishers*c.Inflight)*batch/roundTrip, maxRate)
	}
	return maxRate
}

// linkBytesPerSec estimates the maximum publish rate, in bytes/s, that the simulated network can carry to all subscribers.
func linkBytesPerSec(c *Case) float64 {
	// Random loss limits each connection to mathisConstant * packetBytes / (RTT * sqrt(loss)). See Mathis et al., "The
	// macroscopic behavior of the TCP congestion avoidance algorithm", 1997.
	const mathisConstant, packetBytes = 1.22, 1400
	maxRate := math.Inf(1)
	if c.Link.Rate > 0 {
		maxRate = float64(c.Link.BytesPerSec()) / float64(c.Fanout)
	}
	if c.Link.RTT > 0 && c.Link.Loss > 0 {
		lossFraction := c.Link.Loss / 100
		lossLimit := float64(c.PubConns) * mathisConstant * packetBytes / (c.Link.RTT.Seconds() * math.Sqrt(lossFraction))
		maxRate = min(maxRate, lossLimit)
	}
	return maxRate
}

// warmupTime estimates the duration of the warm-up, in seconds.
func warmupTime(c *Cell) float64 {
	if c.Sizes.Warmup != nil {
		return float64(*c.Sizes.Warmup) / messagesPerSec(&c.Case)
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
	return min(max(minSeconds, messages/messagesPerSec(&c.Case)), maxSeconds)
}

// publishTime estimates how many seconds the publishers need to send the measured messages.
func (m *Model) publishTime(c *Cell) float64 {
	perSec := messagesPerSec(&c.Case)
	switch {
	case c.Case.Burst > 0:
		return float64(c.Case.Burst) / perSec
	case c.Sizes.Total > 0 && c.Sizes.Duration > 0: // whichever ends first
		return min(float64(c.Sizes.Total)/perSec, c.Sizes.Duration.Seconds())
	case c.Sizes.Total > 0:
		return float64(c.Sizes.Total) / perSec
	case c.Sizes.Duration > 0:
		return c.Sizes.Duration.Seconds()
	case !c.Case.MeasuresThroughput():
		autoSeconds := min(AutoLatencyMessages/perSec, AutoLatencyMeasureTime.Seconds())
		return max(autoSeconds, MinLatencyMessages/perSec)
	}
	// A throughput trial runs until it has sent far more than buffers can hold. See Sizing.
	s := Sizing{WindowBytes: m.window(c), MessageBytes: c.Case.MessageBytes(), MaxDeliveries: DefaultMaxDeliveries}
	if c.Sizes.MaxDeliveries > 0 {
		s.MaxDeliveries = c.Sizes.MaxDeliveries
	}
	const backlog = 8 << 20 // assumed lag of the slowest subscriber, in bytes
	bytes := max(float64(s.NeedBytes()), backlog/MaxBacklogShare)
	messages := min(bytes/float64(s.MessageBytes), float64(s.MaxDeliveries)/float64(c.Case.Fanout))
	return max(messages/perSec, MinThroughputTime.Seconds())
}

// window estimates how many bytes QUIC flow control lets the publishers send ahead of the subscribers. It assumes that
// logical streams are spread evenly over QUIC streams, and QUIC streams evenly over connections. In a real trial the spread
// may be uneven, which makes the window smaller.
func (m *Model) window(c *Cell) int64 {
	connWindow, streamWindow := int64(DefaultSendWindow), int64(DefaultSendWindow/4)
	for _, set := range []map[string]string{m.profiles[c.Case.Profile], c.Case.TransportSet} { // the case overrides the profile
		if n, err := settings.ParseSize(set["conn_recv_window"]); err == nil {
			connWindow = n
		}
		if n, err := settings.ParseSize(set["stream_recv_window"]); err == nil {
			streamWindow = n
		}
	}
	if n := c.Sizes.SendWindow; n > 0 {
		connWindow, streamWindow = n, n/4
	}
	streamsInUse := c.Case.PubConns * c.Case.PubStreamsPerConn
	if c.Case.Sharding == ShardingHashStream { // each logical stream stays on one QUIC stream
		streamsInUse = min(streamsInUse, c.Case.Streams)
	}
	streamsPerConn := make([]int, c.Case.PubConns)
	for i := range streamsInUse {
		streamsPerConn[i%len(streamsPerConn)]++
	}
	return Window(connWindow, streamWindow, streamsPerConn)
}

// deliverTime estimates the seconds until the last measured message is delivered. Subscribers usually keep up with the
// publishers, but a case can make some of them read slowly or stall.
func deliverTime(c *Cell, publishTime float64) float64 {
	const maxBacklog = 64 << 20 // assumed upper limit of the bytes queued for a slow subscriber
	end := publishTime
	offered := messagesPerSec(&c.Case) * float64(c.Case.MessageBytes()) / float64(c.Case.AllStreams()) // bytes/s per stream
	for _, s := range c.Case.Slow {
		readRate := float64(s.BytesPerSec)
		backlog := min(max(0, offered-readRate)*publishTime, maxBacklog)
		end = max(end, publishTime+backlog/readRate)
	}
	return max(end, c.Case.Stall.Until().Seconds())
}
