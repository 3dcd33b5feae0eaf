package client

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/transport"
	"felix/internal/wire"
)

// eventConn is one connection for subscriptions. It has a control stream for subscribe requests,
// one at a time, and one event stream for each subscription, which the broker opens.
//
// The broker answers a request on the control stream, with the id of the subscription. The event
// stream names the same id in its first frame, the hello. Either can arrive first, and then waits
// in a map for the other.
type eventConn struct {
	client    *Client
	quicConn  *transport.Conn
	loops     sync.WaitGroup // the goroutines acceptLoop, receive and exchange
	closeOnce sync.Once

	// controlLock guards control: sending to it locks, receiving unlocks. Unlike a mutex, it can be
	// awaited together with a context.
	controlLock chan struct{}
	control     *authStream // nil: the next subscribe opens a new one

	cacheLock   chan struct{} // guards the next two in the same way
	cacheStream *authStream   // for the Client's cache requests; opened when first needed
	cacheID     uint64        // id of the last cache request

	mu             sync.Mutex
	request        *subscribeRequest            // waits for the broker's answer; nil: none
	earlyStreams   map[uint64]*eventStream      // arrived while request waits; by subscription id
	awaitingStream map[uint64]*subscribeRequest // answered, but without an event stream yet; by id
	// helloLost is true if an event stream has ended before its hello was read. Any request may wait
	// for that stream, so from then on the waits are limited.
	helloLost bool
	lost      error // why the connection has ended; nil while it is open
}

// eventStream is an event stream whose hello has been read.
type eventStream struct {
	id     uint64 // of the subscription
	stream *quic.ReceiveStream
	in     *frameReader
}

// subscribeRequest is one call of subscribe that has not returned, or whose caller gave up.
type subscribeRequest struct {
	result    chan subscribeResult // capacity 1, so that sending never blocks
	abandoned bool                 // the caller gave up; guarded by eventConn.mu
}

type subscribeResult struct {
	stream *eventStream
	err    error
}

func newEventConn(c *Client, control *authStream) *eventConn {
	e := &eventConn{
		client: c, quicConn: control.conn, control: control,
		controlLock: make(chan struct{}, 1), cacheLock: make(chan struct{}, 1),
		earlyStreams: map[uint64]*eventStream{}, awaitingStream: map[uint64]*subscribeRequest{},
	}
	e.loops.Go(e.acceptLoop)
	return e
}

// close closes the connection and waits for its goroutines.
func (e *eventConn) close() {
	e.closeOnce.Do(func() { e.quicConn.Close(transport.CodeDone, "") })
	e.loops.Wait()
}

// subscribe sends one subscribe request and returns its event stream. It blocks until both the
// answer and the stream have arrived or ctx is done.
func (e *eventConn) subscribe(ctx context.Context, m wire.Subscribe) (*eventStream, error) {
	select {
	case e.controlLock <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-e.quicConn.Context().Done():
		return nil, &lostError{context.Cause(e.quicConn.Context())}
	}
	if e.control == nil {
		s, err := e.client.openStream(ctx, e.quicConn)
		if err != nil {
			<-e.controlLock
			return nil, err
		}
		e.control = s
	}
	r := &subscribeRequest{result: make(chan subscribeResult, 1)}
	e.mu.Lock()
	if e.lost != nil {
		err := e.lost
		e.mu.Unlock()
		<-e.controlLock
		return nil, err
	}
	e.request = r
	// Start the goroutine under the lock. While lost is nil, acceptLoop still runs, so close cannot
	// have finished waiting.
	e.loops.Go(func() { e.exchange(m) })
	e.mu.Unlock()

	select {
	case got := <-r.result:
		return got.stream, got.err
	case <-ctx.Done():
	}
	e.mu.Lock()
	r.abandoned = true
	e.mu.Unlock()
	select {
	case got := <-r.result: // the result came at the same moment
		if got.stream != nil {
			got.stream.cancel()
		}
	default:
	}
	return nil, ctx.Err()
}

// exchange sends a subscribe request, reads the answer and unlocks controlLock. It waits for the
// answer even if the caller of subscribe has given up. So the next request never gets the answer of
// an earlier one.
func (e *eventConn) exchange(m wire.Subscribe) {
	defer func() { <-e.controlLock }()
	answer, err := e.control.ask(context.Background(), m)
	switch a := answer.(type) {
	case wire.Subscribed:
		e.confirm(a.SubscriptionID)
		return
	case wire.SubscribeCursorError:
		e.refuse(&CursorError{Reason: a.Reason, Requested: a.Requested, Available: a.Available})
		return // the broker continues to read the control stream
	case nil: // err says why there is no answer
		err = markLost(err)
	default:
		err = unexpectedAnswer(answer)
	}
	// After some errors the broker closes the stream, after others it does not. A new stream works
	// in both cases. It costs one more round trip, but only after an error.
	abandon(e.control.stream)
	e.control = nil
	e.refuse(err)
}

// confirm handles a positive answer. If the event stream is here already, the request succeeds.
// Otherwise it waits for the stream.
func (e *eventConn) confirm(id uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	stream := e.earlyStreams[id]
	delete(e.earlyStreams, id)
	r := e.endRequest()
	switch {
	case stream != nil:
		r.succeed(stream)
	case e.lost != nil:
		r.fail(e.lost)
	default:
		e.awaitingStream[id] = r
		if e.helloLost {
			e.limitWait(id, r)
		}
	}
}

// refuse handles a negative answer, or none.
func (e *eventConn) refuse(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.endRequest().fail(err)
}

// endRequest returns the answered request and makes room for the next one. It cancels the early
// streams that are left, because the answer did not name them. The caller holds e.mu.
func (e *eventConn) endRequest() *subscribeRequest {
	r := e.request
	e.request = nil
	for id, s := range e.earlyStreams {
		e.cancelUnknown(s)
		delete(e.earlyStreams, id)
	}
	return r
}

// cancelUnknown cancels an event stream that belongs to no request.
func (e *eventConn) cancelUnknown(s *eventStream) {
	e.client.cfg.Logger.Warn("event stream of an unknown subscription", "subscription", s.id)
	s.cancel()
}

// acceptLoop accepts event streams until the connection ends. Each hello is read in its own
// goroutine, so that a slow one does not delay the others.
func (e *eventConn) acceptLoop() {
	for {
		s, err := e.quicConn.AcceptUniStream(context.Background())
		if err != nil {
			e.endAll(err)
			return
		}
		e.loops.Go(func() { e.receive(s) })
	}
}

// endAll marks the connection as lost and fails the requests that wait for an event stream.
func (e *eventConn) endAll(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.lost = &lostError{err}
	for id, r := range e.awaitingStream {
		r.fail(e.lost)
		delete(e.awaitingStream, id)
	}
}

// receive reads the hello of a new event stream and gives the stream to its request.
func (e *eventConn) receive(stream *quic.ReceiveStream) {
	in := newFrameReader(stream, eventBuffer, e.client.cfg.MaxFrameBytes)
	id, err := readHello(in)
	if err != nil {
		if !isConnectionError(err) {
			e.client.cfg.Logger.Warn("event stream without a hello", "error", err)
		}
		stream.CancelRead(quic.StreamErrorCode(transport.CodeProtocol))
		e.mu.Lock()
		defer e.mu.Unlock()
		e.helloLost = true
		for id, r := range e.awaitingStream {
			e.limitWait(id, r)
		}
		return
	}
	s := &eventStream{id: id, stream: stream, in: in}
	e.mu.Lock()
	defer e.mu.Unlock()
	r, answered := e.awaitingStream[id]
	_, duplicate := e.earlyStreams[id]
	switch {
	case answered:
		delete(e.awaitingStream, id)
		r.succeed(s)
	case e.request != nil && !duplicate:
		e.earlyStreams[id] = s // the answer may still name it
	default:
		e.cancelUnknown(s)
	}
}

// readHello reads the first frame of an event stream and returns the subscription id in it.
func readHello(in *frameReader) (uint64, error) {
	h, body, err := in.next()
	if err != nil {
		return 0, err
	}
	if h.Flags != 0 { // not JSON
		return 0, fmt.Errorf("first frame has flags %s", h.Flags)
	}
	m, err := wire.ParseMessage(body)
	if err != nil {
		return 0, err
	}
	hello, ok := m.(wire.EventStreamHello)
	if !ok {
		return 0, fmt.Errorf("first frame is %q", m.Type())
	}
	return hello.SubscriptionID, nil
}

// eventStreamTimeout limits the wait for an event stream that may have been lost.
const eventStreamTimeout = 5 * time.Second

// limitWait fails a request if its event stream does not arrive within eventStreamTimeout.
func (e *eventConn) limitWait(id uint64, r *subscribeRequest) {
	time.AfterFunc(eventStreamTimeout, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		if e.awaitingStream[id] == r {
			delete(e.awaitingStream, id)
			r.fail(fmt.Errorf("the event stream of subscription %d did not arrive within %v",
				id, eventStreamTimeout))
		}
	})
}

// cancel tells the broker to end the subscription.
func (s *eventStream) cancel() { s.stream.CancelRead(quic.StreamErrorCode(transport.CodeDone)) }

// succeed ends a request with its event stream, and fail ends it with an error. The caller of both
// holds eventConn.mu.
func (r *subscribeRequest) succeed(s *eventStream) {
	if r.abandoned {
		s.cancel()
		return
	}
	r.result <- subscribeResult{stream: s}
}

func (r *subscribeRequest) fail(err error) {
	if !r.abandoned {
		r.result <- subscribeResult{err: err}
	}
}
