package trial

import (
	"time"

	"felix/internal/runrecord"
)

// maxClockErrorShare is the largest clock error, as a share of the median latency, at which times
// measured between two clocks are still reported.
const maxClockErrorShare = 0.1

// removeTimesAcrossClocks removes the publisher-to-subscriber latencies from r if publishers and
// subscribers read different clocks, because such a latency includes the error between the clocks.
// If that error is small enough, the distribution is kept as Latency.OneWay.
func (j *judgement) removeTimesAcrossClocks(r *runrecord.Record) {
	if j.machines == nil || j.machines.clientsShareClock() {
		return
	}
	// An echo probe sends each message back. Its EndToEnd is a round trip, which needs only one clock.
	isEcho := j.Case.Probe.Echo()
	oneWay := r.Latency.Network
	if !isEcho {
		oneWay = r.Latency.EndToEnd
		r.Latency.EndToEnd = nil
	}
	r.Latency.Network = nil
	removeLatencyBreakdowns(r)
	if oneWay == nil {
		return
	}

	errorNs, known := j.machines.clockError("publisher", "subscriber")
	switch {
	case known && clockErrorIsSmall(errorNs, oneWay):
		r.Latency.OneWay = oneWay
	case isEcho:
		// No warning, because the round-trip times are the result.
	case known:
		j.warn("no one-way times: publishers and subscribers run on different machines, "+
			"whose clocks are compared to within %v. "+
			"That is more than 10 %% of the median. Run them on one machine to measure latency",
			time.Duration(errorNs).Round(time.Microsecond))
	default:
		j.warn("no one-way times: the clocks of the machines could not be compared after the run")
	}
}

// clockErrorIsSmall reports whether errorNs is at most maxClockErrorShare of the median of times.
func clockErrorIsSmall(errorNs int64, times *runrecord.Distribution) bool {
	if times.P50Ns == nil {
		return false
	}
	return float64(errorNs) <= maxClockErrorShare*float64(*times.P50Ns)
}

// removeLatencyBreakdowns removes the latencies per subscriber, per interval and per tenant from r.
func removeLatencyBreakdowns(r *runrecord.Record) {
	for i := range r.Subscribers {
		r.Subscribers[i].P50Ns = nil
		r.Subscribers[i].P99Ns = nil
	}
	for i := range r.Intervals {
		r.Intervals[i].P50Ns = nil
		r.Intervals[i].P99Ns = nil
	}
	for i := range r.Tenants {
		r.Tenants[i].P50Ns = nil
		r.Tenants[i].P99Ns = nil
	}
}
