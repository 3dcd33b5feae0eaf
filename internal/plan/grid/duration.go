package grid

import (
	"cmp"
	"math"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/small/quantity"
)

// DurationModel predicts how long a grid of benchmarks will take.
//
// At first the model assumes fixed costs. It improves as finished trials are
// reported to Observe. A DurationModel is not safe for concurrent use.
type DurationModel struct {
	// KeepsServer reports whether the server of a case stays up between trials. If it is nil, no start of a server is counted.
	KeepsServer func(*workload.Case) bool

	profiles map[string]map[string]string // transport settings by profile name
	observed map[string]runningMean       // trial durations in seconds, by caseDigest

	// How far off the assumption was for each kind of trial, as log(observed / assumed). Logarithms
	// let a trial that took twice as long cancel one that took half as long.
	throughputLogRatio runningMean
	timedLogRatio      runningMean // a slow server or link hardly lengthens a trial that has a duration
	otherLogRatio      runningMean
}

// NewModel returns a model without observations.
//
// profiles holds the transport settings of each profile. They matter because larger flow-control
// windows make a throughput trial longer. A missing profile is assumed to use the default windows.
func NewModel(profiles map[string]map[string]string) *DurationModel {
	return &DurationModel{profiles: profiles, observed: map[string]runningMean{}}
}

// Grid estimates the time needed to run the given number of trials per case, back to back.
func (m *DurationModel) Grid(g *Grid, trials int) time.Duration {
	var sum time.Duration
	for i := range g.Cells {
		sum += m.Trial(&g.Cells[i]) * time.Duration(trials)
	}
	return sum
}

// Trial estimates the duration of one trial, including process start-up and shutdown.
//
// If the case has been observed, the estimate is the average of its trials. Otherwise it is the
// assumed duration, scaled by how far off the assumption was for other trials of the same kind.
func (m *DurationModel) Trial(c *workload.PlannedCase) time.Duration {
	if observed := m.observed[caseDigest(c)]; observed.count > 0 {
		return seconds(observed.value())
	}
	estimate := m.assumedSeconds(c)
	if logRatio := m.logRatioFor(c); logRatio.count > 0 {
		estimate *= math.Exp(logRatio.value())
	}
	return seconds(estimate)
}

// Turn is like Trial for one of n trials that take turns. It returns that trial's share of their time.
func (m *DurationModel) Turn(c *workload.PlannedCase, n int) time.Duration {
	if observed := m.observed[caseDigest(c)]; observed.count > 0 {
		return seconds(observed.value())
	}
	// The trials start and end at the same time. Those that follow the clock also warm up at the same time.
	// But a slow start keeps a small machine busy, so two take twice as long.
	if runsize.CanSlice(&c.Case) {
		return m.serverStart(c) + seconds(setupSeconds(c)/float64(n)+slicedSeconds(c))
	}
	return m.serverStart(c) + seconds((setupSeconds(c)+warmupSeconds(c)+secondsInTurns(c, n))/float64(n))
}

// slicedSeconds estimates the time of all slices of one trial.
func slicedSeconds(c *workload.PlannedCase) float64 {
	const drainTime = 12 * time.Millisecond // of an automatic lead
	slice := (runsize.SliceTime + drainTime).Seconds()
	warmup := warmupSeconds(c)
	if c.Sizes.Warmup == nil && c.Sizes.WarmupTime == 0 {
		warmup /= runsize.SlicedWarmupFactor
	}
	return warmup + runsize.LongSlice(c.Sizes.Duration, false, 0).Seconds() + slice*float64(1+runsize.Slices(c.Sizes.Duration))
}

// secondsInTurns estimates how long n latency trials measure together. Their limits of time count the turns of all.
func secondsInTurns(c *workload.PlannedCase, n int) float64 {
	// Fitted to pairs with broker and clients on different processors: 165 us a message with one subscriber, 390 us with ten.
	const crossingTime = 80e-6
	perMessage := float64(n) * (1/messagesPerSec(&c.Case) + crossingTime)
	switch total, limit := float64(c.Sizes.Total)*perMessage, c.Sizes.Duration.Seconds(); {
	case total > 0 && limit > 0:
		return min(total, limit)
	case total > 0 || limit > 0:
		return total + limit
	}
	auto := min(float64(runsize.AutoLatencyTotal(&c.Case, c.Sizes.MaxDeliveries))*perMessage, runsize.AutoLatencyMeasureTime.Seconds())
	return max(auto, runsize.MinLatencyMessages*perMessage)
}

// Observe improves the model with the duration of a finished trial. Do not report aborted trials.
func (m *DurationModel) Observe(c *workload.PlannedCase, elapsed time.Duration) {
	if elapsed <= 0 { // the logarithm below would be undefined
		return
	}
	digest := caseDigest(c)
	observed := m.observed[digest]
	observed.add(elapsed.Seconds())
	m.observed[digest] = observed

	ratio := elapsed.Seconds() / m.assumedSeconds(c)
	m.logRatioFor(c).add(math.Log(ratio))
}

// logRatioFor returns the mean that tracks the case's kind of trial.
func (m *DurationModel) logRatioFor(c *workload.PlannedCase) *runningMean {
	switch {
	case c.Sizes.Duration > 0:
		return &m.timedLogRatio
	case c.Case.MeasuresThroughput():
		return &m.throughputLogRatio
	}
	return &m.otherLogRatio
}

// caseDigest identifies a case by its key and its run length.
func caseDigest(c *workload.PlannedCase) string { return Digest([]workload.PlannedCase{*c}) }

// seconds converts s, but at most a year, so that the conversion and small sums do not overflow.
func seconds(s float64) time.Duration {
	return time.Duration(min(s, 365*24*60*60) * float64(time.Second))
}

// runningMean is the arithmetic mean of the values added so far.
type runningMean struct {
	sum   float64
	count int
}

func (m *runningMean) add(x float64) {
	m.sum += x
	m.count++
}

func (m *runningMean) value() float64 { return m.sum / float64(m.count) }

// DurationModel estimates from these fixed costs until it has observed real trials. The result is accurate to
// within a factor of two.
//
// The costs describe a quiet machine with two cores. Broker and clients share these cores, so the
// costs of all of them add up. They were fitted to these measurements:
//   - 4 KiB x 64: 240 MB/s with one subscriber, 29 MB/s published with ten;
//   - 256 B x 64: 0.7 million messages/s with one subscriber, 0.09 million with ten;
//   - closed loops of single messages: 80 us with one subscriber, 260 us with ten.
const (
	startTime = 400 * time.Millisecond // process start-up and shutdown, handshakes, writing the result

	// Additional time per connection. Beyond the first few, those of TCP overlap, and only their CPU time counts.
	fewConns    = 64
	connTime    = 5 * time.Millisecond
	tcpConnTime = time.Millisecond // with TLS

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
func (m *DurationModel) assumedSeconds(c *workload.PlannedCase) float64 {
	return m.serverStart(c).Seconds() + setupSeconds(c) + warmupSeconds(c) + secondsUntilDelivered(c, m.publishSeconds(c))
}

// ServerStart estimates how long the bench takes to start and to stop the server of c, if that is slow, as Kafka and RabbitMQ are.
func ServerStart(c *workload.Case) time.Duration {
	if c.System.Traits().StartTimeout == 0 || c.Topology == workload.TopologyExternal {
		return 0
	}
	return 10 * time.Second
}

// serverStart is the part of ServerStart that each trial takes. Scouts share their server.
func (m *DurationModel) serverStart(c *workload.PlannedCase) time.Duration {
	if m.KeepsServer == nil || m.KeepsServer(&c.Case) || c.Scout {
		return 0
	}
	return ServerStart(&c.Case)
}

// setupSeconds estimates the time to start and to end a trial.
func setupSeconds(c *workload.PlannedCase) float64 {
	return (startTime + ConnectTime(&c.Case)).Seconds()
}

// ConnectTime estimates the part of a trial in which the clients of c connect and disconnect.
func ConnectTime(c *workload.Case) time.Duration {
	conns, each := (c.PubConns+c.SubConns)*c.TenantCount()+workload.CrowdConnsAtStart(c), tcpConnTime
	if c.System == workload.SystemFelix {
		each = connTime
	}
	return time.Duration(min(conns, fewConns))*connTime + time.Duration(max(0, conns-fewConns))*each
}

// warmupSeconds estimates the duration of the warm-up.
func warmupSeconds(c *workload.PlannedCase) float64 {
	rate := messagesPerSec(&c.Case)
	if c.Sizes.Warmup != nil {
		return float64(*c.Sizes.Warmup) / rate
	}
	if c.Sizes.WarmupTime > 0 {
		return c.Sizes.WarmupTime.Seconds()
	}
	needed := max(c.Case.WarmupWatchTime().Seconds(), float64(c.Case.MinWarmupMessages())/rate)
	needed = min(needed, workload.MaxWarmupFillTime.Seconds())
	if c.Case.System == workload.SystemFelix && c.Case.MeasuresThroughput() {
		const roundTripsToSettle = 200 // of a congestion window, which grows by a packet in each
		needed = max(needed, min(roundTripsToSettle*c.Case.Link.RTT, workload.MaxWarmupTime).Seconds())
	}
	return needed
}

// publishSeconds estimates how long the publishers need to send the measured messages.
func (m *DurationModel) publishSeconds(c *workload.PlannedCase) float64 {
	rate, duration := messagesPerSec(&c.Case), runsize.Duration(&c.Case, c.Sizes.Duration)
	switch length := workload.KindOf(&c.Case).Length; {
	case length != nil:
		return length(&c.Case, c.Sizes.Duration).Seconds()
	case c.Case.Burst > 0:
		return float64(c.Case.Burst) / rate
	case workload.Has(&c.Case, workload.PlannedOverrun):
		return rampSeconds(c)
	case c.Sizes.Total > 0 && duration > 0: // whichever ends first
		return min(float64(c.Sizes.Total)/rate, duration.Seconds())
	case c.Sizes.Total > 0:
		return float64(c.Sizes.Total) / rate
	case duration > 0:
		return duration.Seconds()
	case c.Case.MeasuresThroughput():
		sizing := m.sizing(c)
		return min(max(throughputMessages(c, sizing)/rate, sizing.MinTime().Seconds()), runsize.MaxAutoTime.Seconds())
	default: // a latency trial of automatic length
		autoSeconds := min(float64(runsize.AutoLatencyTotal(&c.Case, c.Sizes.MaxDeliveries))/rate, runsize.AutoLatencyMeasureTime.Seconds())
		return max(autoSeconds, runsize.MinLatencyMessages/rate)
	}
}

// rampSeconds estimates how long a rate doubles until it reaches the capacity, or a limit of the case.
func rampSeconds(c *workload.PlannedCase) float64 {
	unpaced := c.Case
	unpaced.Load = workload.LoadFlood
	seconds := time.Duration(c.Case.Ramp).Seconds() * math.Log2(max(2, messagesPerSec(&unpaced)/c.Case.Rate))
	return min(seconds, cmp.Or(c.Case.Due(c.Sizes.Total).Seconds(), seconds), cmp.Or(c.Sizes.Duration.Seconds(), seconds))
}

// sizing returns the rule of size for a throughput trial of automatic length.
func (m *DurationModel) sizing(c *workload.PlannedCase) runsize.Sizing {
	connWindow, streamWindow := m.receiveWindows(c)
	return runsize.Sizing{
		WindowBytes:     runsize.Window(connWindow, streamWindow, c.Case.QUICStreamsPerConn()),
		ConnWindowBytes: connWindow,
		Saturating:      c.Case.Load == workload.LoadSaturate || runsize.FloodLead(&c.Case) > 0,
	}.For(&c.Case)
}

// throughputMessages estimates how many messages a throughput trial of automatic length publishes.
// Such a trial runs until it has sent far more than buffers have held, or reaches its delivery limit.
func throughputMessages(c *workload.PlannedCase, sizing runsize.Sizing) float64 {
	// The lag of the slowest subscriber may be at most MaxBacklogShare of the run. With a share of
	// a quarter, the assumed lag of 8 MiB calls for a run of 32 MiB.
	assumedBacklog, share := int64(8<<20), runsize.MaxBacklogShare
	switch {
	case sizing.Saturating: // an automatic lead is a few batches, or a small part of MinThroughputTime
		assumedBacklog = max(int64(c.Case.Lead), int64(runsize.FloodLead(&c.Case)), int64(4*c.Case.Batch*sizing.MessageBytes))
	case !c.Case.OrderPromised() && c.Case.AllStreams() == 1: // round robin to one stream fills the window of every QUIC stream
		assumedBacklog, share = sizing.WindowBytes, runsize.MaxLongShare
	}
	bytesToOutweighBacklog := float64(assumedBacklog) / share

	neededBytes := max(float64(sizing.NeedBytes()), bytesToOutweighBacklog)
	neededMessages := neededBytes / float64(sizing.MessageBytes)
	if c.Sizes.MaxDeliveries == 0 {
		return neededMessages
	}
	allowedMessages := float64(c.Sizes.MaxDeliveries) / float64(max(1, c.Case.Fanout))
	return min(neededMessages, allowedMessages)
}

// receiveWindows returns the flow-control windows of one connection and one QUIC stream, in bytes.
func (m *DurationModel) receiveWindows(c *workload.PlannedCase) (conn, stream int64) {
	const connToStreamRatio = 4 // as in the default settings
	if c.Sizes.SendWindow > 0 {
		return c.Sizes.SendWindow, c.Sizes.SendWindow / connToStreamRatio
	}
	conn = runsize.DefaultSendWindow
	stream = runsize.DefaultSendWindow / connToStreamRatio
	// The case overrides the profile. An absent setting fails to parse, and so changes nothing.
	layers := []map[string]string{m.profiles[c.Case.Profile], c.Case.TransportSet}
	for _, layer := range layers {
		if size, err := quantity.ParseSize(layer["conn_recv_window"]); err == nil {
			conn = size
		}
		if size, err := quantity.ParseSize(layer["stream_recv_window"]); err == nil {
			stream = size
		}
	}
	return conn, stream
}

// secondsUntilDelivered estimates the time from the first measured publish to the last delivery.
// Subscribers usually keep up with the publishers, but a case can make some read slowly or stall.
func secondsUntilDelivered(c *workload.PlannedCase, publishSeconds float64) float64 {
	const maxBacklog = 64 << 20 // assumed upper limit of the bytes queued for a slow subscriber
	bytesPerSec := messagesPerSec(&c.Case) * float64(c.Case.MessageBytes())
	streamBytesPerSec := bytesPerSec / float64(c.Case.AllStreams())

	end := publishSeconds
	for _, slow := range c.Case.Slow {
		readRate := float64(slow.BytesPerSec)
		if slow.Time > 0 {
			readRate = float64(c.Case.Members()*c.Case.MessageBytes()) / slow.Time.Seconds()
		}
		backlogGrowth := max(0, streamBytesPerSec-readRate)
		backlog := backlogGrowth * publishSeconds
		if keepsAll := c.Case.System.Traits().Stores && c.Case.FixedRate(); !keepsAll {
			backlog = min(backlog, maxBacklog)
		}
		end = max(end, publishSeconds+backlog/readRate)
	}
	return max(end, c.Case.Stall.Until().Seconds())
}

// messagesPerSec estimates the combined rate of all publishers: the lowest of the rates that the
// processors, the network and the case's load allow.
func messagesPerSec(c *workload.Case) float64 {
	fanout := float64(c.Fanout)
	publishCost, deliverCost := messageCosts(c)
	cpuLimit := 1 / (publishCost + fanout*deliverCost)
	linkLimit := runsize.LinkBytesPerSec(c) / float64(c.MessageBytes())
	capacity := min(cpuLimit, linkLimit)
	waitsForSubscribers := c.Load == workload.LoadSaturate || c.Load == workload.LoadClosed && workload.Has(c, workload.PublishingSubscribers)
	if work := c.WorkCapacity(); work > 0 && waitsForSubscribers {
		capacity = min(capacity, work)
	}

	switch c.Load {
	case workload.LoadOpen:
		return min(c.Rate, capacity)
	case workload.LoadClosed:
		batch := float64(c.Batch)
		messagesInFlight := float64(c.Publishers*c.Inflight) * batch
		roundTrip := idleTripTime + c.Link.RTT.Seconds() + batch*fanout*deliverCost
		return min(messagesInFlight/roundTrip, capacity)
	}
	return capacity
}

// messageCosts returns the seconds needed to publish one message, and to deliver it to one
// subscriber. The messages of a batch share the cost of their frame.
func messageCosts(c *workload.Case) (publish, deliver float64) {
	size := float64(c.MessageBytes())
	batch := float64(c.Batch)
	publishFrame := publishFrameCost
	deliverFrame := deliverFrameCost
	if c.Load == workload.LoadClosed {
		publishFrame = publishFrameClosedCost
		deliverFrame = deliverFrameClosedCost
	}
	publish = publishFrame/batch + publishMessageCost + publishByteCost*size
	if c.Encoding == workload.EncodingJSON {
		publish += publishJSONCost * size
	}
	deliver = deliverFrame/batch + deliverMessageCost + deliverByteCost*size
	return publish, deliver
}
