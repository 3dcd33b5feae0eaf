package metrics

import (
	"strconv"

	"felix/broker"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics for ingress, the path by which a publish enters the broker. A checkpoint is a numbered
// place where a message can wait or be dropped (see docs/backpressure.md). Ingress has two:
// checkpoint 3 limits the bytes in flight, and checkpoint 4 queues publishes for execution.
var (
	ingressDropped = newMetric(counter, "felix_broker_ingress_dropped_total",
		"Unacked messages dropped at checkpoint 3 or 4. Reason gone: the connection ended while they waited there.",
		"checkpoint", "reason", "tenant")
	ingressRejected = newMetric(counter, "felix_broker_ingress_rejected_total",
		"Acked messages refused as overloaded at checkpoint 3 or 4.", "checkpoint", "reason", "tenant")
	ingressWaited = newMetric(counter, "felix_broker_ingress_waited_total",
		"Publishes that waited for room at checkpoint 3 or 4.")
	ingressWait = newHistogram("felix_broker_ingress_wait_seconds",
		"How long publishes waited at checkpoints 3 and 4 together.")
	ingressDepth   = newMetric(gauge, "felix_broker_ingress_queue_depth", "Publishes queued at checkpoint 4.")
	ingressHeld    = newMetric(gauge, "felix_broker_ingress_held_bytes", "Bytes held at checkpoint 3.")
	checkpointWait = newHistogram("felix_broker_checkpoint_blocked_seconds",
		"How long publishes (at checkpoint 6: feeders) waited at a checkpoint.", "checkpoint")
)

// collectIngress sends the ingress metrics. It omits dropped and rejected counters that are 0, so that
// unaffected tenants add no time series.
func collectIngress(ch chan<- prometheus.Metric, stats broker.IngressStats) {
	for _, c := range stats.Counts {
		checkpoint := strconv.Itoa(c.Checkpoint)
		if c.DroppedMsgs > 0 {
			ingressDropped.send(ch, float64(c.DroppedMsgs), checkpoint, c.Reason, c.Tenant)
		}
		if c.RejectedMsgs > 0 {
			ingressRejected.send(ch, float64(c.RejectedMsgs), checkpoint, c.Reason, c.Tenant)
		}
	}
	ingressWaited.send(ch, float64(stats.WaitedPublishes))
	ingressWait.sendHistogram(ch, stats.WaitHist)
	ingressDepth.send(ch, float64(stats.QueueDepth))
	ingressHeld.send(ch, float64(stats.HeldBytes))
	checkpointWait.sendHistogram(ch, stats.Blocked3, "3")
	checkpointWait.sendHistogram(ch, stats.Blocked4, "4")
	checkpointWait.sendHistogram(ch, stats.Blocked5, "5") // admitted publishes waiting for a subscriber's queue
}

// newHistogram returns a metric for use with sendHistogram, which ignores the metric's value type.
func newHistogram(name, help string, labels ...string) metric {
	return newMetric(prometheus.UntypedValue, name, help, labels...)
}

// sendHistogram sends h as a Prometheus histogram in seconds.
func (m metric) sendHistogram(ch chan<- prometheus.Metric, h broker.WaitHistogram, labels ...string) {
	buckets := make(map[float64]uint64)
	cumulative := uint64(0) // each Prometheus bucket includes all lower buckets
	for i, bound := range broker.WaitBounds() {
		cumulative += h.Counts[i]
		buckets[bound.Seconds()] = cumulative
	}
	sumSeconds := float64(h.SumNs) / 1e9
	ch <- prometheus.MustNewConstHistogram(m.desc, h.Total(), sumSeconds, buckets, labels...)
}
