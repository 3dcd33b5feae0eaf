package runrecord

import (
	"math"

	"felix/internal/optional"
	"felix/internal/workload"
)

// Metric is the name of a quantity by which trials are compared, as scripts and files write it. Metrics lists all of them.
// An unknown metric has no unit, and its value is always NaN.
type Metric string

const (
	DeliveredBytesPerSec Metric = "delivered_bytes_per_sec"
	DeliveredMsgsPerSec  Metric = "delivered_msgs_per_sec"
	CapacityMsgsPerSec   Metric = "capacity_msgs_per_sec"
	CPUSecondsPerGB      Metric = "cpu_s_per_gb" // CPU seconds of all processes per 10^9 delivered bytes
	P50                  Metric = "p50_ns"       // percentiles and the maximum are of Latency.EndToEnd
	P90                  Metric = "p90_ns"
	P99                  Metric = "p99_ns"
	P999                 Metric = "p999_ns"
	MaxLatency           Metric = "max_ns"
)

type metricInfo struct {
	metric         Metric
	label          string // for people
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
		latency = &Distribution{} // all its values are unknown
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

// Label returns the metric's name for people. Both delivered rates have the same one, because their units differ.
func (m Metric) Label() string { return m.info().label }

// Unit returns "B/s", "msg/s", "s/GB" or "ns", or "" for an unknown metric.
func (m Metric) Unit() string { return m.info().unit }

func (m Metric) HigherIsBetter() bool { return m.info().higherIsBetter }

// Better returns "higher" or "lower".
func (m Metric) Better() string {
	if m.HigherIsBetter() {
		return "higher"
	}
	return "lower"
}

// Speed converts a value of the metric to one for which higher is better. Latencies and costs become their reciprocal,
// or NaN if they are 0.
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

// Values holds every metric of a trial, in the order of Metrics. It is small, because programs keep many trials in memory.
type Values []float64

// Values returns every metric of the trial.
func (r *Record) Values() Values {
	v := make(Values, len(metrics))
	for i := range metrics {
		v[i] = metrics[i].metric.Value(r)
	}
	return v
}

// Of returns a metric, or NaN if the record lacked it.
func (v Values) Of(m Metric) float64 {
	for i := range v {
		if metrics[i].metric == m {
			return v[i]
		}
	}
	return math.NaN()
}

// ComparedMetrics returns the metrics by which trials of the case are compared, the main one first.
func (c *Case) ComparedMetrics() []Metric {
	switch {
	case c.Ramp > 0: // the rate rises until the system no longer follows
		return []Metric{CapacityMsgsPerSec}
	case !c.MeasuresThroughput():
		return []Metric{P50, P99}
	case c.Payload == 0: // messages carry only the bench's time stamp, so figures per byte would mislead
		return []Metric{DeliveredMsgsPerSec}
	}
	return []Metric{DeliveredBytesPerSec, CPUSecondsPerGB}
}

// Label returns the metric's name for people. It marks latencies that are mostly waiting in queues, because the publishers
// keep the queues full.
func (c *Case) Label(m Metric) string {
	if m.Unit() == "ns" && c.LatencyKind() == workload.KindQueueingDelay {
		return "queueing " + m.Label()
	}
	return m.Label()
}

// UserNs returns the CPU time of all processes outside the kernel, or NaN if it is unknown.
func (r *Record) UserNs() float64 {
	return optional.OrNaN(r.SumOfProcesses(func(p *Process) *int64 { return p.UserNs }))
}

// SystemNs returns the CPU time of all processes in the kernel, or NaN if it is unknown.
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

// SumOfProcesses returns the sum of a value over all processes, or nil if any of them lacks it. LinkProcess does not count,
// because it simulates the network.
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
