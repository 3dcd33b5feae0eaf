package client

import (
	"fmt"
	"time"
)

// This file enforces Config.AckTimeout: a worker fails if the broker takes too long to acknowledge
// a batch. The batches that wait for an ack are in w.outstanding, oldest first.
//
// All batches share one timer, which checks the oldest batch when it fires. The alternative, a read
// deadline that is moved for every ack, would cost two locks and a wake-up of the reader per ack.

// setAckTimer schedules checkAckTimeout to run after d. It does nothing if the timer is already
// running, the worker has failed or no batch is waiting for an ack. The caller must hold w.mu.
func (w *worker) setAckTimer(d time.Duration) {
	if w.ackTimerSet || w.err != nil || w.outstanding.Len() == 0 {
		return
	}
	w.ackTimerSet = true
	w.ackTimer.Reset(d)
}

// checkAckTimeout runs when the ack timer fires. It fails the worker if the oldest batch was written at
// least AckTimeout ago. Otherwise it resets the timer to that batch's deadline.
func (w *worker) checkAckTimeout() {
	timeout := w.publisher.cfg.AckTimeout
	w.mu.Lock()
	w.ackTimerSet = false
	if w.outstanding.Len() == 0 || w.err != nil {
		w.mu.Unlock()
		return
	}
	oldest := *w.outstanding.Front() // never a flush marker: markers are popped with the preceding batch
	remaining := timeout
	if !oldest.sentAt.IsZero() { // zero means that Write has not returned, and the ack is not late yet
		remaining -= time.Since(oldest.sentAt)
	}
	if remaining > 0 {
		w.setAckTimer(remaining)
		w.mu.Unlock()
		return
	}
	missingAcks := w.outstanding.Len()
	w.mu.Unlock()
	w.fail(CauseTimeout, fmt.Errorf("no ack of request %d within %v (%d outstanding)",
		oldest.requestID, timeout, missingAcks))
}
