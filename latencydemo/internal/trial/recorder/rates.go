package recorder

import (
	"math"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
)

// MinRateDeliveries is the minimum number of deliveries for which rates are reported. With fewer, a rate depends mostly on when
// the first and the last message happened to arrive.
const MinRateDeliveries = 10

// throughput is a rate in messages and in bytes a second. Both are nil if it is unknown.
type throughput struct{ msgs, bytes *float64 }

// times returns t multiplied by a fraction.
func (t throughput) times(numerator, denominator float64) throughput {
	if t.msgs == nil {
		return t
	}
	return throughput{new(*t.msgs * numerator / denominator), new(*t.bytes * numerator / denominator)}
}

// messagesPerFrame returns 0 unless the publishers' client counts its frames.
func (j *job) messagesPerFrame() float64 {
	pubs := j.Results.Pubs
	if pubs == nil || pubs.Publisher == nil || pubs.Publisher.Frames == 0 {
		return 0
	}
	return float64(pubs.Publisher.Written) / float64(pubs.Publisher.Frames)
}

// rates returns the rates of the trial, and Evidence.AcceptedPerSec.
func (j *job) rates() (_ runrecord.Rates, acceptedPerSec *float64) {
	m, wireBytes := j.Merged, j.wireBytes()
	if m == nil {
		return runrecord.Rates{WireBytesSent: wireBytes}, nil
	}
	accepted, arrived := j.ownRates(m)
	published, delivered := byEnd(j, accepted, arrived)
	r := runrecord.Rates{
		WindowNs: j.windowNs(), RunBytes: m.Rates.RunBytes, LateEndNs: j.lateNs(m.Window, m.Window.LastDeliveryAt),
		PublishedMsgsPerSec: published.msgs, PublishedBytesPerSec: published.bytes,
		DeliveredMsgsPerSec: delivered.msgs, DeliveredBytesPerSec: delivered.bytes,
		OfferedMsgsPerSec: j.offeredRate(), SendWindowBytes: j.Sizing(j.StreamsUsed).WindowBytes, Lead: j.lead(), WireBytesSent: wireBytes,
		MessagesPerFrame: j.messagesPerFrame(),
		// The time series shows the backlog only at the ends of intervals. If publishers and subscribers run in this process,
		// j.PeakBacklog also covers the moment when publishing ended.
		PeakBacklogBytes: max(m.Rates.PeakBacklogBytes, j.PeakBacklog),
	}
	r.AbsorptionBytes, r.DelayBoundNs = j.buffering(r.SendWindowBytes)
	if own := j.ownSlices(); own != nil && arrived.bytes != nil {
		r.DrainShare = new(float64(own.DrainNs) / float64(own.OwnNs))
	} else if own == nil && m.Delivered >= MinRateDeliveries {
		r.DrainShare, r.SteadyBytesPerSec, r.LastHalfBytesPerSec = m.Rates.DrainShare, m.Rates.SteadyBytesPerSec, m.Rates.LastHalfBytesPerSec
	}
	if j.Traits.QUIC {
		r.PubConnsUsed = len(j.StreamsUsed)
	}
	if l := &j.Ledger; l.Expected > 0 && !l.ExpectedUnknown {
		r.DeliveredGoodputShare = new(float64(l.Delivered) / float64(l.Expected))
	}
	if wireBytes != nil && r.WindowNs > 0 {
		r.WireBytesPerSec = new(float64(*wireBytes) / (float64(r.WindowNs) / 1e9))
	}
	return r, accepted.msgs
}

// byEnd names the figures of the messages that our clients have accepted, and of those that have reached their end. Without
// subscribers, a message counts as published only at its end, and none is delivered.
func byEnd[T any](j *job, accepted, arrived T) (published, delivered T) {
	if j.has(workload.NoDeliveries) {
		return arrived, delivered
	}
	return accepted, arrived
}

// meanRates returns the rates over the window of m, or none if it has too few deliveries.
func (j *job) meanRates(m *measure.Merged) (published, delivered throughput) {
	if m.Delivered < MinRateDeliveries {
		return published, delivered
	}
	delivered = throughput{m.Rates.DeliveredMsgsPerSec, m.Rates.DeliveredBytesPerSec}
	return j.withoutLateEnd(j.publishRate(m), m.Window, m.Window.LastPublishAt), j.withoutLateEnd(delivered, m.Window, m.Window.LastDeliveryAt)
}

// offeredRate returns the mean rate of the schedule, or nil if the trial has none.
func (j *job) offeredRate() *float64 {
	if load := j.cycledLoad(); load > 0 {
		return new(j.Case.OfferedBetween(0, load) / load.Seconds())
	}
	if j.Case.FixedRate() {
		return new(j.Case.Rate)
	}
	return nil
}

// lead returns how far the publishers were ahead, or nil. Whether that has limited the rate is a part of the verdict.
func (j *job) lead() *runrecord.Lead {
	seen := optional.OrZero(j.Results.Pubs).Lead
	if seen == nil {
		return nil
	}
	lead, most := *seen, j.Description.MaxBacklog.AtFirst()
	lead.MostBytes, lead.MostAssumed, lead.Limited = max(lead.MostBytes, most.Total(j.Case.AllStreams())), most.Assumed, false
	return &lead
}

// buffering returns how much the buffers between publishers and subscribers can hold, and for how long. Either may be unknown.
func (j *job) buffering(sendWindow int64) (bytes, delayBoundNs *int64) {
	if j.Description.Buffers == nil {
		return nil, nil
	}
	buffers := *j.Description.Buffers
	buffers.PublishWindow = sendWindow
	for _, s := range j.socketRecords() {
		buffers.Sockets += int64(optional.OrZero(s.RecvBufferBytes))
	}
	// Only drops bound the delay. Without them, messages can queue at the publisher for any time.
	if j.Lossless == runrecord.LosslessNo {
		delayBoundNs = buffers.DelayBound(&j.Case)
	}
	return new(buffers.Total()), delayBoundNs
}

// publishRate returns the publish rate without a fencepost error. That of m is n batches
// divided by the time from the first to the last batch, but that time spans only n-1 intervals. For
// example, 11 batches sent 100 ms apart span one second, and their rate is 10 per second, not 11.
//
// The correction depends on the kind of load:
//   - At a fixed rate, all publishers share one evenly spaced schedule, so one interval is missing.
//   - If the publishers wait for acks, one interval per publisher is missing.
//   - A flood or a saturating load needs no correction. Its time ends when the last batch was accepted,
//     and its publishers wait for nothing else.
//   - Nor does a profile, whose time is that of its steps.
func (j *job) publishRate(m *measure.Merged) throughput {
	rate := throughput{m.Rates.PublishedMsgsPerSec, m.Rates.PublishedBytesPerSec}
	if j.Case.Unpaced() || j.has(workload.CyclingRate) {
		return rate
	}
	batches := float64(m.Published) / float64(j.Case.Batch)
	intervals := batches - float64(j.Case.AllPublishers())
	if j.Case.Load == workload.LoadOpen { // a fixed rate
		intervals = math.Ceil(batches) - 1 // the last batch may be a short one
	}
	if intervals < 1 {
		return throughput{}
	}
	return rate.times(intervals, batches)
}
