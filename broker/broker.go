package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/transport"
	"felix/internal/wire"
)

// Broker accepts QUIC connections and passes published messages to subscriptions. Create a Broker
// with New, call Serve for each listener, and stop it with Shutdown or Close.
type Broker struct {
	cfg       Config
	startedAt time.Time

	// Immutable after New; read without a lock.
	streams    map[wire.Scope]*stream
	streamList []*stream    // all streams, indexed by id
	tenants    []*tenantUse // tenants that have a stream

	ingress  *ingress // queues publishes and fans them out to the subscriptions
	shards   []*shard // fan-out threads (Config.CoreShards); immutable after the first Serve
	cache    *cache
	warnings warnings // rate-limited log of client errors

	connLimits *connLimits              // decides which connections may stay open
	verifier   atomic.Pointer[Verifier] // for new connections
	// verifying is a semaphore that limits concurrent token verification to half of the processors. Checking
	// a signature takes about 100 us of CPU, and the other half must stay free for authenticated clients.
	verifying chan struct{}

	// Memory that all clients share.
	pool            batchPool    // buffers for published messages
	unfinished      atomic.Int64 // bytes of frames that are being read, and of large replies
	ringTotal       atomic.Int64 // bytes that the streams keep for replay
	subscriberTotal *totalBudget // limits the bytes that wait for subscribers

	// Counts for Stats.
	clientStreams      atomic.Int64 // open control and publish streams
	authFailures       atomic.Uint64
	subscribesAccepted atomic.Uint64
	subscribesRefused  atomic.Uint64

	stopping  context.Context // cancelled when Shutdown or Close begins
	beginStop context.CancelFunc
	serving   group                    // goroutines that serve connections
	onStep    atomic.Pointer[stepHook] // set by tests

	mu         sync.Mutex    // guards the fields below
	closed     bool          // Shutdown or Close has begun: no new connections are accepted
	watchEnded chan struct{} // closed when the watch goroutine exits; nil if it never started
	open       map[*conn]struct{}
	liveSubs   map[*subscription]struct{}
	liveSubIDs map[uint64]int           // live subscriptions per id; clients may choose equal ids
	lastSubID  uint64                   // the last id that nextSubscriptionID has returned
	endedSubs  chain[endedSubscription] // recently ended subscriptions, oldest first
	past       totals                   // counters of ended connections and subscriptions
	discarded  uint64                   // deliveries that were discarded since Shutdown or Close began
}

// New returns a broker that does not accept connections yet; see Serve. It fails if cfg is invalid;
// see Config.Resolve.
func New(cfg Config) (*Broker, error) {
	cfg, err := cfg.Resolve()
	if err != nil {
		return nil, fmt.Errorf("broker: %w", err)
	}
	b := &Broker{
		cfg:        cfg,
		startedAt:  time.Now(),
		streams:    make(map[wire.Scope]*stream, len(cfg.Streams)),
		cache:      newCache(cfg.Caches),
		open:       make(map[*conn]struct{}),
		liveSubs:   make(map[*subscription]struct{}),
		liveSubIDs: make(map[uint64]int),
	}
	b.ingress = newIngress(&b.cfg)
	b.connLimits = newConnLimits(&b.cfg)
	b.verifying = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))
	b.warnings.log = cfg.Logger
	b.warnings.maxLogged = cfg.LogRepeats
	tenants := cfg.tenants()
	b.subscriberTotal = newTotalBudget(cfg.SubscriberQueueMaxBytesTotal, len(tenants))
	for i, tenant := range tenants {
		b.tenants = append(b.tenants, &tenantUse{tenant: tenant, subscribers: b.subscriberTotal.shares[i]})
	}
	for _, scope := range cfg.Streams {
		if b.streams[scope] == nil {
			t := b.tenants[slices.Index(tenants, scope.Tenant)]
			s := newStream(b, uint64(len(b.streamList)), scope, t)
			t.streams = append(t.streams, s)
			b.streams[scope] = s
			b.streamList = append(b.streamList, s)
		}
	}
	b.verifier.Store(&b.cfg.Verifier)
	b.stopping, b.beginStop = context.WithCancel(context.Background())
	return b, nil
}

// SetVerifier replaces Config.Verifier for new connections. Open connections keep their original
// Verifier, even for streams that they open later.
func (b *Broker) SetVerifier(v Verifier) { b.verifier.Store(&v) }

// Config returns the configuration with its defaults filled in.
func (b *Broker) Config() Config { return b.cfg }

// ErrClosed is the context cause with which Shutdown and Close interrupt Serve. No method returns it.
var ErrClosed = errors.New("broker is closed")

// Serve accepts connections from l until Shutdown or Close, and then returns nil. If ctx ends or l
// fails first, Serve returns the cause. Accepted connections stay open in either case. They use the
// socket of l, so the caller must keep l open and close it only after Shutdown or Close. Serve may
// run for several listeners at once.
func (b *Broker) Serve(ctx context.Context, l *transport.Listener) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	unhook := context.AfterFunc(b.stopping, func() { cancel(ErrClosed) })
	defer unhook()
	b.mu.Lock()
	if !b.closed {
		b.startShards() // both calls are no-ops after the first Serve
		b.startWatch()
	}
	b.mu.Unlock()
	for {
		client, err := l.Accept(ctx)
		if b.stopping.Err() != nil {
			if err == nil {
				_ = client.Close(transport.CodeShutdown, errShuttingDown.Error()) // an error would change nothing
			}
			if err := l.StopAccepting(); err != nil {
				return fmt.Errorf("stop accepting: %w", err)
			}
			return nil
		}
		if err == nil {
			b.startConn(client) // even if ctx has ended, because nobody else can accept it any more
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			return fmt.Errorf("accept: %w", err)
		}
	}
}

// startConn starts a goroutine that serves a new connection. It must return quickly, because QUIC
// queues only 32 new connections for Accept and refuses the rest.
func (b *Broker) startConn(client *transport.Conn) {
	c := newConn(b, client)
	b.mu.Lock()
	started := !b.closed && b.serving.add()
	if started {
		b.open[c] = struct{}{}
	}
	b.mu.Unlock()
	if !started {
		client.Close(transport.CodeShutdown, errShuttingDown.Error())
		return
	}
	// If too many connections have not authenticated, the oldest is closed to make room.
	oldest, why := b.connLimits.add(c)
	go func() {
		defer b.serving.done()
		b.cfg.Logger.Debug("connection", "remote", c.remote)
		if oldest != nil {
			oldest.closeOverLimit(transport.CodeLimit, why)
		}
		c.serve()
		c.quic.Close(transport.CodeDone, "") // the connection has ended, but the transport may still be cleaning up
		b.removeConn(c)
	}()
}

// removeConn removes an ended connection and keeps its counts for Stats.
func (b *Broker) removeConn(c *conn) {
	b.connLimits.remove(c)
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.open, c)
	b.past.addConn(c)
	b.cfg.Logger.Debug("connection ended", "remote", c.remote)
}

// Shutdown stops the broker gracefully. It stops accepting connections and requests, fans out the
// publishes already read, and flushes and finishes the stream of every subscription. It then gives
// clients up to a second to read, and closes all connections with transport.CodeShutdown. If ctx
// leaves too little time, Shutdown discards the remaining messages and returns the context's error.
//
// discarded counts the lost deliveries: messages in a subscription's queues or in an unfinished
// write, and messages of accepted publishes that were not fanned out.
func (b *Broker) Shutdown(ctx context.Context) (discarded uint64, err error) {
	b.beginStop()
	b.mu.Lock()
	b.closed = true
	before := b.discarded
	b.mu.Unlock()
	open := b.openConns()

	err = b.drain(ctx, open)
	b.Close()
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.discarded - before, err
}

func (b *Broker) openConns() []*conn {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Collect(maps.Keys(b.open))
}

// shutdownLinger is how long Shutdown keeps connections open after it has written everything. Closing
// a connection discards data that the peer has received but not yet read, and QUIC does not report
// when the peer has read everything. The wait ends early if the peers close their connections.
const shutdownLinger = time.Second

// maxFlushReserve caps the part of Shutdown's deadline that is reserved for flushing subscriptions.
const maxFlushReserve = 2 * time.Second

// drain finishes the pending publishes and flushes the subscriptions, so that Shutdown can close
// the connections without losing messages.
func (b *Broker) drain(ctx context.Context, open []*conn) error {
	// Stop all connections before waiting for any: a publish of one connection may be blocked by a
	// subscription of another.
	for _, c := range open {
		c.stopReading()
	}
	// A client that reads no acks, or a subscriber that does not read, can block a publish until the
	// deadline. Reserve the last quarter of the time, up to maxFlushReserve, for the subscriptions.
	publishCtx := ctx
	if end, hasDeadline := ctx.Deadline(); hasDeadline {
		reserved := min(maxFlushReserve, time.Until(end)/4)
		var cancel context.CancelFunc
		publishCtx, cancel = context.WithDeadline(ctx, end.Add(-reserved))
		defer cancel()
	}
	publishErr := b.finishPublishes(publishCtx, open)
	if publishErr != nil {
		b.abandonPublishes()
	}
	for _, c := range open {
		c.drainSubscriptions() // start all before the next loop waits for any
	}
	for _, c := range open {
		if err := await(ctx, c.drainSubscriptions()); err != nil {
			return err
		}
	}
	linger, cancel := context.WithTimeout(ctx, shutdownLinger)
	defer cancel()
	for _, c := range open {
		if await(linger, c.gone) != nil {
			break // the linger time is up for all connections
		}
	}
	return publishErr
}

// finishPublishes waits until every publish that was read has been fanned out.
func (b *Broker) finishPublishes(ctx context.Context, open []*conn) error {
	for _, c := range open {
		if err := await(ctx, c.stopReading()); err != nil {
			return err
		}
	}
	return await(ctx, b.ingress.whenEmpty())
}

// await waits until done is closed or ctx ends. If both have happened, it returns nil.
func await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	default:
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close closes all connections immediately, with transport.CodeShutdown, and waits until all their
// goroutines have ended. It discards queued messages and counts them.
func (b *Broker) Close() error {
	b.beginStop()
	b.mu.Lock()
	b.closed = true
	b.mu.Unlock()
	allServed := b.serving.close()
	b.abandonPublishes()
	var closing sync.WaitGroup
	for _, c := range b.openConns() {
		closing.Go(func() { c.quic.Close(transport.CodeShutdown, errShuttingDown.Error()) })
	}
	closing.Wait()
	<-allServed
	<-b.ingress.whenEmpty() // no publish can be blocked now, because all subscriptions have ended
	b.stopShards()
	b.mu.Lock()
	watchEnded := b.watchEnded
	b.mu.Unlock()
	if watchEnded != nil {
		<-watchEnded
	}
	b.warnings.close()
	b.clearRings()
	return nil
}

// abandonPublishes makes the streams discard all further publishes, and count them as discarded.
func (b *Broker) abandonPublishes() {
	for _, s := range b.streamList {
		s.abandon()
	}
}

// clearRings drops the messages that the streams keep for replay.
func (b *Broker) clearRings() {
	for _, s := range b.streamList {
		s.mu.Lock()
		before := s.ring.bytes.Load()
		s.ring.clear()
		b.countRingBytes(s, -before)
		s.mu.Unlock()
	}
}

// nextSubscriptionID returns an id that no live subscription of this broker has.
func (b *Broker) nextSubscriptionID() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	for {
		b.lastSubID++
		if b.liveSubIDs[b.lastSubID] == 0 {
			return b.lastSubID
		}
	}
}

func (b *Broker) addSubscription(s *subscription) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.liveSubs[s] = struct{}{}
	b.liveSubIDs[s.id]++
}

// countDiscarded counts the deliveries lost when an accepted publish is abandoned during shutdown.
func (b *Broker) countDiscarded(deliveries uint64) {
	b.mu.Lock()
	b.discarded += deliveries
	b.mu.Unlock()
}

// removeSubscription removes an ended subscription and keeps its statistics for Stats.
func (b *Broker) removeSubscription(s *subscription) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.liveSubs, s)
	if b.liveSubIDs[s.id]--; b.liveSubIDs[s.id] == 0 {
		delete(b.liveSubIDs, s.id)
	}
	st := b.past.addSubscription(s)
	if b.closed {
		b.discarded += st.DiscardedClosed
	}
	b.keepEnded(s.stream.tenant, st)
}
