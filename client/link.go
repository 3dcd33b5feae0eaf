package client

import (
	"context"
	"crypto/rand"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/felix/wire"
)

// A link is what a Client with Reconnect knows of its broker, so that all its connections act on what one has learnt. A
// client comes back in three steps:
//
//  1. Its first connection is answered, or replaced (link_redial.go).
//  2. Subscriptions and workers replace their streams (retry).
//  3. Workers write once the subscriptions are back (settle), which would otherwise miss their messages.
type link struct {
	client  *Client
	name    string // wire.Auth.Client
	backoff backoff
	// first is the one connection that is replaced even if nobody needs it. It also serves as the first connection for subscriptions.
	first    atomic.Pointer[eventConn]
	hopeless atomic.Bool // first has ended, and stays so

	// doubts counts the reasons to fear that a subscription is cut off. The first dispelled of them are settled.
	doubts, dispelled atomic.Uint64

	ctx      context.Context // done when the Client is closed
	stop     context.CancelFunc
	loops    sync.WaitGroup
	releases atomic.Int64 // calls of release that are not done

	mu        sync.Mutex
	reachable chan struct{} // closed while first is neither late nor ended
	lostAt    time.Time     // the start of the outage; zero if there is none
	retrying  int           // calls of retry in progress
	announced chan struct{} // closed when the latest call of OnLoss or OnBack has returned
}

// startLink dials the first connection, and begins to watch it.
func (c *Client) startLink(ctx context.Context) error {
	l := &link{
		client:    c,
		name:      rand.Text(),
		backoff:   backoff{least: c.cfg.Reconnect.MinDelay, most: c.cfg.Reconnect.MaxDelay},
		reachable: make(chan struct{}),
	}
	c.link = l
	control, err := c.dialFirst(ctx)
	if err != nil {
		return err
	}
	l.ctx, l.stop = context.WithCancel(context.Background())
	l.first.Store(newEventConn(c, control))
	l.setReachable(true)
	l.start(l.watchFirst)
	return nil
}

// start runs f in a goroutine for which close waits.
func (l *link) start(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() != nil { // close may be waiting already
		go f()
		return
	}
	l.loops.Go(f)
}

// close waits for the link's goroutines. Subscriptions and publishers must have been closed.
func (l *link) close() {
	first := l.first.Load()
	awaitCondition(l.ctx, first.quicConn.Deadline(), func() bool { return l.releases.Load() == 0 || !isClosed(l.whenReachable()) })
	l.mu.Lock()
	l.stop()
	l.mu.Unlock()
	l.first.Load().close()
	l.loops.Wait()
	l.backoff.reset()
}

// newSeries returns the name by which the broker knows the successive streams of a new worker or subscription.
func (c *Client) newSeries() wire.Series {
	if c.link == nil {
		return wire.Series{}
	}
	return wire.Series{Name: rand.Text()}
}

func (l *link) setReachable(reachable bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case reachable == isClosed(l.reachable):
	case reachable:
		close(l.reachable)
	default:
		l.reachable = make(chan struct{})
	}
}

func (l *link) whenReachable() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.reachable
}

// awaitBroker blocks while the first connection is being replaced.
func (l *link) awaitBroker(ctx context.Context) error {
	select {
	case <-l.whenReachable():
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// lost reports that a subscription or a worker has lost its stream, and not just to a connection that has taken over.
func (l *link) lost(err error) {
	l.mu.Lock()
	begins := l.lostAt.IsZero()
	if begins {
		l.lostAt = time.Now()
		l.client.losses.add(loss{text: "disconnected from the broker", reason: reasonOf(err)}, 0)
		if onLoss := l.client.cfg.Reconnect.OnLoss; onLoss != nil {
			l.announce(func() { onLoss(err) })
		}
	}
	l.mu.Unlock()
	if begins {
		l.start(l.awaitEndOfOutage)
	}
}

func (l *link) awaitEndOfOutage() {
	for l.awaitBroker(l.ctx) == nil && l.ctx.Err() == nil && !l.endOutage() {
		select {
		case <-time.After(10 * glance):
		case <-l.ctx.Done():
		}
	}
}

// endOutage ends the outage if the broker has answered since it began, and nothing is left to do.
func (l *link) endOutage() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := l.first.Load()
	answers := first.serves() && first.quicConn.AnsweredAt().After(l.lostAt) || l.hopeless.Load() && l.client.events.serves()
	if l.retrying > 0 || !answers || !l.client.events.allAttached("") {
		return false
	}
	l.client.cfg.Logger.Info("reconnected to the broker", "after", time.Since(l.lostAt).Round(time.Millisecond))
	l.lostAt = time.Time{}
	l.backoff.reset()
	if onBack := l.client.cfg.Reconnect.OnBack; onBack != nil {
		l.announce(onBack)
	}
	return true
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

// retry calls attempt whenever the broker answers, until it succeeds, its error is final, or ctx is done. cause is why that is
// needed. Once lastCall is closed, retry makes one more attempt, without a pause. An attempt that a new connection has cut
// short does not count.
func (l *link) retry(ctx context.Context, cause error, lastCall <-chan struct{}, attempt func(context.Context) error) error {
	l.countRetrying(1)
	defer l.countRetrying(-1)
	for err := cause; ; {
		last := false
		for _, step := range []func() <-chan struct{}{l.backoff.pause, l.whenReachable} {
			if isReplaced(err) {
				break
			}
			select {
			case <-step():
			case <-lastCall:
				last = true
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		switch err = attempt(ctx); {
		case err == nil || ctx.Err() != nil || l.client.isFinal(err):
			return err
		case isReplaced(err):
		case last:
			return err
		default:
			l.logFailure(err)
		}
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

// whileFirstLives spares a dial its timeouts if the broker is lost once more. l may be nil.
func (l *link) whileFirstLives(ctx context.Context) (_ context.Context, done func()) {
	if l == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	unwatch := func() bool { return false }
	if first := l.first.Load(); first.alive() {
		ended := first.quicConn.Context()
		unwatch = context.AfterFunc(ended, func() { cancel(&lostError{context.Cause(ended)}) })
	}
	return ctx, func() { unwatch(); cancel(nil) }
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

// settle blocks until all subscriptions are attached to the given life of the broker, or to any if that is "". It also returns if
// the caller's own stream is lost, whose life may be the one that is over. It returns false if it has given up, because ctx is
// done, or because lastCall is closed and the broker does not answer.
func (l *link) settle(ctx context.Context, life string, lost func() bool, lastCall <-chan struct{}) bool {
	doubts := l.doubts.Load()
	attached := func() bool { return l.client.events.allAttached(life) }
	if !attached() {
		select {
		case <-l.whenReachable():
		case <-lastCall:
		}
		if awaitCondition(ctx, maxHold, func() bool { return attached() || lost() }); lost() {
			return true
		}
		if ctx.Err() != nil || !attached() && isClosed(lastCall) {
			return false
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dispelled.Store(max(doubts, l.dispelled.Load()))
	return true
}

// glance is the time between two looks at something that cannot signal.
const glance = 5 * time.Millisecond

// awaitCondition blocks until holds returns true, the limit has passed or ctx is done.
func awaitCondition(ctx context.Context, limit time.Duration, holds func() bool) {
	for end := time.Now().Add(limit); !holds() && ctx.Err() == nil && time.Now().Before(end); {
		time.Sleep(glance)
	}
}
