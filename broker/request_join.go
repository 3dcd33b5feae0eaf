package broker

import (
	"bytes"
	"encoding/binary"

	"felix/internal/felix/wire"
)

// Most of the broker's work is done once for a batch, however many messages it has. So small publishes that are at hand together
// become one batch: a client joins those that wait in its queue (wire.PublishJoined), and the broker those of one read. Nothing
// waits for company. A joined batch takes one place in a queue, like any other. Joining lets a burst arrive many times faster, so a
// queue that counted each of its publishes would drop what a subscriber reads a moment later.
//
// A lossless broker does count each publish, because there a full queue only holds the publisher back. Its messages then collect
// in QUIC's buffer, from which they are read and acknowledged in large pieces, and that takes less CPU time.

// lossless reports whether every checkpoint waits if it is full.
func (c *Config) lossless() bool {
	return c.PubIngressWait && c.SubscriberQueuePolicy == PolicyBlock && c.SubscriberLaneQueuePolicy == PolicyBlock
}

// joinLimits returns the limits of a joined batch. They are those of a frame that a subscription could have joined, and keep
// the batch small against every limit that it must pass.
func (c *Config) joinLimits() wire.JoinLimits {
	if c.SingleEvent || c.EventBatchMaxEvents < 2 {
		return wire.JoinLimits{}
	}
	const leastBatches = 8 // in a full budget
	budget := min(c.PubConnInflightBytes, c.PubInflightBytes, c.RingMaxBytes, c.RingMaxBytesTotal,
		c.SubscriberQueueMaxBytes, c.SubscriberQueueMaxBytesTotal, c.SubscriberEgressMaxBytes)
	size := min(int64(c.joinBytes()), joinBelow-2*eventHeadBytes, budget/leastBatches)
	return wire.JoinLimits{Messages: uint64(c.EventBatchMaxEvents), Bytes: uint64(max(0, size))}
}

// publishesIn returns for how many publishes a binary frame with so many messages stands.
func (s *clientStream) publishesIn(messages int) int {
	if s.joined {
		return max(1, messages)
	}
	return 1
}

// A joinRun is what a client has lately published without acks, up to what one event frame holds. A subscription cannot split a
// joined batch, so joining stops at the end of a run. Otherwise the reads would decide how full the event frames get.
type joinRun struct{ messages, itemBytes int }

// extend adds a publish to the run, unless that would exceed the limits in a body with so many other bytes.
func (r *joinRun) extend(limits wire.JoinLimits, otherBytes, messages, itemBytes int) bool {
	longer := joinRun{r.messages + messages, r.itemBytes + itemBytes}
	if !limits.Admits(longer.messages, otherBytes+longer.itemBytes) {
		return false
	}
	*r = longer
	return true
}

// joinBuffered adds to b, which wants no ack, the like publishes to the same stream that follow it in the read buffer. It returns
// the batch that replaces b.
func (s *clientStream) joinBuffered(b *batch) *batch {
	broker := s.conn.broker
	namesLen := b.tailStart - eventHeadBytes
	if items := len(b.tail) - countBytes; !s.run.extend(broker.joinLimits, namesLen+countBytes, b.count, items) {
		s.run = joinRun{b.count, items}
	}
	for {
		h, body, ok := s.in.Peek()
		if !ok || h.Flags != wire.FlagPublish {
			return b
		}
		tail, sameStream := bytes.CutPrefix(body, b.body(namesLen))
		if !sameStream {
			return b
		}
		count, payloadBytes, err := wire.CheckTail(tail)
		oldSize := int(b.bodyBytes())
		size := oldSize + len(tail) - countBytes
		if err != nil || count == 0 || !s.run.extend(broker.joinLimits, namesLen+countBytes, count, size-oldSize) {
			return b // the frame is executed by itself
		}
		if eventHeadBytes+size > len(b.buf) {
			b = b.withRoom(s.likelyJoinedSize(b, size, len(tail)-countBytes, count))
		}
		copy(b.body(size)[oldSize:], tail[countBytes:])
		publishes := s.publishesIn(count)
		broker.traceRead(b, tail, publishes)
		if broker.cfg.lossless() {
			b.places += publishes
		}
		b.setTail(size, size-namesLen, b.count+count, b.payloadSize+payloadBytes)
		binary.BigEndian.PutUint32(b.tail, uint32(b.count))
		s.countRead(ackRequest{}, publishes, count)
		s.in.SkipPeeked(h)
		if s.ledger != nil {
			s.receipt.Bytes += uint64(wire.HeaderLen + h.Length)
		}
	}
}

// likelyJoinedSize returns the size that the body of b reaches if the whole read buffer is like the next frame. That frame has
// count messages, adds itemBytes, and makes the body size bytes long.
func (s *clientStream) likelyJoinedSize(b *batch, size, itemBytes, count int) int {
	limits := s.conn.broker.joinLimits
	frameBytes := wire.HeaderLen + b.tailStart - eventHeadBytes + countBytes + itemBytes
	frames := min(s.in.Buffered()/frameBytes, 1+(int(limits.Messages)-s.run.messages)/count)
	return min(size+(frames-1)*itemBytes, int(limits.Bytes))
}

// withRoom moves an unsealed batch to a buffer with room for a body of n bytes, and releases b.
func (b *batch) withRoom(n int) *batch {
	larger := b.pool.get(n)
	size := copy(larger.body(n), b.body(int(b.bodyBytes())))
	larger.setTail(size, len(b.tail), b.count, b.payloadSize)
	larger.places, larger.traces = b.places, append(larger.traces, b.traces...)
	b.release()
	return larger
}
