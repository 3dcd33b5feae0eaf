package trial

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/runrecord"
	"felix/internal/settings"
	"felix/internal/workload"
)

// checkpoints returns the statistics of Felix's checkpoints, the bounded queues in which a message can wait or be dropped. They
// are numbered along the path of a message: 1 and 2 are in the publishing client, 3 to 6 in the broker, and 7 in the subscribing
// client.
func (t *trial) checkpoints() []runrecord.Checkpoint {
	if t.Case.Probe != workload.ProbeNone || t.otherSystem != nil {
		return []runrecord.Checkpoint{} // the trial did not measure Felix
	}
	out := t.publisherCheckpoints()
	if counters := t.results.counters; counters != nil {
		for _, c := range counters.Checkpoints {
			out = append(out, t.brokerCheckpoint(c))
		}
	}
	if t.results.subs != nil {
		out = append(out, t.subscriberCheckpoint(t.results.subs.Receivers))
	}
	slices.SortStableFunc(out, func(a, b runrecord.Checkpoint) int { return a.Number - b.Number })
	return out
}

// publisherCheckpoints returns checkpoints 1 and 2.
func (t *trial) publisherCheckpoints() []runrecord.Checkpoint {
	p := t.results.pubs
	if p == nil || p.Publisher == nil {
		return []runrecord.Checkpoint{} // the publishers left no result
	}
	counts := p.Publisher
	maxBytes := t.Client.PublishInflightBytes
	maxBatches := int64(t.Client.PublishQueueDepth)
	queueHighWater := int64(counts.QueueHighWater)
	return []runrecord.Checkpoint{
		{
			Number: 1, Name: "client admission", Policy: "wait", Bound: boundText(1, nil, &maxBytes),
			BoundBytes: &maxBytes, HighWaterBytes: &counts.AdmittedHighWaterBytes, BlockedNs: &counts.BlockedAdmissionNs,
		},
		{
			Number: 2, Name: "client queue", Policy: "wait", Bound: boundText(2, &maxBatches, nil),
			BoundItems: &maxBatches, HighWater: &queueHighWater, BlockedNs: &counts.BlockedQueueNs,
		},
	}
}

// brokerCheckpoint returns c, whose counters run from the start of the broker, with the warm-up subtracted. High-water marks are
// maxima, so they still include the warm-up.
func (t *trial) brokerCheckpoint(c runrecord.Checkpoint) runrecord.Checkpoint {
	if t.warmupCounters != nil {
		for _, warmup := range t.warmupCounters.Checkpoints {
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

// subscriberCheckpoint returns checkpoint 7, combined over all subscriptions.
func (t *trial) subscriberCheckpoint(receivers []receiverResult) runrecord.Checkpoint {
	var dropped, highWater int64
	for _, r := range receivers {
		dropped += int64(r.Counts.Dropped)
		highWater = max(highWater, int64(r.Counts.QueueHighWater))
	}
	policy := t.Client.ClientSubQueuePolicy
	c := runrecord.Checkpoint{Number: 7, Name: "client subscription queue", Policy: policy, Dropped: &dropped}
	if policy == "block" {
		c.Bound = "QUIC flow control" // the client has no queue of its own
		return c
	}
	maxFrames := int64(t.Client.ClientSubQueueCapacity)
	c.BoundItems, c.HighWater, c.Bound = &maxFrames, &highWater, boundText(7, &maxFrames, nil)
	return c
}

// queuedItems maps a checkpoint number to the unit in which its queue is measured.
var queuedItems = map[int]string{
	1: "batches", 2: "batches", 3: "publishes", 4: "publishes", 5: "batches", 6: "frames", 7: "frames",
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
