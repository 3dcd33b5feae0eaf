package client

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/wire"
)

// This file has what an eventConn sends and reads on its control stream.

// request sends a Subscribe and returns its event stream, or sends an Unsubscribe and returns none. It blocks until both the
// answer and the stream have arrived or ctx is done.
func (e *eventConn) request(ctx context.Context, m wire.Message) (*eventStream, error) {
	r := e.matcher.addRequest(m)
	for mayWait := true; mayWait; { // an exchange may leave r for the next
		select {
		case e.controlMu <- struct{}{}:
			mayWait = e.sendWaiting(ctx, r)
		case result := <-r.result:
			return result.stream, result.err
		case <-ctx.Done():
			mayWait = false
		}
	}
	return e.matcher.wait(ctx, r)
}

// sendWaiting begins the exchange of the requests that wait, if r is among them. Otherwise r has had its answer, and sendWaiting
// returns false. It takes over controlMu from the caller.
func (e *eventConn) sendWaiting(ctx context.Context, r *subscribeRequest) (sent bool) {
	most := 1 // plain version 1 of the protocol allows no more
	if e.resumes {
		most = math.MaxInt
	}
	if e.matcher.isUnsent(r) {
		if err := e.ensureControl(ctx); err != nil {
			e.matcher.withdraw(r, err)
		} else {
			// The matcher starts the exchange only before acceptLoop has reported the end of the connection.
			// So acceptLoop is still running, and e.loops.Wait in close cannot have returned.
			sent = e.matcher.beginExchange(most, func(batch []*subscribeRequest) { e.loops.Go(func() { e.exchange(batch) }) })
		}
	}
	if !sent {
		e.controlMu.unlock()
	}
	return sent
}

// lockControl locks controlMu and opens a control stream if there is none. After an error,
// controlMu is not held.
func (e *eventConn) lockControl(ctx context.Context) error {
	select {
	case e.controlMu <- struct{}{}: // like controlMu.lock, but the connection can end the wait too
	case <-ctx.Done():
		return ctx.Err()
	case <-e.quicConn.Context().Done():
		return &lostError{cause: context.Cause(e.quicConn.Context())}
	}
	err := e.ensureControl(ctx)
	if err != nil {
		e.controlMu.unlock()
	}
	return err
}

// ensureControl opens a control stream if there is none. The caller holds controlMu.
func (e *eventConn) ensureControl(ctx context.Context) error {
	if e.control != nil && e.control.expired() {
		e.discardControl()
	}
	if e.control != nil {
		return nil
	}
	control, err := e.client.openStream(ctx, e.quicConn)
	if err == nil {
		e.setControl(control)
	}
	return err
}

// exchange sends the requests, reads their answers and unlocks controlMu. It waits for an answer even if the caller of request
// has given up, so that the next request cannot receive a stale one.
func (e *eventConn) exchange(batch []*subscribeRequest) {
	defer e.controlMu.unlock()
	control := e.control
	var writing sync.WaitGroup
	defer writing.Wait()
	_, err := control.stream.Write(wire.AppendMessage(nil, batch[0].message))
	if err == nil && len(batch) > 1 { // the broker may read the rest only as its answers are read
		rest := batch[1:]
		writing.Go(func() { writeRequests(control.stream, rest) })
	}
	refused := false // in a way after which the broker may end the stream
	for ; len(batch) > 0 && err == nil; batch = batch[1:] {
		var answer wire.Message
		if answer, err = control.answer(); err != nil {
			break
		}
		refused = !e.takeAnswer(batch[0], answer) || refused
	}
	if stop := context.Cause(control.stream.Context()); err != nil && isStop(stop) { // a stopping broker ends a stream that it has not read
		err = stop
	}
	if err != nil && !refused {
		e.matcher.requestEnded(batch[0], markLost(err))
		batch = batch[1:]
	}
	e.matcher.endExchange(batch) // the broker has not come to these
	if refused || err != nil {
		e.discardControl()
	}
	if refused && (e.client.cfg.SubQueuePolicy == PolicyBlock || e.client.link != nil) { // both rely on brokerRunning
		_ = e.ensureControl(e.quicConn.Context()) // the next request tries again
	}
}

// writeRequests stops at a failure, which shows in the missing answers.
func writeRequests(stream *quic.Stream, requests []*subscribeRequest) {
	const atOnce = 64
	var frames []byte
	for some := range slices.Chunk(requests, atOnce) {
		frames = frames[:0]
		for _, r := range some {
			frames = wire.AppendMessage(frames, r.message)
		}
		if _, err := stream.Write(frames); err != nil {
			return
		}
	}
}

// takeAnswer passes an answer to its request, and reports whether the broker is sure to read on.
func (e *eventConn) takeAnswer(r *subscribeRequest, answer wire.Message) (readsOn bool) {
	_, unsubscribes := r.message.(wire.Unsubscribe)
	switch a := answer.(type) {
	case wire.Subscribed:
		e.matcher.requestAccepted(r, a)
		return true
	case wire.SubscribeCursorError:
		e.matcher.requestEnded(r, &CursorError{Reason: a.Reason, Requested: a.Requested, Available: a.Available})
		return true
	case wire.OK:
		if unsubscribes {
			e.matcher.requestEnded(r, nil)
			return true
		}
	}
	refusal := unexpectedAnswer(answer)
	e.matcher.requestEnded(r, refusal)
	return errors.Is(refusal, ErrUnknownStream) // the stream stays, because the broker might refuse the token for a new one
}

// tell sends a message that has no answer. ctx does not interrupt the write, which would leave a part of a frame behind.
func (e *eventConn) tell(ctx context.Context, m wire.Message) error {
	if err := e.lockControl(ctx); err != nil {
		return err
	}
	defer e.controlMu.unlock()
	_, err := e.control.stream.Write(wire.AppendMessage(nil, m))
	if err != nil {
		e.discardControl()
	}
	return err
}

// discardControl makes the next request open a new control stream. After some errors the broker
// closes the stream, after others it does not. A new stream works in both cases. It costs one more
// round trip, but only after an error.
func (e *eventConn) discardControl() {
	abandon(e.control.stream)
	e.control = nil
}
