package explain

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// These quantities describe the path of a message: the connections, the queues, and the goroutines
// that read and write.

// Topics that several read methods share.
const (
	lossTopic   = "losses"
	wakeupTopic = "sizes of reads and writes"
)

var losses = quantity{topic: lossTopic, kind: Loss, slower: ifHigher}

// readDirection adds the statistics of the connections to the broker, or of those to the subscribers.
func (t *trialReader) readDirection(d *direction) {
	t.readPacketLoss(d)
	t.readPacking(d)
	t.readRoundTrips(d)
}

func (t *trialReader) readPacketLoss(d *direction) {
	addLoss := func(name string, lost float64) {
		t.add(amount{1000 * lost / d.packets, "per 1000"}, losses.named(name, 0.5))
	}
	addLoss("packets lost in the receiving kernel", d.lostInKernel)
	addLoss("packets lost in the receiver's own queue", d.lostInOwnQueue)
	addLoss("packets lost on the path", d.lostOnPath)
	t.add(t.countPerSecond(d.whole(d.congestions)), losses.named(congestions, 2))
}

func (t *trialReader) readPacking(d *direction) {
	const topic = "packets"
	packing := quantity{topic: topic, kind: Packing, slower: ifLower}
	t.add(inBytes(d.mtu), packing.named(mtu, 0))
	t.add(inBytes(d.bytes/d.datagrams), packing.named("bytes a datagram", 0))
	t.add(amount{value: d.datagrams / d.sendCalls}, packing.named("datagrams a send call", 0))
	t.add(t.bytesPerWork(d.whole(d.bytes)), quantity{
		name:   "bytes on the wire",
		topic:  topic,
		kind:   Packing,
		slower: ifHigher,
	})
	t.add(t.timePerWork(d.whole(d.sendCallsNs)), quantity{
		name:   "time in send calls",
		topic:  topic,
		kind:   Work,
		slower: ifHigher,
	})
}

func (t *trialReader) readRoundTrips(d *direction) {
	standing := quantity{topic: roundTripTopic, kind: Standing, slower: onlySymptom}
	t.add(t.percentOfTime(d.writeNs), quantity{
		name:     writeTime,
		topic:    roundTripTopic,
		kind:     Waiting,
		slower:   onlySymptom,
		minDelta: 3,
	})
	t.add(inKilobytes(d.cwnd), standing.named(congestionWindow, 20))
	t.add(inMicroseconds(d.rttNs), standing.named("round trip", 20))
	t.add(inKilobytes(d.whole(d.queued)), standing.named("queued in flight", 20))
}

// readQueue adds how many messages a queue lost, how long it blocked, and how full it got.
func (t *trialReader) readQueue(c *runrecord.Checkpoint) {
	const topic = "queues"
	t.add(t.countPerWork(optional.OrNaN(c.Dropped)), losses.named("messages dropped", 0.001))
	t.add(t.countPerWork(optional.OrNaN(c.Rejected)), losses.named("messages refused", 0.001))
	t.add(t.percentOfTime(optional.OrNaN(c.BlockedNs)), quantity{
		name:     fullTime,
		topic:    topic,
		kind:     Waiting,
		slower:   ifHigher,
		minDelta: 3,
	})
	t.add(amount{100 * highestLevel(c), "% of its size"}, quantity{
		name:     "highest level",
		topic:    topic,
		kind:     Standing,
		slower:   onlySymptom,
		minDelta: 10,
	})
}

// highestLevel returns how full a queue got, as a fraction of its bound. A queue can be bounded in
// items, in bytes, or both, and the level that came closer to its bound counts.
func highestLevel(c *runrecord.Checkpoint) float64 {
	itemLevel := optional.OrNaN(c.HighWater) / optional.OrNaN(c.BoundItems)
	byteLevel := optional.OrNaN(c.HighWaterBytes) / optional.OrNaN(c.BoundBytes)
	if math.IsNaN(itemLevel) || byteLevel > itemLevel {
		return byteLevel
	}
	return itemLevel
}

// readWakeups adds how much data a goroutine handles each time it wakes up.
func (t *trialReader) readWakeups(w *runrecord.Wakeup) {
	if strings.Contains(w.Place, "writer") {
		t.readWriterWakeups(w)
	} else {
		t.readOtherWakeups(w)
	}
}

// readOtherWakeups adds the size of a step that is no write. It takes whatever has arrived and has room, so the size depends
// on timing and has the kind Waiting.
func (t *trialReader) readOtherWakeups(w *runrecord.Wakeup) {
	t.add(inBytes(optional.OrNaN(w.BytesPerWakeup)), quantity{
		name:   "bytes at once",
		topic:  wakeupTopic,
		kind:   Waiting,
		slower: ifLower,
	})
}

// readWriterWakeups adds the size of writes. A writer's own code decides the size, which therefore
// has the kind Writing.
func (t *trialReader) readWriterWakeups(w *runrecord.Wakeup) {
	// Cap the size, because larger writes save nothing. A writer that always has work never sleeps,
	// and would appear to write the whole trial's data at once.
	const largeWrite = 64 << 10
	size := min(optional.OrNaN(w.BytesPerWakeup), largeWrite)
	t.add(inBytes(size), quantity{
		name:   "bytes at once",
		topic:  wakeupTopic,
		kind:   Writing,
		slower: ifLower,
	})
	if w.ItemsHist == nil {
		return
	}
	singleItemWakeups := float64(w.ItemsHist.Of(1))
	t.add(amount{100 * singleItemWakeups / float64(w.Count), "%"}, quantity{
		name:     "wake-ups for a single item",
		topic:    wakeupTopic,
		kind:     Writing,
		slower:   ifHigher,
		minDelta: 10,
	})
}

// direction aggregates the statistics of the QUIC connections that carry messages one way: from the
// publishers to the broker, or from the broker to the subscribers.
//
// Unknown values are NaN. A total is therefore unknown if any connection lacks the value.
type direction struct {
	name string // toBroker or toSubscribers

	// Totals over the sending ends of all connections.
	bytes          float64
	packets        float64
	datagrams      float64
	sendCalls      float64
	sendCallsNs    float64 // time spent in send calls
	lostInKernel   float64 // packets dropped by the receiver's kernel
	lostInOwnQueue float64 // packets dropped from the receiver's own queue
	lostOnPath     float64 // packets lost in the network
	congestions    float64 // congestion events
	queued         float64 // average bytes waiting on the way to the receiver

	writeNs float64 // time for which the connection that sent the most was blocked in writes

	// The state of the worst connection, which the summary of a run shows too.
	mtu   float64 // in bytes; a lower bound counts as unknown
	cwnd  float64 // congestion window, in bytes
	rttNs float64 // round-trip time

	partial bool // the record lacks some of the connections, so that only the ratios of the totals mean anything
}

// directions aggregates the connections of one benchmark run by direction. It omits a direction that sent no packets, and TCP, of
// which only the busiest connections are followed, and whose round trips include delayed ACKs.
func directions(r *runrecord.Record) (all []direction) {
	for _, hop := range r.Hops() {
		worst := hop.Sender
		if worst == nil || worst.TCP != nil {
			continue
		}
		busiest := slices.MaxFunc(hop.Senders, func(a, b *runrecord.Conn) int { return cmp.Compare(a.BytesSent, b.BytesSent) })
		d := direction{
			name:    phrase.Either(hop.From == runrecord.RolePublisher, toBroker, toSubscribers),
			writeNs: optional.OrNaN(busiest.WriteBlockedNs),
			mtu:     optional.OrNaN(r.KnownMTU(worst)),
			cwnd:    float64(worst.UsualCwndBytes()),
			rttNs:   float64(worst.UsualRTTNs()),
			partial: len(hop.Senders) < hop.Among,
		}
		for _, c := range hop.Senders {
			d.add(c)
		}
		if d.packets > 0 {
			all = append(all, d)
		}
	}
	return all
}

// whole returns one of the totals of d, or NaN if it lacks some connections.
func (d *direction) whole(total float64) float64 {
	if d.partial {
		return math.NaN()
	}
	return total
}

// add includes the statistics of c, the sending end of a connection.
func (d *direction) add(c *runrecord.Conn) {
	d.bytes += float64(c.BytesSent)
	d.packets += float64(c.PacketsSent)
	d.datagrams += optional.OrNaN(c.DatagramsSent)
	d.sendCalls += optional.OrNaN(c.SendCalls)
	d.sendCallsNs += optional.OrNaN(c.SendCallsNs)
	d.congestions += optional.OrNaN(c.CongestionEvents)
	d.queued += optional.OrNaN(c.StandingQueueBytes)

	lost := optional.OrZero(c.LostBy) // without it, all counts are unknown
	d.lostInKernel += optional.OrNaN(lost.Kernel)
	d.lostInOwnQueue += optional.OrNaN(lost.OwnQueue)
	d.lostOnPath += optional.OrNaN(lost.Path)
}
