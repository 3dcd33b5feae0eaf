package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// eventConn is a QUIC connection that carries subscriptions. A subscription starts in three steps:
//
//  1. The client sends a request on the control stream. All that have waited for that stream go together, if the
//     broker takes that, so that a handover takes a few round trips however many subscriptions there are.
//  2. The broker answers on the control stream with a subscription id.
//  3. The broker opens an event stream, on which it will deliver the messages. The first frame of
//     that stream, the hello, carries the same id.
//
// The answer and the hello can arrive in either order. eventConn reads both, and its streamMatcher
// pairs them up.
type eventConn struct {
	client   *Client
	quicConn *transport.Conn
	matcher  *streamMatcher
	loops    sync.WaitGroup // the goroutines acceptLoop, receive and exchange

	controlMu ctxMutex    // guards control; locked by request until exchange has read the answers
	control   *authStream // nil after an error, until request opens a new control stream

	brokerRunning context.Context // done when the broker has begun to stop
	brokerStops   context.CancelFunc

	replays atomic.Int64 // the paced ones

	resumes bool // the broker keeps subscriptions for a handover
	closed  closedSeries

	cache cacheState // the Client's cache requests share this connection
}

// eventStream is an event stream whose hello has been read.
type eventStream struct {
	id        uint64 // subscription id
	stream    *quic.ReceiveStream
	in        *frameReader
	conn      *eventConn
	localAddr string
	first     Position    // of its first message; zero if the broker does not say
	replayed  uint64      // messages from first on that are older than the subscription; likewise
	pace      *replayPace // nil unless the broker replays at the application's pace

	// For a subscription that the broker can hand over.
	resumes     bool
	resumed     bool               // the stream goes on with the bytes of an earlier one
	endReceipts context.CancelFunc // nil until receipts are sent for it
}

// sendsNotices reports whether the broker tells of its drops and of a complete end.
func (s *eventStream) sendsNotices() bool { return s.first.Life != "" }

// cancel tells the broker to end the subscription.
func (s *eventStream) cancel() { s.cancelWith(transport.CodeDone) }

func (s *eventStream) cancelWith(code transport.ApplicationErrorCode) {
	s.stream.CancelRead(quic.StreamErrorCode(code))
	if s.pace != nil {
		s.pace.end(nil)
	}
	if s.endReceipts != nil {
		s.endReceipts()
	}
}

// newEventConn takes over the connection of control, and starts to accept event streams on it.
func newEventConn(c *Client, control *authStream) *eventConn {
	e := &eventConn{
		client:    c,
		quicConn:  control.conn,
		matcher:   newStreamMatcher(c.cfg.Logger),
		controlMu: newCtxMutex(),
		cache:     cacheState{mu: newCtxMutex()},
	}
	e.brokerRunning, e.brokerStops = context.WithCancel(context.Background())
	e.resumes = control.life != ""
	e.setControl(control)
	e.loops.Go(e.acceptLoop)
	return e
}

// setControl takes a new control stream. A broker shows that it has begun to stop by ceasing to read it.
func (e *eventConn) setControl(control *authStream) {
	if e.control = control; control.stopping {
		e.brokerStops()
	}
	writable := control.stream.Context()
	context.AfterFunc(writable, func() {
		if isStop(context.Cause(writable)) {
			e.brokerStops()
		}
	})
}

// alive reports whether the connection is still open.
func (e *eventConn) alive() bool { return e.quicConn.Context().Err() == nil }

// serves reports whether the connection is open, and its broker has not begun to stop.
func (e *eventConn) serves() bool { return e.alive() && e.brokerRunning.Err() == nil }

// close closes the connection and waits for its goroutines.
func (e *eventConn) close() { e.closeAs(transport.CodeDone) }

func (e *eventConn) closeAs(code transport.ApplicationErrorCode) {
	e.quicConn.Close(code, "")
	e.loops.Wait()
}

// acceptLoop accepts event streams until the connection ends. Each hello is read in its own
// goroutine, so that a slow one does not delay the others.
func (e *eventConn) acceptLoop() {
	for {
		s, err := e.quicConn.AcceptUniStream(context.Background())
		if err != nil {
			e.matcher.connectionEnded(err)
			e.releaseClosed(err)
			return
		}
		e.loops.Go(func() { e.receive(s) })
	}
}

// receive reads the hello of a new event stream and passes the stream to the matcher.
func (e *eventConn) receive(stream *quic.ReceiveStream) {
	in := newFrameReader(stream, eventBufferBytes, e.client.cfg.MaxFrameBytes)
	in.splitsBatches = true
	id, err := readHello(in)
	if err != nil {
		if !isConnectionError(err) {
			e.client.cfg.Logger.Warn("event stream without a hello", "error", err)
		}
		stream.CancelRead(quic.StreamErrorCode(transport.CodeProtocol))
		e.matcher.helloFailed()
		return
	}
	e.matcher.streamArrived(&eventStream{id: id, stream: stream, in: in, conn: e, localAddr: e.quicConn.LocalAddr().String()})
}

// readHello reads the first frame of an event stream and returns the subscription id in it.
func readHello(in *frameReader) (uint64, error) {
	h, body, err := in.next()
	if err != nil {
		return 0, err
	}
	if h.Flags != jsonFlags {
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

// eventPool spreads a Client's subscriptions round-robin over a fixed number of connections. Each slot
// of the pool holds one connection, which is opened on first use and reopened if it has died.
type eventPool struct {
	client *Client
	slots  []eventSlot

	mu      sync.Mutex                 // guards the fields below
	next    int                        // round-robin counter; selects the next slot
	closing bool                       // close has begun
	subs    map[*Subscription]struct{} // all open subscriptions
	conns   map[*eventConn]struct{}    // all open connections
}

// eventSlot holds one connection of the pool.
type eventSlot struct {
	mu   ctxMutex   // guards conn; held while dialling, so that only one caller dials
	conn *eventConn // nil until the slot is used
}

func newEventPool(c *Client) *eventPool {
	p := &eventPool{
		client: c,
		slots:  make([]eventSlot, c.cfg.EventConnPool),
		subs:   map[*Subscription]struct{}{},
		conns:  map[*eventConn]struct{}{},
	}
	for i := range p.slots {
		p.slots[i].mu = newCtxMutex()
	}
	return p
}

// nextSlot returns the slot for a new subscription.
func (p *eventPool) nextSlot() *eventSlot {
	p.mu.Lock()
	defer p.mu.Unlock()
	slot := &p.slots[p.next%len(p.slots)]
	p.next++
	return slot
}

// firstConn returns the connection in the first slot, which carries all cache requests.
func (p *eventPool) firstConn(ctx context.Context) (*eventConn, error) {
	return p.slotConn(ctx, &p.slots[0])
}

// slotConn returns the connection in slot, opening a new connection if the slot is empty or its
// connection has died.
func (p *eventPool) slotConn(ctx context.Context, slot *eventSlot) (*eventConn, error) {
	if err := slot.mu.lock(ctx); err != nil {
		return nil, err
	}
	defer slot.mu.unlock()

	if p.client.closed() {
		return nil, errClientClosed
	}
	if slot.conn != nil {
		if slot.conn.alive() {
			return slot.conn, nil
		}
		p.removeConn(slot.conn)
		slot.conn.close()
		slot.conn = nil
	}
	if l := p.client.link; l != nil && slot == &p.slots[0] {
		if first := l.first.Load(); first.alive() {
			return first, nil
		}
	}
	conn, err := p.openConn(ctx)
	if err != nil {
		return nil, err
	}
	slot.conn = conn
	p.client.link.watch(conn.quicConn, "subscriber", func(old *transport.Conn, control *authStream) bool {
		return p.takeOver(slot, old, control)
	})
	return conn, nil
}

// takeOver is watch.takeOver for a slot.
func (p *eventPool) takeOver(slot *eventSlot, old *transport.Conn, control *authStream) bool {
	if slot.mu.lock(old.Context()) != nil {
		return false
	}
	late := slot.conn
	if late == nil || late.quicConn != old {
		slot.mu.unlock()
		return false
	}
	conn := newEventConn(p.client, control)
	added := p.addConn(conn)
	if added {
		slot.conn = conn
	}
	slot.mu.unlock()
	if added {
		late.closeAs(transport.CodeReplaced)
		p.removeConn(late)
	}
	return added
}

// openConn returns a new connection, which is registered with the pool.
func (p *eventPool) openConn(ctx context.Context) (*eventConn, error) {
	control, err := p.client.takeConn(ctx, "subscriber", wire.Series{})
	if err != nil {
		return nil, err
	}
	conn := newEventConn(p.client, control)
	if !p.addConn(conn) {
		conn.close()
		return nil, errClientClosed
	}
	return conn, nil
}

// addConn registers a connection to be closed with the pool. It returns false if the pool is already
// closing.
func (p *eventPool) addConn(conn *eventConn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closing {
		return false
	}
	p.conns[conn] = struct{}{}
	return true
}

func (p *eventPool) removeConn(conn *eventConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, conn)
}

// addSubscription registers a subscription to be closed with the pool. It returns false if the pool is
// already closing.
func (p *eventPool) addSubscription(s *Subscription) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closing {
		return false
	}
	p.subs[s] = struct{}{}
	return true
}

func (p *eventPool) removeSubscription(s *Subscription) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.subs, s)
}

// serves reports whether one of the pool's own connections does.
func (p *eventPool) serves() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(slices.Collect(maps.Keys(p.conns)), (*eventConn).serves)
}

// allAttached reports whether no subscription needs a new event stream to get the messages of a life, or of any if that is "".
func (p *eventPool) allAttached(life string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for s := range p.subs {
		if s.cutOff(life) {
			return false
		}
	}
	return true
}

// close closes all subscriptions and then their connections, and waits for their goroutines.
func (p *eventPool) close() {
	p.mu.Lock()
	p.closing = true
	subs := slices.Collect(maps.Keys(p.subs))
	conns := slices.Collect(maps.Keys(p.conns))
	p.mu.Unlock()
	for _, s := range subs {
		s.Close()
	}
	var wg sync.WaitGroup
	for _, conn := range conns {
		wg.Go(conn.close)
	}
	wg.Wait()
}
