package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/fifo"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

const (
	// smallFrameBytes is the size below which frames are joined into one write. A larger frame is
	// written on its own: joining would cost a copy, and quic-go packs a large write just as well.
	smallFrameBytes = 16 << 10
	// joinLimitBytes is the size at which no more frames are added to a joined write. Each Write is a
	// round trip to the connection's goroutine (tens of microseconds if that goroutine is asleep), so
	// with a backlog, fewer and larger writes are faster.
	joinLimitBytes = 64 << 10
	// After a write of backlogBatches, the worker yields its processor. A busy publisher, its worker and its connection wake each
	// other, and Go runs such a chain for a whole time slice while all other connections wait. With 80 publishers, the yield
	// raised the rate by a sixth, and cut p99 of the queueing delay to a fifth.
	backlogBatches = 32
)

// worker sends a Publisher's batches of messages over one QUIC stream. A batch takes three steps:
//
//  1. enqueue puts it into the worker's queue.
//  2. writeLoop writes it to the stream, joined with other small batches if any are waiting.
//  3. If the batch wants an acknowledgement (ack), readLoop reads it; see publisher_ack.go.
//
// Throughout, a batch is represented by its *Ack, which holds the encoded frame and later the
// outcome. If the stream fails, the worker ends for good or reconnects; see fail.
//
// Write blocks for as long as the broker does not read. Acks must be handled meanwhile, so mu is
// never held during a Write.
type worker struct {
	publisher *Publisher
	index     int           // position in Publisher.workers
	flags     wire.Flags    // the binary frame types that the broker supports
	slab      ackSlab       // creates an Ack for each batch
	lastID    atomic.Uint64 // the most recently assigned request id

	queue chan *Ack     // batches and flush markers; closed after the last Publish has returned
	ended chan struct{} // closed when the worker has failed for good

	// Replaced only by writeLoop, under mu, while no readLoop runs.
	stream     *quic.Stream
	in         *frameReader  // reads the acks
	readerDone chan struct{} // closed when readLoop returns

	// Owned by writeLoop.
	group         []*Ack // the batches of the current write
	joined        []byte // buffer for a write of several frames
	heldBack      *Ack   // taken from the queue, but left for the next write
	wakeupBatches uint64 // batches written since writeLoop last waited for work
	wakeupBytes   uint64 // bytes written in the same period

	series  wire.Series // of the latest attempt at a stream; owned by writeLoop
	hurried bool        // Close has ended the wait for the subscriptions; owned by writeLoop

	mu          sync.Mutex
	streamState // guarded by mu

	workerCounters // for Publisher.Stats
}

// streamState is what writeLoop, readLoop and the ack timer share about a worker's stream.
type streamState struct {
	outstanding fifo.Queue[*Ack] // requests that wait for an ack, including those being written
	err         *WorkerError     // why the stream failed; nil while it works
	final       bool             // no other stream will follow, and ended is closed
	firstLoss   *WorkerError     // the first failure that left batches unconfirmed
	unflushed   *WorkerError     // the latest such failure, until Flush has reported it
	// sentAll is true when every accepted batch is written and the client's half of the stream is
	// about to close. Only then may the broker end its half.
	sentAll bool

	ackTimerSet bool
	ackTimer    *time.Timer // runs checkAckTimeout while ackTimerSet

	// From these counts, Close learns how many batches may not have reached the broker.
	noAckSent tally // batches without acks that were passed to Write
	noAckRead tally // the part of noAckSent that the broker is known to have read
	lost      tally // batches that failed and are not in noAckSent
}

func newWorker(p *Publisher, index int, s *authStream) *worker {
	w := &worker{
		publisher: p,
		index:     index,
		flags:     s.flags,
		series:    s.series,
		queue:     make(chan *Ack, p.cfg.PublishQueueDepth),
		ended:     make(chan struct{}),
	}
	w.outstanding = fifo.WithRoom[*Ack](4) // initial capacity; the byte budget bounds its growth
	w.ackTimer = time.AfterFunc(time.Hour, w.checkAckTimeout)
	w.ackTimer.Stop() // created stopped; setAckTimer starts the timer
	return w
}

// enqueue puts a batch into the worker's queue. It blocks while the queue is full, until ctx is
// done, the Publisher closes or the worker ends.
func (w *worker) enqueue(ctx context.Context, a *Ack) error {
	select {
	case w.queue <- a:
		raise(&w.queueHighWater, int64(len(w.queue)))
		return nil
	default: // the queue is full
	}
	raise(&w.queueHighWater, int64(cap(w.queue)))
	start := time.Now()
	defer func() { w.queueWaitNs.Add(int64(time.Since(start))) }()
	select {
	case w.queue <- a:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-w.publisher.closing:
		return errPublisherClosed
	case <-w.ended:
		return w.failure()
	}
}

// writeLoop writes batches until the queue is closed. Then it closes the client's half of the
// stream. After the worker has failed, writeLoop still empties the queue and fails each batch,
// because a call of Publish may be adding one.
func (w *worker) writeLoop() {
	for first := w.dequeue(); first != nil; first = w.dequeue() {
		if first.flushMarker {
			w.recordWakeup() // now, because the caller of Flush may read the statistics next
			w.passMarker(first)
			continue
		}
		if len(w.group) >= backlogBatches {
			runtime.Gosched()
		}
		frames := w.gather(first)
		w.wakeupBatches += uint64(len(w.group))
		w.wakeupBytes += uint64(len(frames))
		w.write(frames)
	}
	w.recordWakeup()
	w.closeSendSide()
}

// dequeue returns the next batch or marker. It blocks while the queue is empty, and returns nil
// when the queue is closed.
func (w *worker) dequeue() *Ack {
	if a := w.heldBack; a != nil {
		w.heldBack = nil
		return a
	}
	select {
	case a := <-w.queue:
		return a
	default:
		w.recordWakeup() // there is nothing to do until the next batch
		return <-w.queue
	}
}

// recordWakeup records one wake-up of writeLoop in the statistics, with the batches and bytes written
// since the previous record.
func (w *worker) recordWakeup() {
	if w.wakeupBatches > 0 {
		w.writerWakeups.Record(w.wakeupBatches, w.wakeupBytes)
		w.wakeupBatches, w.wakeupBytes = 0, 0
	}
}

// passMarker handles a flush marker, which Flush queues in order to wait for all earlier batches. If no
// batch is waiting for an ack, the marker resolves immediately. Otherwise it joins the outstanding
// queue, and resolveOldest resolves it after the last of those acks.
func (w *worker) passMarker(marker *Ack) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.outstanding.Len() > 0 {
		w.outstanding.Push(marker)
		return
	}
	marker.resolve(w.flushError(), time.Now())
}

// flushError returns the outcome for a flush marker whose turn has come. The caller must hold w.mu.
func (w *worker) flushError() error {
	if w.final {
		return w.err
	}
	if err := w.unflushed; err != nil {
		w.unflushed = nil
		return err
	}
	return nil
}

// gather builds the next write. It collects the given batch and any small batches queued behind it in
// w.group, and returns their concatenated frames. It never waits for more batches: a lone frame is sent
// at once, without a copy.
func (w *worker) gather(first *Ack) (frames []byte) {
	w.group = append(w.group[:0], first)
	frames = first.frame.b
	if len(frames) >= smallFrameBytes {
		return frames
	}
	for len(frames) < joinLimitBytes {
		a := w.tryDequeue()
		if a == nil {
			break
		}
		if a.flushMarker || len(a.frame.b) >= smallFrameBytes {
			w.heldBack = a
			break
		}
		if len(w.group) == 1 { // frames still aliases the first batch's buffer: switch to w.joined
			frames = append(w.joined[:0], frames...)
		}
		frames = append(frames, a.frame.b...)
		w.joined = frames
		w.group = append(w.group, a)
	}
	return frames
}

// tryDequeue returns the next batch or marker in the queue, or nil if the queue is empty or closed.
func (w *worker) tryDequeue() *Ack {
	select {
	case a := <-w.queue:
		return a
	default:
		return nil
	}
}

// write sends frames, the encoded batches in w.group.
func (w *worker) write(frames []byte) {
	if workerErr := w.beginWrite(); workerErr != nil {
		w.failUnsent(workerErr)
		return
	}
	start := time.Now()
	_, err := w.stream.Write(frames)
	end := time.Now()
	w.writeNs.Add(int64(end.Sub(start)))
	w.writeCalls.Add(1)
	if err != nil {
		w.failWrite(err, end)
		return
	}
	w.wireBytes.Add(uint64(len(frames)))
	w.finishWrite(start, end)
}

// beginWrite records the batches in w.group as sent. It must precede Write, because an ack can
// arrive before Write returns. If the worker has ended, beginWrite records the batches as lost
// instead and returns the worker's error. A worker that can reconnect does so first.
func (w *worker) beginWrite() *WorkerError {
	w.lockWhenReady()
	workerErr := w.err
	for _, a := range w.group {
		switch {
		case workerErr != nil:
			w.lost.add(a)
		case a.wantsAck:
			a.noAckBefore = w.noAckSent
			w.outstanding.Push(a)
		default:
			w.noAckSent.add(a)
		}
	}
	w.mu.Unlock()
	return workerErr
}

// finishWrite follows a successful Write of w.group. It starts the ack timeout for the batches that
// want an ack, and resolves the others.
func (w *worker) finishWrite(start, end time.Time) {
	w.mu.Lock()
	for _, a := range w.group {
		a.sentAt = end
	}
	w.setAckTimer(w.publisher.cfg.AckTimeout)
	w.mu.Unlock()

	for _, a := range w.group {
		if a.traced {
			w.traceWrite(a, start, end)
		}
		w.written.add(a)
		w.release(a)
		if !a.wantsAck {
			a.resolve(nil, end)
		}
	}
}

// release frees a batch's frame after Write. For a batch without acks it also returns the bytes to the
// Publisher's budget. A batch that expects an ack keeps its bytes until it resolves.
func (w *worker) release(a *Ack) {
	putBuffer(a.frame)
	a.frame = nil
	if !a.wantsAck {
		w.publisher.admission.release(a.budgetBytes)
	}
}

// closeSendSide tells the broker that no more batches will follow, unless the worker has failed.
func (w *worker) closeSendSide() {
	w.mu.Lock()
	sentAll := w.err == nil
	w.sentAll = sentAll
	w.limitFarewell()
	w.mu.Unlock()
	if sentAll {
		w.stream.Close() // ends only the client's half
	}
}

// farewellWait is how long Close waits for the broker's end of a stream if that has nothing left to confirm.
const farewellWait = 50 * time.Millisecond

// finished reports whether Close has sent all batches, and knows their outcome. The caller must hold w.mu.
func (w *worker) finished() bool {
	return w.sentAll && w.outstanding.Len() == 0 && w.noAckRead == w.noAckSent
}

// limitFarewell keeps a finished worker from waiting for a broker that may be dead. The caller must hold w.mu.
func (w *worker) limitFarewell() {
	if w.finished() {
		w.stream.SetReadDeadline(time.Now().Add(farewellWait))
	}
}

// finalAckWait is how long a worker waits for the last acks and the broker's error message after
// the broker has stopped reading. The broker sends both immediately.
const finalAckWait = time.Second

// fail ends the worker's stream, and the batches that wait for an ack fail at once. Only the first error of
// a stream counts. Unless the worker can reconnect, it ends too, and queued batches fail when writeLoop
// takes them.
func (w *worker) fail(cause FailCause, err error) {
	link := w.publisher.client.link
	final := link == nil || cause == CauseClosed
	w.mu.Lock()
	if final {
		w.endLocked()
	}
	if w.err != nil {
		w.mu.Unlock()
		return
	}
	workerErr := &WorkerError{Worker: w.index, Cause: cause, Err: err}
	w.err = workerErr
	w.ackTimer.Stop()
	unconfirmed := w.noAckSent.minus(w.noAckRead)
	flushing := false
	var waiting []*Ack
	for w.outstanding.Len() > 0 {
		a := w.outstanding.Pop()
		waiting = append(waiting, a)
		flushing = a.flushMarker
		if !a.flushMarker {
			w.lost.add(a)
			unconfirmed.add(a)
		}
	}
	if unconfirmed.batches > 0 {
		w.firstLoss = cmp.Or(w.firstLoss, workerErr)
		w.unflushed = workerErr
	}
	if flushing { // a Flush behind all batches reports this failure
		w.unflushed = nil
	}
	w.cancelStream(cause)
	w.mu.Unlock()

	if !final {
		link.lost(workerErr)
	}
	if final || unconfirmed.batches > 0 {
		w.publisher.client.losses.add(loss{text: "publish worker ended", reason: reasonOf(err)}, unconfirmed.messages)
	}

	now := time.Now()
	for _, a := range waiting {
		if !a.flushMarker {
			w.publisher.admission.release(a.budgetBytes)
			w.publisher.countFailed(a, workerErr)
		}
		a.resolve(workerErr, now)
	}
}

// cancelStream unblocks writeLoop and readLoop. The caller must hold w.mu.
func (w *worker) cancelStream(cause FailCause) {
	code := quic.StreamErrorCode(transport.CodeProtocol)
	if cause == CauseClosed {
		code = quic.StreamErrorCode(transport.CodeDone)
	}
	w.stream.CancelWrite(code)
	if cause == CauseTimeout && !w.final {
		w.stream.SetReadDeadline(time.Now()) // awaitOldStream reads on
	} else {
		w.stream.CancelRead(code)
	}
}

// endLocked ends the worker for good. The caller must hold w.mu, and w.err must be set when it unlocks.
func (w *worker) endLocked() {
	if !w.final {
		w.final = true
		close(w.ended)
	}
}

// failStream ends the worker after an error of its QUIC stream, with the FailCause that fits the
// error.
func (w *worker) failStream(err error) {
	var streamErr *quic.StreamError
	switch {
	case isConnectionError(err):
		w.fail(CauseConnection, &lostError{err})
	case isStop(err):
		w.fail(CauseBroker, &stopError{err})
	case errors.As(err, &streamErr):
		w.fail(CauseBroker, err)
	case errors.Is(err, io.EOF):
		w.fail(CauseBroker, errors.New("the broker ended the publish stream"))
	default:
		w.fail(CauseDecode, err)
	}
}

// failure returns the error with which the worker ended, or nil if it has not ended.
func (w *worker) failure() error {
	select {
	case <-w.ended:
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.err
	default: // the usual case needs no lock
		return nil
	}
}

// unconfirmed returns how many batches have an unknown outcome, and the first reason.
func (w *worker) unconfirmed() (tally, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var err error
	if first := cmp.Or(w.firstLoss, w.err); first != nil { // a nil *WorkerError in err would not compare equal to nil
		err = first
	}
	return w.noAckSent.minus(w.noAckRead).plus(w.lost), err
}

// failUnsent fails the batches in w.group, which were not passed to Write.
func (w *worker) failUnsent(err *WorkerError) {
	now := time.Now()
	for _, a := range w.group {
		putBuffer(a.frame)
		a.frame = nil
		w.publisher.admission.release(a.budgetBytes)
		w.publisher.countFailed(a, err)
		a.resolve(err, now)
	}
}

// failWrite ends the worker after Write has failed with err for w.group.
func (w *worker) failWrite(err error, at time.Time) {
	w.awaitFinalAcks(err)
	w.failStream(fmt.Errorf("write: %w", err))
	w.mu.Lock()
	workerErr := w.err // not always err: readLoop may have ended the worker first
	w.mu.Unlock()
	for _, a := range w.group {
		w.release(a)
		if !a.wantsAck { // batches that expect an ack are resolved through w.outstanding
			w.publisher.countFailed(a, workerErr)
			a.resolve(workerErr, at)
		}
	}
}

// awaitFinalAcks waits up to finalAckWait for readLoop to end the worker, if the write error err means
// that the broker has stopped reading. The remaining acks and the broker's error message can arrive
// after the write has failed.
func (w *worker) awaitFinalAcks(err error) {
	var stopped *quic.StreamError
	if !errors.As(err, &stopped) || !stopped.Remote {
		return
	}
	select {
	case <-w.readerDone:
	case <-time.After(finalAckWait):
	}
}

// batchState is what a worker needs to know about a published batch while it sends the batch and
// waits for the broker's acknowledgement (ack). It is embedded in the batch's Ack, so that it needs
// no allocation of its own, and is unused once the Ack has resolved.
type batchState struct {
	// Set by Publish, before the batch is queued.
	frame       *buffer // the encoded frame; nil after the write
	requestID   uint64  // identifies the batch in the broker's ack; 0 without acks
	budgetBytes int64   // bytes taken from Config.PublishInflightBytes
	messages    uint64  // number of messages in the batch
	traceID     uint64  // id for Config.Trace, if traced
	traced      bool    // Config.Trace follows this batch
	wantsAck    bool    // the broker will send an ack

	// flushMarker marks a placeholder that Flush queues instead of a batch. It has no frame, and
	// resolves after all earlier batches.
	flushMarker bool

	// noAckBefore counts the batches without acks that were written to the QUIC stream before this
	// batch. The broker reads in order, so this batch's ack also confirms those earlier batches.
	noAckBefore tally
	// sentAt is the time at which Write returned, and zero until then. It is guarded by worker.mu.
	sentAt time.Time
}

// newFlushMarker returns an Ack that stands for no batch. See batchState.flushMarker.
func newFlushMarker() *Ack {
	return &Ack{batchState: batchState{flushMarker: true}}
}

// tally is a number of batches and the messages in them.
type tally struct{ batches, messages uint64 }

// add counts the batch that a stands for.
func (t *tally) add(a *Ack) {
	t.batches++
	t.messages += a.messages
}

func (t tally) plus(u tally) tally {
	return tally{batches: t.batches + u.batches, messages: t.messages + u.messages}
}

func (t tally) minus(u tally) tally {
	return tally{batches: t.batches - u.batches, messages: t.messages - u.messages}
}
