package client

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/felix/fifo"
	"felix/internal/felix/wire"
)

// A sendQueue holds the batches that wait for a worker's writeLoop. docs/reference/broker.md describes it as checkpoint 2.
//
// A batch of one message joins the newest frame of the queue, if that has only such batches for the same logical stream and
// ack mode. They then travel as one, which spares the client and the broker most of their work for each message. Nothing waits
// for company: a frame grows only while writeLoop is busy with earlier ones. A batch takes its place in the queue and its bytes
// of the budget whether it has joined or not, so joining lets no more messages wait.
type sendQueue struct {
	depth   int           // Config.PublishQueueDepth
	work    chan struct{} // wakes writeLoop
	joining atomic.Bool   // the latest batch has joined a frame, so the next one is likely to

	mu        sync.Mutex
	frames    fifo.Queue[*outFrame] // and flush markers, oldest first
	places    int                   // taken by the batches of those frames, and by the markers
	bytes     int                   // of those frames
	markers   int
	open      openFrame
	next      nextWrite
	limits    wire.JoinLimits // of the broker on the current stream
	waiting   []*queueWait    // for a place, oldest first
	spareWait *queueWait      // saves an allocation
	asleep    bool            // writeLoop waits for work
	closed    bool
	slab      frameSlab
	counts    queueCounts
}

// openFrame is the newest frame of a queue, while batches may join it.
type openFrame struct {
	frame *outFrame // nil if there is none
	spare []Ack     // for the next batches that join
}

// nextWrite has the frames that have left a queue, and that writeLoop has yet to take.
type nextWrite struct {
	frames    []*outFrame
	bytes     int
	gathering bool // writeLoop has finished the previous write
}

// queueCounts are a queue's contribution to PublisherStats.
type queueCounts struct {
	accepted     tally
	payloadBytes uint64
	highWater    int // of sendQueue.places
	waited       time.Duration
}

// An encodedBatch is one call of Publish, ready to be queued. With flushMarker, it stands for a call of Flush.
type encodedBatch struct {
	frameContent
	payloadBytes int
}

// A queueWait is a batch that waits for a place in a full queue.
type queueWait struct {
	batch  encodedBatch
	placed chan *Ack
}

// enqueue puts a batch into the worker's queue, which takes over its buffer and its bytes of the budget. It blocks while the
// queue is full, until ctx is done, the Publisher closes or the worker ends.
func (w *worker) enqueue(ctx context.Context, b *encodedBatch) (*Ack, error) {
	q := &w.queue
	q.mu.Lock()
	if q.places < q.depth || len(q.waiting) == 0 && q.gather() {
		a := q.place(b)
		q.unlockAndWake()
		return a, nil
	}
	wait := q.spareWait
	if wait == nil {
		wait = &queueWait{placed: make(chan *Ack, 1)}
	}
	wait.batch, q.spareWait = *b, nil
	q.waiting = append(q.waiting, wait)
	q.mu.Unlock()

	var a *Ack
	var err error
	start := time.Now()
	select {
	case a = <-wait.placed:
	case <-ctx.Done():
		err = ctx.Err()
	case <-w.publisher.closing:
		err = errPublisherClosed
	case <-w.ended:
		err = w.failure()
	}
	waited := time.Since(start)

	q.mu.Lock()
	defer q.mu.Unlock()
	q.counts.waited += waited
	if a == nil && !q.withdraw(wait) { // it has got its place just now
		a, err = <-wait.placed, nil
	}
	wait.batch, q.spareWait = encodedBatch{}, wait
	return a, err
}

// withdraw ends a wait for a place, and reports whether it was still going on.
func (q *sendQueue) withdraw(wait *queueWait) bool {
	i := slices.Index(q.waiting, wait)
	if i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	return i >= 0
}

func (q *sendQueue) unlockAndWake() {
	wake := q.asleep
	q.asleep = false
	q.mu.Unlock()
	if wake {
		q.work <- struct{}{}
	}
}

// place adds a batch to a queue that has room for it. The caller must hold q.mu.
func (q *sendQueue) place(b *encodedBatch) *Ack {
	if b.mayJoin() {
		payload := b.buf.b[len(b.buf.b)-b.payloadBytes:]
		if a := q.join(&joiner{b.scope, b.ackMode, payload, b.budgetBytes, b.traces}); a != nil {
			putBuffer(b.buf)
			q.joining.Store(true)
			return a
		}
	}
	if q.joining.Load() {
		q.joining.Store(false)
	}
	q.takePlace(b.carries, b.payloadBytes)
	f := q.slab.next()
	f.frameContent = b.frameContent
	q.frames.Push(f)
	if f.flushMarker {
		q.markers++
	} else {
		q.bytes += len(f.buf.b)
	}
	q.open = openFrame{}
	if b.mayJoin() {
		q.open = openFrame{frame: f}
	}
	return &f.first
}

func (q *sendQueue) takePlace(batch tally, payloadBytes int) {
	q.places++
	q.counts.highWater = max(q.counts.highWater, q.places)
	q.counts.accepted = q.counts.accepted.plus(batch)
	q.counts.payloadBytes += uint64(payloadBytes)
}

// A joiner is a batch of one message, as far as the frame that it joins needs to know it.
type joiner struct {
	scope       wire.Scope
	ackMode     wire.AckMode
	payload     []byte
	budgetBytes int64
	traces      []uint64
}

// tryJoin is join, unless the queue is full.
func (q *sendQueue) tryJoin(b *joiner) *Ack {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.places == q.depth {
		return nil
	}
	return q.join(b)
}

// join copies a message into the open frame, or returns nil if it needs a frame of its own. The caller must hold q.mu, and the
// queue must have room.
func (q *sendQueue) join(b *joiner) *Ack {
	o := &q.open
	f := o.frame
	if f == nil || b.ackMode != f.ackMode || b.scope != f.scope {
		return nil
	}
	payload := b.payload
	size := wire.JoinedLen(f.buf.b, payload)
	if !q.limits.Admits(int(f.carries.messages)+1, size-wire.HeaderLen) {
		return nil
	}
	if size > cap(f.buf.b) {
		const growth = 8
		moreLikeThis := int(min(q.limits.Messages, uint64(q.depth))-f.carries.messages) * (size - len(f.buf.b))
		larger := getBuffer(min(growth*size, len(f.buf.b)+moreLikeThis, wire.HeaderLen+int(q.limits.Bytes)))
		larger.b = append(larger.b, f.buf.b...)
		putBuffer(f.buf)
		f.buf = larger
	}
	q.bytes += size - len(f.buf.b)
	f.buf.b = wire.JoinPayload(f.buf.b, f.tailAt, payload)
	single := tally{batches: 1, messages: 1}
	q.takePlace(single, len(payload))
	f.carries = f.carries.plus(single)
	f.budgetBytes += b.budgetBytes
	f.traces = append(f.traces, b.traces...)

	if len(o.spare) == 0 {
		o.spare = make([]Ack, min(slabFrames*(f.carries.batches-1), maxSpareAcks))
	}
	a := &o.spare[0]
	a.frame, a.index, o.spare = f, int32(f.carries.batches-1), o.spare[1:]
	return a
}

// maxSpareAcks is the most Acks that one allocation makes for the batches that join a frame.
const maxSpareAcks = 56

// await tells the queue that no write is in progress, and blocks until there is a frame or a marker. It calls beforeSleep first
// if there is none. It returns false if the queue is closed and empty.
func (q *sendQueue) await(beforeSleep func()) bool {
	for {
		q.mu.Lock()
		q.next.gathering = true
		if len(q.waiting) > 0 && q.gather() {
			q.placeWaiting()
		}
		hasWork, closed := q.frames.Len()+len(q.next.frames) > 0, q.closed
		q.asleep = !hasWork && !closed
		q.mu.Unlock()
		if hasWork || closed {
			return hasWork
		}
		beforeSleep()
		<-q.work
	}
}

// burstBytes is what quic-go sends at once however long the round trip is: ten packets. What exceeds it waits for the pacer, and
// costs both ends another round through the scheduler and the kernel. Such rounds are most of the work with many busy clients.
const burstBytes = 13500

// gather empties the queue into the next write, if no write is in progress and the next one stays within a burst. A full queue
// of small messages would make only a small write. A worker still holds no more than a queue and a write. The caller must hold q.mu.
func (q *sendQueue) gather() bool {
	if !q.next.gathering || q.markers > 0 || q.next.bytes+q.bytes > burstBytes {
		return false
	}
	for q.frames.Len() > 0 {
		q.moveOn()
	}
	return true
}

// moveOn moves the oldest frame of the queue into the next write. The caller must hold q.mu.
func (q *sendQueue) moveOn() {
	f := q.frames.Pop()
	q.places -= max(1, int(f.carries.batches))
	if f == q.open.frame {
		q.open = openFrame{}
	}
	q.next.frames = append(q.next.frames, f)
	if f.flushMarker {
		q.markers--
		return
	}
	q.bytes -= len(f.buf.b)
	q.next.bytes += len(f.buf.b)
}

// take returns the frames for the next write: the oldest one and, if that is small, the small ones behind it. A flush marker
// is taken alone. It must follow a successful await, and never waits for more. spare is the result of the previous call.
func (q *sendQueue) take(spare []*outFrame) []*outFrame {
	q.mu.Lock()
	defer q.mu.Unlock()
	limit := joinLimitBytes
	if q.next.bytes+q.bytes < 2*burstBytes { // the rest is better kept for the next burst
		limit = burstBytes
	}
	for q.frames.Len() > 0 {
		f := *q.frames.Front()
		alone := f.flushMarker || len(f.buf.b) >= smallFrameBytes
		if len(q.next.frames) > 0 && (alone || q.next.bytes+len(f.buf.b) > limit) {
			break
		}
		if q.moveOn(); alone {
			break
		}
		// The batch of a single waiting publisher is better kept for the frame that this publisher is about to fill.
		if q.frames.Len() == 0 && len(q.waiting) > 1 {
			q.placeWaiting()
		}
	}
	group := q.next.frames
	q.next = nextWrite{frames: spare[:0]}
	q.placeWaiting()
	return group
}

// placeWaiting gives the free places to the batches that have waited longest. The caller must hold q.mu.
func (q *sendQueue) placeWaiting() {
	n := min(len(q.waiting), q.depth-q.places)
	for _, wait := range q.waiting[:n] {
		wait.placed <- q.place(&wait.batch)
	}
	q.waiting = slices.Delete(q.waiting, 0, n)
}

// setLimits takes the limits of the broker on a new stream.
func (q *sendQueue) setLimits(limits wire.JoinLimits) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.limits = wire.JoinLimits{Messages: limits.Messages, Bytes: min(limits.Bytes, burstBytes-wire.HeaderLen)}
}

// close lets writeLoop end once the queue is empty. No call of enqueue may be in progress, or follow.
func (q *sendQueue) close() {
	q.mu.Lock()
	q.closed = true
	q.unlockAndWake()
}

func (q *sendQueue) snapshot() queueCounts {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.counts
}
