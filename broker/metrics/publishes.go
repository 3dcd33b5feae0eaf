package metrics

import (
	"felix/broker"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics for publishes and for the memory that they occupy. Each stream keeps its newest messages
// in a replay ring.
var (
	publishRequests = newMetric(counter, "felix_publish_requests_total",
		"Published messages by result at ingress. Each message of a batch counts.", "result")
	publishBytes = newMetric(counter, "felix_publish_bytes_total",
		"Payload bytes received in publishes.")
	liveBatches = newMetric(gauge, "felix_broker_live_batches",
		"Buffers of publishes in use outside the replay rings.")
	ringBytes = newMetric(gauge, "felix_broker_ring_bytes",
		"Bytes that the replay rings keep alive.")
)

// collectPublishes sends the metrics for publishes and replay rings.
func collectPublishes(ch chan<- prometheus.Metric, stats broker.Stats) {
	publishRequests.send(ch, float64(stats.Flow.AcceptedMsgs), "accepted")
	publishRequests.send(ch, float64(stats.Flow.RejectedMsgs), "rejected")
	publishRequests.send(ch, float64(stats.Flow.IngressDroppedMsgs), "dropped")
	publishBytes.send(ch, float64(stats.Flow.BytesIn))
	liveBatches.send(ch, float64(batchesOutsideRings(stats)))
	ringBytes.send(ch, float64(stats.RingBytes))
}

// batchesOutsideRings returns the number of batches that are in use but in no replay ring.
func batchesOutsideRings(stats broker.Stats) int64 {
	n := stats.LiveBatches
	for _, stream := range stats.Streams {
		n -= int64(stream.RingBatches)
	}
	// Stats counts the buffers first and the rings later. A batch that arrives in between is counted
	// only in its ring, so the difference can be negative.
	return max(0, n)
}
