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

type metricInfo struct {
	metric         Metric
	label          string // human-readable name
	unit           string
	higherIsBetter bool
}

var metrics = []metricInfo{
	{DeliveredBytesPerSec, "delivered", "B/s", true},
	{DeliveredMsgsPerSec, "delivered", "msg/s", true},
	{CapacityMsgsPerSec, "capacity", "msg/s", true},
	{CPUSecondsPerGB, "CPU", "s/GB", false},
	{P50, "p50", "ns", false},
	{P90, "p90", "ns", false},
	{P99, "p99", "ns", false},
	{P999, "p99.9", "ns", false},
	{MaxLatency, "max", "ns", false},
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
	latency := r.Latency.EndToEnd
	if latency == nil {
		latency = &Distribution{} // every percentile is nil, which becomes NaN
	}
	switch m {
	case DeliveredBytesPerSec:
		return optional.OrNaN(r.Rates.DeliveredBytesPerSec)
	case DeliveredMsgsPerSec:
		return optional.OrNaN(r.Rates.DeliveredMsgsPerSec)
	case CapacityMsgsPerSec:
		return optional.OrNaN(r.Rates.CapacityMsgsPerSec)
	case CPUSecondsPerGB:
		return (r.UserNs() + r.SystemNs()) / r.DeliveredBytes() // ns per byte equal seconds per 10^9 bytes
	case P50:
		return optional.OrNaN(latency.P50Ns)
	case P90:
		return optional.OrNaN(latency.P90Ns)
	case P99:
		return optional.OrNaN(latency.P99Ns)
	case P999:
		return optional.OrNaN(latency.P999Ns)
	case MaxLatency:
		return optional.OrNaN(latency.MaxNs)
	}
	return math.NaN()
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
		v[i] = metrics[i].metric.Value(r)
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
	if m.Unit() == "ns" && c.LatencyKind() == workload.KindQueueingDelay {
		return "queueing " + m.Label()
	}
	return m.Label()
}

// UserNs returns the total user-mode CPU time of all processes, or NaN if it is unknown.
func (r *Record) UserNs() float64 {
	return optional.OrNaN(r.SumOfProcesses(func(p *Process) *int64 { return p.UserNs }))
}

// SystemNs returns the total kernel-mode CPU time of all processes, or NaN if it is unknown.
func (r *Record) SystemNs() float64 {
	return optional.OrNaN(r.SumOfProcesses(func(p *Process) *int64 { return p.SystemNs }))
}

// DeliveredBytes returns how many payload bytes were delivered, or NaN if there were none.
func (r *Record) DeliveredBytes() float64 {
	bytes := float64(r.Counts.Delivered) * float64(r.Case.Payload)
	if len(r.Case.PayloadMix) > 0 && r.Rates.DeliveredBytesPerSec != nil { // Payload is only the mean size
		bytes = *r.Rates.DeliveredBytesPerSec * float64(r.Rates.WindowNs) / 1e9
	}
	if bytes > 0 {
		return bytes
	}
	return math.NaN()
}

// SumOfProcesses sums value over all processes. It returns nil if there are no processes or if value returns nil for any
// process. LinkProcess is excluded, because it only emulates the network.
func (r *Record) SumOfProcesses(value func(*Process) *int64) *int64 {
	if len(r.Processes) == 0 {
		return nil
	}
	sum := int64(0)
	for i := range r.Processes {
		if r.Processes[i].Name == LinkProcess {
			continue
		}
		n := value(&r.Processes[i])
		if n == nil {
			return nil
		}
		sum += *n
	}
	return &sum
}
