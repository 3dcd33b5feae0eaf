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
	"felix/internal/felix/resend"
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
//  1. enqueue puts it into the worker's queue, in a frame of its own or in one that it joins; see publisher_queue.go.
//  2. writeLoop writes that frame to the stream, together with other small ones if any are waiting.
//  3. If the batch wants an acknowledgement (ack), readLoop reads it; see publisher_ack.go.
//
// If the connection is lost, the worker may go on with another; see publisher_resume.go. If the stream fails, the worker ends
// for good or reconnects; see fail.
//
// Write blocks for as long as the broker does not read. Acks must be handled meanwhile, so mu is
// never held during a Write.
type worker struct {
	publisher *Publisher
	index     int           // position in Publisher.workers
	flags     wire.Flags    // the binary frame types that the broker supports
	lastID    atomic.Uint64 // the most recently assigned request id

	queue sendQueue     // closed after the last Publish has returned
	ended chan struct{} // closed when the worker has failed for good

	// Replaced under mu: by writeLoop while no readLoop runs, and by readLoop when it resumes.
	stream *quic.Stream
	in     *frameReader // reads the acks

	// Replaced only by writeLoop, under mu, while no readLoop runs.
	out        io.WriteCloser // kept, or else stream
	kept       *resend.Writer // nil unless the stream can be resumed
	life       string         // of the broker, if it can
	readerDone chan struct{}  // closed when readLoop returns

	refusals atomic.Uint64 // that were read on the stream, and on those that it resumes

	// Owned by writeLoop.
	group         []*outFrame // of the current write
	encoder       frameWriter // for the current stream
	wakeupBatches uint64      // batches written since writeLoop last waited for work
	wakeupBytes   uint64      // bytes written in the same period

	series  wire.Series // of the latest attempt at a stream; owned by readLoop while that runs
	hurried bool        // Close has ended the wait for the subscriptions; owned by writeLoop

	mu          sync.Mutex
	streamState // guarded by mu

	workerCounters // for Publisher.Stats
}

// streamState is what writeLoop, readLoop and the ack timer share about a worker's stream.
type streamState struct {
	outstanding fifo.Queue[*outFrame] // requests that wait for an ack, including those being written
	err         *WorkerError          // why the stream failed; nil while it works
	final       bool                  // no other stream will follow, and ended is closed
	firstLoss   *WorkerError          // the first failure that left batches unconfirmed
	unflushed   *WorkerError          // the latest such failure, until Flush has reported it
	// sentAll is true when every accepted batch is written and the client's half of the stream is
	// about to close. Only then may the broker end its half.
	sentAll bool

	// Set while readLoop is looking for another stream. resuming is closed when that is over.
	resuming     chan struct{}
	stopResuming context.CancelFunc

	checks streamChecks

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
		queue:     sendQueue{depth: p.cfg.PublishQueueDepth, work: make(chan struct{}, 1)},
		ended:     make(chan struct{}),
	}
	w.outstanding = fifo.WithRoom[*outFrame](4) // initial capacity; the byte budget bounds its growth
	w.ackTimer = time.AfterFunc(time.Hour, w.checkAckTimeout)
	w.ackTimer.Stop() // created stopped; setAckTimer starts the timer
	return w
}

// writeLoop writes frames until the queue is closed. Then it closes the client's half of the
// stream. After the worker has failed, writeLoop still empties the queue and fails each frame,
// because a call of Publish may be adding one.
func (w *worker) writeLoop() {
	var written uint64 // batches of the previous write
	for w.queue.await(w.recordWakeup) {
		if written >= backlogBatches {
			runtime.Gosched()
		}
		w.group, written = w.queue.take(w.group), 0
		if marker := w.group[0]; marker.flushMarker {
			w.recordWakeup() // now, because the caller of Flush may read the statistics next
			w.passMarker(marker)
			continue
		}
		for _, f := range w.group {
			written += f.carries.batches
		}
		w.wakeupBatches += written
		w.write()
	}
	w.recordWakeup()
	w.closeSendSide()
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
func (w *worker) passMarker(marker *outFrame) {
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
	var failure error
	if w.final {
		failure = w.err
	} else if w.unflushed != nil {
		failure = w.unflushed
	}
	refusal := w.checks.unflushed
	w.unflushed, w.checks.unflushed = nil, nil
	return withRefusal(failure, refusal)
}

// write sends the frames in w.group.
func (w *worker) write() {
	if workerErr := w.beginWrite(); workerErr != nil {
		w.failUnsent(workerErr)
		return
	}
	w.encoder.refusals = w.refusals.Load()
	out, frames := w.encoder.encode(w.group)
	size := uint64(len(out.b))
	w.wakeupBytes += size
	start := time.Now()
	_, err := w.out.Write(out.b)
	end := time.Now()
	putBuffer(out)
	w.writeNs.Add(int64(end.Sub(start)))
	w.writeCalls.Add(1)
	if err != nil {
		w.failWrite(err, end)
		return
	}
	w.wireBytes.Add(size)
	w.wireFrames.Add(frames)
	w.finishWrite(start, end)
}

// beginWrite records the batches in w.group as sent. It must precede Write, because an ack can
// arrive before Write returns. If the worker has ended, beginWrite records the batches as lost
// instead and returns the worker's error. A worker that can reconnect does so first.
func (w *worker) beginWrite() *WorkerError {
	w.lockWhenReady()
	workerErr := w.err
	if workerErr == nil {
		w.unjoin()
		w.addStreamChecks()
	}
	for _, f := range w.group {
		switch {
		case workerErr != nil:
			w.lost.add(f)
		case f.wantsAck():
			f.noAckBefore = w.noAckSent
			w.outstanding.Push(f)
		default:
			w.noAckSent.add(f)
		}
	}
	w.mu.Unlock()
	return workerErr
}

// finishWrite follows a successful Write of w.group. It starts the ack timeout for the batches that
// want an ack, and resolves the others.
func (w *worker) finishWrite(start, end time.Time) {
	w.mu.Lock()
	for _, f := range w.group {
		f.sentAt = end
	}
	w.setAckTimer(w.publisher.cfg.AckTimeout)
	w.mu.Unlock()

	for _, f := range w.group {
		for _, id := range f.traces {
			w.traceWrite(id, start, end)
		}
		w.written.add(f)
		if !f.wantsAck() { // the others keep their bytes of the budget until they resolve
			w.publisher.admission.release(f.budgetBytes)
			f.resolve(nil, end)
		}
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
		w.out.Close() // ends only the client's half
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
		if w.resuming != nil {
			w.stopResuming()
		}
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
	var waiting []*outFrame
	for w.outstanding.Len() > 0 {
		f := w.outstanding.Pop()
		waiting = append(waiting, f)
		flushing = f.flushMarker
		if !f.flushMarker {
			w.lost.add(f)
			unconfirmed.add(f)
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
	for _, f := range waiting {
		if f.carries.batches > 0 {
			w.publisher.admission.release(f.budgetBytes)
			w.publisher.countFailed(f, workerErr)
		}
		f.resolve(workerErr, now)
	}
}

// cancelStream unblocks writeLoop and readLoop. The caller must hold w.mu.
func (w *worker) cancelStream(cause FailCause) {
	code := quic.StreamErrorCode(transport.CodeProtocol)
	if cause == CauseClosed {
		code = quic.StreamErrorCode(transport.CodeDone)
	}
	if w.kept != nil {
		w.kept.End(w.err)
	}
	if w.resuming != nil {
		w.stopResuming()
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
	for _, f := range w.group {
		putBuffer(f.buf)
		f.buf = nil
		w.publisher.admission.release(f.budgetBytes)
		w.publisher.countFailed(f, err)
		f.resolve(err, now)
	}
}

// failWrite ends the worker after Write has failed with err for w.group.
func (w *worker) failWrite(err error, at time.Time) {
	w.awaitFinalAcks(err)
	w.failStream(fmt.Errorf("write: %w", err))
	w.mu.Lock()
	workerErr := w.err // not always err: readLoop may have ended the worker first
	w.mu.Unlock()
	for _, f := range w.group {
		if !f.wantsAck() { // batches that expect an ack are resolved through w.outstanding
			w.publisher.admission.release(f.budgetBytes)
			w.publisher.countFailed(f, workerErr)
			f.resolve(workerErr, at)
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
