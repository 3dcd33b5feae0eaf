package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/resend"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// Ack is the pending outcome of one call of Publish, which sends one batch of messages. It is safe
// for concurrent use. An Ack resolves exactly once, when the first of these happens:
//   - the broker acknowledges or refuses the batch;
//   - the batch was published with AckNone and has been written to QUIC;
//   - the worker that sends the batch fails.
//
// The caller may keep an Ack indefinitely. A retained Ack keeps about 2.5 KiB alive (see frameSlab), but no
// payload.
type Ack struct {
	frame   *outFrame // that carries the batch; nil in the zero Ack, which never resolves
	waiters int32     // calls of Done, less the calls of Wait that have given up; guarded by outcome.mu
	index   int32     // among the batches of the frame
}

// neverResolved is the outcome of every zero Ack.
var neverResolved outcome

// lock locks and returns the outcome of the batch.
func (a *Ack) lock() *outcome {
	o := &neverResolved
	if a.frame != nil {
		o = &a.frame.outcome
	}
	o.mu.Lock()
	return o
}

// Wait blocks until the Ack resolves and returns Err. If ctx is done first, Wait returns ctx's
// error.
func (a *Ack) Wait(ctx context.Context) error {
	// Check first, because Done would allocate a channel.
	o := a.lock()
	resolved, err := o.resolved, o.errOf(a.index)
	o.mu.Unlock()
	if resolved {
		return err
	}
	select {
	case <-a.Done():
		return a.Err()
	case <-ctx.Done():
		o := a.lock()
		defer o.mu.Unlock()
		if a.waiters--; a.waiters == 0 {
			o.awaited--
		}
		return ctx.Err()
	}
}

// Done returns a channel that is closed when the Ack resolves. The first call allocates the
// channel.
func (a *Ack) Done() <-chan struct{} {
	o := a.lock()
	defer o.mu.Unlock()
	if a.waiters++; a.waiters == 1 {
		o.awaited++
	}
	if o.done == nil {
		o.done = make(chan struct{})
		if o.resolved {
			close(o.done)
		}
	}
	return o.done
}

// Err returns nil for success and while the Ack is unresolved. If the broker refused the batch, it
// returns a *PublishError. If the worker ended first, it returns a *WorkerError. ErrUncommitted is neither:
// the batch still arrives.
func (a *Ack) Err() error {
	o := a.lock()
	defer o.mu.Unlock()
	return o.errOf(a.index)
}

// At returns the time at which the Ack resolved, or the zero time if it is unresolved.
func (a *Ack) At() time.Time {
	o := a.lock()
	defer o.mu.Unlock()
	return o.resolvedAt
}

// startReading makes s the worker's stream, and starts readLoop.
func (w *worker) startReading(s *authStream) {
	done := make(chan struct{})
	w.stream, w.in, w.readerDone = s.stream, s.in, done
	w.out, w.kept, w.life = s.stream, nil, s.life
	if s.life != "" {
		w.kept = resend.NewWriter(s.stream, nil, false)
		w.out = w.kept
		endIfStopped(s.stream, w.kept)
	}
	w.refusals.Store(0)
	w.encoder = frameWriter{limits: s.join, resumes: w.kept != nil}
	w.queue.setLimits(s.join)
	w.checks.begin(s.checksStreams)
	w.in.measure(&w.ackWakeups)
	w.publisher.loops.Go(func() {
		defer close(done)
		w.readLoop()
	})
}

// readLoop reads the broker's acknowledgements (acks) and resolves the published batches that they
// answer. The acks arrive on the bidirectional QUIC stream to which the worker writes its batches.
// readLoop returns when the broker closes its half of the stream or the worker fails.
//
// The batches that wait for an ack are in w.outstanding, oldest first, and the broker must answer
// them in that order. Between them are flush markers: placeholders on which calls of Flush wait.
func (w *worker) readLoop() {
	for {
		h, body, err := w.in.next()
		if err != nil {
			if w.resume(err) {
				continue
			}
			return
		}
		r, err := parseReply(h, body)
		if err != nil {
			w.handleParseError(err)
			return
		}
		if r.receipt != nil {
			err = w.confirm(*r.receipt)
		} else {
			err = w.resolveOldest(r)
		}
		if err != nil {
			w.fail(CauseOrder, err)
			return
		}
		if r.endsStream {
			w.fail(CauseBroker, &BrokerError{Message: r.refusal})
			return
		}
	}
}

// handleReadError fails the worker unless err marks a clean shutdown. A shutdown is clean if the broker
// closes its half of the stream after the client has closed the other half and received every ack. In
// that case the broker has read every batch, including the batches sent without acks.
func (w *worker) handleReadError(err error) {
	w.mu.Lock()
	finished := w.finished()
	w.mu.Unlock()
	if finished {
		return
	}
	if reset, ok := errors.AsType[*quic.StreamError](err); ok && reset.Remote && reset.ErrorCode == quic.StreamErrorCode(transport.CodeLimit) {
		// An earlier release says no more than that. It resets a stream for no other limit.
		w.fail(CauseBroker, &BrokerError{Message: wire.PrefixTooLarge + ": above the broker's max_frame_bytes"})
		return
	}
	if !errors.Is(err, io.EOF) {
		w.failStream(fmt.Errorf("read ack: %w", err))
		return
	}
	w.mu.Lock()
	missingAcks := w.outstanding.Len()
	cleanShutdown := w.sentAll && missingAcks == 0 && w.err == nil
	if cleanShutdown {
		w.noAckRead = w.noAckSent // confirms the batches sent without acks
	}
	w.mu.Unlock()
	if !cleanShutdown {
		earlyEnd := fmt.Errorf("the broker ended the publish stream before it sent %d acks", missingAcks)
		w.fail(CauseBroker, earlyEnd)
	}
}

// handleParseError fails the worker after a frame that is not the answer to a batch.
func (w *worker) handleParseError(err error) {
	var brokerErr *BrokerError
	if errors.As(err, &brokerErr) {
		w.fail(CauseBroker, err)
	} else {
		w.fail(CauseDecode, err)
	}
}

// resolveOldest resolves the oldest outstanding batch with r. It returns an error if r answers any
// other request. After such an error no later ack can be trusted.
func (w *worker) resolveOldest(r reply) error {
	// Hold the lock until the batch has resolved. Otherwise a Flush could find nothing outstanding and
	// return too early.
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.outstanding.Len() == 0 {
		return fmt.Errorf("ack of request %d while none is outstanding", r.requestID)
	}
	oldest := *w.outstanding.Front()
	if oldest.requestID != r.requestID {
		return fmt.Errorf("ack of request %d while %d is the oldest outstanding",
			r.requestID, oldest.requestID)
	}
	w.resolveFront(r, time.Now())
	return nil
}

// resolveFront is resolveOldest for a reply that fits. The caller must hold w.mu.
func (w *worker) resolveFront(r reply, now time.Time) {
	oldest := w.outstanding.Pop()
	// The broker reads in order, so it has also read the earlier batches that were sent without acks.
	if oldest.noAckBefore.batches > w.noAckRead.batches {
		w.noAckRead = oldest.noAckBefore
	}
	w.publisher.admission.release(oldest.budgetBytes)
	if w.kept != nil && !r.endsStream { // the broker does not count such a frame as executed
		w.kept.Confirm(oldest.endsAt.Load())
	}
	if r.refused {
		w.refusals.Add(1)
	}

	switch {
	case oldest.streamCheck:
		w.takeStreamCheck(oldest.scope, r)
	case r.refused && strings.HasPrefix(r.refusal, wire.PrefixUncommitted):
		w.publisher.uncommitted.Add(oldest.carries.messages)
		oldest.resolve(fmt.Errorf("%w: %s", ErrUncommitted, r.refusal), now)
	case r.refused:
		w.publisher.countRefused(oldest, r.refusal)
		if unawaited := oldest.unawaitedMessages(); unawaited > 0 {
			w.publisher.client.losses.add(loss{text: "publish refused", reason: r.refusal}, unawaited)
		}
		oldest.resolve(&PublishError{Message: r.refusal}, now)
	default:
		w.acked.add(oldest)
		oldest.resolve(nil, now)
	}
	w.resolveFlushMarkers(now)
	w.limitFarewell()
}

// confirm takes the broker's count of the batches without acks that it has read.
func (w *worker) confirm(receipt wire.PublishReceipt) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.confirmLocked(receipt)
}

func (w *worker) confirmLocked(receipt wire.PublishReceipt) error {
	read := tally{batches: receipt.Batches, messages: receipt.Messages}
	if read.batches > w.noAckSent.batches || read.messages > w.noAckSent.messages {
		return fmt.Errorf("receipt for %d batches (%d messages), more than were sent", read.batches, read.messages)
	}
	w.noAckRead = read
	if w.kept != nil {
		w.kept.Confirm(receipt.Bytes)
	}
	w.limitFarewell()
	return nil
}

// resolveFlushMarkers wakes the calls of Flush that have no outstanding batch left before them. The
// caller must hold w.mu.
func (w *worker) resolveFlushMarkers(now time.Time) {
	for w.outstanding.Len() > 0 {
		front := *w.outstanding.Front()
		if !front.flushMarker {
			return
		}
		w.outstanding.Pop()
		front.resolve(w.flushError(), now)
	}
}

// reply is the broker's answer to one batch, or its receipt for the batches without acks.
type reply struct {
	requestID  uint64
	refused    bool
	refusal    string // the broker's reason, if refused
	endsStream bool   // the broker has stopped reading the stream after this refusal

	receipt *wire.PublishReceipt // in place of all else
}

// parseReply parses a binary or a JSON answer. If the broker sent an `error` message, parseReply
// returns it as a *BrokerError.
func parseReply(h wire.Header, body []byte) (reply, error) {
	switch h.Flags {
	case wire.FlagPublishAck:
		return parseBinaryReply(body)
	case jsonFlags:
		return parseJSONReply(body)
	}
	return reply{}, fmt.Errorf("frame with flags %#04x on a publish stream", uint16(h.Flags))
}

func parseBinaryReply(body []byte) (reply, error) {
	ack, err := wire.ParsePublishAck(body)
	if err != nil {
		return reply{}, fmt.Errorf("publish ack: %w", err)
	}
	return reply{requestID: ack.RequestID, refused: !ack.OK, refusal: ack.Err}, nil
}

func parseJSONReply(body []byte) (reply, error) {
	m, err := wire.ParseMessage(body)
	if err != nil {
		return reply{}, err
	}
	switch m := m.(type) {
	case wire.PublishOK:
		return reply{requestID: m.RequestID}, nil
	case wire.PublishError:
		return reply{
			requestID:  m.RequestID,
			refused:    true,
			refusal:    m.Message,
			endsStream: m.Message == wire.MessageTenantMismatch || m.Message == wire.MessageForbidden,
		}, nil
	case wire.PublishReceipt:
		return reply{receipt: &m}, nil
	case wire.Error:
		// The message has no request id, so it fails the whole worker rather than one publish.
		return reply{}, &BrokerError{Message: m.Message}
	}
	return reply{}, fmt.Errorf("%q message on a publish stream", m.Type())
}

// Under Config.AckTimeout a worker fails if the broker takes too long to acknowledge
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

// oldestBatch returns the oldest frame with batches that waits for an ack, or nil. A stream check has no timeout, because
// batches without acks may wait for as long as a subscriber blocks them. The caller must hold w.mu.
func (w *worker) oldestBatch() *outFrame {
	for i := range w.outstanding.Len() {
		if f := *w.outstanding.At(i); f.carries.batches > 0 {
			return f
		}
	}
	return nil
}

// checkAckTimeout runs when the ack timer fires. It fails the worker if the oldest batch was written at
// least AckTimeout ago. Otherwise it resets the timer to that batch's deadline.
func (w *worker) checkAckTimeout() {
	timeout := w.publisher.cfg.AckTimeout
	w.mu.Lock()
	w.ackTimerSet = false
	oldest := w.oldestBatch()
	if oldest == nil || w.err != nil {
		w.mu.Unlock()
		return
	}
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
