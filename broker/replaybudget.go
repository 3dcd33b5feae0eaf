package broker

import (
	"cmp"
	"slices"
	"sync/atomic"

	"felix/broker/internal/chain"
)

// A tenantUse tracks one tenant's use of three shared resources, so that no tenant can crowd out
// the others:
//
//   - memory for messages that wait for subscribers; see totalBudget
//   - memory for the streams' replay rings; see shrinkRings
//   - the list of ended subscriptions; see keepEnded
//
// Waiting messages cannot be reclaimed, so each tenant has a reserved share of that memory. The
// other two resources need no shares, because their content can be evicted at any time. When either
// is full, the broker evicts from the tenant that uses the most. A tenant that stays within an
// equal part therefore loses nothing to other tenants.
type tenantUse struct {
	tenant  string
	streams []*stream // immutable after New

	subscribers *totalShare   // the tenant's share of Config.SubscriberQueueMaxBytesTotal
	budgetDrops atomic.Uint64 // messages that were dropped because that total was reached

	ringBytes atomic.Int64 // memory that the replay rings of the tenant's streams use

	ended chain.List[endedSubscription] // ended subscriptions, oldest first; guarded by Broker.mu
}

func (t *tenantUse) stats() TenantStats {
	return TenantStats{
		Tenant:               t.tenant,
		SubscriberHeldBytes:  t.subscribers.held.Load(),
		SubscriberShareBytes: t.subscribers.budget.Share,
		BudgetDroppedMsgs:    t.budgetDrops.Load(),
		RingBytes:            t.ringBytes.Load(),
	}
}

// countRingBytes updates the tenant's and the broker's totals after the replay ring of s has
// changed size by delta bytes.
func (b *Broker) countRingBytes(s *stream, delta int64) {
	s.tenant.ringBytes.Add(delta)
	b.ringTotal.Add(delta)
}

// shrinkRings evicts batches from replay rings until their total size is within
// Config.RingMaxBytesTotal. grownStream is the stream that was just published to. The caller must
// not hold the lock of any stream.
func (b *Broker) shrinkRings(grownStream *stream) {
	for b.ringTotal.Load() > b.cfg.RingMaxBytesTotal {
		s := b.streamToShrink(grownStream)
		s.mu.Lock()
		freed := s.ring.evict()
		b.countRingBytes(s, -freed)
		s.mu.Unlock()
		if freed == 0 {
			return // another goroutine has emptied this ring; the next publish will retry
		}
	}
}

// streamToShrink chooses the stream whose ring must drop a batch. The stream belongs to the tenant
// whose rings use the most memory.
func (b *Broker) streamToShrink(grownStream *stream) *stream {
	t := b.tenantWithLargestRings()
	// Prefer the stream that needed the memory, unless its ring is a small one.
	if grownStream.tenant == t && t.ringIsAtLeastAverage(grownStream) {
		return grownStream
	}
	// Otherwise choose the largest ring, so that idle streams cannot keep all the memory.
	return t.streamWithLargestRing()
}

func (b *Broker) tenantWithLargestRings() *tenantUse {
	return slices.MaxFunc(b.tenants, func(x, y *tenantUse) int {
		return cmp.Compare(x.ringBytes.Load(), y.ringBytes.Load())
	})
}

// ringIsAtLeastAverage compares the ring of s with the average of the tenant's rings. It multiplies
// instead of dividing, so that nothing is rounded.
func (t *tenantUse) ringIsAtLeastAverage(s *stream) bool {
	totalIfAllLikeThis := s.ring.bytes.Load() * int64(len(t.streams))
	return totalIfAllLikeThis >= t.ringBytes.Load()
}

func (t *tenantUse) streamWithLargestRing() *stream {
	return slices.MaxFunc(t.streams, func(x, y *stream) int {
		return cmp.Compare(x.ring.bytes.Load(), y.ring.bytes.Load())
	})
}

// maxEndedSubscriptions is the maximum number of ended subscriptions that Stats reports.
const maxEndedSubscriptions = 4096

// An endedSubscription holds the statistics of a subscription that has ended.
type endedSubscription struct {
	stats    SubscriptionStats
	inAll    chain.Link[endedSubscription] // in Broker.endedSubs
	inTenant chain.Link[endedSubscription] // in tenantUse.ended
}

// keepEnded keeps the statistics of an ended subscription for Stats. Above maxEndedSubscriptions,
// it evicts the oldest entry of the tenant with the most entries. The caller must hold b.mu.
func (b *Broker) keepEnded(t *tenantUse, st SubscriptionStats) {
	e := &endedSubscription{stats: st}
	b.endedSubs.PushBack(e, &e.inAll)
	t.ended.PushBack(e, &e.inTenant)
	if b.endedSubs.Len() > maxEndedSubscriptions {
		oldest := b.tenantWithMostEnded().ended.First()
		oldest.inAll.Unlink()
		oldest.inTenant.Unlink()
	}
}

func (b *Broker) tenantWithMostEnded() *tenantUse {
	return slices.MaxFunc(b.tenants, func(x, y *tenantUse) int {
		return cmp.Compare(x.ended.Len(), y.ended.Len())
	})
}
