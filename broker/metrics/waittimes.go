package metrics

import (
	"strconv"

	"felix/broker"

	"github.com/prometheus/client_golang/prometheus"
)

// The broker numbers the places where a message can wait or be dropped, and calls them checkpoints.
// See docs/backpressure.md.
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
