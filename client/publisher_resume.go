package client

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/resend"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// With Config.Reconnect, a worker keeps the bytes that it writes until the broker confirms them; see wire.PublishReceipt. If the
// connection is lost, readLoop opens another stream, learns the outcome of all that the broker has executed, and lets the rest be
// written again. writeLoop sees only a write that takes long.
//
// The kept bytes of batches without acks do not count against Config.PublishInflightBytes, or a stream that the broker does not
// read would hold up all others. The window of the QUIC stream limits them.

// mayResume reports whether err has ended a stream or its connection, but not the broker's readiness to go on.
func mayResume(err error) bool {
	reset, ok := errors.AsType[*quic.StreamError](err)
	return transport.MayResume(err) || ok && reset.Remote && reset.ErrorCode == quic.StreamErrorCode(transport.CodeSilent)
}

// endIfStopped makes the writes to kept fail if the broker ceases to read the stream, as they would without it.
func endIfStopped(stream *quic.Stream, kept *resend.Writer) {
	writable := stream.Context()
	context.AfterFunc(writable, func() {
		err := context.Cause(writable)
		stop, ok := errors.AsType[*quic.StreamError](err)
		if ok && stop.Remote && stop.ErrorCode != quic.StreamErrorCode(transport.CodeDone) && !mayResume(err) {
			kept.End(err)
		}
	})
}

// resume goes on with another stream after readLoop has met cause, and reports whether it has. Otherwise it calls handleReadError.
func (w *worker) resume(cause error) (resumed bool) {
	p, link := w.publisher, w.publisher.client.link
	ctx, cancel := context.WithCancel(p.unaborted)
	w.mu.Lock()
	w.resuming, w.stopResuming = make(chan struct{}), cancel
	possible := w.kept != nil && w.err == nil && !w.finished() && mayResume(cause)
	idle := w.outstanding.Len() == 0 && w.noAckRead == w.noAckSent
	w.mu.Unlock()
	defer func() {
		if !resumed {
			w.handleReadError(cause) // before writeLoop goes on
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		close(w.resuming)
		w.resuming, w.stopResuming = nil, nil
		cancel()
	}()

	if !possible || idle && !isReplaced(cause) { // an idle worker dials when it has a batch
		return false
	}
	if !isReplaced(cause) {
		link.lost(&WorkerError{Worker: w.index, Cause: CauseConnection, Err: markLost(cause)})
	}
	abandon(w.stream)
	timeout := w.slot().conn.Load().IdleTimeout()
	giveUp := time.AfterFunc(timeout, cancel) // a broker that is not reached for so long has forgotten the stream
	defer giveUp.Stop()
	err := link.retry(ctx, cause, p.closing, func(ctx context.Context) error {
		w.series.Generation++
		s, err := w.slot().openStream(ctx, p.client, wire.Auth{Series: w.series, Refusals: new(w.refusals.Load())})
		if err != nil {
			return err
		}
		giveUp.Stop() // with ack_on_commit, the outcomes can wait for a subscriber
		defer giveUp.Reset(timeout)
		return w.resumeOn(ctx, s)
	})
	return err == nil
}

// resumeOn makes s the worker's stream, or abandons it.
func (w *worker) resumeOn(ctx context.Context, s *authStream) error {
	receipt, refusals, err := readOutcomes(ctx, s)
	if err == nil {
		err = w.takeOutcomes(receipt, refusals)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil && (w.err != nil || !w.kept.Resume(s.stream, receipt.Bytes) && !s.stopping) {
		err = &BrokerError{Message: "the publish stream cannot go on"}
	}
	if err != nil {
		abandon(s.stream)
		return err
	}
	w.stream, w.in = s.stream, s.in
	w.in.measure(&w.ackWakeups)
	endIfStopped(s.stream, w.kept)
	w.limitFarewell()
	return nil
}

// readOutcomes reads what the broker says first on a stream that goes on with earlier publishes. refusals is by request id.
func readOutcomes(ctx context.Context, s *authStream) (receipt wire.PublishReceipt, refusals map[uint64]string, err error) {
	if s.life == "" {
		return receipt, nil, &BrokerError{Message: wire.MessageForgotten}
	}
	defer interrupt(ctx, s.stream.SetReadDeadline)()
	refusals = map[uint64]string{}
	for {
		h, body, err := s.in.next()
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return receipt, nil, markLost(err)
		}
		r, err := parseReply(h, body)
		switch {
		case err != nil:
			return receipt, nil, err
		case r.receipt == nil:
			refusals[r.requestID] = r.refusal
		case r.receipt.Resumed:
			return *r.receipt, refusals, nil
		}
	}
}

// takeOutcomes resolves the batches that the broker has executed.
func (w *worker) takeOutcomes(receipt wire.PublishReceipt, refusals map[uint64]string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for now := time.Now(); w.outstanding.Len() > 0; {
		f := *w.outstanding.Front()
		if end := f.endsAt.Load(); end == 0 || end > receipt.Bytes {
			break
		}
		refusal, refused := refusals[f.requestID]
		w.resolveFront(reply{requestID: f.requestID, refused: refused, refusal: refusal}, now)
	}
	return w.confirmLocked(receipt)
}
