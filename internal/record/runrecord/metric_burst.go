package runrecord

import (
	"math"

	"felix/internal/plan/workload"
	"felix/internal/small/optional"
)

// BurstTime is the time from the first publish of a burst to its last delivery. The other result of a burst, the share of its
// deliveries that arrive, is among the anomalies.
const BurstTime Metric = "burst_ns"

var burstMetric = MetricInfo{
	Metric: BurstTime, Kind: LatencyMetric, Label: "last-delivery", PlainName: "time to the last delivery", Unit: "ns", Floor: singleTimeFloor,
	Value: func(r *Record) float64 {
		if !isBurst(&r.Case) || r.Counts.Delivered == 0 {
			return math.NaN()
		}
		return optional.OrNaN(optional.NonZero(r.Rates.WindowNs))
	},
	Compared: isBurst, Meaningful: isBurst,
	Export: MetricExport{BenchUnit: "last-delivery-ns", QueueingBenchUnit: "last-delivery-ns", Name: "last delivery", Unit: "ms", Divisor: 1e6},
}

func isBurst(c *Case) bool { return c.Load == workload.LoadBurst }

// Beside returns a value of r as it counts against that of its partner in a pair. A burst ends sooner if a part of it is dropped,
// which must earn nothing. So its time grows by the share that only the partner has delivered, but not beyond the partner's time.
func (m Metric) Beside(r, partner *Record, value func(*Record) float64) float64 {
	own := value(r)
	if m != BurstTime {
		return own
	}
	if arrived, ofPartner := r.arrivedShare(), partner.arrivedShare(); arrived < ofPartner && own < value(partner) {
		return min(own*ofPartner/arrived, value(partner))
	}
	return own
}

// arrivedShare returns NaN if the losses are unknown.
func (r *Record) arrivedShare() float64 {
	all := r.AllAnomalies()
	return (1 - all.Measured(AnomalyLost).Share()) * (1 - all.Measured(AnomalyRefused).Share())
}
