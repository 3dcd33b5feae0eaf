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

// recordRates adds the publish and delivery rates of a trial to r.
func (j *job) recordRates(r *runrecord.Record, m measure.Merged, ledger measure.Ledger) {
	r.Rates = m.Rates
	j.recordBuffering(r, j.Sizing(j.StreamsUsed).WindowBytes)
	if j.Traits.QUIC {
		r.Rates.PubConnsUsed = len(j.StreamsUsed)
	}
	if pubs := j.Results.Pubs; pubs != nil && pubs.Lead != nil {
		r.Rates.Lead = new(*pubs.Lead)
		r.Rates.Lead.MostBytes = j.Description.MaxBacklog.Total(j.Case.AllStreams())
		r.Rates.Lead.MostAssumed = j.Description.MaxBacklog.Assumed
	}
	j.correctPublishRate(&r.Rates, int64(m.Published))
	j.leaveOutLateEnd(&r.Rates, m.Window)
	if m.Delivered < MinRateDeliveries {
		clearPublishRates(&r.Rates)
		r.Rates.DeliveredMsgsPerSec = nil
		r.Rates.DeliveredBytesPerSec = nil
		r.Rates.SteadyBytesPerSec = nil
		r.Rates.LastHalfBytesPerSec = nil
		r.Rates.DrainShare = nil
	}
	if j.Case.FixedRate() {
		r.Rates.OfferedMsgsPerSec = &j.Case.Rate
	}
	if ledger.Expected > 0 && !ledger.ExpectedUnknown {
		r.Rates.DeliveredGoodputShare = new(float64(ledger.Delivered) / float64(ledger.Expected))
	}
	if slices := slicesOf(j.Results.Pubs); slices != nil {
		useOwnTime(r, slices, m.Published)
	}
}

// recordBuffering records how much the buffers between publishers and subscribers can hold, and the
// largest backlog that was seen.
func (j *job) recordBuffering(r *runrecord.Record, sendWindow int64) {
	r.Rates.SendWindowBytes = sendWindow
	if j.Description.Buffers != nil {
		buffers := *j.Description.Buffers
		buffers.PublishWindow = sendWindow
		for _, s := range j.socketRecords() {
			buffers.Sockets += int64(optional.OrZero(s.RecvBufferBytes))
		}
		r.Rates.AbsorptionBytes = new(buffers.Total())
		// Only drops bound the delay. Without them, messages can queue at the publisher for any time.
		if j.Lossless == runrecord.LosslessNo {
			r.Rates.DelayBoundNs = buffers.DelayBound(&j.Case)
		}
	}
	// The time series shows the backlog only at the ends of intervals. If publishers and subscribers run
	// in this process, j.PeakBacklog also covers the moment when publishing ended.
	r.Rates.PeakBacklogBytes = max(r.Rates.PeakBacklogBytes, j.PeakBacklog)
}

// correctPublishRate removes a fencepost error from the publish rate. The rate was computed as n batches
// divided by the time from the first to the last batch, but that time spans only n-1 intervals. For
// example, 11 batches sent 100 ms apart span one second, and their rate is 10 per second, not 11.
//
// The correction depends on the kind of load:
//   - At a fixed rate, all publishers share one evenly spaced schedule, so one interval is missing.
//   - If the publishers wait for acks, one interval per publisher is missing.
//   - A flood or a saturating load needs no correction. Its time ends when the last batch was accepted,
//     and its publishers wait for nothing else.
//   - Nor does a profile, whose time is that of its steps.
func (j *job) correctPublishRate(rates *runrecord.Rates, published int64) {
	if rates.PublishedMsgsPerSec == nil || j.Case.Unpaced() || j.Case.Uneven() {
		return
	}
	batches := float64(published) / float64(j.Case.Batch)
	intervals := batches - float64(j.Case.AllPublishers())
	if j.Case.Load == workload.LoadOpen { // a fixed rate
		intervals = math.Ceil(batches) - 1 // the last batch may be a short one
	}
	if intervals < 1 {
		clearPublishRates(rates)
		return
	}
	rates.PublishedMsgsPerSec = new(*rates.PublishedMsgsPerSec * intervals / batches)
	rates.PublishedBytesPerSec = new(*rates.PublishedBytesPerSec * intervals / batches)
}

func clearPublishRates(rates *runrecord.Rates) {
	rates.PublishedMsgsPerSec = nil
	rates.PublishedBytesPerSec = nil
}
