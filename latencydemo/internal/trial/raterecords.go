package trial

import (
	"math"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
)

// minRateDeliveries is the minimum number of deliveries for which rates are reported. With fewer, a rate depends mostly on when
// the first and the last message happened to arrive.
const minRateDeliveries = 10

// recordRates adds the publish and delivery rates of a trial to r. It invalidates a throughput trial that was too small to give
// reliable rates.
func (j *judgement) recordRates(r *runrecord.Record, m measure.Merged, ledger measure.Ledger) {
	sizing := j.sizing(j.streamsUsed)
	r.Rates = m.Rates
	j.recordBuffering(r, sizing.WindowBytes)
	j.correctPublishRate(&r.Rates, int64(m.Published))
	if m.Delivered < minRateDeliveries {
		clearPublishRates(&r.Rates)
		clearDeliveryRates(&r.Rates)
		j.warn("no rates: %d deliveries, want at least %d", m.Delivered, minRateDeliveries)
	}
	if j.Case.Ramp > 0 {
		j.recordCapacity(r, m.Series(math.MaxInt)) // at full resolution
	} else if j.Case.Load == workload.LoadOpen {
		r.Rates.OfferedMsgsPerSec = &j.Case.Rate
	}
	if ledger.Expected > 0 && !ledger.ExpectedUnknown {
		deliveredShare := float64(ledger.Delivered) / float64(ledger.Expected)
		r.Rates.DeliveredGoodputShare = &deliveredShare
	}
	if j.Case.MeasuresThroughput() {
		if text := m.UnsteadyFlowWarning(); text != "" {
			j.warn("%s", text)
		}
		j.judgeSize(r, sizing, int64(m.Offered))
	}
}

// recordBuffering records how much the buffers between publishers and subscribers can hold, and the
// largest backlog that was seen.
func (j *judgement) recordBuffering(r *runrecord.Record, sendWindow int64) {
	r.Rates.SendWindowBytes = sendWindow
	if buffers := j.buffersOnPath(sendWindow); buffers != nil {
		n := buffers.total()
		r.Rates.AbsorptionBytes = &n
		// Only drops bound the delay. Without them, messages can queue at the publisher for any time.
		if j.Lossless == runrecord.LosslessNo {
			r.Rates.DelayBoundNs = buffers.delayBound(&j.Case)
		}
	}
	// The time series shows the backlog only at the ends of intervals. If publishers and subscribers run
	// in this process, j.peakBacklog also covers the moment when publishing ended.
	r.Rates.PeakBacklogBytes = max(r.Rates.PeakBacklogBytes, j.peakBacklog)
}

// correctPublishRate removes a fencepost error from the publish rate. The rate was computed as n batches
// divided by the time from the first to the last batch, but that time spans only n-1 intervals. For
// example, 11 batches sent 100 ms apart span one second, and their rate is 10 per second, not 11.
//
// The correction depends on the kind of load:
//   - At a fixed rate, all publishers share one evenly spaced schedule, so one interval is missing.
//   - If the publishers wait for acks, one interval per publisher is missing.
//   - A flood needs no correction. Its time ends when the last batch was accepted, and its publishers
//     wait for nothing else.
func (j *judgement) correctPublishRate(rates *runrecord.Rates, published int64) {
	if rates.PublishedMsgsPerSec == nil || j.Case.Load == workload.LoadFlood {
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
	msgsPerSec := *rates.PublishedMsgsPerSec * intervals / batches
	bytesPerSec := *rates.PublishedBytesPerSec * intervals / batches
	rates.PublishedMsgsPerSec = &msgsPerSec
	rates.PublishedBytesPerSec = &bytesPerSec
}

func clearPublishRates(rates *runrecord.Rates) {
	rates.PublishedMsgsPerSec = nil
	rates.PublishedBytesPerSec = nil
}

func clearDeliveryRates(rates *runrecord.Rates) {
	rates.DeliveredMsgsPerSec = nil
	rates.DeliveredBytesPerSec = nil
	rates.SteadyBytesPerSec = nil
	rates.LastHalfBytesPerSec = nil
	rates.DrainShare = nil
}
