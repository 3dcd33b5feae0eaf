package client

import (
	"errors"
	"fmt"
	"io"
	"time"

	"felix/internal/wire"
)

// readLoop reads the broker's acks, which arrive on the same stream on which the worker sends its
// batches. It returns when the broker ends its half of the stream or the worker fails.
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

// handleReadError ends the worker, unless the broker has ended its half of the stream in order. It
// may do that only after the client has ended the other half and received every ack. Then the
// broker has read everything, and also the batches without acks.
func (w *worker) handleReadError(err error) {
	if !errors.Is(err, io.EOF) {
		w.failStream(fmt.Errorf("read ack: %w", err))
		return
	}
	w.mu.Lock()
	missing := w.outstanding.Len()
	inOrder := w.sentAll && missing == 0 && w.err == nil
	if inOrder {
		w.noAckRead = w.noAckSent
	}
	w.mu.Unlock()
	if !inOrder {
		w.fail(CauseBroker, fmt.Errorf("the broker ended the publish stream before it sent %d acks", missing))
	}
}

// resolveOldest resolves the oldest outstanding batch with the reply. Acks arrive in the order of
// their requests. An error means that the reply belongs to another request, so no later ack can be
// trusted.
func (w *worker) resolveOldest(r reply) error {
	// The lock is kept until the end. Otherwise a Flush that finds nothing outstanding could return
	// before this ack has resolved.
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
	w.noAckRead = a.noAckBefore // the broker reads in order, so it has read all batches before a
	w.publisher.admission.release(a.budgetBytes)
	now := time.Now()
	if r.refused {
		w.publisher.countRefused(a, r.refusal)
		a.resolve(&PublishError{Message: r.refusal}, now)
	} else {
		w.acked.add(a)
		a.resolve(nil, now)
	}
	// Calls of Flush that waited for this batch are done now.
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
		// It names no request id, so it ends the worker, not one publish.
		return reply{}, &BrokerError{m.Message}
	}
	return reply{}, fmt.Errorf("%q message on a publish stream", m.Type())
}

// setAckTimer starts the worker's timer, unless it is running already or no batch waits for an ack.
// The caller holds w.mu.
//
// There is one timer for all batches, which checks the oldest one when it fires. The alternative, a
// read deadline that every ack moves, would cost each ack two locks and a wake-up of the reader.
func (w *worker) setAckTimer(d time.Duration) {
	if w.ackTimerSet || w.err != nil || w.outstanding.Len() == 0 {
		return
	}
	w.ackTimerSet = true
	w.ackTimer.Reset(d)
}

// checkAckTimeout is called by the timer. It ends the worker if the oldest batch has waited for
// AckTimeout since it was written. Otherwise it sets the timer to the moment when that will be so.
func (w *worker) checkAckTimeout() {
	timeout := w.publisher.cfg.AckTimeout
	w.mu.Lock()
	w.ackTimerSet = false
	if w.outstanding.Len() == 0 || w.err != nil {
		w.mu.Unlock()
		return
	}
	a := *w.outstanding.Front() // never a Flush: it is removed together with the ack before it
	left := timeout
	if !a.sentAt.IsZero() { // zero means that Write has not returned, and the ack is not late yet
		left -= time.Since(a.sentAt)
	}
	if left > 0 {
		w.setAckTimer(left)
		w.mu.Unlock()
		return
	}
	n := w.outstanding.Len()
	w.mu.Unlock()
	w.fail(CauseTimeout, fmt.Errorf("no ack of request %d within %v (%d outstanding)",
		a.requestID, timeout, n))
}
