package broker

import (
	"slices"
	"sync"

	"felix/internal/wire"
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

	mu        sync.Mutex // guards the fields below; never held during a wait
	ring      ring       // the messages for replay, and the next offset
	published uint64     // number of messages published

	// subs is copy-on-write, so that publish can iterate over it without holding the lock.
	subs       []*subscription
	offsetSubs int // number of subs that want offsets in their event frames

	abandoned         bool // set by abandon: nothing more is published
	subsWhenAbandoned int  // len(subs) when abandon was first called
}

func newStream(b *Broker, id uint64, scope wire.Scope, t *tenantUse) *stream {
	s := &stream{
		id:     id,
		scope:  scope,
		broker: b,
		tenant: t,
		ring:   ring{capacity: b.cfg.LogCapacity, maxBytes: b.cfg.RingMaxBytes},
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
	if s.abandoned {
		deliveries := uint64(b.count * s.subsWhenAbandoned)
		s.mu.Unlock()
		s.broker.countDiscarded(deliveries)
		// With AckOnCommit the client still waits for its ack, and gets an error instead.
		b.ingress.ack.complete(errShuttingDown.Error())
		return false
	}
	b.seal(s.ring.next, s.mostWantOffsets())
	s.keepForReplay(b)
	s.published += uint64(b.count)
	subs := s.subs
	s.mu.Unlock()

	s.broker.shrinkRings(s)
	s.broker.traceFanout(b)
	return offerToAll(subs, b, w)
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
func offerToAll(subs []*subscription, b *batch, w *waiter) (parked bool) {
	// w.pending counts the subscriptions that have no room. They can unblock at any time, so start
	// at 1 to keep w.ready from being called before every subscription has been offered the batch.
	w.pending.Store(1)
	for _, sub := range subs {
		sub.offer(b, w)
	}
	stillBlocking := w.pending.Add(-1)
	return stillBlocking > 0
}

// abandon makes publish discard all further batches, for shutdown. Each discarded message is counted
// once per current subscription.
func (s *stream) abandon() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.abandoned {
		s.abandoned = true
		s.subsWhenAbandoned = len(s.subs)
	}
}

// subscribe adds the subscription to the stream at a start position. The subscription first
// receives the retained messages from that position on, and then all new messages.
//
// The replay may be shortened if it does not fit the tenant's memory budget. In that case
// "earliest" starts later, and an explicit offset is refused as too old. Any error is a
// *cursorError, after which the caller must close the subscription.
func (s *stream) subscribe(sub *subscription, start *wire.Start) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	offset, err := s.position(start)
	if err != nil {
		return err
	}
	if offset < s.ring.next {
		from := sub.startReplay(s.ring.from(offset))
		if from > offset && start.Kind == wire.StartOffset {
			return &cursorError{Reason: wire.CursorTooOld, Requested: offset, Available: from}
		}
	}
	s.subs = append(slices.Clip(s.subs), sub) // Clip forces append to copy
	s.lane.subscriptions.Add(1)
	if sub.offsets {
		s.offsetSubs++
	}
	return nil
}

// checkStart returns the error that subscribe would return for this start position now.
func (s *stream) checkStart(start *wire.Start) error {
	s.mu.Lock()
	defer s.mu.Unlock()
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
