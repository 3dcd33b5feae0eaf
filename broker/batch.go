package broker

import (
	"encoding/binary"
	"math/bits"
	"sync"
	"sync/atomic"

	"felix/broker/internal/chain"
	"felix/internal/felix/wire"
)

// A batch holds the messages of one publish, or of several that were joined, in a pooled, reference-counted buffer, so that all
// subscribers can share a single copy. The publish frame is read into the buffer, and the event
// frames for subscribers are written from it. The messages are immutable after seal and can be read
// without a lock.
//
// Sharing the buffer works because both kinds of frame end with the same tail:
//
//	count | length 1 | payload 1 | length 2 | payload 2 | ...
//
// Only the bytes in front of the tail change:
//
//	as read:     | room (eventHeadBytes) | start of the publish body | tail |
//	after seal:  | unused                               | event head | tail |
//
// A batch comes from batchPool.get. Its owner fills body and calls setTail. The stream calls seal
// when it publishes the batch, and the last release returns the batch to the pool.
type batch struct {
	pool    *batchPool
	refs    atomic.Int32
	holders atomic.Int32 // subscriptions that hold the batch; together they have one reference

	buf         []byte // eventHeadBytes of room, then the body of the publish frame
	tail        []byte // a slice of buf
	tailStart   int    // the index of tail in buf
	count       int    // number of payloads
	payloadSize int    // total payload bytes, excluding the length prefixes
	places      int    // that it takes in a queue; see request_join.go

	// Set by seal.
	frame      []byte // complete event frame (header, optional offset, tail); a slice of buf
	hasOffset  bool   // whether frame includes baseOffset
	baseOffset uint64 // sequence number of the first payload in its stream

	ingress inFlightPublish // a value, to avoid an allocation per publish

	traces []uint64 // the ids of its publishes that Config.Trace follows
}

// inFlightPublish is the state of a publish from its admission until it has been offered to all
// subscriptions. It is guarded by the broker's ingress.mu.
type inFlightPublish struct {
	// The publish is charged to the byte budgets of its connection and of its tenant.
	held           int64 // bytes charged to each of the two
	conn           *budget
	tenant         *budget
	connOvertook   uint64 // the result of conn.take, to be passed to conn.release
	tenantOvertook uint64 // the same for tenant

	// It then waits in the publish queue of its stream, called a lane.
	cost  int64             // what executing the batch takes of its tenant's turn; see bytesPerTurn
	slot  slotState         // whether the batch holds a slot in the publish queue
	slots int               // how many it holds
	link  chain.Link[batch] // entry in the lane
	waits *admissionWait    // set if the publisher had to wait for a slot

	ack deferredAck // sent once all subscriptions have been offered the batch
}

// Sizes of the integer fields of an event frame.
const (
	offsetBytes = 8 // the base offset
	countBytes  = 4 // the number of payloads
	lengthBytes = 4 // the length prefix of each payload
)

// eventHeadBytes is the length of the longest event frame head: a frame header and a base offset.
// A buffer begins with this much room, so that seal can write the head in front of any tail.
const eventHeadBytes = wire.HeaderLen + offsetBytes

// body returns the part of the buffer for a publish frame's body of n bytes.
func (b *batch) body(n int) []byte { return b.buf[eventHeadBytes : eventHeadBytes+n] }

// setTail marks the last tailLen bytes of a body of bodyLen bytes as the tail.
func (b *batch) setTail(bodyLen, tailLen, count, payloadSize int) {
	end := eventHeadBytes + bodyLen
	b.tailStart = end - tailLen
	b.tail = b.buf[b.tailStart:end]
	b.count = count
	b.payloadSize = payloadSize
}

// seal turns the publish frame into an event frame in place. It writes the event head, with or
// without baseOffset, over the bytes in front of the tail, which are no longer needed. Subscribers
// that need the other form are sent a separate head followed by the tail.
func (b *batch) seal(baseOffset uint64, hasOffset bool) {
	b.baseOffset = baseOffset
	b.hasOffset = hasOffset
	frameStart := b.tailStart - wire.EventHeaderLen(hasOffset)
	frameEnd := b.tailStart + len(b.tail)
	// Appending to an empty slice of buf writes into buf itself, so the result is not needed.
	wire.AppendEventHeader(b.buf[frameStart:frameStart], len(b.tail), hasOffset, baseOffset)
	b.frame = b.buf[frameStart:frameEnd]
}

// The broker's limits measure a batch in four ways: frameBytes, memoryBytes, bodyBytes and bufferBytes.

// frameBytes returns the size of the event frame without an offset. Subscriber queues count this size.
func (b *batch) frameBytes() int64 { return int64(wire.HeaderLen + len(b.tail)) }

// batchOverheadBytes is the memory overhead of a batch of tiny messages, rounded up: the smallest buffer
// plus the batch struct.
const batchOverheadBytes = 1024

// memoryBytes returns the size charged, once, to the memory limit shared by all subscriptions. Without
// batchOverheadBytes, unread messages of a few bytes could occupy thirty times the limit.
func (b *batch) memoryBytes() int64 { return b.frameBytes() + batchOverheadBytes }

// bodyBytes returns the size of the publish frame's body. Admission counts this size.
func (b *batch) bodyBytes() int64 {
	beforeTail := b.tailStart - eventHeadBytes
	return int64(beforeTail + len(b.tail))
}

// bufferBytes returns the size of the whole buffer, which can exceed the frame in it. The replay
// ring counts this size.
func (b *batch) bufferBytes() int64 { return int64(cap(b.buf)) }

// itemsFrom skips the first n payloads. It returns the remaining payloads, each with its length
// prefix, and their count.
func (b *batch) itemsFrom(n int) (items []byte, count int) {
	items = b.tail[countBytes:]
	for range n {
		length := binary.BigEndian.Uint32(items)
		items = items[lengthBytes+length:]
	}
	return items, b.count - n
}

// nextOffset returns the offset of the next batch's first payload.
func (b *batch) nextOffset() uint64 { return b.baseOffset + uint64(b.count) }

// retain adds a reference, which the caller must release.
func (b *batch) retain() { b.refs.Add(1) }

// release drops one reference. The last one returns the buffer to the pool.
func (b *batch) release() {
	switch n := b.refs.Add(-1); {
	case n == 0:
		b.pool.put(b)
	case n < 0:
		// The buffer may already be in use for another batch. Continuing could mix up messages.
		panic("broker: batch released twice")
	}
}

// batchPool keeps unused batches by the size class of their buffer.
type batchPool struct {
	live    atomic.Int64 // batches in use; tests check that it returns to 0
	classes [numClasses]sync.Pool
}

// get returns a batch with room for a body of n bytes. The caller owns the only reference.
func (p *batchPool) get(n int) *batch {
	p.live.Add(1)
	class, size := sizeClass(eventHeadBytes + n)
	b, _ := p.classes[class].Get().(*batch)
	if b == nil {
		b = &batch{pool: p, buf: make([]byte, size)}
	}
	b.places, b.traces = 1, b.traces[:0]
	b.refs.Store(1)
	return b
}

func (p *batchPool) put(b *batch) {
	b.tail = nil
	b.frame = nil
	// An unused batch must not keep its publisher's connection in memory.
	b.ingress.conn = nil
	b.ingress.ack = deferredAck{}
	class, _ := sizeClass(len(b.buf))
	p.classes[class].Put(b)
	p.live.Add(-1)
}

// Size classes begin at 512 bytes, with four steps from one power of two to the next. So a buffer
// is at most 25 % larger than needed. For example, 64 payloads of 4 KiB with their headers need a
// little more than 256 KiB, and get 320. With plain powers of two they would get 512.
const (
	minClassBits  = 9
	maxClassBits  = 31
	stepsPerPower = 4
	numClasses    = (maxClassBits-minClassBits)*stepsPerPower + 1
)

// sizeClass returns the smallest class with buffers of at least n bytes, and the size of its
// buffers.
func sizeClass(n int) (class, size int) {
	if n <= 1<<minClassBits {
		return 0, 1 << minClassBits
	}
	exponent := bits.Len(uint(n-1)) - 1
	power := 1 << exponent // the largest power of two below n
	step := power / stepsPerPower
	steps := (n - power + step - 1) / step // from power up to n, rounded up: 1 to 4
	classOfPower := (exponent - minClassBits) * stepsPerPower
	return classOfPower + steps, power + steps*step
}
