package broker

import "sync/atomic"

// egressBudget limits the bytes that one connection's subscriptions have dequeued but not yet
// written to QUIC. The limit is split into equal shares, one per live subscription, so a subscriber
// that stops reading fills only its own share. Each subscription counts its own bytes and checks
// them with fits.
type egressBudget struct {
	max   int64        // Config.SubscriberEgressMaxBytes
	live  atomic.Int64 // number of live subscriptions
	share atomic.Int64 // bytes per subscription
}

// add changes the number of live subscriptions by n and recomputes the share. The caller must hold conn.mu.
// A subscription that is over its new, smaller share takes no more bytes until it has written enough.
func (e *egressBudget) add(n int64) {
	e.share.Store(e.max / max(1, e.live.Add(n)))
}

// fits reports whether a subscription may add size bytes to its held bytes. A frame larger than the
// share fits when the subscription holds nothing else.
func (e *egressBudget) fits(held, size int64) bool {
	return held == 0 || held+size <= e.share.Load()
}
