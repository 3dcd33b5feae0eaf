package trial

import (
	"math"
	"time"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
)

// minRateDeliveries is the fewest deliveries that make a rate. With fewer, the rate depends on when the first and the
// last happened to arrive.
const minRateDeliveries = 10

// recordRates records the rates of the run, and judges whether the run was large enough for them.
func (t *trial) recordRates(r *runrecord.Record, m measure.Merged, l measure.Ledger) {
	sizing := t.sizing()
	r.Rates = m.Rates
	r.Rates.SendWindowBytes = sizing.WindowBytes
	if buffers := t.buffersOnPath(sizing.WindowBytes); buffers != nil {
		n := buffers.total()
		r.Rates.AbsorptionBytes = &n
		if t.Lossless == runrecord.LosslessNo { // otherwise an open loop may wait at its publisher without a bound
			r.Rates.DelayBoundNs = buffers.delayBound(&t.Case)
		}
	}
	// The series shows the backlog only at the ends of intervals. If publishers and subscribers run in this process, the
	// backlog at the end of publishing is known too.
	r.Rates.PeakBacklogBytes = max(r.Rates.PeakBacklogBytes, t.peakBacklog)
	t.correctPublished(&r.Rates, int64(m.Published))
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

// judgeSize makes a throughput run invalid if it was too small: then its rate only shows how fast buffers fill.
func (t *trial) judgeSize(r *runrecord.Record, sizing workload.Sizing, offered int64) {
	reached := workload.Reached{
		RunBytes: r.Rates.RunBytes, PeakBacklog: r.Rates.PeakBacklogBytes,
		Deliveries: offered * int64(t.Case.Fanout), Elapsed: time.Duration(r.Rates.WindowNs),
	}
	grade, reason := sizing.Grade(reached)
	r.SizeGrade = string(grade)
	if text := sizing.BacklogProblem(reached); text != "" { // counts whatever the grade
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

// correctPublished corrects the rate of publishes. It was computed as n batches over the time between the first and the last
// of them, but that time holds only n-1 intervals. In an open loop, all publishers together send at even intervals. In a
// closed loop, each of them has its own. In a flood the time is right: it ends when the last batch was accepted, and the
// publishers never wait for anything else.
func (t *trial) correctPublished(rates *runrecord.Rates, published int64) {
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

// An open loop must publish at least this share of the rate asked for, and half of the messages at most so late.
const (
	minShareOfRate    = 0.98
	maxGeneratorDelay = 5 * time.Millisecond
)

// judgeOpenLoop makes the run invalid if an open loop missed its rate, or published late though nothing blocked it. In a case
// marked overload these are only warnings, because overload is the point.
func (t *trial) judgeOpenLoop(r *runrecord.Record, m measure.Merged) {
	if t.Case.Load != workload.LoadOpen || t.Case.Ramp > 0 || r.Rates.PublishedMsgsPerSec == nil || m.Published < 2 {
		return
	}
	report := t.invalidate
	if t.Case.Overload {
		report = t.warn
	}
	took := time.Duration(r.Rates.WindowNs)
	blocked := t.publishersBlocked()
	systemBlocked := blocked > took/20            // otherwise a low rate is the fault of the benchmark itself
	medianDelay := m.PublishDelay.Summary().P50Ns // nil: unknown
	rate, least := *r.Rates.PublishedMsgsPerSec, minShareOfRate*t.Case.Rate
	if t.Case.Arrival == workload.ArrivalPoisson {
		// The number of Poisson arrivals varies by chance. Three standard deviations are allowed.
		least -= 3 / math.Sqrt(float64(m.Published)/float64(t.Case.Batch)) * t.Case.Rate
	}
	// Publishers with random arrivals end at different times. If the messages left on time, that is no shortfall.
	onTime := medianDelay != nil && time.Duration(*medianDelay) < took/100
	switch {
	case rate < least && !onTime && systemBlocked:
		report("rate-not-achieved: only %.0f of %.0f messages/s were published, "+
			"because full queues blocked the publishers for %v", rate, t.Case.Rate, blocked.Round(time.Millisecond))
	case rate < least && !onTime:
		report("generator-bound: only %.0f of %.0f messages/s were published, although no queue was full: "+
			"the bench itself is too slow for this rate", rate, t.Case.Rate)
	case medianDelay != nil && time.Duration(*medianDelay) > maxGeneratorDelay && blocked < took/20:
		report("generator-bound: half of the messages were published at least %v late, although no queue was full",
			time.Duration(*medianDelay).Round(time.Microsecond))
	}
}

// publishersBlocked returns how long the system made the publishers wait. It divides the sum by the publishers of one tenant
// only. So if a single tenant was held up, the others do not hide that.
func (t *trial) publishersBlocked() time.Duration {
	p := t.results.pubs
	if p == nil {
		return 0
	}
	ns := p.BlockedNs
	if p.Publisher != nil && t.Case.Probe == workload.ProbeNone { // our own client knows better; a probe has no queues
		ns = p.Publisher.BlockedAdmissionNs + p.Publisher.BlockedQueueNs
	}
	return time.Duration(ns / int64(t.Case.Publishers))
}

// sizing returns the rule for how large a run must be. That depends on how much fits into the send windows of the QUIC streams
// in use.
func (t *trial) sizing() workload.Sizing {
	var streamsUsed []int // by connection
	if t.warmupPublished != nil {
		streamsUsed = t.warmupPublished.StreamsUse
	}
	if t.measuredPublished != nil { // newer
		streamsUsed = t.measuredPublished.StreamsUse
	}
	return workload.Sizing{
		WindowBytes:   workload.Window(t.brokerConnWindow(), t.brokerStreamWindow(), streamsUsed),
		MessageBytes:  t.Case.MessageBytes(),
		MaxDeliveries: t.Sizes.MaxDeliveries, UnlimitedQueues: t.otherSystem != nil,
	}
}

// brokerConnWindow returns the flow-control credit, in bytes, that the listening end grants a connection. For our own
// broker that is the configured window. For an external broker and for TCP, --send-window states it.
func (p *Plan) brokerConnWindow() int64 {
	if p.External != nil || !p.overQUIC() {
		if p.Sizes.SendWindow > 0 {
			return p.Sizes.SendWindow
		}
		return workload.DefaultSendWindow
	}
	return p.BrokerTransport().ConnRecvWindow
}

func (p *Plan) brokerStreamWindow() int64 {
	if p.External != nil || !p.overQUIC() {
		return p.brokerConnWindow() / 4 // as with the default settings
	}
	return p.BrokerTransport().StreamRecvWindow
}
