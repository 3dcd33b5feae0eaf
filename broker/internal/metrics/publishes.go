package metrics

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"felix/broker"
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

// Metrics for ingress, the path by which a publish enters the broker. The broker numbers the places
// where a message can wait or be dropped, and calls them checkpoints. Ingress has two:
//
//   - checkpoint 3 limits the bytes that have been read but not yet passed to subscribers;
//   - checkpoint 4 is the queue of publishes that wait to be executed.
//
// A message that finds no room there is rejected if the publisher asked for an acknowledgement,
// and otherwise dropped. See docs/reference/broker.md.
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

// An ingressLimit is a pair of the labels checkpoint and reason.
type ingressLimit struct {
	checkpoint int
	reason     string
}

// reasonGone is the reason of drops only, because nobody is left to get a refusal.
const reasonGone = "gone"

var ingressLimits = []ingressLimit{
	{inflightBytesCheckpoint, "conn_bytes"},
	{inflightBytesCheckpoint, "bytes"},
	{inflightBytesCheckpoint, reasonGone},
	{publishQueueCheckpoint, "items"},
	{publishQueueCheckpoint, reasonGone},
}

// collectIngressLosses sends the dropped and rejected messages of every tenant. It adds the counts of 0 that
// Stats omits, because Prometheus sees no increase in a counter that begins with its first drops.
func collectIngressLosses(ch chan<- prometheus.Metric, stats broker.Stats) {
	type series struct {
		ingressLimit
		tenant string
	}
	counts := make(map[series]broker.IngressCount)
	for _, t := range stats.Tenants {
		for _, limit := range ingressLimits {
			counts[series{limit, t.Tenant}] = broker.IngressCount{}
		}
	}
	for _, c := range stats.Ingress.Counts {
		counts[series{ingressLimit{c.Checkpoint, c.Reason}, c.Tenant}] = c
	}
	for s, c := range counts {
		checkpoint := strconv.Itoa(s.checkpoint)
		ingressDropped.send(ch, float64(c.DroppedMsgs), checkpoint, s.reason, s.tenant)
		if s.reason != reasonGone {
			ingressRejected.send(ch, float64(c.RejectedMsgs), checkpoint, s.reason, s.tenant)
		}
	}
}

// collectIngress sends the waits and the levels of the ingress.
func collectIngress(ch chan<- prometheus.Metric, stats broker.IngressStats) {
	ingressWaitedPublishes.send(ch, float64(stats.WaitedPublishes))
	ingressWaitTime.sendHistogram(ch, stats.WaitHist)
	ingressQueueDepth.send(ch, float64(stats.QueueDepth))
	ingressHeldBytes.send(ch, float64(stats.HeldBytes))
}

// The broker numbers the places where a message can wait or be dropped, and calls them checkpoints.
// See docs/reference/broker.md.
const (
	inflightBytesCheckpoint   = 3 // bytes that have been read but not yet passed to subscribers
	publishQueueCheckpoint    = 4 // publishes that wait to be executed
	subscriberQueueCheckpoint = 5 // messages queued for one subscription
	writerQueueCheckpoint     = 6 // frames queued for one subscription's writer
)

var checkpointWaitTime = newHistogram("felix_broker_checkpoint_blocked_seconds",
	"How long publishes (at checkpoint 6: feeders) waited at a checkpoint.", "checkpoint")

// collectCheckpointWaits sends one histogram of waiting times per checkpoint.
func collectCheckpointWaits(ch chan<- prometheus.Metric, stats broker.Stats) {
	send := func(checkpoint int, waits broker.WaitHistogram) {
		checkpointWaitTime.sendHistogram(ch, waits, strconv.Itoa(checkpoint))
	}
	send(inflightBytesCheckpoint, stats.Ingress.Blocked3)
	send(publishQueueCheckpoint, stats.Ingress.Blocked4)
	send(subscriberQueueCheckpoint, stats.Ingress.Blocked5)
	send(writerQueueCheckpoint, stats.WriterBlocked)
}
