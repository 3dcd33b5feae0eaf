package metrics

import (
	"strconv"

	"felix/broker"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics for ingress, the path by which a publish enters the broker. The broker numbers the places
// where a message can wait or be dropped, and calls them checkpoints. Ingress has two:
//
//   - checkpoint 3 limits the bytes that have been read but not yet passed to subscribers;
//   - checkpoint 4 is the queue of publishes that wait to be executed.
//
// A message that finds no room there is rejected if the publisher asked for an acknowledgement,
// and otherwise silently dropped. See docs/backpressure.md.
var (
	ingressDropped = newMetric(counter, "felix_broker_ingress_dropped_total",
		"Unacked messages dropped at checkpoint 3 or 4. "+
			"The reason is gone if the connection ended while they waited there.",
		"checkpoint", "reason", "tenant")
	ingressRejected = newMetric(counter, "felix_broker_ingress_rejected_total",
		"Acked messages refused as overloaded at checkpoint 3 or 4.",
		"checkpoint", "reason", "tenant")
	ingressWaitedPublishes = newMetric(counter, "felix_broker_ingress_waited_total",
		"Publishes that waited for room at checkpoint 3 or 4.")
	ingressWaitTime = newHistogram("felix_broker_ingress_wait_seconds",
		"How long publishes waited at checkpoints 3 and 4 together.")
	ingressQueueDepth = newMetric(gauge, "felix_broker_ingress_queue_depth",
		"Publishes queued at checkpoint 4.")
	ingressHeldBytes = newMetric(gauge, "felix_broker_ingress_held_bytes",
		"Bytes held at checkpoint 3.")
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
	ingressWaitedPublishes.send(ch, float64(stats.WaitedPublishes))
	ingressWaitTime.sendHistogram(ch, stats.WaitHist)
	ingressQueueDepth.send(ch, float64(stats.QueueDepth))
	ingressHeldBytes.send(ch, float64(stats.HeldBytes))
}
