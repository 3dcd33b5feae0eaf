package client

import (
	"context"
	"crypto/rand"
	mathrand "math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// A link is what a Client with Reconnect knows of its broker, so that all its connections act on what one has learnt. A
// client comes back in three steps:
//
//  1. A check waits until the broker answers, and moves or closes the connections on which it does not (link_watch.go).
//  2. Subscriptions and workers replace their streams (retry).
//  3. Workers write once the subscriptions are back (settle), which would otherwise miss their messages.
type link struct {
	client  *Client
	backoff backoff
	// sentinel is the one connection that pings often, and that is replaced even if nobody needs it. It also serves as the
	// first connection for subscriptions.
	sentinel atomic.Pointer[eventConn]
	phase    time.Duration // of its pings; see pingPhases

	// doubts counts the reasons to fear that a subscription is cut off. The first dispelled of them are settled.
	doubts, dispelled atomic.Uint64

	asked chan struct{} // wakes watch for a check; capacity 1
	stop  context.CancelFunc
	loops sync.WaitGroup // watch and its dials

	mu        sync.Mutex
	conns     []*transport.Conn // all of the Client's; some may have ended
	nextCheck *check            // has not begun
	lostAt    time.Time         // the start of the outage; zero if there is none
	retrying  int               // calls of retry in progress
	announced chan struct{}     // closed when the latest call of OnLoss or OnBack has returned
}

// A check is one search for the broker.
type check struct {
	done chan struct{}
	err  error // why there is no hope; set before done is closed
}

// startLink dials the sentinel, and begins to watch it.
func (c *Client) startLink(ctx context.Context) error {
	l := &link{
		client:    c,
		backoff:   backoff{least: c.cfg.Reconnect.MinDelay, most: c.cfg.Reconnect.MaxDelay},
		phase:     mathrand.N(sentinelPing).Truncate(sentinelPing / pingPhases),
		asked:     make(chan struct{}, 1),
		nextCheck: &check{done: make(chan struct{})},
	}
	c.link = l
	first, err := l.dialSentinel(ctx)
	if err != nil {
		return err
	}
	l.sentinel.Store(newEventConn(c, first))
	ctx, l.stop = context.WithCancel(context.Background())
	l.loops.Go(func() { l.watch(ctx) })
	return nil
}

// close waits for the link's goroutines. Subscriptions and publishers must have been closed.
func (l *link) close() {
	l.stop()
	l.loops.Wait()
	l.backoff.reset()
	l.sentinel.Load().close()
}

// newSeries returns the name by which the broker knows the successive streams of a new worker or subscription.
func (c *Client) newSeries() wire.Series {
	if c.link == nil {
		return wire.Series{}
	}
	return wire.Series{Name: rand.Text()}
}

// ask returns a check that begins after the call.
func (l *link) ask() *check {
	l.mu.Lock()
	defer l.mu.Unlock()
	wake(l.asked)
	return l.nextCheck
}

// lost reports that a subscription or a worker has lost its stream.
func (l *link) lost(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	wake(l.asked)
	if !l.lostAt.IsZero() {
		return
	}
	l.lostAt = time.Now()
	l.client.losses.add(loss{text: "disconnected from the broker", reason: reasonOf(err)}, 0)
	if onLoss := l.client.cfg.Reconnect.OnLoss; onLoss != nil {
		l.announce(func() { onLoss(err) })
	}
}

func (l *link) inOutage() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.lostAt.IsZero()
}

// noteIfBack ends the outage if nothing is left to do.
func (l *link) noteIfBack() {
	l.mu.Lock()
	defer l.mu.Unlock()
	busy := l.retrying > 0 || len(l.asked) > 0
	if l.lostAt.IsZero() || busy || !l.sentinel.Load().serves() || !l.client.events.allAttached() {
		return
	}
	l.client.cfg.Logger.Info("reconnected to the broker", "after", time.Since(l.lostAt).Round(time.Millisecond))
	l.lostAt = time.Time{}
	l.backoff.reset()
	if onBack := l.client.cfg.Reconnect.OnBack; onBack != nil {
		l.announce(onBack)
	}
}

// announce calls the application after its earlier calls have returned. The caller holds l.mu.
func (l *link) announce(call func()) {
	earlier, done := l.announced, make(chan struct{})
	l.announced = done
	go func() {
		defer close(done)
		if earlier != nil {
			<-earlier
		}
		call()
	}()
}

// retry calls attempt whenever the broker answers, until it succeeds, its error is final, or ctx is done. Once lastCall is
// closed, retry makes one more attempt, without a pause.
func (l *link) retry(ctx context.Context, lastCall <-chan struct{}, attempt func(context.Context) error) error {
	l.countRetrying(1)
	defer l.countRetrying(-1)
	for {
		pause, check := l.backoff.pause(), l.ask()
		for _, step := range []<-chan struct{}{pause, check.done} {
			select {
			case <-step:
			case <-lastCall:
				return attempt(ctx)
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		if check.err != nil {
			return check.err
		}
		err := l.whileSentinelLives(ctx, attempt)
		if err == nil || ctx.Err() != nil || l.client.isFinal(err) {
			return err
		}
		l.logFailure(err)
	}
}

func (l *link) countRetrying(change int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.retrying += change
}

func (l *link) logFailure(err error) {
	l.client.losses.add(loss{text: "cannot reconnect yet", reason: reasonOf(err)}, 0)
}

// whileSentinelLives spares an attempt its timeouts if the broker is lost once more.
func (l *link) whileSentinelLives(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if sentinel := l.sentinel.Load(); sentinel.alive() {
		defer context.AfterFunc(sentinel.quicConn.Context(), func() { cancel(ErrConnectionLost) })()
	}
	return attempt(ctx)
}

// doubt makes the workers settle before their next write. l may be nil.
func (l *link) doubt() {
	if l != nil {
		l.doubts.Add(1)
	}
}

// inDoubt reports whether a worker must settle before it writes. l may be nil.
func (l *link) inDoubt() bool { return l != nil && l.dispelled.Load() < l.doubts.Load() }

// maxHold is how long workers wait for a subscription that does not come back although the broker answers, as when a limit
// refuses its connection.
const maxHold = 5 * time.Second

// settle blocks until all subscriptions are known to be attached to the broker that answers now. It returns false if it has
// given up, because ctx is done, or because lastCall is closed and the broker does not answer.
func (l *link) settle(ctx context.Context, lastCall <-chan struct{}) bool {
	doubts := l.doubts.Load()
	if l.client.events.hasSubscriptions() {
		check := l.ask()
		select {
		case <-check.done:
		case <-lastCall:
		}
		awaitCondition(ctx, maxHold, func() bool {
			return !l.client.events.hasSubscriptions() || isClosed(check.done) && l.client.events.allAttached()
		})
		if ctx.Err() != nil || !isClosed(check.done) {
			return false
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dispelled.Store(max(doubts, l.dispelled.Load()))
	return true
}

// glance is the time between two looks at something that cannot signal, such as the counters of quic-go.
const glance = 5 * time.Millisecond

// awaitCondition blocks until holds returns true, the limit has passed or ctx is done.
func awaitCondition(ctx context.Context, limit time.Duration, holds func() bool) {
	for end := time.Now().Add(limit); !holds() && ctx.Err() == nil && time.Now().Before(end); {
		time.Sleep(glance)
	}
}
