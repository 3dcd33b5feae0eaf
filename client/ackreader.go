package client

import (
	"errors"
	"fmt"
	"io"
	"time"

	"felix/internal/wire"
)

// readLoop reads the broker's acknowledgements (acks) and resolves the published batches that they
// answer. The acks arrive on the bidirectional QUIC stream to which the worker writes its batches.
// readLoop returns when the broker closes its half of the stream or the worker fails.
func (w *worker) readLoop() {
	for {
		h, body, err := w.in.next()
		if err != nil {
			w.handleReadError(err)
			return
		}
		r, err := parseReply(h, body)
		if err != nil {
			cause := CauseDecode
			if errors.As(err, new(*BrokerError)) {
				cause = CauseBroker
			}
			w.fail(cause, err)
			return
		}
		if err := w.resolveOldest(r); err != nil {
			w.fail(CauseOrder, err)
			return
		}
		if r.endsStream {
			w.fail(CauseBroker, &BrokerError{r.refusal})
			return
		}
	}
}

// handleReadError fails the worker unless err marks a clean shutdown. A shutdown is clean if the broker
// closes its half of the stream after the client has closed the other half and received every ack. In
// that case the broker has read every batch, including the batches sent without acks.
func (w *worker) handleReadError(err error) {
	if !errors.Is(err, io.EOF) {
		w.failStream(fmt.Errorf("read ack: %w", err))
		return
	}
	w.mu.Lock()
	missingAcks := w.outstanding.Len()
	cleanShutdown := w.sentAll && missingAcks == 0 && w.err == nil
	if cleanShutdown {
		w.noAckRead = w.noAckSent
	}
	w.mu.Unlock()
	if !cleanShutdown {
		w.fail(CauseBroker, fmt.Errorf("the broker ended the publish stream before it sent %d acks", missingAcks))
	}
}

// resolveOldest resolves the oldest outstanding batch with r. Acks must arrive in request order, so
// resolveOldest returns an error if r answers any other request. After such an error no later ack can
// be trusted.
func (w *worker) resolveOldest(r reply) error {
	// Hold the lock until the batch has resolved. Otherwise a Flush could find nothing outstanding and
	// return too early.
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.outstanding.Len() == 0 {
		return fmt.Errorf("ack of request %d while none is outstanding", r.requestID)
	}
	a := *w.outstanding.Front()
	if a.requestID != r.requestID {
		return fmt.Errorf("ack of request %d while %d is the oldest outstanding",
			r.requestID, a.requestID)
	}
	w.outstanding.Pop()
	w.noAckRead = a.noAckBefore // the broker reads in order, so it has read all earlier batches
	w.publisher.admission.release(a.budgetBytes)
	now := time.Now()
	if r.refused {
		w.publisher.countRefused(a, r.refusal)
		a.resolve(&PublishError{Message: r.refusal}, now)
	} else {
		w.acked.add(a)
		a.resolve(nil, now)
	}
	// Wake the calls of Flush that were waiting for this batch.
	for w.outstanding.Len() > 0 && (*w.outstanding.Front()).flushMarker {
		w.outstanding.Pop().resolve(nil, now)
	}
	return nil
}

// reply is the broker's answer to one batch.
type reply struct {
	requestID  uint64
	refused    bool
	refusal    string // the broker's reason, if refused
	endsStream bool   // the broker has stopped reading the stream after this refusal
}

// parseReply parses a binary or a JSON answer. If the broker sent an `error` message, parseReply
// returns it as a *BrokerError.
func parseReply(h wire.Header, body []byte) (reply, error) {
	if h.Flags == wire.FlagPublishAck {
		a, err := wire.ParsePublishAck(body)
		if err != nil {
			return reply{}, fmt.Errorf("publish ack: %w", err)
		}
		return reply{requestID: a.RequestID, refused: !a.OK, refusal: a.Err}, nil
	}
	if h.Flags != 0 { // neither an ack nor JSON
		return reply{}, fmt.Errorf("frame with flags %#04x on a publish stream", uint16(h.Flags))
	}
	m, err := wire.ParseMessage(body)
	if err != nil {
		return reply{}, err
	}
	switch m := m.(type) {
	case wire.PublishOK:
		return reply{requestID: m.RequestID}, nil
	case wire.PublishError:
		return reply{
			requestID: m.RequestID, refused: true, refusal: m.Message,
			endsStream: m.Message == wire.MessageTenantMismatch || m.Message == wire.MessageForbidden,
		}, nil
	case wire.Error:
		// The message has no request id, so it fails the whole worker rather than one publish.
		return reply{}, &BrokerError{m.Message}
	}
	return reply{}, fmt.Errorf("%q message on a publish stream", m.Type())
}

// setAckTimer schedules checkAckTimeout to run after d. It does nothing if the timer is already
// running, the worker has failed or no batch is waiting for an ack. The caller must hold w.mu.
//
// All batches share one timer, which checks the oldest batch when it fires. The alternative, a read
// deadline that is moved for every ack, would cost two locks and a wake-up of the reader per ack.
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
	n := w.outstanding.Len()
	w.mu.Unlock()
	w.fail(CauseTimeout, fmt.Errorf("no ack of request %d within %v (%d outstanding)",
		oldest.requestID, timeout, n))
}
