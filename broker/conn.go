package broker

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/transport"
	"felix/internal/wire"
)

// A conn is the QUIC connection of one client. Two goroutines accept streams, each stream has one
// goroutine to serve it, and each subscription has one to write it. All of them have ended when
// serve returns.
type conn struct {
	broker *Broker
	quic   *transport.Conn
	remote string               // the client's address and port
	verify Verifier             // the broker's Verifier at the time the connection was accepted
	gone   <-chan struct{}      // closed when the connection has ended
	rtt    func() time.Duration // smoothed round-trip time; costs about ten atomic loads

	readers group // goroutines of client streams
	writers group // goroutines of subscriptions

	readersEnded chan struct{} // closed when the connection and all its readers have ended

	publishBudget budget                // limits in-flight publish bytes; guarded by ingress.mu
	reads         transport.WakeupMeter // counts the Reads of all client streams

	host   netip.Prefix           // the client's address as connLimits counts it
	tenant atomic.Pointer[string] // set when the first stream has authenticated; nil before
	// A connection is pending until tenant is set. The links and the age are guarded by connLimits.mu.
	pendingLink, hostPendingLink link[conn]
	pendingFor                   time.Duration

	// These two limit the cost of authentication.
	auth      authQueue
	verifying chan struct{} // semaphore: one token is verified at a time

	waitingPublishes atomic.Int32 // publishes that wait for room; their streams are not read meanwhile
	unfinished       atomic.Int64 // bytes of frames that are being read, and of large replies
	unread           atomic.Int64 // bytes that QUIC keeps for streams that the client has ended; see unreadMeter
	overLimit        atomic.Bool  // the broker is closing the connection; see closeOverLimit

	mu       sync.Mutex
	draining bool                       // the broker is shutting down; streams must stop reading
	streams  map[*clientStream]struct{} // client streams that are being served
	subs     map[uint64]*subscription   // live subscriptions by id; nil for a reserved id

	egress egressBudget // limits the bytes between the subscriptions' queues and QUIC
}

func newConn(b *Broker, q *transport.Conn) *conn {
	return &conn{
		broker: b,
		quic:   q,
		verify: *b.verifier.Load(),
		remote: q.RemoteAddr().String(),
		gone:   q.Context().Done(),
		rtt:    func() time.Duration { return q.ConnectionStats().SmoothedRTT },

		readersEnded:  make(chan struct{}),
		publishBudget: budget{max: b.cfg.PubConnInflightBytes},

		host:      transport.HostOf(q.RemoteAddr()),
		verifying: make(chan struct{}, 1),

		streams: make(map[*clientStream]struct{}),
		subs:    make(map[uint64]*subscription),
		egress:  egressBudget{max: b.cfg.SubscriberEgressMaxBytes},
	}
}

// serve accepts and serves streams until the connection has ended, and then waits for all
// goroutines.
func (c *conn) serve() {
	var uni sync.WaitGroup
	uni.Go(c.acceptUni)
	c.acceptBidi()
	uni.Wait()
	<-c.readers.close()
	close(c.readersEnded)
	<-c.writers.close()
}

// verifyToken verifies a token. Each connection verifies one token at a time, so that a client with
// many tokens occupies only one slot of Broker.verifying.
func (c *conn) verifyToken(auth wire.Auth) (*Grant, error) {
	c.verifying <- struct{}{}
	defer func() { <-c.verifying }()
	c.broker.verifying <- struct{}{}
	defer func() { <-c.broker.verifying }()
	return c.verify.Verify(auth.TenantID, auth.Token)
}

// tenantName returns the tenant of the first authenticated stream, or "" if there is none yet.
func (c *conn) tenantName() string {
	if t := c.tenant.Load(); t != nil {
		return *t
	}
	return ""
}

// closeOverLimit closes the connection because of a limit, with an error message for the client and
// a warning in the log.
func (c *conn) closeOverLimit(code transport.ApplicationErrorCode, message string) {
	if c.overLimit.Swap(true) {
		return
	}
	c.broker.warn(message, "remote", c.remote, "tenant", c.tenantName())
	c.quic.CloseWithError(code, message)
}

func (c *conn) addStream(s *clientStream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.broker.clientStreams.Add(1)
	c.streams[s] = struct{}{}
	if c.draining {
		s.recv.SetReadDeadline(longAgo)
	}
}

func (c *conn) removeStream(s *clientStream) {
	c.mu.Lock()
	delete(c.streams, s)
	c.mu.Unlock()
	c.broker.clientStreams.Add(-1)
}

func (c *conn) isDraining() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.draining
}

// longAgo is a deadline in the past, used to interrupt a Read.
var longAgo = time.Unix(1, 0)

// setReadDeadline sets the read deadline of a stream. It does nothing once stopReading has been
// called.
func (c *conn) setReadDeadline(s *clientStream, t time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.draining {
		s.recv.SetReadDeadline(t)
	}
}

// stopReading stops all client streams from reading. Frames that are already buffered are still
// executed. The returned channel is closed when all stream goroutines have ended.
func (c *conn) stopReading() <-chan struct{} {
	c.mu.Lock()
	c.draining = true
	for s := range c.streams {
		s.recv.SetReadDeadline(longAgo)
	}
	c.mu.Unlock()
	return c.readers.close()
}

// drainSubscriptions makes every subscription flush its queues and finish its QUIC stream. The
// returned channel is closed when all have done so.
func (c *conn) drainSubscriptions() <-chan struct{} {
	c.mu.Lock()
	for _, sub := range c.subs {
		if sub != nil {
			sub.drain()
		}
	}
	c.mu.Unlock()
	return c.writers.close()
}

var (
	errTooManySubscriptions = errors.New("max subscriptions per connection exceeded")
	errShuttingDown         = errors.New("shutting down")
)

// subscribe opens the QUIC stream of a new subscription, writes the hello message and registers the
// subscription with the message stream st. chosenID is nil if the client leaves the id to the
// broker. No messages are sent before startSubscription is called. After an error nothing is left
// open. subscribe does not block.
func (c *conn) subscribe(st *stream, chosenID *uint64, start *wire.Start, offsets bool) (*subscription, error) {
	if err := st.checkStart(start); err != nil {
		return nil, err // st.subscribe checks again; failing early avoids opening a QUIC stream
	}
	id, err := c.reserveID(chosenID)
	if err != nil {
		return nil, err
	}
	send, err := c.quic.OpenUniStream()
	if err != nil {
		c.releaseID(id)
		if errors.As(err, new(*quic.StreamLimitReachedError)) {
			return nil, errTooManySubscriptions
		}
		return nil, fmt.Errorf("open event stream: %w", err)
	}
	// This does not block: a new stream has enough flow-control credit for the hello.
	if _, err := send.Write(wire.AppendMessage(nil, wire.EventStreamHello{SubscriptionID: id})); err != nil {
		c.releaseID(id)
		send.CancelWrite(quic.StreamErrorCode(transport.CodeProtocol))
		return nil, fmt.Errorf("write hello: %w", err)
	}
	sub := newSubscription(c, st, id, send, offsets)
	if err := st.subscribe(sub, start); err != nil {
		sub.close()
		c.releaseID(id)
		send.CancelWrite(quic.StreamErrorCode(transport.CodeProtocol))
		return nil, err
	}
	c.mu.Lock()
	c.subs[id] = sub
	c.egress.add(1) // each subscription has an equal share, so the others' shares shrink
	c.mu.Unlock()
	c.broker.addSubscription(sub)
	sub.watch() // closes the subscription when the client stops its QUIC stream
	return sub, nil
}

// startSubscription lets a subscription send messages. The caller has written the `subscribed`
// reply.
func (c *conn) startSubscription(sub *subscription) {
	if !c.writers.add() {
		// The broker is shutting down and has already ended the subscriptions.
		sub.close()
		sub.finish()
		return
	}
	sub.startFeeding()
	go func() {
		defer c.writers.done()
		sub.writeLoop()
	}()
}

// reserveID reserves an id for a new subscription. If chosen is nil, it picks an id that no live
// subscription of this broker has.
func (c *conn) reserveID(chosen *uint64) (uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if chosen != nil {
		if old, taken := c.subs[*chosen]; taken {
			// The id can be used again when the client has stopped the old subscription's stream,
			// even if its writer goroutine has not ended yet.
			if old == nil || old.send.Context().Err() == nil {
				return 0, fmt.Errorf("subscription id %d is in use", *chosen)
			}
			delete(c.subs, *chosen)
		}
	}
	if len(c.subs) >= c.broker.cfg.MaxSubscriptionsPerConn {
		return 0, errTooManySubscriptions
	}
	var id uint64
	if chosen != nil {
		id = *chosen
	} else {
		id = c.unusedID()
	}
	c.subs[id] = nil // reserved
	return id, nil
}

// unusedID returns an id that no live subscription of this broker has, and that is not reserved on
// this connection. The caller must hold c.mu.
func (c *conn) unusedID() uint64 {
	for {
		id := c.broker.nextSubscriptionID()
		if _, taken := c.subs[id]; !taken {
			return id
		}
	}
}

// releaseID frees a reserved id.
func (c *conn) releaseID(id uint64) {
	c.mu.Lock()
	delete(c.subs, id)
	c.mu.Unlock()
}

// unsubscribe removes an ended subscription. The remaining subscriptions get a larger share of the
// egress budget, so unsubscribe resumes any that were waiting for room in their share.
func (c *conn) unsubscribe(sub *subscription) {
	c.mu.Lock()
	if c.subs[sub.id] == sub {
		delete(c.subs, sub.id)
	}
	c.egress.add(-1)
	var waiting []*subscription
	for _, other := range c.subs {
		if other != nil && other.wantsShare.Load() {
			waiting = append(waiting, other)
		}
	}
	c.mu.Unlock()
	for _, other := range waiting {
		other.runFeeder() // retry with the larger share
	}
}
