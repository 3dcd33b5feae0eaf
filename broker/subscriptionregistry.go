package broker

// This file keeps the broker's list of live subscriptions, and hands out their ids.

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
	}
	b.keepEnded(s.stream.tenant, st)
}
