package trial

import (
	"math"
	"time"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
)

// minRateDeliveries is the minimum number of deliveries for which rates are reported. With fewer, a rate depends mostly on when
// the first and the last message happened to arrive.
const minRateDeliveries = 10

// recordRates adds the publish and delivery rates of a trial to r. It invalidates a throughput trial that was too small to give
// reliable rates.
func (t *trial) recordRates(r *runrecord.Record, m measure.Merged, l measure.Ledger) {
	sizing := t.sizing()
	r.Rates = m.Rates
	r.Rates.SendWindowBytes = sizing.WindowBytes
	if buffers := t.buffersOnPath(sizing.WindowBytes); buffers != nil {
		n := buffers.total()
		r.Rates.AbsorptionBytes = &n
		if t.Lossless == runrecord.LosslessNo { // without drops, messages can queue at the publisher for an unbounded time
			r.Rates.DelayBoundNs = buffers.delayBound(&t.Case)
		}
	}
	// The time series shows the backlog only at the ends of intervals. If publishers and subscribers run in this process,
	// t.peakBacklog also covers the moment when publishing ended.
	r.Rates.PeakBacklogBytes = max(r.Rates.PeakBacklogBytes, t.peakBacklog)
	t.correctPublishRate(&r.Rates, int64(m.Published))
	if m.Delivered < minRateDeliveries {
		r.Rates.PublishedMsgsPerSec, r.Rates.PublishedBytesPerSec = nil, nil
		r.Rates.DeliveredMsgsPerSec, r.Rates.DeliveredBytesPerSec = nil, nil
		r.Rates.SteadyBytesPerSec, r.Rates.LastHalfBytesPerSec, r.Rates.DrainShare = nil, nil, nil
		t.warn("no rates: %d deliveries, want at least %d", m.Delivered, minRateDeliveries)
	}
	if t.Case.Ramp > 0 {
		t.recordCapacity(r, m.Series(math.MaxInt))
	} else if t.Case.Load == workload.LoadOpen {
		r.Rates.OfferedMsgsPerSec = &t.Case.Rate
	}
	if l.Expected > 0 && !l.ExpectedUnknown {
		r.Rates.DeliveredGoodputShare = new(float64(l.Delivered) / float64(l.Expected))
	}
	if t.Case.MeasuresThroughput() {
		if text := m.Disagreement(); text != "" {
			t.warn("%s", text)
		}
		t.judgeSize(r, sizing, int64(m.Offered))
	}
}

// judgeSize invalidates a throughput trial that was so small that its rate only shows how fast buffers fill.
func (t *trial) judgeSize(r *runrecord.Record, sizing workload.Sizing, offered int64) {
	reached := workload.Reached{
		RunBytes: r.Rates.RunBytes, PeakBacklog: r.Rates.PeakBacklogBytes,
		Deliveries: offered * int64(t.Case.Fanout), Elapsed: time.Duration(r.Rates.WindowNs),
	}
	grade, reason := sizing.Grade(reached)
	r.SizeGrade = string(grade)
	if text := sizing.BacklogProblem(reached); text != "" { // applies regardless of the grade
		t.invalidate("%s", text)
	}
	switch {
	case grade == workload.GradeUndersized && t.Sizes.AllowUndersized:
		t.warn("%s (allowed by --allow-undersized)", reason)
	case reason != "":
		t.invalidate("%s", reason)
	case grade == workload.GradeCapped:
		t.warn("capped: the run ended after %d deliveries (--max-deliveries), before %s were published",
			t.Sizes.MaxDeliveries, workload.MB(sizing.NeedBytes()))
	}
}

// correctPublishRate removes a fencepost error from the publish rate. The rate was computed as n batches divided by the time
// from the first to the last batch, but that time spans only n-1 intervals.
//
// In an open loop (a fixed rate), all publishers share one evenly spaced schedule, so one interval is missing. In a closed loop
// (publishers wait for acks), one interval per publisher is missing. A flood (full speed) needs no correction: its time ends
// when the last batch was accepted, and its publishers wait for nothing else.
func (t *trial) correctPublishRate(rates *runrecord.Rates, published int64) {
	if rates.PublishedMsgsPerSec == nil || t.Case.Load == workload.LoadFlood {
		return
	}
	batches := float64(published) / float64(t.Case.Batch)
	intervals := batches - float64(t.Case.AllPublishers())
	if t.Case.Load == workload.LoadOpen {
		intervals = math.Ceil(batches) - 1 // the last batch may be a short one
	}
	if intervals < 1 {
		rates.PublishedMsgsPerSec, rates.PublishedBytesPerSec = nil, nil
		return
	}
	msgs := *rates.PublishedMsgsPerSec * intervals / batches
	bytes := *rates.PublishedBytesPerSec * intervals / batches
	rates.PublishedMsgsPerSec, rates.PublishedBytesPerSec = &msgs, &bytes
}

// Limits within which an open loop counts as having kept its schedule.
const (
	minShareOfRate    = 0.98                 // lower limit for the achieved rate divided by the requested rate
	maxGeneratorDelay = 5 * time.Millisecond // upper limit for the median publish delay
)

// judgeOpenLoop invalidates the trial if an open loop missed its rate, or published late although nothing blocked it. If the
// trial overloads the system on purpose, these findings are only warnings.
func (t *trial) judgeOpenLoop(r *runrecord.Record, m measure.Merged) {
	if t.Case.Load != workload.LoadOpen || t.Case.Ramp > 0 || r.Rates.PublishedMsgsPerSec == nil || m.Published < 2 {
		return
	}
	report := t.invalidate
	if t.Case.Overload {
		report = t.warn
	}
	window := time.Duration(r.Rates.WindowNs)
	blocked := t.publishersBlocked()
	blockedLimit := window / 20 // if the publishers were blocked for less, a low rate is the benchmark's own fault
	rate, minRate := *r.Rates.PublishedMsgsPerSec, minShareOfRate*t.Case.Rate
	if t.Case.Arrival == workload.ArrivalPoisson {
		// The number of Poisson arrivals varies by chance. Three standard deviations are allowed.
		batches := float64(m.Published) / float64(t.Case.Batch)
		minRate -= 3 / math.Sqrt(batches) * t.Case.Rate
	}
	medianDelay := m.PublishDelay.Summary().P50Ns // nil if unknown
	publishedLate := medianDelay != nil && time.Duration(*medianDelay) > maxGeneratorDelay
	// Publishers with random arrivals end at different times, which lowers the rate. The rate does not count as missed if
	// the median delay is below 1 % of the window.
	onSchedule := medianDelay != nil && time.Duration(*medianDelay) < window/100
	missedRate := rate < minRate && !onSchedule
	switch {
	case missedRate && blocked > blockedLimit:
		report("rate-not-achieved: only %.0f of %.0f messages/s were published, "+
			"because full queues blocked the publishers for %v", rate, t.Case.Rate, blocked.Round(time.Millisecond))
	case missedRate:
		report("generator-bound: only %.0f of %.0f messages/s were published, although no queue was full: "+
			"the bench itself is too slow for this rate", rate, t.Case.Rate)
	case publishedLate && blocked < blockedLimit:
		report("generator-bound: half of the messages were published at least %v late, although no queue was full",
			time.Duration(*medianDelay).Round(time.Microsecond))
	}
}

// publishersBlocked returns the average time for which the system blocked a publisher. The total is divided by the number of
// publishers per tenant, so that unblocked tenants cannot hide a blocked tenant.
func (t *trial) publishersBlocked() time.Duration {
	p := t.results.pubs
	if p == nil {
		return 0
	}
	ns := p.BlockedNs
	// The Felix client measures the time more precisely. A probe (the bare transport) has no client queues.
	if p.Publisher != nil && t.Case.Probe == workload.ProbeNone {
		ns = p.Publisher.BlockedAdmissionNs + p.Publisher.BlockedQueueNs
	}
	return time.Duration(ns / int64(t.Case.Publishers))
}

// sizing returns the rule for the minimum size of the trial, which depends on the send windows of the QUIC streams in use.
func (t *trial) sizing() workload.Sizing {
	var streamsUsed []int // per connection
	if t.warmupPublished != nil {
		streamsUsed = t.warmupPublished.StreamsUse
	}
	if t.measuredPublished != nil { // prefer the more recent count
		streamsUsed = t.measuredPublished.StreamsUse
	}
	return workload.Sizing{
		WindowBytes:   workload.Window(t.brokerConnWindow(), t.brokerStreamWindow(), streamsUsed),
		MessageBytes:  t.Case.MessageBytes(),
		MaxDeliveries: t.Sizes.MaxDeliveries, UnlimitedQueues: t.otherSystem != nil,
	}
}

// brokerConnWindow returns the flow-control window, in bytes, that the listening end grants a connection. For a broker that the
// trial starts, this is the configured window. For an external broker and for TCP, the user states it with --send-window.
func (p *Plan) brokerConnWindow() int64 {
	if p.External != nil || !p.overQUIC() {
		if p.Sizes.SendWindow > 0 {
			return p.Sizes.SendWindow
		}
		return workload.DefaultSendWindow
	}
	return p.BrokerTransport().ConnRecvWindow
}

// brokerStreamWindow is like brokerConnWindow for a single stream.
func (p *Plan) brokerStreamWindow() int64 {
	if p.External != nil || !p.overQUIC() {
		return p.brokerConnWindow() / 4 // the ratio of the default settings
	}
	return p.BrokerTransport().StreamRecvWindow
}
