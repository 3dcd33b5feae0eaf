package broker

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"felix/broker/internal/chain"
	"felix/internal/felix/fifo"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// A conn is the QUIC connection of one client. Two goroutines accept its streams. Each client stream
// has a reader goroutine, and each subscription a writer goroutine. All of them have ended when
// serve returns.
//
// A graceful shutdown has two steps: stopReading ends the readers, and Broker.drainSubscriptions ends the
// writers.
type conn struct {
	// Immutable.
	broker *Broker
	quic   *transport.Conn
	remote string               // the client's address and port
	host   netip.Prefix         // the client's address as connLimits counts it
	gone   <-chan struct{}      // closed when the connection has ended
	rtt    func() time.Duration // smoothed round-trip time; costs about ten atomic loads

	fullUniCredit int64 // how many event streams the client allows while none is open

	// Goroutines.
	readers      group
	lateReaders  group // of the streams that are opened after stopReading
	writers      group
	renewals     group
	readersEnded chan struct{} // closed when the connection and all its readers have ended

	// Authentication.
	verifier  *Verifier              // the broker's Verifier at the time the connection was accepted
	auth      authQueue              // limits the streams that authenticate at once
	verifying chan struct{}          // semaphore: one token is verified at a time
	tenant    atomic.Pointer[string] // set when the first stream has authenticated; nil before
	redials   atomic.Bool            // the client sends a heartbeat every transport.RedialPeriod, and replaces a connection that is late

	// The connection is pending until tenant is set. These fields are guarded by connLimits.mu.
	pendingLink     chain.Link[conn] // entry in the list of all pending connections
	hostPendingLink chain.Link[conn] // entry in the list of the host's pending connections
	pendingFor      time.Duration    // how long the connection has been pending
	client          string           // wire.Auth.Client, once the connection is admitted

	// Limits on the memory that the client can occupy.
	publishBudget budget       // in-flight publish bytes; guarded by ingress.mu
	egress        egressBudget // bytes between the subscriptions' queues and QUIC
	unfinished    atomic.Int64 // bytes of frames that are being read, and of large replies
	unread        atomic.Int64 // bytes that QUIC keeps for streams that the client has ended
	overLimit     atomic.Bool  // closeOverLimit has been called

	vanished atomic.Bool // a shutdown has closed the connection because the client did not answer
	silence  silence

	// Activity of the readers.
	reads            transport.WakeupMeter // counts the Reads of all client streams
	waitingPublishes atomic.Int32          // publishes that wait for room, holding up their readers

	mu       sync.Mutex
	draining bool                       // the broker is shutting down; streams must stop reading
	grants   []*Grant                   // of each tenant that has authenticated a stream, the one that lasts longest
	streams  map[*clientStream]struct{} // client streams that are being served
	subs     map[uint64]*subscription   // live subscriptions by id; nil for a reserved id
}

func newConn(b *Broker, q *transport.Conn) *conn {
	return &conn{
		broker: b,
		quic:   q,
		remote: q.RemoteAddr().String(),
		host:   transport.HostOf(q.RemoteAddr()),
		gone:   q.Context().Done(),
		rtt:    func() time.Duration { return q.ConnectionStats().SmoothedRTT },

		fullUniCredit: q.UniStreamCredit(),
		readersEnded:  make(chan struct{}),

		verifier:  b.verifier.Load(),
		verifying: make(chan struct{}, 1),

		publishBudget: budget{max: b.cfg.PubConnInflightBytes},
		egress:        egressBudget{max: b.cfg.SubscriberEgressMaxBytes},

		streams: make(map[*clientStream]struct{}),
		subs:    make(map[uint64]*subscription),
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
	<-c.lateReaders.close()
	close(c.readersEnded)
	<-c.renewals.close()
	<-c.writers.close()
}

func (c *conn) ended() bool { return c.quic.Context().Err() != nil }

// verifyToken verifies a token. Each connection verifies one token at a time, so that a client with
// many tokens occupies only one slot of Broker.verifying.
func (c *conn) verifyToken(auth wire.Auth) (*Grant, error) {
	c.verifying <- struct{}{}
	defer func() { <-c.verifying }()
	c.broker.verifying <- struct{}{}
	defer func() { <-c.broker.verifying }()
	latest := c.broker.verifier.Load()
	grant, err := (*latest).Verify(auth.TenantID, auth.Token)
	if err != nil && latest != c.verifier {
		if grant, olderErr := (*c.verifier).Verify(auth.TenantID, auth.Token); olderErr == nil {
			return grant, nil
		}
	}
	return grant, err
}

// tenantName returns the tenant of the first authenticated stream, or "" if there is none yet.
func (c *conn) tenantName() string {
	if t := c.tenant.Load(); t != nil {
		return *t
	}
	return ""
}

// closeOverLimit closes the connection because of a limit, with an error message for the client and
// a warning in the log. Only the first call has an effect.
func (c *conn) closeOverLimit(code transport.ApplicationErrorCode, message string) {
	if c.overLimit.Swap(true) {
		return
	}
	c.broker.warn(message, "remote", c.remote, "tenant", c.tenantName())
	c.quic.CloseWithError(code, message)
}

// addStream registers a stream that is being served. During a shutdown its first Read fails at once.
func (c *conn) addStream(s *clientStream) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.broker.clientStreams.Add(1)
	c.streams[s] = struct{}{}
	if c.draining && !s.late {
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

// setReadDeadline sets the read deadline of a stream. It does nothing if stopReading has
// stopped that.
func (c *conn) setReadDeadline(s *clientStream, t time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.draining || s.late {
		s.recv.SetReadDeadline(t)
	}
}

// stopReading stops all client streams from reading. Frames that are already buffered are still
// executed. The returned channel is closed when all stream goroutines have ended.
func (c *conn) stopReading() <-chan struct{} {
	c.mu.Lock()
	c.draining = true
	for s := range c.streams {
		if !s.late {
			s.recv.SetReadDeadline(longAgo)
		}
	}
	c.mu.Unlock()
	return c.readers.close()
}

// maxAuthenticating limits how many streams of a connection may authenticate at the same time.
const maxAuthenticating = 16

// An authQueue holds the new streams of a connection until it is their turn to authenticate. A
// waiting stream has neither a goroutine nor buffers, so that opening many costs the broker little.
// It is accepted from QUIC at once all the same, so that its unreadMeter sees a reset.
type authQueue struct {
	mu             sync.Mutex
	waiting        fifo.Queue[waitingStream]
	authenticating int // maxAuthenticating at most
}

// A waitingStream holds the two directions of a stream that has not been served yet.
type waitingStream struct {
	recv *unreadMeter
	send *quic.Stream // nil if the client only publishes
}

// acceptBidi accepts the streams on which the broker can reply, until the connection ends.
func (c *conn) acceptBidi() {
	for {
		s, err := c.quic.AcceptStream(c.quic.Context())
		if err != nil {
			return
		}
		c.enqueueStream(waitingStream{recv: newUnreadMeter(c, s), send: s})
	}
}

// acceptUni accepts the streams that only publish, until the connection ends.
func (c *conn) acceptUni() {
	for {
		s, err := c.quic.AcceptUniStream(c.quic.Context())
		if err != nil {
			return
		}
		c.enqueueStream(waitingStream{recv: newUnreadMeter(c, s)})
	}
}

func (c *conn) enqueueStream(s waitingStream) {
	c.auth.mu.Lock()
	defer c.auth.mu.Unlock()
	c.auth.waiting.Push(s)
	c.startWaitingStreams()
}

// endAuthentication lets the next stream authenticate. Each stream calls it once, whether it has
// succeeded or not.
func (c *conn) endAuthentication() {
	c.auth.mu.Lock()
	defer c.auth.mu.Unlock()
	c.auth.authenticating--
	c.startWaitingStreams()
}

// startWaitingStreams starts a goroutine for each stream whose turn has come. The caller must hold
// c.auth.mu.
func (c *conn) startWaitingStreams() {
	for c.auth.waiting.Len() > 0 && c.auth.authenticating < maxAuthenticating {
		s := c.auth.waiting.Pop()
		readers := &c.readers
		if !readers.add() { // the broker is shutting down, or the connection has ended
			if readers = &c.lateReaders; c.broker.lateSilence.Load() == nil || !readers.add() {
				s.cancel(transport.CodeShutdown)
				continue
			}
		}
		c.auth.authenticating++
		stream := newClientStream(c, s.recv, s.send)
		stream.late = readers == &c.lateReaders
		go func() {
			defer readers.done()
			stream.serve()
		}()
	}
}

func (s waitingStream) cancel(code transport.ApplicationErrorCode) {
	s.recv.CancelRead(quic.StreamErrorCode(code))
	if s.send != nil {
		s.send.CancelWrite(quic.StreamErrorCode(code))
	}
	s.recv.release()
}
