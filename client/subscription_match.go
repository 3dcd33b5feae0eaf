package client

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"felix/internal/felix/wire"
)

// streamMatcher pairs the subscribe requests of one connection with their event streams.
//
// The broker answers a request with a subscription id. It also opens an event stream whose first
// frame, the hello, carries the same id. The answer and the hello can arrive in either order:
// earlyStreams and awaitingStream hold whichever comes first until the other arrives.
//
// Requests are sent in exchanges, one at a time, and each exchange has one request or more. A streamMatcher is safe for concurrent use.
type streamMatcher struct {
	logger *slog.Logger

	mu         sync.Mutex
	unsent     []*subscribeRequest // oldest first
	exchanging bool                // requests await the broker's answers
	connErr    error               // why the connection has ended; nil while it is open

	// Both maps are keyed by subscription id.
	earlyStreams   map[uint64]*eventStream      // streams that arrived before the answer
	awaitingStream map[uint64]*subscribeRequest // answered requests still without a stream

	// helloLost is set once an event stream fails before its hello is read. There is no telling which
	// request that stream belonged to, so from then on every wait for a stream has a timeout.
	helloLost bool
}

// subscribeRequest is a pending subscribe request. It outlives the call of wait if the caller gives
// up.
type subscribeRequest struct {
	message  wire.Message
	result   chan subscribeResult // capacity 1, so that sending never blocks
	accepted wire.Subscribed      // the answer

	// Guarded by streamMatcher.mu.
	unsent    bool // it is in streamMatcher.unsent
	abandoned bool // the caller gave up
}

type subscribeResult struct {
	stream *eventStream
	err    error
}

func newStreamMatcher(logger *slog.Logger) *streamMatcher {
	return &streamMatcher{
		logger:         logger,
		earlyStreams:   map[uint64]*eventStream{},
		awaitingStream: map[uint64]*subscribeRequest{},
	}
}

// addRequest registers a request for a later exchange.
func (m *streamMatcher) addRequest(message wire.Message) *subscribeRequest {
	r := &subscribeRequest{message: message, result: make(chan subscribeResult, 1)}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.enqueue(r)
	return r
}

// enqueue lets a request wait for an exchange, unless the connection has ended. Like takeOut, it needs m.mu.
func (m *streamMatcher) enqueue(r *subscribeRequest) {
	if m.connErr != nil {
		r.fail(m.connErr)
	} else if !r.abandoned {
		r.unsent, m.unsent = true, append(m.unsent, r)
	}
}

// takeOut undoes enqueue, and reports whether the request was still waiting.
func (m *streamMatcher) takeOut(r *subscribeRequest) bool {
	if !r.unsent {
		return false
	}
	r.unsent, m.unsent = false, slices.DeleteFunc(m.unsent, func(other *subscribeRequest) bool { return other == r })
	return true
}

func (m *streamMatcher) isUnsent(r *subscribeRequest) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return r.unsent
}

// withdraw fails a request that cannot be sent.
func (m *streamMatcher) withdraw(r *subscribeRequest, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.takeOut(r) {
		r.fail(err)
	}
}

// beginExchange calls start with the oldest of the requests that wait, and returns false if there is none. start must not block. The
// lock is held meanwhile, so start is never called after connectionEnded.
//
// Each request must later be passed to requestAccepted, requestEnded or endExchange.
func (m *streamMatcher) beginExchange(most int, start func([]*subscribeRequest)) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	batch := slices.Clone(m.unsent[:min(most, len(m.unsent))])
	if len(batch) == 0 {
		return false
	}
	for _, r := range batch {
		r.unsent = false
	}
	m.unsent, m.exchanging = slices.Delete(m.unsent, 0, len(batch)), true
	start(batch)
	return true
}

// wait blocks until r has its event stream or has failed. If ctx is done first, wait abandons r, and
// its event stream is cancelled whenever it arrives.
func (m *streamMatcher) wait(ctx context.Context, r *subscribeRequest) (*eventStream, error) {
	select {
	case result := <-r.result:
		return result.stream, result.err
	case <-ctx.Done():
	}
	m.mu.Lock()
	r.abandoned = true
	m.takeOut(r)
	m.mu.Unlock()
	select {
	case result := <-r.result: // the result raced with the cancellation
		if result.stream != nil {
			result.stream.cancel()
		}
	default:
	}
	return nil, ctx.Err()
}

// requestAccepted handles the broker's acceptance of a request. The request succeeds if its event
// stream has already arrived, and otherwise moves to awaitingStream.
func (m *streamMatcher) requestAccepted(r *subscribeRequest, answer wire.Subscribed) {
	id := answer.SubscriptionID
	m.mu.Lock()
	defer m.mu.Unlock()
	stream := m.earlyStreams[id]
	delete(m.earlyStreams, id)
	r.accepted = answer
	switch {
	case stream != nil:
		r.succeed(stream)
	case m.connErr != nil:
		r.fail(m.connErr)
	default:
		m.awaitingStream[id] = r
		if m.helloLost {
			m.limitWait(id, r)
		}
	}
}

// requestEnded handles an answer that no event stream follows. err is nil if that is no refusal.
func (m *streamMatcher) requestEnded(r *subscribeRequest, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r.fail(err)
}

// endExchange lets the requests that got no answer wait for the next exchange. It cancels any remaining early streams,
// because no answer has named them.
func (m *streamMatcher) endExchange(unanswered []*subscribeRequest) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range unanswered {
		m.enqueue(r)
	}
	m.exchanging = false
	for id, s := range m.earlyStreams {
		m.cancelUnknown(s)
		delete(m.earlyStreams, id)
	}
}

// cancelUnknown cancels an event stream that belongs to no request.
func (m *streamMatcher) cancelUnknown(s *eventStream) {
	m.logger.Warn("event stream of an unknown subscription", "subscription", s.id)
	s.cancel()
}

// streamArrived gives an event stream to its request, or keeps it until the answer arrives.
func (m *streamMatcher) streamArrived(s *eventStream) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, answered := m.awaitingStream[s.id]
	_, duplicate := m.earlyStreams[s.id]
	switch {
	case answered:
		delete(m.awaitingStream, s.id)
		r.succeed(s)
	case m.exchanging && !duplicate:
		m.earlyStreams[s.id] = s // a pending answer may name this stream
	default:
		m.cancelUnknown(s)
	}
}

// connectionEnded fails the requests that wait to be sent or for an event stream, and all future requests.
func (m *streamMatcher) connectionEnded(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.connErr = &lostError{cause: err}
	for _, r := range m.unsent {
		r.unsent = false
		r.fail(m.connErr)
	}
	m.unsent = nil
	for id, r := range m.awaitingStream {
		r.fail(m.connErr)
		delete(m.awaitingStream, id)
	}
}

// helloFailed handles an event stream whose hello could not be read. See helloLost.
func (m *streamMatcher) helloFailed() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.helloLost = true
	for id, r := range m.awaitingStream {
		m.limitWait(id, r)
	}
}

// eventStreamTimeout is the maximum wait for an event stream that may have been lost.
const eventStreamTimeout = 5 * time.Second

// limitWait fails a request if its event stream does not arrive within eventStreamTimeout.
func (m *streamMatcher) limitWait(id uint64, r *subscribeRequest) {
	time.AfterFunc(eventStreamTimeout, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.awaitingStream[id] == r {
			delete(m.awaitingStream, id)
			r.fail(fmt.Errorf("the event stream of subscription %d did not arrive within %v",
				id, eventStreamTimeout))
		}
	})
}

// succeed hands the event stream to the caller of wait, or cancels the stream if the request was
// abandoned. streamMatcher.mu must be held.
func (r *subscribeRequest) succeed(s *eventStream) {
	if r.abandoned {
		s.cancel()
		return
	}
	a := r.accepted
	if a.Resumed {
		s.first.Offset = a.Offset
	} else if a.Life != "" {
		s.first = Position{Life: a.Life, Offset: a.Offset, IngressMark: 1 + a.DroppedIngress}
	}
	s.replayed, s.resumes, s.resumed = a.Replayed, a.Resumes, a.Resumed
	if a.Paced {
		s.pace = startPace(s)
	}
	r.result <- subscribeResult{stream: s}
}

// fail hands err to the caller of wait, unless the request was abandoned. streamMatcher.mu must be
// held.
func (r *subscribeRequest) fail(err error) {
	if !r.abandoned {
		r.result <- subscribeResult{err: err}
	}
}
