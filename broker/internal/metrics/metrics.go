// Package metrics exports a broker's statistics to Prometheus. It is a separate package so that other
// programs that embed a broker, such as the benchmark, do not depend on the Prometheus client.
package metrics

import (
	"net/http"

	"felix/broker"
	"felix/broker/service"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Handler returns the HTTP handler for /metrics, for use as service.Options.Metrics. Each handler has
// its own registry, so two brokers in one process do not mix their counters, and libraries cannot add
// metrics.
func Handler(s *service.Service) http.Handler {
	r := prometheus.NewRegistry()
	r.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		collector{service: s},
	)
	return promhttp.HandlerFor(r, promhttp.HandlerOpts{})
}

// collector converts the broker's statistics to metrics on every scrape, so the broker itself does
// not depend on Prometheus. To add a metric, declare it with newMetric and send its value from one
// of the functions that Collect calls.
//
// The number of time series must stay bounded. The labels policy, result, reason, role and
// checkpoint have few values, and the tenant label has one value per tenant with a stream.
// Addresses and stream names are never used as labels.
type collector struct{ service *service.Service }

// Describe implements prometheus.Collector.
func (c collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range allDescs {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	stats := c.service.Stats()
	collectPublishes(ch, stats)
	collectCaches(ch, stats)
	collectIngressLosses(ch, stats)
	collectIngress(ch, stats.Ingress)
	collectSubscriptions(ch, stats)
	collectCheckpointWaits(ch, stats)
	collectConns(ch, c.service.Monitor())
}

// metric describes one exported metric. It holds no value: values are sent on each scrape.
type metric struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
}

const (
	counter = prometheus.CounterValue
	gauge   = prometheus.GaugeValue
)

// allDescs holds the descriptor of every metric created by newMetric.
var allDescs []*prometheus.Desc

// newMetric declares a metric and registers its descriptor for Describe.
func newMetric(kind prometheus.ValueType, name, help string, labels ...string) metric {
	m := metric{desc: prometheus.NewDesc(name, help, labels, nil), kind: kind}
	allDescs = append(allDescs, m.desc)
	return m
}

// send sends the value v. The label values must be in the order of the names given to newMetric.
func (m metric) send(ch chan<- prometheus.Metric, v float64, labelValues ...string) {
	ch <- prometheus.MustNewConstMetric(m.desc, m.kind, v, labelValues...)
}

// newHistogram returns a metric for use with sendHistogram, which ignores the metric's value type.
func newHistogram(name, help string, labels ...string) metric {
	return newMetric(prometheus.UntypedValue, name, help, labels...)
}

// sendHistogram sends h as a Prometheus histogram in seconds.
func (m metric) sendHistogram(ch chan<- prometheus.Metric, h broker.WaitHistogram, labelValues ...string) {
	buckets := make(map[float64]uint64)
	cumulative := uint64(0) // each Prometheus bucket includes all lower buckets
	for i, bound := range broker.WaitBounds() {
		cumulative += h.Counts[i]
		buckets[bound.Seconds()] = cumulative
	}
	sumSeconds := float64(h.SumNs) / 1e9
	ch <- prometheus.MustNewConstHistogram(m.desc, h.Total(), sumSeconds, buckets, labelValues...)
}
