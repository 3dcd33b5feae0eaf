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

// eventConn is a QUIC connection that carries subscriptions. The client sends subscribe requests on a
// control stream, one at a time. For each subscription the broker opens an event stream, on which it
// delivers the messages.
//
// The broker answers a request on the control stream with a subscription id. The first frame of the
// event stream, the hello, carries the same id. The answer and the hello can arrive in either order:
// earlyStreams and awaitingStream hold whichever comes first until the other arrives.
type eventConn struct {
	client    *Client
	quicConn  *transport.Conn
	loops     sync.WaitGroup // the goroutines acceptLoop, receive and exchange
	closeOnce sync.Once

	// controlLock guards control: a send locks, a receive unlocks. Unlike a mutex, a channel lets a
	// waiter give up when its context is done.
	controlLock chan struct{}
	control     *authStream // nil after an error, until subscribe opens a new control stream

	cacheLock   chan struct{} // guards cacheStream and cacheID; used like controlLock
	cacheStream *authStream   // for the Client's cache requests; opened when first needed
	cacheID     uint64        // id of the last cache request

	mu             sync.Mutex
	request        *subscribeRequest            // the request awaiting the broker's answer, or nil
	earlyStreams   map[uint64]*eventStream      // streams that arrived before the answer, by subscription id
	awaitingStream map[uint64]*subscribeRequest // answered requests still without a stream, by subscription id
	// helloLost is set once an event stream fails before its hello is read. There is no telling which
	// request that stream belonged to, so from then on every wait for a stream has a timeout.
	helloLost bool
	lost      error // why the connection has ended; nil while it is open
}

// eventStream is an event stream whose hello has been read.
type eventStream struct {
	id     uint64 // subscription id
	stream *quic.ReceiveStream
	in     *frameReader
}

// subscribeRequest is a pending subscribe request. It outlives the call of subscribe if the caller
// gives up.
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
	// Start the goroutine while holding the lock: as long as e.lost is nil, acceptLoop is running, so
	// e.loops.Wait in close cannot have returned.
	e.loops.Go(func() { e.exchange(m) })
	e.mu.Unlock()

	select {
	case result := <-r.result:
		return result.stream, result.err
	case <-ctx.Done():
	}
	e.mu.Lock()
	r.abandoned = true
	e.mu.Unlock()
	select {
	case result := <-r.result: // the result raced with the cancellation
		if result.stream != nil {
			result.stream.cancel()
		}
	default:
	}
	return nil, ctx.Err()
}

// exchange sends a subscribe request, reads the answer and unlocks controlLock. It waits for the answer
// even if the caller of subscribe has given up, so that the next request cannot receive a stale answer.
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

// confirm handles the broker's acceptance of the pending request. The request succeeds if its event
// stream has already arrived, and otherwise moves to awaitingStream.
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

// refuse fails the pending request, which the broker has rejected or never answered.
func (e *eventConn) refuse(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.endRequest().fail(err)
}

// endRequest removes and returns the pending request. It cancels any remaining early streams, because
// the answer did not name them. The caller must hold e.mu.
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
		e.earlyStreams[id] = s // the pending answer may name this stream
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

// eventStreamTimeout is the maximum wait for an event stream that may have been lost.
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

// succeed hands the event stream to the caller of subscribe, or cancels the stream if the request was
// abandoned. eventConn.mu must be held.
func (r *subscribeRequest) succeed(s *eventStream) {
	if r.abandoned {
		s.cancel()
		return
	}
	r.result <- subscribeResult{stream: s}
}

// fail hands err to the caller of subscribe, unless the request was abandoned. eventConn.mu must be
// held.
func (r *subscribeRequest) fail(err error) {
	if !r.abandoned {
		r.result <- subscribeResult{err: err}
	}
}
