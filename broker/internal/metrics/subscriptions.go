package metrics

import (
	"felix/broker"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics for subscriptions. A delivery is one message for one subscription. On its way to the
// subscriber it passes two queues, in which it can wait or be dropped: the subscriber queue
// (checkpoint 5) holds messages, and the writer queue (checkpoint 6) holds frames.
var (
	subscribeRequests = newMetric(counter, "felix_subscribe_requests_total",
		"Subscribe requests by result.", "result")
	subscribeBytes = newMetric(counter, "felix_subscribe_bytes_total",
		"Payload bytes written to subscriptions.")
	openSubscriptions = newMetric(gauge, "felix_sub_open",
		"Live subscriptions.")

	subscriberQueueLen = newMetric(gauge, "felix_sub_queue_len",
		"Messages queued at checkpoint 5, over all subscriptions.")
	subscriberQueueBytes = newMetric(gauge, "felix_sub_queue_held_bytes",
		"Bytes held at checkpoint 5, over all subscriptions.")
	writerQueueLen = newMetric(gauge, "felix_sub_lane_queue_len",
		"Frames queued at checkpoint 6, over all subscriptions.")
	egressHeldBytes = newMetric(gauge, "felix_sub_egress_held_bytes",
		"Bytes held between checkpoint 5 and the wire, over all subscriptions.")
	budgetHeldBytes = newMetric(gauge, "felix_sub_held_bytes",
		"Bytes that count towards subscriber_queue_max_bytes_total.")

	subscriberQueueDropped = newMetric(counter, "felix_subscribe_dropped_total",
		"Deliveries dropped at checkpoint 5.", "policy")
	budgetDropped = newMetric(counter, "felix_subscribe_budget_dropped_total",
		"The part of felix_subscribe_dropped_total that was dropped because "+
			"subscriber_queue_max_bytes_total left the tenant no room.", "tenant")
	writerQueueDropped = newMetric(counter, "felix_sub_queue_dropped_total",
		"Deliveries dropped at checkpoint 6.", "policy")
)

// collectSubscriptions sends all metrics for subscriptions.
func collectSubscriptions(ch chan<- prometheus.Metric, stats broker.Stats) {
	subscribeRequests.send(ch, float64(stats.SubscribesAccepted), "accepted")
	subscribeRequests.send(ch, float64(stats.SubscribesRefused), "refused")
	subscribeBytes.send(ch, float64(stats.Flow.BytesOut))

	open := 0
	for _, stream := range stats.Streams {
		open += stream.Subscriptions
	}
	openSubscriptions.send(ch, float64(open))

	collectQueueLevels(ch, stats)
	collectQueueDrops(ch, stats)
}

// collectQueueLevels sends how much the queues of all subscriptions hold together.
func collectQueueLevels(ch chan<- prometheus.Metric, stats broker.Stats) {
	var queuedMsgs uint64
	var queuedBytes, egressBytes int64
	var queuedFrames int
	for _, sub := range stats.Subscriptions {
		queuedMsgs += sub.Queued
		queuedBytes += sub.QueuedBytes
		egressBytes += sub.EgressHeldBytes
		queuedFrames += sub.LaneQueueLen
	}
	subscriberQueueLen.send(ch, float64(queuedMsgs))
	subscriberQueueBytes.send(ch, float64(queuedBytes))
	egressHeldBytes.send(ch, float64(egressBytes))
	writerQueueLen.send(ch, float64(queuedFrames))
	budgetHeldBytes.send(ch, float64(stats.SubscriberHeld))
}

// collectQueueDrops sends how many deliveries the queues have dropped.
func collectQueueDrops(ch chan<- prometheus.Metric, stats broker.Stats) {
	for _, t := range stats.Tenants {
		budgetDropped.send(ch, float64(t.BudgetDroppedMsgs), t.Tenant)
	}
	for _, checkpoint := range stats.Checkpoints {
		switch checkpoint.Number { // collectIngress covers the other checkpoints
		case subscriberQueueCheckpoint:
			subscriberQueueDropped.send(ch, float64(checkpoint.Dropped), checkpoint.Policy)
		case writerQueueCheckpoint:
			writerQueueDropped.send(ch, float64(checkpoint.Dropped), checkpoint.Policy)
		}
	}
}
