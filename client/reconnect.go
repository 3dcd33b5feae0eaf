package client

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"sync"
	"time"
)

// Reconnect makes open subscriptions and publishers outlast their connections. The zero value selects
// the defaults, with which a client is back within 2 s of its broker.
//
// A connection whose heartbeat is late is replaced. While the same broker lives, that loses nothing: a subscription
// is handed over with its queue, and a publisher sends again what the broker has not taken. The broker keeps what
// this needs for its idle timeout.
//
// After that or a restart, a subscription goes on from its position, whether or not the application is reading, and
// reports the loss in Events.Disconnected after the messages that came before it. A publisher fails the batches whose
// fate is unknown, and never sends them again. If they arrive after all, they do so before any later batch of their
// worker. The batches that it has not written wait until the Client's own subscriptions are back.
//
// Both give up only if the broker's certificate is not trusted, or if the broker refuses the subscription
// or a fixed Config.Token. Dial, NewPublisher, Subscribe and the cache requests try only once.
type Reconnect struct {
	// The pause before an attempt begins at MinDelay and doubles up to MaxDelay. Up to half of each
	// pause is left out at random. All connections of a Client share it. If zero, 50 ms and 1 s.
	MinDelay, MaxDelay time.Duration
	// OnLoss, if not nil, is called once for each outage, when the first subscription or publish worker has
	// lost its QUIC stream. err is Events.Disconnected or a *WorkerError. It is no outage if all
	// goes on with a connection that has replaced a late one.
	OnLoss func(err error)
	// OnBack, if not nil, is called when that outage is over: the broker answers, and nothing is reconnecting
	// any more. The calls of OnLoss and OnBack take turns, and the Client does not wait for them.
	OnBack func()
}

const (
	defaultMinDelay = 50 * time.Millisecond
	defaultMaxDelay = time.Second
)

// withDefaults returns a copy of r in which no default contradicts a delay that is given.
func (r Reconnect) withDefaults() *Reconnect {
	r.MaxDelay = cmp.Or(r.MaxDelay, max(defaultMaxDelay, r.MinDelay))
	r.MinDelay = cmp.Or(r.MinDelay, min(defaultMinDelay, r.MaxDelay))
	return &r
}

// A backoff lets all who have failed wait for the same moment. It is safe for concurrent use.
type backoff struct {
	least, most time.Duration

	mu    sync.Mutex
	delay time.Duration // of the latest pause; 0 after reset
	over  chan struct{} // closed when that pause ends
	timer *time.Timer   // closes over
}

// pause returns a channel that is closed when the current pause is over. If there is none, it begins a longer one.
func (b *backoff) pause() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.over == nil || isClosed(b.over) {
		b.delay = max(b.least, b.delay+min(b.delay, b.most-b.delay))
		over := make(chan struct{})
		b.over, b.timer = over, time.AfterFunc(b.delay-rand.N(b.delay)/2, func() { close(over) })
	}
	return b.over
}

// reset ends the current pause, and makes the next one short.
func (b *backoff) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.delay = 0
	if b.timer != nil && b.timer.Stop() {
		close(b.over)
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// awaitsToken reports whether a replay tries again after its token was refused so many times in a row, about once a second.
// TokenFunc may yet return a better one.
func (c *Client) awaitsToken(refusal error, times int) bool {
	const withoutReconnect = 10
	if c.isFinal(refusal) || c.link == nil && times >= withoutReconnect {
		return false
	}
	c.losses.add(loss{text: "replay waits for a valid token", reason: refusal.Error()}, 0)
	return true
}

// isFinal reports whether another attempt would only meet err again.
func (c *Client) isFinal(err error) bool {
	if errors.Is(err, ErrAuth) {
		return c.cfg.TokenFunc == nil
	}
	return errors.Is(err, ErrCertificate) || errors.Is(err, errClientClosed) || errors.Is(err, errFewerEncodings) ||
		errors.As(err, new(*BrokerError)) || errors.As(err, new(*CursorError))
}
