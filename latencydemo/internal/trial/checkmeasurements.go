package trial

import (
	"time"

	"felix/internal/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/hist"
)

// maxIntervals is the maximum length of the time series in a record. The full series is stored in a separate file.
const maxIntervals = 100

// recordMeasurements merges the results of publishers and subscribers into r, and invalidates the trial if they show a fault. It
// returns nil if the results are inconsistent.
func (j *judgement) recordMeasurements(r *runrecord.Record) *measure.Merged {
	receivers := j.receiverResults()
	senders := j.senderResults(receivers)
	received := make([]measure.ReceiverResult, len(receivers)) // receivers, without the clients' own counters
	for i := range receivers {
		received[i] = receivers[i].ReceiverResult
	}
	merged, err := measure.Merge(senders, received)
	if err != nil {
		j.invalidate("the results of the processes do not fit together: %v", err)
		return nil
	}
	ledger := j.ledger(senders, received, j.reportedDrops(receivers))
	// A publish that was cut off may or may not have arrived. So the number of expected messages is unknown.
	cutOffMayHaveArrived := j.wasCutShort() && ledger.Unexpected > 0
	ledger.ExpectedUnknown = j.results.pubs == nil || cutOffMayHaveArrived
	j.reasons = append(j.reasons, ledger.Faults(j.promisesLossless())...)

	r.Counts = countsRecord(merged, ledger)
	r.Flow = j.flowRecord(merged)
	r.Subscribers = j.subscriberRecords(ledger)
	r.Tenants = j.tenantRecords(senders, ledger)
	j.recordRates(r, merged, ledger)
	j.recordLatency(r, merged)
	recordIntervals(r, merged.Series(maxIntervals))
	if merged.Delivered == 0 {
		j.invalidate("nothing was delivered")
	}
	j.judgeOpenLoop(r, merged)
	j.warnAboutFigures(r, merged.Window)
	return &merged
}

func recordIntervals(r *runrecord.Record, series []measure.Interval) {
	for _, iv := range series {
		r.Intervals = append(r.Intervals, runrecord.Interval{
			AtNs:           iv.AtNs,
			Published:      int64(iv.Published),
			PublishedBytes: int64(iv.PublishedBytes),
			Delivered:      int64(iv.Delivered),
			DeliveredBytes: int64(iv.DeliveredBytes),
			P50Ns:          iv.P50Ns,
			P99Ns:          iv.P99Ns,
		})
	}
	if len(r.Intervals) > 1 {
		r.IntervalNs = r.Intervals[1].AtNs - r.Intervals[0].AtNs
	}
}

// warnAboutFigures warns about conditions that could mislead a reader of the results.
func (j *judgement) warnAboutFigures(r *runrecord.Record, w measure.Window) {
	if r.Counts.Lost > 0 && r.Counts.Expected > 0 {
		j.warn("latencies cover only delivered messages: %.1f %% of the expected deliveries were lost",
			100*float64(r.Counts.Lost)/float64(r.Counts.Expected))
	}
	lasted := time.Duration(max(w.LastPublishAt, w.LastDeliveryAt) - w.FirstPublishAt)
	for _, s := range j.Case.Stall { // deliberate subscriber pauses
		if s.At >= lasted {
			j.warn("--stall %v had no effect: the run was over %v after its first publish", s, lasted.Round(time.Millisecond))
		}
	}
	if r.Counts.LateWarmup > 0 {
		j.warn("%d warm-up deliveries arrived after the measurement had begun", r.Counts.LateWarmup)
	}
}

func countsRecord(m measure.Merged, l measure.Ledger) runrecord.Counts {
	c := l.Counts
	c.Published = int64(m.Offered)
	c.Refused = m.Refused
	c.Failed = m.Failed
	if c.ExpectedUnknown {
		c.Expected, c.Lost, c.Unaccounted = 0, 0, 0 // encoded as null in JSON, which decodes as 0
	}
	return c
}

// flowRecord returns the number of messages that reached each point on the path to the subscribers, excluding the warm-up.
func (j *judgement) flowRecord(m measure.Merged) runrecord.Flow {
	f := runrecord.Flow{Offered: int64(m.Offered), Delivered: int64(m.Delivered)}
	if p := j.results.pubs; p != nil && p.Publisher != nil {
		f.Written = new(int64(p.Publisher.Written))
	}
	if b := j.results.broker; b != nil && b.Relay != nil { // a relay took the place of the broker
		f.Received = new(int64(b.Relay.ReceivedMsgs))
		f.Sent = new(int64(b.Relay.SentMsgs))
	}
	if final, warmup := j.results.counters, j.warmupCounters; final != nil && warmup != nil {
		f.Received = minus(final.Flow.Received, warmup.Flow.Received)
		f.Accepted = minus(final.Flow.Accepted, warmup.Flow.Accepted)
		f.Published = minus(final.Flow.Published, warmup.Flow.Published)
		f.Queued = minus(final.Flow.Queued, warmup.Flow.Queued)
		f.Sent = minus(final.Flow.Sent, warmup.Flow.Sent)
	}
	return f
}

// maxMissingRanges is the maximum number of ranges of missing messages that the record lists per subscriber.
const maxMissingRanges = 8

func (j *judgement) subscriberRecords(l measure.Ledger) []runrecord.Subscriber {
	out := make([]runrecord.Subscriber, 0, len(l.Subscribers))
	for _, a := range l.Subscribers {
		if l.ExpectedUnknown { // record lower bounds: every delivered message must have been expected
			a.Expected = max(a.Expected, a.Delivered)
			a.Lost = max(0, a.Lost)
			a.Unaccounted = max(0, a.Unaccounted)
		}
		if excess := len(a.Missing) - maxMissingRanges; excess > 0 {
			j.warn("subscriber %s: the record leaves out %d more ranges of missing messages", a.ID, excess)
			a.Missing = a.Missing[:maxMissingRanges]
		}
		if a.Missing == nil {
			a.Missing = []runrecord.Missing{} // encode as [] rather than null
		}
		out = append(out, a.Subscriber)
	}
	return out
}

func (j *judgement) recordLatency(r *runrecord.Record, m measure.Merged) {
	r.Latency.EndToEnd = distribution(m.EndToEnd)
	r.Latency.Network = distribution(m.Network)
	r.Latency.PublishDelay = distribution(m.PublishDelay)
	r.Latency.AckRTT = distribution(m.AckRTT)
	if j.Case.Probe.Echo() { // subscribers send messages back, and the publisher measures the round trip
		r.Latency.EndToEnd = r.Latency.AckRTT
	}
}

// distribution converts a histogram to the record format. It returns nil if h is nil or empty.
func distribution(h *hist.Histogram) *runrecord.Distribution {
	if h == nil || h.N() == 0 {
		return nil
	}
	d := h.Summary()
	if text, err := h.Encode(); err == nil {
		d.HDR = &text
	}
	return &d
}
