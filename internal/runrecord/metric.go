package runrecord

import (
	"math"

	"felix/internal/optional"
	"felix/internal/workload"
)

// Metric names a quantity by which trials (benchmark runs) are compared, such as "p99_ns". The names appear in files and
// scripts. An unknown metric has no unit, and its value is always NaN.
type Metric string

const (
	DeliveredBytesPerSec Metric = "delivered_bytes_per_sec"
	DeliveredMsgsPerSec  Metric = "delivered_msgs_per_sec"
	CapacityMsgsPerSec   Metric = "capacity_msgs_per_sec"
	CPUSecondsPerGB      Metric = "cpu_s_per_gb" // CPU seconds of all processes per 10^9 delivered bytes
	P50                  Metric = "p50_ns"       // P50 to MaxLatency are taken from Latency.EndToEnd
	P90                  Metric = "p90_ns"
	P99                  Metric = "p99_ns"
	P999                 Metric = "p999_ns"
	MaxLatency           Metric = "max_ns"
)

// metricInfo defines one Metric.
type metricInfo struct {
	metric         Metric
	label          string // human-readable name
	unit           string
	higherIsBetter bool
	value          func(*Record) float64 // returns NaN if the record lacks the metric
}

// metrics defines every Metric. To add a metric, add a constant above and an entry here.
var metrics = []metricInfo{
	rateMetric(DeliveredBytesPerSec, "delivered", "B/s", func(r *Rates) *float64 { return r.DeliveredBytesPerSec }),
	rateMetric(DeliveredMsgsPerSec, "delivered", "msg/s", func(r *Rates) *float64 { return r.DeliveredMsgsPerSec }),
	rateMetric(CapacityMsgsPerSec, "capacity", "msg/s", func(r *Rates) *float64 { return r.CapacityMsgsPerSec }),
	{metric: CPUSecondsPerGB, label: "CPU", unit: "s/GB", value: cpuSecondsPerGB},
	latencyMetric(P50, "p50", func(d *Distribution) *int64 { return d.P50Ns }),
	latencyMetric(P90, "p90", func(d *Distribution) *int64 { return d.P90Ns }),
	latencyMetric(P99, "p99", func(d *Distribution) *int64 { return d.P99Ns }),
	latencyMetric(P999, "p99.9", func(d *Distribution) *int64 { return d.P999Ns }),
	latencyMetric(MaxLatency, "max", func(d *Distribution) *int64 { return d.MaxNs }),
}

// latencyUnit is the unit of all latency metrics, and of no others.
const latencyUnit = "ns"

// rateMetric defines a metric that is a field of Record.Rates.
func rateMetric(m Metric, label, unit string, field func(*Rates) *float64) metricInfo {
	value := func(r *Record) float64 { return optional.OrNaN(field(&r.Rates)) }
	return metricInfo{metric: m, label: label, unit: unit, higherIsBetter: true, value: value}
}

// latencyMetric defines a metric that is a field of Record.Latency.EndToEnd.
func latencyMetric(m Metric, label string, field func(*Distribution) *int64) metricInfo {
	value := func(r *Record) float64 {
		if r.Latency.EndToEnd == nil {
			return math.NaN()
		}
		return optional.OrNaN(field(r.Latency.EndToEnd))
	}
	return metricInfo{metric: m, label: label, unit: latencyUnit, value: value}
}

func cpuSecondsPerGB(r *Record) float64 {
	cpuNs := r.UserNs() + r.SystemNs()
	return cpuNs / r.DeliveredBytes() // ns per byte equal seconds per 10^9 bytes
}

// Metrics returns all metrics.
func Metrics() []Metric {
	all := make([]Metric, len(metrics))
	for i := range metrics {
		all[i] = metrics[i].metric
	}
	return all
}

// Value returns the metric of one trial, or NaN if the record lacks it.
func (m Metric) Value(r *Record) float64 {
	value := m.info().value
	if value == nil {
		return math.NaN()
	}
	return value(r)
}

// Label returns the metric's human-readable name. The two delivered rates share a label, because their units tell them
// apart.
func (m Metric) Label() string { return m.info().label }

// Unit returns "B/s", "msg/s", "s/GB" or "ns", or "" for an unknown metric.
func (m Metric) Unit() string { return m.info().unit }

// HigherIsBetter reports whether a larger value is an improvement, as for a rate.
func (m Metric) HigherIsBetter() bool { return m.info().higherIsBetter }

// Better returns "higher" or "lower".
func (m Metric) Better() string {
	if m.HigherIsBetter() {
		return "higher"
	}
	return "lower"
}

// Speed converts a value of the metric to a scale on which higher is better. Rates are unchanged. Latencies and costs become
// their reciprocal, or NaN if they are 0.
func (m Metric) Speed(value float64) float64 {
	switch {
	case m.HigherIsBetter():
		return value
	case value > 0:
		return 1 / value
	}
	return math.NaN()
}

// info returns the definition of m, or the zero metricInfo if m is unknown.
func (m Metric) info() metricInfo {
	for i := range metrics {
		if metrics[i].metric == m {
			return metrics[i]
		}
	}
	return metricInfo{}
}

// Values holds every metric of a trial, in the order of Metrics. It is a compact stand-in for a Record, for programs that
// keep many trials in memory.
type Values []float64

// Values returns every metric of the trial.
func (r *Record) Values() Values {
	v := make(Values, len(metrics))
	for i := range metrics {
		v[i] = metrics[i].value(r)
	}
	return v
}

// Of returns the value of m, or NaN if the record lacked the metric.
func (v Values) Of(m Metric) float64 {
	for i := range v {
		if metrics[i].metric == m {
			return v[i]
		}
	}
	return math.NaN()
}

// ComparedMetrics returns the metrics by which trials of the case are compared, primary metric first.
func (c *Case) ComparedMetrics() []Metric {
	switch {
	case c.Ramp > 0: // the rate rises until the system falls behind
		return []Metric{CapacityMsgsPerSec}
	case !c.MeasuresThroughput():
		return []Metric{P50, P99}
	case c.Payload == 0: // messages carry only the benchmark's time stamp, so per-byte figures would mislead
		return []Metric{DeliveredMsgsPerSec}
	}
	return []Metric{DeliveredBytesPerSec, CPUSecondsPerGB}
}

// Label is like m.Label, but returns for example "queueing p50" if the publishers of this case keep the queues full. Such a
// latency is mostly time spent waiting in queues.
func (c *Case) Label(m Metric) string {
	if m.Unit() == latencyUnit && c.LatencyKind() == workload.KindQueueingDelay {
		return "queueing " + m.Label()
	}
	return m.Label()
}
