package broker

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"felix/broker/internal/chain"
	"felix/internal/felix/resend"
	"felix/internal/felix/wire"
)

// A stream is a topic: a named sequence of messages, not to be confused with a QUIC stream. It
// numbers its messages with consecutive offsets, keeps the newest ones for replay, and offers each
// batch to all subscriptions.
type stream struct {
	id     uint64 // index in Broker.streamList
	scope  wire.Scope
	broker *Broker
	tenant *tenantUse
	lane   lane // queue of pending publishes; serialises the calls to publish

	mu        sync.Mutex // guards the fields below; never held during a wait, nor while a subscription is being locked
	ring      ring       // the messages for replay, and the next offset
	published uint64     // number of messages published
	calm      calmWatch

	// subs is copy-on-write, so that publish can iterate over it without holding the lock.
	subs       []*subscription
	offsetSubs int // number of subs that want offsets in their event frames

	newCursors bool // a subscription may have a cursor that has not been told to holdOld

	abandoned         bool // set by abandon: nothing more is published
	subsWhenAbandoned int  // len(subs) when abandon was first called

	// These need no lock.
	dropLogs        [numDropCauses]dropLog
	lostAtIngress   atomic.Uint64 // messages that were dropped or abandoned before they got an offset
	noticePlanned   atomic.Bool   // a timer will tell the subscriptions of lostAtIngress
	writerNeedsTurn atomic.Bool   // an outbox is full although its client reads
}

func newStream(b *Broker, id uint64, scope wire.Scope, t *tenantUse) *stream {
	s := &stream{
		id:     id,
		scope:  scope,
		broker: b,
		tenant: t,
		ring:   newRing(&b.cfg),
	}
	b.ingress.addLane(&s.lane, id, scope.Tenant, s.publish)
	return s
}

// publish gives the batch its offsets, keeps it for replay and offers it to all subscriptions. It
// never blocks. The caller keeps its reference to the batch.
//
// publish returns true if the batch is parked: at least one subscription with PolicyBlock has no
// room for it. w.ready is then called once no subscription blocks the batch.
func (s *stream) publish(b *batch, w *waiter) (parked bool) {
	s.mu.Lock()
	for s.newCursors && s.ringMayEvictFor(b) {
		s.warnCursors()
	}
	if s.abandoned {
		deliveries := uint64(b.count * s.subsWhenAbandoned)
		s.mu.Unlock()
		s.broker.countDiscarded(deliveries)
		// With AckOnCommit the client still waits for its ack, and gets an error instead. No subscriber misses
		// a message that was refused.
		if refused := b.ingress.ack.complete(errShuttingDown.Error()); !refused {
			s.lostAtIngress.Add(uint64(b.count))
		}
		return false
	}
	b.seal(s.ring.next, s.mostWantOffsets())
	s.keepForReplay(b)
	s.published += uint64(b.count)
	subs := s.subs
	calm := s.calm.note(&s.broker.publishes, b.count, len(subs))
	s.mu.Unlock()

	s.broker.shrinkRings(s)
	s.broker.traceFanout(b)
	return offerToAll(subs, b, w, calm)
}

// ringMayEvictFor reports whether publishing b may make the ring forget a batch. The caller must hold s.mu.
func (s *stream) ringMayEvictFor(b *batch) bool {
	return s.ring.mayEvictFor(b) || s.broker.ringTotal.Load()+b.bufferBytes() > s.broker.cfg.RingMaxBytesTotal
}

// warnCursors lets the cursors hold what they still need of the ring. The caller must hold s.mu, which is released meanwhile.
func (s *stream) warnCursors() {
	s.newCursors = false
	subs := s.subs
	s.mu.Unlock()
	defer s.mu.Lock()
	for _, sub := range subs {
		sub.holdOld()
	}
}

// mostWantOffsets reports whether at least half of the subscriptions want offsets in their event
// frames. A batch's buffer can hold its frame in only one form, with or without an offset. The other
// form costs a second write or a copy, so the majority decides. The caller must hold s.mu.
func (s *stream) mostWantOffsets() bool {
	return 2*s.offsetSubs >= len(s.subs)
}

// keepForReplay adds the batch to the ring, and reports the ring's change in size to the broker. The
// caller must hold s.mu.
func (s *stream) keepForReplay(b *batch) {
	before := s.ring.bytes.Load()
	s.ring.append(b)
	growth := s.ring.bytes.Load() - before // negative if the ring evicted more than it added
	s.broker.countRingBytes(s, growth)
}

// offerToAll offers the batch to each of subs, and reports whether any of them still blocks it.
func offerToAll(subs []*subscription, b *batch, w *waiter, calm calm) (parked bool) {
	// w.pending counts the subscriptions that have no room. They can unblock at any time, so start
	// at 1 to keep w.ready from being called before every subscription has been offered the batch.
	w.pending.Store(1)
	for i, sub := range subs {
		calm.letDeliveriesLeave(i)
		sub.offer(b, w)
	}
	stillBlocking := w.pending.Add(-1)
	return stillBlocking > 0
}

// abandon makes publish discard all further batches, for shutdown. Each discarded message is counted
// once per current subscription. No subscription holds up the stream any longer.
func (s *stream) abandon() {
	s.mu.Lock()
	if !s.abandoned {
		s.abandoned = true
		s.subsWhenAbandoned = len(s.subs)
	}
	s.mu.Unlock()
	for _, sub := range s.subscriptions() {
		sub.stopBlocking()
	}
}

// subscriptions returns the current subscriptions. The caller must not change the slice.
func (s *stream) subscriptions() []*subscription {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.subs
}

// subscribe adds the subscription to the stream at a start position. The subscription first
// receives the retained messages from that position on, and then all new messages.
//
// A lossless replay may be shortened if it does not fit the tenant's memory budget. In that case
// "earliest" starts later, and an explicit offset is refused as too old. Any error is a
// *cursorError, after which the caller must close the subscription.
func (s *stream) subscribe(sub *subscription, start *wire.Start) error {
	sub.mu.Lock()
	defer sub.unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	offset, err := s.position(start)
	if err != nil {
		return err
	}
	if offset < s.ring.next {
		from := sub.beginReplay(offset)
		if from > offset && start.Kind == wire.StartOffset {
			return &cursorError{Reason: wire.CursorTooOld, Requested: offset, Available: from}
		}
		offset = from
		s.newCursors = s.newCursors || sub.cursor != nil
	}
	sub.firstOffset = offset
	sub.notices.known = offset
	sub.notices.ingressBefore = s.lostAtIngress.Load()
	s.subs = append(slices.Clip(s.subs), sub) // Clip forces append to copy
	s.lane.subscriptions.Add(1)
	if sub.offsets {
		s.offsetSubs++
	}
	return nil
}

// checkStart returns the error that subscribe would return for this start position now. It also
// refuses an offset from another life of the broker. life is "" if the client names none.
func (s *stream) checkStart(start *wire.Start, life string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	otherLife := life != "" && life != s.broker.life
	if otherLife && start != nil && start.Kind == wire.StartOffset {
		return &cursorError{Reason: wire.CursorRestarted, Requested: start.Offset, Available: s.ring.first(), Life: s.broker.life}
	}
	_, err := s.position(start)
	return err
}

// position returns the offset of a start position. A nil start means the latest position. The
// caller must hold s.mu.
func (s *stream) position(start *wire.Start) (uint64, error) {
	first, next := s.ring.first(), s.ring.next
	switch {
	case start == nil || start.Kind == wire.StartLatest:
		return next, nil
	case start.Kind == wire.StartEarliest:
		return first, nil
	case start.Offset < first:
		return 0, &cursorError{Reason: wire.CursorTooOld, Requested: start.Offset, Available: first}
	case start.Offset > next:
		return 0, &cursorError{Reason: wire.CursorInFuture, Requested: start.Offset, Available: next}
	}
	return start.Offset, nil
}

// unsubscribe removes a subscription that subscribe has added.
func (s *stream) unsubscribe(sub *subscription) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.subs, sub)
	s.subs = slices.Concat(s.subs[:i], s.subs[i+1:]) // a copy, unlike slices.Delete
	s.lane.subscriptions.Add(-1)
	if sub.offsets {
		s.offsetSubs--
	}
}

func (s *stream) stats() StreamStats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return StreamStats{
		Scope:         s.scope.String(),
		PublishedMsgs: s.published,
		NextOffset:    s.ring.next,
		FirstOffset:   s.ring.first(),
		RingBytes:     s.ring.bytes.Load(),
		RingBatches:   s.ring.batches.Len(),
		Subscriptions: int(s.lane.subscriptions.Load()),
	}
}

// A cursorError says that a subscription cannot begin at the requested offset. It is sent to the
// client as the reply.
type cursorError wire.SubscribeCursorError

func (e *cursorError) Error() string { return "start position is " + e.Reason }

// A tenantUse tracks one tenant's use of three shared resources, so that no tenant can crowd out
// the others:
//
//   - memory for messages that wait for subscribers; see totalBudget
//   - memory for the streams' replay rings; see shrinkRings
//   - the list of ended subscriptions; see keepEnded
//
// Waiting messages cannot always be reclaimed, so each tenant has a reserved share of that memory. The
// other two resources need no shares, because their content can be evicted at any time. When either
// is full, the broker evicts from the tenant that uses the most. A tenant that stays within an
// equal part therefore loses nothing to other tenants.
type tenantUse struct {
	tenant  string
	streams []*stream // immutable after New

	subscribers *totalShare   // the tenant's share of Config.SubscriberQueueMaxBytesTotal
	budgetDrops atomic.Uint64 // messages that were dropped because that total was reached

	// For clients that can go on with another connection. Each may take as much again as the tenant's share of
	// Config.PubInflightBytes, and of Config.SubscriberQueueMaxBytesTotal.
	ledgers     ledgers
	unconfirmed resend.Budget // what was written to its subscribers

	replaysHold atomic.Bool // under PolicyBlock, batches may be held for a cursor; see releaseReplayHolds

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
