package trial

import (
	"cmp"
	"fmt"

	"felix/internal/runrecord"
	"felix/latencydemo/internal/measure"
)

// ledger reconciles the published messages with the delivered messages. drops holds the drops that the broker and the clients
// reported. A message that was neither delivered nor reported as dropped is unaccounted: its loss is unexplained.
func (t *trial) ledger(
	senders []measure.SenderResult, receivers []measure.ReceiverResult, drops measure.Reported,
) measure.Ledger {
	l := measure.Account(senders, receivers, drops)
	final, warmup := t.results.counters, t.warmupCounters
	if final == nil || warmup == nil { // the server reports no counters
		return l
	}
	// Some servers report only a total of drops. If that total equals the unaccounted messages, it explains all of them.
	if dropped := int64(final.Dropped - warmup.Dropped); dropped == 0 || dropped != l.Unaccounted {
		return l
	}
	// Attribute each subscriber's missing messages to drops, and reconcile again.
	drops.Subscribers = map[string]runrecord.Dropped{}
	for _, a := range l.Subscribers {
		a.Dropped.Subscriber = new(a.Unaccounted)
		drops.Subscribers[a.ID] = a.Dropped
	}
	return measure.Account(senders, receivers, drops)
}

// reportedDrops returns the drops that the broker and the clients counted after the warm-up. A message can be dropped before the
// broker copies it to the subscribers (Ingress), in the broker's two queues per subscriber (Subscriber, Writer), or in the
// client (Client). A message that is still queued when its subscription ends counts as Discarded.
func (t *trial) reportedDrops(receivers []receiverResult) measure.Reported {
	all := measure.Reported{Subscribers: map[string]runrecord.Dropped{}, Discarded: map[string]uint64{}}
	if final, warmup := t.results.counters, t.warmupCounters; final != nil && warmup != nil {
		all.Ingress = final.ingressDropsSince(warmup)
	}
	for _, r := range receivers {
		drops := runrecord.Dropped{Client: new(int64(r.Counts.Dropped))}
		remote := t.seenByBroker(r.LocalAddr)
		if final := t.results.counters.subscription(r.Subscription, remote); final != nil {
			warmup := cmp.Or(t.warmupCounters.subscription(r.Subscription, remote), &brokerSubscription{})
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
func (t *trial) seenByBroker(localAddr string) string {
	if t.results.subs == nil || t.results.broker == nil {
		return localAddr
	}
	for _, ours := range t.results.subs.Conns {
		if ours.Final.Local != localAddr {
			continue
		}
		for _, theirs := range t.results.broker.Conns {
			if sameConn(ours.Final, theirs.Final) {
				return theirs.Final.Remote
			}
		}
	}
	return localAddr
}

// receiverResults returns the results of the subscribers. If the subscriber process died, the results are reconstructed from its
// last progress report, and messages delivered after that report count as missing.
func (t *trial) receiverResults() []receiverResult {
	if t.results.subs != nil {
		return t.results.subs.Receivers
	}
	var out []receiverResult
	for i := range t.Case.Subscribers() {
		stream := i / t.Case.Fanout // each stream has Fanout subscribers
		res := receiverResult{ReceiverResult: measure.ReceiverResult{
			ID: fmt.Sprintf("%d.%d", stream, i%t.Case.Fanout), Stream: uint16(stream),
			PayloadLen: t.Case.MessageBytes(),
			EndToEnd:   measure.NewHistogram(), Network: measure.NewHistogram(),
		}}
		if i < len(t.lastSubs) {
			last := t.lastSubs[i]
			res.Delivered, res.DeliveredBytes = uint64(last.Measured), uint64(last.Bytes)
			// Only each publisher's next sequence number is known, so assume that there are no gaps before that number.
			for p, next := range last.Next {
				if next > 0 {
					got := measure.Received{Publisher: uint16(p), Head: uint64(next)}
					res.Publishers = append(res.Publishers, got)
				}
			}
		}
		out = append(out, res)
	}
	return out
}

// senderResults returns the results of the publishers. If the publisher process died, the results are reconstructed from the
// delivered messages, which give a lower bound for the published messages.
func (t *trial) senderResults(receivers []receiverResult) []measure.SenderResult {
	if t.results.pubs != nil {
		return t.results.pubs.Senders
	}
	t.warn("the publishers' process is gone: only messages that reached a subscriber are counted as published")
	heads := make([][]uint64, t.Case.AllPublishers()) // [publisher][stream] the highest sequence number that arrived, plus 1
	for p := range heads {
		heads[p] = make([]uint64, t.Case.AllStreams())
	}
	for _, r := range receivers {
		for _, got := range r.Publishers {
			heads[got.Publisher][r.Stream] = max(heads[got.Publisher][r.Stream], got.Head)
		}
	}
	var out []measure.SenderResult
	for p, streams := range heads {
		sender := measure.SenderResult{
			Publisher: uint16(p), PayloadLen: t.Case.MessageBytes(),
			PublishDelay: measure.NewHistogram(), AckRTT: measure.NewHistogram(),
		}
		for stream, n := range streams {
			if n > 0 {
				sender.Offered += n
				sender.Published += n
				sender.PublishedBytes += n * uint64(t.Case.MessageBytes())
				sender.Streams = append(sender.Streams, measure.SentStream{Stream: uint16(stream), Offered: n})
			}
		}
		out = append(out, sender)
	}
	return out
}
