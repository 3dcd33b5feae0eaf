package workload

import (
	"fmt"
	"math"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/small/quantity"
)

// Limits of the automatic warm-up. The minimum gives MTU discovery and the congestion window time to settle.
const (
	MinWarmupTime     = 500 * time.Millisecond
	BusyWarmupTime    = 250 * time.Millisecond // see Case.LeastWarmupTime
	MaxWarmupFillTime = 5 * time.Second        // for Case.MinWarmupMessages
	MaxWarmupTime     = 30 * time.Second       // while the rate still climbs, or a congestion window moves
	GentleClimbTime   = 3 * time.Second        // in which a climb of the rate shows through the noise
)

// LeastWarmupTime returns how long an automatic warm-up lasts at least. A load that keeps a path within one machine busy makes
// thousands of round trips in BusyWarmupTime, and has no lead that must settle.
func (c Case) LeastWarmupTime() time.Duration {
	busy := (c.Load == LoadClosed || c.Load == LoadFlood) && !c.HasCrowd()
	near := c.Link == (levels.Link{}) && c.Topology != TopologyExternal && c.Topology != TopologyCluster
	if busy && near {
		return BusyWarmupTime
	}
	return MinWarmupTime
}

// MinWarmupMessages returns how many messages an automatic warm-up publishes at least, within MaxWarmupFillTime.
func (c Case) MinWarmupMessages() int64 {
	const minMessages, bytesToFillQueues = 500, 16 << 20
	messages := int64(minMessages)
	endsWithAck := Has(&c, NoDeliveries) && !c.OnlyWrites() // its window is full at once, and no queue lies behind it
	if c.MeasuresThroughput() && c.Load != LoadSaturate && !endsWithAck {
		messages = min(int64(bytesToFillQueues/c.MessageBytes()), messagesDelivering(&c, lightWarmupBytes))
	}
	if c.Load == LoadOpen { // the first message of a connection costs both ends more than the others
		messages = max(messages, int64(c.AllPublishers())*int64(c.Batch))
	}
	return min(messages, messagesDelivering(&c, warmupBytes))
}

// WarmsSubjects reports whether an automatic warm-up gives a message to each subject, as fast as the server takes them.
func (c Case) WarmsSubjects() bool {
	return c.HasCrowd() && c.Subjects > 0 && int64(c.Subjects*c.AllStreams()) <= messagesDelivering(&c, warmupBytes)
}

// WarmupWatchTime returns how long an automatic warm-up watches the rate at least, until a session has learned how long that
// climbs. Within MinWarmupTime, noise hides all but a steep climb. Felix and the probes have no other.
func (c Case) WarmupWatchTime() time.Duration {
	if c.Load == LoadSaturate && c.System != SystemFelix {
		return GentleClimbTime
	}
	return c.LeastWarmupTime()
}

// Volumes of an automatic warm-up, in bytes delivered to all subscribers together. A server may have to buffer them all.
const (
	warmupBytes      = 256 << 20 // the most before a measurement of latency
	lightWarmupBytes = 64 << 20  // what even the smallest run may spend on MinWarmupTime
)

// WarmupBounds returns how many messages an automatic warm-up publishes at least, within MaxWarmupFillTime, and at most.
// total is the number of messages to measure, or 0 if it is open. Without an upper bound, most is math.MaxInt64.
func WarmupBounds(c *Case, total int64) (least, most int64) {
	least, most = c.MinWarmupMessages(), math.MaxInt64
	if !c.MeasuresThroughput() {
		most = max(messagesDelivering(c, warmupBytes), int64(c.Rate*MinWarmupTime.Seconds()))
	}
	if total > 0 {
		least = min(least, total)
		if c.Load != LoadSaturate { // its lead bounds what the server holds, and needs its time to settle
			most = min(most, max(total, messagesDelivering(c, lightWarmupBytes)))
		}
	}
	batchOnEveryPath := int64(c.AllPublishers()) * int64(len(c.StreamsOf(0))) * int64(c.Batch)
	return least, max(most, batchOnEveryPath)
}

// messagesDelivering returns how many messages bring that many bytes to the subscribers, and at least 1.
func messagesDelivering(c *Case, bytes int64) int64 {
	return max(1, bytes/int64(c.MessageBytes())/int64(max(1, c.Fanout)))
}

// WarmupText returns the length of a warm-up as --warmup spells it: a time, a count, or "" for auto.
func WarmupText(messages *int64, length time.Duration) string {
	switch {
	case length > 0:
		return levels.ShortDuration(length)
	case messages != nil:
		return fmt.Sprint(*messages)
	}
	return ""
}

// ColdTime returns how long the server of c is slow under its first load, if a trial starts that server itself.
func ColdTime(c Case) time.Duration {
	if c.Topology == TopologyExternal || c.Topology == TopologyCluster {
		return 0
	}
	return c.System.Traits().ColdTime
}

// ColdWarmup returns how much longer the warm-up of a trial of c lasts if the trial starts its own server.
func (c *PlannedCase) ColdWarmup() time.Duration {
	if c.Sizes.Warmup != nil || c.Sizes.WarmupTime > 0 {
		return 0
	}
	return ColdTime(c.Case)
}

// Warming returns the load that warms a cold server up for c. A compiler goes by the number of calls, so a low rate is raised, as
// far as a small machine carries it. A load that nothing bounds gets that rate too: it would leave gigabytes to drain.
func Warming(c Case) Case {
	const messages, deliveries, bytes = 5000, 20_000, 20e6 // a second
	c.Backlog = 0
	if c.Load == LoadClosed || c.Load == LoadSaturate {
		return c
	}
	room := bytes
	if c.Link.Rate > 0 {
		room = min(room, float64(c.Link.BytesPerSec())/4)
	}
	c.Load, c.Burst = LoadOpen, 0
	return c.AtEvenRate(max(c.Rate, min(messages, min(deliveries, room/float64(c.MessageBytes()))/float64(max(1, c.Fanout)))))
}

// warmupField returns the accessors of the option that sets either z.Warmup or z.WarmupTime.
func (z *Sizes) warmupField() sizeField {
	return sizeField{
		text: func() string { return WarmupText(z.Warmup, z.WarmupTime) },
		set: func(text string) error {
			length, timeErr := quantity.ParseDuration(text)
			if timeErr == nil && length > 0 {
				z.Warmup, z.WarmupTime = nil, length
				return nil
			}
			messages, err := quantity.ParseCount(text)
			if timeErr == nil && length == 0 { // 0s
				messages, err = 0, nil
			}
			if err != nil || messages < 0 {
				return levels.Want(err, "a number of messages, as 20k, or a time, as 30s")
			}
			z.Warmup, z.WarmupTime = &messages, 0
			return nil
		},
		reset: func() { z.Warmup, z.WarmupTime = nil, 0 },
	}
}
