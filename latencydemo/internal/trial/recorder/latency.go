package recorder

import (
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure/hist"
	"felix/latencydemo/internal/trial/ranks"
)

// maxClockErrorShare is the largest clock error, as a share of the median latency, at which times
// measured between two clocks are still reported.
const maxClockErrorShare = 0.1

// Clocks tells how the clocks at the two ends of a latency compare. The zero value stands for one clock.
type Clocks struct {
	Two     bool
	Untimed bool   // they differ too much for the latencies of episodes
	ErrorNs *int64 // nil if it is unknown
}

// ClocksOf compares the clocks of publishers and subscribers. machines is nil for a local trial.
func ClocksOf(c *workload.Case, machines *ranks.Map) Clocks {
	if machines == nil || machines.ClientsShareClock() || workload.Has(c, workload.EndAtPublishers) {
		return Clocks{}
	}
	errorNs, known := machines.ClockError("publisher", "subscriber")
	if !known {
		return Clocks{Two: true, Untimed: true}
	}
	return Clocks{Two: true, Untimed: time.Duration(errorNs) > time.Millisecond, ErrorNs: &errorNs}
}

func (j *job) clocks() Clocks { return ClocksOf(&j.Case, j.Machines) }

// resolve reports whether the clocks are close enough for latencies with the given median, which may be unknown.
func (c Clocks) resolve(p50Ns *int64) bool {
	return !c.Two || optional.OrNaN(c.ErrorNs) <= maxClockErrorShare*optional.OrNaN(p50Ns)
}

// latency returns the distributions that are results of the trial. One between two clocks includes their error, so it is kept only as
// OneWay, and only if that error is small.
func (j *job) latency() runrecord.Latency {
	l, m, clocks := runrecord.Latency{Kind: j.Case.LatencyKind(), Inflight: j.Case.Inflight}, j.Merged, j.clocks()
	if m == nil {
		return l
	}
	if !j.has(workload.PreparatoryLoad) {
		l.PublishDelay, l.AckRTT = distribution(m.PublishDelay), distribution(m.AckRTT)
	}
	oneWay := m.EndToEnd
	switch {
	case j.Case.Probe.Echo(): // subscribers send messages back, and the publisher measures the round trip on its own clock
		l.EndToEnd, oneWay = l.AckRTT, m.Network
	case j.partsTimed():
		l.EndToEnd = distribution(m.EndToEnd)
	}
	if !clocks.Two {
		l.Network = distribution(m.Network)
	} else if d := distribution(oneWay); d != nil && clocks.resolve(d.P50Ns) {
		l.OneWay = d
	}
	return l
}

// lacksOneWay reports whether l has no latency of the deliveries, because the clocks were too far apart.
func (j *job) lacksOneWay(l runrecord.Latency) bool {
	return j.clocks().Two && !j.Case.Probe.Echo() && l.OneWay == nil && j.Merged != nil && j.Merged.EndToEnd.N() > 0
}

// partsTimed reports whether the latencies of each subscriber, interval and tenant are results. Those of an echo are of one way, and
// would be misread beside its round trips. A driver that only writes need not tell when it has written.
func (j *job) partsTimed() bool {
	return !j.clocks().Two && !j.Case.Probe.Echo() && !j.Case.OnlyWrites()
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
