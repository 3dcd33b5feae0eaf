package trial

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/runrecord"
	"felix/internal/settings"
)

// A checkpoint is a bounded queue in which a message can wait or be dropped. Felix has seven, numbered
// along the path of a message.
const (
	checkpointClientAdmission = 1 // in the publishing client
	checkpointClientQueue     = 2
	checkpointBrokerAdmission = 3 // in the broker
	checkpointPublishQueue    = 4
	checkpointSubscriberQueue = 5
	checkpointWriterQueue     = 6
	checkpointReceiveQueue    = 7 // in the subscribing client
)

// queuedItems says what the queue of each checkpoint holds.
var queuedItems = map[int]string{
	checkpointClientAdmission: "batches",
	checkpointClientQueue:     "batches",
	checkpointBrokerAdmission: "publishes",
	checkpointPublishQueue:    "publishes",
	checkpointSubscriberQueue: "batches",
	checkpointWriterQueue:     "frames",
	checkpointReceiveQueue:    "frames",
}

// checkpoints returns the limits and statistics of the checkpoints, ordered by number. It leaves out
// those of a process that reported no result. It never returns nil, which JSON would show as null.
func (j *judgement) checkpoints() []runrecord.Checkpoint {
	if !j.Traits.Checkpoints {
		return []runrecord.Checkpoint{} // the trial did not measure Felix
	}
	out := j.publisherCheckpoints()
	if counters := j.results.counters; counters != nil {
		for _, c := range counters.Checkpoints {
			out = append(out, j.brokerCheckpoint(c))
		}
	}
	if j.results.subs != nil {
		out = append(out, j.subscriberCheckpoint(j.results.subs.Receivers))
	}
	slices.SortStableFunc(out, func(a, b runrecord.Checkpoint) int { return a.Number - b.Number })
	return out
}

// publisherCheckpoints returns the two checkpoints of the publishing client.
func (j *judgement) publisherCheckpoints() []runrecord.Checkpoint {
	p := j.results.pubs
	if p == nil || p.Publisher == nil {
		return []runrecord.Checkpoint{} // the publishers left no result
	}
	counts := p.Publisher
	maxBytes := j.Client.PublishInflightBytes
	maxBatches := int64(j.Client.PublishQueueDepth)
	queueHighWater := int64(counts.QueueHighWater)
	admission := runrecord.Checkpoint{
		Number:         checkpointClientAdmission,
		Name:           "client admission",
		Policy:         "wait",
		Bound:          boundText(checkpointClientAdmission, nil, &maxBytes),
		BoundBytes:     &maxBytes,
		HighWaterBytes: &counts.AdmittedHighWaterBytes,
		BlockedNs:      &counts.BlockedAdmissionNs,
	}
	queue := runrecord.Checkpoint{
		Number:     checkpointClientQueue,
		Name:       "client queue",
		Policy:     "wait",
		Bound:      boundText(checkpointClientQueue, &maxBatches, nil),
		BoundItems: &maxBatches,
		HighWater:  &queueHighWater,
		BlockedNs:  &counts.BlockedQueueNs,
	}
	return []runrecord.Checkpoint{admission, queue}
}

// brokerCheckpoint returns c, whose counters run from the start of the broker, with the warm-up subtracted. High-water marks are
// maxima, so they still include the warm-up.
func (j *judgement) brokerCheckpoint(c runrecord.Checkpoint) runrecord.Checkpoint {
	if j.warmupCounters != nil {
		for _, warmup := range j.warmupCounters.Checkpoints {
			if warmup.Number == c.Number {
				c.Dropped = minus(c.Dropped, warmup.Dropped)
				c.BlockedNs = minus(c.BlockedNs, warmup.BlockedNs)
				c.Rejected = minus(c.Rejected, warmup.Rejected)
			}
		}
	}
	c.Bound = boundText(c.Number, c.BoundItems, c.BoundBytes)
	if c.ConnBoundBytes != nil {
		c.Bound += ", " + settings.FormatSize(*c.ConnBoundBytes) + " a connection"
	}
	return c
}

// subscriberCheckpoint returns the checkpoint of the subscribing client, combined over all subscriptions.
func (j *judgement) subscriberCheckpoint(receivers []receiverResult) runrecord.Checkpoint {
	var dropped, highWater int64
	for _, r := range receivers {
		dropped += int64(r.Counts.Dropped)
		highWater = max(highWater, int64(r.Counts.QueueHighWater))
	}
	policy := j.Client.ClientSubQueuePolicy
	c := runrecord.Checkpoint{
		Number:  checkpointReceiveQueue,
		Name:    "client subscription queue",
		Policy:  policy,
		Dropped: &dropped,
	}
	if policy == "block" {
		c.Bound = "QUIC flow control" // the client has no queue of its own
		return c
	}
	maxFrames := int64(j.Client.ClientSubQueueCapacity)
	c.Bound = boundText(checkpointReceiveQueue, &maxFrames, nil)
	c.BoundItems = &maxFrames
	c.HighWater = &highWater
	return c
}

// boundText describes the limits of a checkpoint, for example as "64 batches". A nil limit is left out.
func boundText(checkpoint int, items, bytes *int64) string {
	var parts []string
	if items != nil {
		parts = append(parts, fmt.Sprintf("%d %s", *items, queuedItems[checkpoint]))
	}
	if bytes != nil {
		parts = append(parts, settings.FormatSize(*bytes))
	}
	return strings.Join(parts, ", ")
}
