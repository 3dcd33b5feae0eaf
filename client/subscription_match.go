package client

import (
	"context"
	"fmt"
	"log/slog"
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
// At most one request waits for its answer at a time. A streamMatcher is safe for concurrent use.
type streamMatcher struct {
	logger *slog.Logger

	mu      sync.Mutex
	request *subscribeRequest // the request awaiting the broker's answer, or nil
	connErr error             // why the connection has ended; nil while it is open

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
	result    chan subscribeResult // capacity 1, so that sending never blocks
	accepted  wire.Subscribed      // the answer
	abandoned bool                 // the caller gave up; guarded by streamMatcher.mu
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

// beginRequest registers a new request and calls start, which must not block. It holds the lock
// meanwhile, so start is never called after connectionEnded: beginRequest then fails instead.
//
// The request must later be ended with requestAccepted or requestFailed.
func (m *streamMatcher) beginRequest(start func()) (*subscribeRequest, error) {
	r := &subscribeRequest{result: make(chan subscribeResult, 1)}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.connErr != nil {
		return nil, m.connErr
	}
	m.request = r
	start()
	return r, nil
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

// requestAccepted handles the broker's acceptance of the pending request. The request succeeds if its event
// stream has already arrived, and otherwise moves to awaitingStream.
func (m *streamMatcher) requestAccepted(answer wire.Subscribed) {
	id := answer.SubscriptionID
	m.mu.Lock()
	defer m.mu.Unlock()
	stream := m.earlyStreams[id]
	delete(m.earlyStreams, id)
	r := m.endRequest()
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

// requestFailed fails the pending request, which the broker has rejected or never answered.
func (m *streamMatcher) requestFailed(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.endRequest().fail(err)
}

// endRequest removes and returns the pending request. It cancels any remaining early streams, because
// the answer did not name them. The caller must hold m.mu.
func (m *streamMatcher) endRequest() *subscribeRequest {
	r := m.request
	m.request = nil
	for id, s := range m.earlyStreams {
		m.cancelUnknown(s)
		delete(m.earlyStreams, id)
	}
	return r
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
	case m.request != nil && !duplicate:
		m.earlyStreams[s.id] = s // the pending answer may name this stream
	default:
		m.cancelUnknown(s)
	}
}

// connectionEnded fails the requests that wait for an event stream, and all future requests.
func (m *streamMatcher) connectionEnded(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.connErr = &lostError{cause: err}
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
