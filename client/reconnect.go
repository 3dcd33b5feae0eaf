package client

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"
)

// Reconnect makes open subscriptions and publishers outlast their connections. The zero value selects
// the defaults.
//
// A subscription reports the loss in Events.Disconnected, and goes on from its Position. A publisher
// fails the batches that it has written and that have no ack, and never sends them again. The batches
// that it has not written wait for the new connection.
//
// Both give up only if the broker's certificate is not trusted, or if the broker refuses the subscription
// or a fixed Config.Token. Dial, NewPublisher, Subscribe and the cache requests try only once.
type Reconnect struct {
	// The pause before an attempt begins at MinDelay and doubles up to MaxDelay. Up to half of each
	// pause is left out at random. If zero, 50 ms and 5 s.
	MinDelay, MaxDelay time.Duration
	// OnLoss, if not nil, is called in a goroutine of its own whenever a subscription or a publish worker
	// has lost its QUIC stream. err is Events.Disconnected or a *WorkerError.
	OnLoss func(err error)
}

const (
	defaultMinDelay = 50 * time.Millisecond
	defaultMaxDelay = 5 * time.Second
)

// withDefaults returns a copy of r in which no default contradicts a delay that is given.
func (r Reconnect) withDefaults() *Reconnect {
	r.MaxDelay = cmp.Or(r.MaxDelay, max(defaultMaxDelay, r.MinDelay))
	r.MinDelay = cmp.Or(r.MinDelay, min(defaultMinDelay, r.MaxDelay))
	return &r
}

func (r *Reconnect) notify(err error) {
	if r.OnLoss != nil {
		go r.OnLoss(err)
	}
}

// retry calls attempt until it succeeds, its error is final, or ctx is done. Once lastCall is closed, retry
// makes one more attempt, without a pause.
func (c *Client) retry(ctx context.Context, lastCall <-chan struct{}, attempt func() error) error {
	r := c.cfg.Reconnect
	for delay := r.MinDelay; ; delay += min(delay, r.MaxDelay-delay) {
		last := false
		select {
		case <-time.After(delay - rand.N(delay)/2):
		case <-lastCall:
			last = true
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		err := attempt()
		if err == nil || last || ctx.Err() != nil || c.isFinal(err) {
			return err
		}
		c.losses.add(loss{text: "cannot reconnect yet", reason: err.Error()}, 0)
	}
}

// isFinal reports whether another attempt would only meet err again.
func (c *Client) isFinal(err error) bool {
	if errors.Is(err, ErrAuth) {
		return c.cfg.TokenFunc == nil
	}
	return errors.Is(err, ErrCertificate) || errors.Is(err, errClientClosed) || errors.Is(err, errFewerEncodings) ||
		errors.As(err, new(*BrokerError)) || errors.As(err, new(*CursorError))
}
