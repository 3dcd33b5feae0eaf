package client

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/transport"
)

// This file ends a worker after an error. A worker never recovers: the first error is kept in w.err,
// and every batch that is still queued or waiting for an ack resolves with that error.

// finalAckWait is how long a worker waits for the last acks and the broker's error message after
// the broker has stopped reading. The broker sends both immediately.
const finalAckWait = time.Second

// fail ends the worker. Batches that wait for an ack fail at once. Queued batches fail when
// writeLoop takes them. Only the first call has an effect.
func (w *worker) fail(cause FailCause, err error) {
	w.mu.Lock()
	if w.err != nil {
		w.mu.Unlock()
		return
	}
	workerErr := &WorkerError{Worker: w.index, Cause: cause, Err: err}
	w.err = workerErr
	w.ackTimer.Stop()
	var waiting []*Ack
	for w.outstanding.Len() > 0 {
		a := w.outstanding.Pop()
		waiting = append(waiting, a)
		if !a.flushMarker {
			w.lost.add(a)
		}
	}
	w.mu.Unlock()
	close(w.ended)

	code := quic.StreamErrorCode(transport.CodeProtocol)
	if cause == CauseClosed {
		code = quic.StreamErrorCode(transport.CodeDone)
	}
	w.stream.CancelWrite(code) // unblocks writeLoop
	w.stream.CancelRead(code)  // unblocks readLoop
	w.publisher.client.cfg.Logger.Warn("publish worker ended",
		"worker", w.index, "cause", string(cause), "error", err, "outstanding", len(waiting))

	now := time.Now()
	for _, a := range waiting {
		if !a.flushMarker {
			w.publisher.admission.release(a.budgetBytes)
			w.publisher.countFailed(a, workerErr)
		}
		a.resolve(workerErr, now)
	}
}

// failStream ends the worker after an error of its QUIC stream, with the FailCause that fits the
// error.
func (w *worker) failStream(err error) {
	var streamErr *quic.StreamError
	switch {
	case isConnectionError(err):
		w.fail(CauseConnection, &lostError{err})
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

// unconfirmed returns how many batches have an unknown outcome, and the worker's error if it has
// ended.
func (w *worker) unconfirmed() (tally, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var err error
	if w.err != nil { // a nil *WorkerError in err would not compare equal to nil
		err = w.err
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
	case <-w.ended:
	case <-time.After(finalAckWait):
	}
}
