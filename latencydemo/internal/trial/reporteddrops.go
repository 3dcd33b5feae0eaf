package trial

import (
	"felix/internal/runrecord"
	"felix/latencydemo/internal/measure"
)

// ledger reconciles the published messages with the delivered messages. drops holds the drops that
// the broker and the clients reported. A message that was neither delivered nor reported as dropped
// is unaccounted: its loss is unexplained.
func (j *judgement) ledger(
	senders []measure.SenderResult, receivers []measure.ReceiverResult, drops measure.Reported,
) measure.Ledger {
	ledger := measure.Account(senders, receivers, drops)
	if !j.dropTotalExplains(ledger.Unaccounted) {
		return ledger
	}
	// Count each subscriber's unaccounted messages as dropped by the server, and reconcile again.
	drops.Subscribers = map[string]runrecord.Dropped{}
	for _, account := range ledger.Subscribers {
		dropped := account.Dropped
		dropped.Subscriber = new(account.Unaccounted)
		drops.Subscribers[account.ID] = dropped
	}
	return measure.Account(senders, receivers, drops)
}

// dropTotalExplains reports whether the server's total of drops equals the number of unaccounted
// messages. Some servers report only such a total, without saying which subscriber was affected.
func (j *judgement) dropTotalExplains(unaccounted int64) bool {
	final, warmup := j.results.counters, j.warmupCounters
	if final == nil || warmup == nil { // the server reports no counters
		return false
	}
	dropped := int64(final.Dropped - warmup.Dropped)
	reportsTotal := dropped != 0 || j.Traits.DropsAsTotal // so that a known 0 differs from unknown
	return reportsTotal && dropped == unaccounted
}

// reportedDrops returns the drops that the broker and the clients counted after the warm-up. They
// are named after the place where a message was dropped:
//
//	Ingress     in the broker, before the message was copied to the subscribers
//	Subscriber  in the broker's queue for one subscriber
//	Writer      in the broker's second queue for that subscriber, from which it writes
//	Client      in the subscriber's client
//	Discarded   still queued in the broker when the subscription ended
func (j *judgement) reportedDrops(receivers []receiverResult) measure.Reported {
	all := measure.Reported{Subscribers: map[string]runrecord.Dropped{}, Discarded: map[string]uint64{}}
	if final, warmup := j.results.counters, j.warmupCounters; final != nil && warmup != nil {
		all.Ingress = final.ingressDropsSince(warmup)
	}
	for _, r := range receivers {
		drops := runrecord.Dropped{Client: new(int64(r.Counts.Dropped))}
		remote := j.seenByBroker(r.LocalAddr)
		if final := j.results.counters.subscription(r.Subscription, remote); final != nil {
			warmup := j.warmupCounters.subscription(r.Subscription, remote)
			if warmup == nil {
				warmup = &brokerSubscription{} // nothing to subtract
			}
			drops.Subscriber = new(int64(final.DroppedQueue - warmup.DroppedQueue))
			drops.Writer = new(int64(final.DroppedWriter - warmup.DroppedWriter))
			all.Discarded[r.ID] = final.Discarded - warmup.Discarded
		}
		all.Subscribers[r.ID] = drops
	}
	return all
}

// seenByBroker returns the address of the subscriber socket localAddr as the broker sees it. The two differ if there is address
// translation on the way to an external broker.
func (j *judgement) seenByBroker(localAddr string) string {
	if j.results.subs == nil || j.results.broker == nil {
		return localAddr
	}
	for _, ours := range j.results.subs.Conns {
		if ours.Final.Local != localAddr {
			continue
		}
		for _, theirs := range j.results.broker.Conns {
			if sameConn(ours.Final, theirs.Final) {
				return theirs.Final.Remote
			}
		}
	}
	return localAddr
}
