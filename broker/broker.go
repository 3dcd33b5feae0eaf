package broker

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"felix/broker/internal/cache"
	"felix/broker/internal/chain"
	"felix/client/endpoint"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// Broker accepts QUIC connections and passes published messages to subscriptions. Create a Broker
// with New, call Serve for each listener, and stop it with Shutdown or Close.
type Broker struct {
	cfg       Config
	startedAt time.Time
	life      string // tells the offsets of this broker from those of any other, or of an earlier start

	// Immutable after New; read without a lock.
	streams    map[wire.Scope]*stream
	streamList []*stream    // all streams, indexed by id
	tenants    []*tenantUse // tenants that have a stream

	tenantsByName map[string]*tenantUse

	joinLimits wire.JoinLimits
	ingress    *ingress // queues publishes and fans them out to the subscriptions
	shards     []*shard // fan-out threads (Config.CoreShards); immutable after the first Serve
	cache      *cache.Store
	turns      turnTable // the streams of clients that reconnect
	warnings   warnings  // rate-limited log of client errors

	connLimits *connLimits              // decides which connections may stay open
	verifier   atomic.Pointer[Verifier] // the latest; see SetVerifier
	// verifying is a semaphore that limits concurrent token verification to half of the processors. Checking
	// a signature takes about 100 us of CPU, and the other half must stay free for authenticated clients.
	verifying chan struct{}

	// Memory that all clients share.
	pool            batchPool    // buffers for published messages
	unfinished      atomic.Int64 // bytes of frames that are being read, and of large replies
	ringTotal       atomic.Int64 // bytes that the streams keep for replay
	subscriberTotal *totalBudget // limits the bytes that wait for subscribers
	shedder         shedder      // makes room in subscriberTotal

	// Counts for Stats.
	clientStreams      atomic.Int64 // open control and publish streams
	authFailures       atomic.Uint64
	subscribesAccepted atomic.Uint64
	subscribesRefused  atomic.Uint64

	stopping   context.Context // cancelled when Shutdown or Close begins
	beginStop  context.CancelFunc
	keeping    context.Context // cancelled when the connections have been closed, and no client can go on any more
	endKeeping context.CancelFunc
	serving    group                    // goroutines that serve connections
	writers    group                    // of the subscriptions that have something left to write
	onStep     atomic.Pointer[stepHook] // set by tests

	// While a drain keeps state for clients that can go on with another connection, it takes their connections and streams.
	// lateSilence is set then, and is how long messages may wait for a silent one.
	lateSilence    atomic.Pointer[time.Duration]
	resumedLedgers atomic.Uint64

	mu         sync.Mutex    // guards all fields below
	closed     bool          // Shutdown or Close has begun
	watchEnded chan struct{} // closed when the watch goroutine exits; nil if it never started
	open       map[*conn]struct{}

	// Subscriptions of all connections.
	liveSubs   map[*subscription]struct{}
	liveSubIDs map[uint64]int                // live subscriptions per id; clients may choose equal ids
	lastSubID  uint64                        // the last id that nextSubscriptionID has returned
	endedSubs  chain.List[endedSubscription] // recently ended subscriptions, oldest first

	// Counts that outlive connections and subscriptions.
	past      totals // counters of ended connections and subscriptions
	discarded uint64 // deliveries that were discarded since Shutdown or Close began

	drained     []*subscription // have ended since then; kept until Close returns
	unconfirmed Unconfirmed

	publishes atomic.Uint64 // numbers them, so that a client's stream can tell whether it publishes alone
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
		life:       rand.Text(),
		streams:    make(map[wire.Scope]*stream, len(cfg.Streams)),
		cache:      cache.New(cfg.Caches, cfg.CacheMaxBytes),
		open:       make(map[*conn]struct{}),
		liveSubs:   make(map[*subscription]struct{}),
		liveSubIDs: make(map[uint64]int),
	}
	b.joinLimits = cfg.joinLimits()
	b.ingress = newIngress(&b.cfg)
	b.connLimits = newConnLimits(&b.cfg)
	maxVerifications := max(1, runtime.GOMAXPROCS(0)/2)
	b.verifying = make(chan struct{}, maxVerifications)
	b.warnings.log = cfg.Logger
	b.warnings.maxLogged = cfg.LogRepeats
	b.createTenantsAndStreams()
	b.verifier.Store(&b.cfg.Verifier)
	b.stopping, b.beginStop = context.WithCancel(context.Background())
	b.keeping, b.endKeeping = context.WithCancel(context.Background())
	return b, nil
}

// createTenantsAndStreams creates the streams in Config.Streams, and gives each of their tenants a
// share of the memory for subscribers.
func (b *Broker) createTenantsAndStreams() {
	names := b.cfg.tenants()
	b.subscriberTotal = newTotalBudget(b.cfg.SubscriberQueueMaxBytesTotal, len(names))
	b.tenantsByName = make(map[string]*tenantUse, len(names))
	for i, name := range names {
		tenant := &tenantUse{tenant: name, subscribers: b.subscriberTotal.shares[i]}
		tenant.unconfirmed.Max = b.subscriberTotal.Share
		tenant.ledgers.maxBytes = max(leastLedgerBytes, divideAmongTenants(b.cfg.PubInflightBytes, len(names)).Share)
		tenant.ledgers.byName = map[string]*ledger{}
		b.tenantsByName[name] = tenant
		b.tenants = append(b.tenants, tenant)
	}
	for _, scope := range b.cfg.Streams {
		if b.streams[scope] != nil {
			continue // listed twice
		}
		tenant := b.tenantsByName[scope.Tenant]
		id := uint64(len(b.streamList))
		s := newStream(b, id, scope, tenant)
		tenant.streams = append(tenant.streams, s)
		b.streams[scope] = s
		b.streamList = append(b.streamList, s)
	}
}

// SetVerifier replaces Config.Verifier. An open connection takes the tokens that v accepts, and still those of the Verifier
// with which it began.
func (b *Broker) SetVerifier(v Verifier) { b.verifier.Store(&v) }

// Config returns the configuration with its defaults filled in.
func (b *Broker) Config() Config { return b.cfg }

// ErrClosed is the context cause with which Shutdown and Close interrupt Serve. No method returns it.
var ErrClosed = errors.New("broker is closed")

// Serve accepts connections from l until Shutdown or Close, and then returns nil. If ctx ends or l
// fails first, Serve returns the cause. Accepted connections stay open in either case. They use the
// socket of l, so the caller must keep l open and close it only after Shutdown or Close. Serve may
// run for several listeners at once.
func (b *Broker) Serve(ctx context.Context, l *endpoint.Listener) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	unhook := context.AfterFunc(b.stopping, func() { cancel(ErrClosed) })
	defer unhook()
	b.startBackgroundWork()
	for {
		// Accept may return a connection just as the broker stops or ctx ends. That connection
		// must be closed or served all the same, because nobody else can accept it any more.
		client, err := l.Accept(ctx)
		accepted := err == nil
		if accepted {
			b.startConn(client)
		}
		if b.stopping.Err() != nil {
			return b.stopAccepting(l)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if !accepted {
			return fmt.Errorf("accept: %w", err)
		}
	}
}

// stopAccepting refuses further connections, after the drain if clients may come back during it.
func (b *Broker) stopAccepting(l *endpoint.Listener) error {
	if b.lateSilence.Load() == nil || !b.serving.add() {
		if err := l.StopAccepting(); err != nil {
			return fmt.Errorf("stop accepting: %w", err)
		}
		return nil
	}
	go func() {
		defer b.serving.done()
		for client, err := l.Accept(b.keeping); err == nil; client, err = l.Accept(b.keeping) {
			b.startConn(client)
		}
		_ = l.StopAccepting() // closing the listener would report the same
	}()
	return nil
}

// startBackgroundWork starts the shards and the watch goroutine, unless they are already running or
// the broker is closed.
func (b *Broker) startBackgroundWork() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.closed {
		b.startShards()
		b.startWatch()
	}
}

// startConn starts a goroutine that serves a new connection. It must return quickly, because QUIC
// queues only 32 new connections for Accept and refuses the rest.
func (b *Broker) startConn(client *transport.Conn) {
	c := newConn(b, client)
	late, ok := b.registerConn(c)
	if !ok {
		closeForShutdown(client)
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
		var watching sync.WaitGroup
		if late {
			c.stopReading()
			watching.Go(func() { c.closeIfVanished(nil, *b.lateSilence.Load(), b.keeping.Done()) })
		}
		c.serve()
		watching.Wait()
		// The connection has ended, but the transport may still be cleaning up.
		c.quic.Close(transport.CodeDone, "")
		b.removeConn(c)
	}()
}

// closeForShutdown closes a connection and tells its client that the broker is shutting down.
func closeForShutdown(client *transport.Conn) {
	_ = client.Close(transport.CodeShutdown, errShuttingDown.Error()) // an error would change nothing
}

// registerConn adds c to the open connections, and its goroutine to b.serving. A late one has come during a drain. ok is false
// if the broker takes no more connections.
func (b *Broker) registerConn(c *conn) (late, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed && b.lateSilence.Load() == nil || !b.serving.add() {
		return false, false
	}
	b.open[c] = struct{}{}
	return b.closed, true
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

func (b *Broker) openConns() []*conn {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Collect(maps.Keys(b.open))
}

// A group is like a sync.WaitGroup that can be closed to new goroutines. Shutdown needs this: add
// and close may be called concurrently, and add fails once the group is closed.
type group struct {
	mu     sync.Mutex
	n      int // running goroutines
	closed bool
	idle   chan struct{} // created by the close method; closed once n reaches 0
}

// add counts one more goroutine. It returns false if the group is closed.
func (g *group) add() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return false
	}
	g.n++
	return true
}

// done marks the end of a goroutine for which add returned true.
func (g *group) done() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.n--
	if g.n == 0 && g.closed {
		close(g.idle)
	}
}

// close closes the group. The returned channel is closed when all goroutines have called done.
func (g *group) close() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.closed {
		g.closed = true
		g.idle = make(chan struct{})
		if g.n == 0 {
			close(g.idle)
		}
	}
	return g.idle
}

// warnings is a rate-limited log for client errors, so that misbehaving clients cannot flood the
// broker's log. For each message text it logs the first maxLogged warnings of a period,
// and then one summary line with the number of suppressed warnings.
type warnings struct {
	log       *slog.Logger
	maxLogged int // Config.LogRepeats

	mu      sync.Mutex
	periods map[string]*warningPeriod // by text
}

// A warningPeriod counts the warnings with one text during periodDuration, starting at the first
// such warning.
type warningPeriod struct {
	logged     int         // warnings that were logged
	suppressed int         // warnings that were only counted
	lastArgs   []any       // arguments of the last suppressed warning
	timer      *time.Timer // calls endPeriod
}

const periodDuration = 10 * time.Second

// warn logs a warning about a client, unless the rate limit for its text has been reached. text
// must be one of a few fixed strings; details belong in args.
func (b *Broker) warn(text string, args ...any) { b.warnings.add(text, args) }

// add logs the warning, or only counts it if its text has reached the limit for this period.
func (w *warnings) add(text string, args []any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.periods[text]
	if p == nil {
		p = w.startPeriod(text)
	}
	if p.logged < w.maxLogged {
		p.logged++
		w.log.Warn(text, args...)
		return
	}
	p.suppressed++
	p.lastArgs = args
}

// startPeriod starts a period for a text that has none. The caller must hold w.mu.
func (w *warnings) startPeriod(text string) *warningPeriod {
	if w.periods == nil {
		w.periods = make(map[string]*warningPeriod)
	}
	timer := time.AfterFunc(periodDuration, func() { w.endPeriod(text) })
	p := &warningPeriod{timer: timer}
	w.periods[text] = p
	return p
}

// endPeriod ends the period of a text and logs the number of suppressed warnings, if any.
func (w *warnings) endPeriod(text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.periods[text]
	if p == nil {
		return // close and the timer have both called endPeriod
	}
	delete(w.periods, text)
	p.timer.Stop()
	if p.suppressed > 0 {
		args := []any{"repeated", p.suppressed, "within", periodDuration}
		args = append(args, p.lastArgs...)
		w.log.Warn(text, args...)
	}
}

// close ends the periods of all texts, in alphabetical order.
func (w *warnings) close() {
	w.mu.Lock()
	texts := slices.Sorted(maps.Keys(w.periods))
	w.mu.Unlock()
	for _, text := range texts {
		w.endPeriod(text)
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

// removeSubscription removes an ended subscription and keeps its statistics for Stats.
func (b *Broker) removeSubscription(s *subscription) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.liveSubs, s)
	b.liveSubIDs[s.id]--
	if b.liveSubIDs[s.id] == 0 {
		delete(b.liveSubIDs, s.id)
	}
	st := b.past.addSubscription(s)
	if b.closed {
		b.discarded += st.DiscardedClosed
		b.drained = append(b.drained, s)
	}
	b.keepEnded(s.stream.tenant, st)
}
