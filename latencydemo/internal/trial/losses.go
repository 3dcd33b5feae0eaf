package trial

import (
	"cmp"
	"fmt"

	"felix/internal/runrecord"
	"felix/latencydemo/internal/measure"
)

// ledger compares what was published with what arrived. drops is what broker and clients say they have dropped. What is then
// still missing is unaccounted: nobody knows where it was lost.
func (t *trial) ledger(
	senders []measure.SenderResult, receivers []measure.ReceiverResult, drops measure.Reported,
) measure.Ledger {
	l := measure.Account(senders, receivers, drops)
	now, was := t.results.counters, t.warmupCounters
	if now == nil || was == nil { // unknown
		return l
	}
	// Some servers count only how much they dropped in all. If exactly that is unaccounted, all of it was dropped.
	if dropped := int64(now.Dropped - was.Dropped); dropped == 0 || dropped != l.Unaccounted {
		return l
	}
	// So compare again, and count what each subscriber misses as its drops.
	drops.Subscribers = map[string]runrecord.Dropped{}
	for _, a := range l.Subscribers {
		a.Dropped.Subscriber = new(a.Unaccounted)
		drops.Subscribers[a.ID] = a.Dropped
	}
	return measure.Account(senders, receivers, drops)
}

// reportedDrops returns what the broker and the clients say they dropped after the warm-up. A message is dropped before the
// broker copies it for each subscriber (Ingress), in the broker's queues for a subscriber (Subscriber, Writer), or by the
// client. It is discarded if the broker still holds it when the subscription ends.
func (t *trial) reportedDrops(receivers []receiverResult) measure.Reported {
	all := measure.Reported{Subscribers: map[string]runrecord.Dropped{}, Discarded: map[string]uint64{}}
	if now, was := t.results.counters, t.warmupCounters; now != nil && was != nil {
		all.Ingress = now.ingressDropsSince(was)
	}
	for _, r := range receivers {
		drops := runrecord.Dropped{Client: new(int64(r.Counts.Dropped))}
		remote := t.seenByBroker(r.LocalAddr)
		if now := t.results.counters.subscription(r.Subscription, remote); now != nil {
			was := cmp.Or(t.warmupCounters.subscription(r.Subscription, remote), &brokerSubscription{})
			drops.Subscriber = new(int64(now.DroppedQueue - was.DroppedQueue))
			drops.Writer = new(int64(now.DroppedWriter - was.DroppedWriter))
			all.Discarded[r.ID] = now.Discarded - was.Discarded
		}
		all.Subscribers[r.ID] = drops
	}
	return all
}

// seenByBroker returns the address under which the broker sees one of our sockets. On the way to an external broker,
// the address may be translated.
func (t *trial) seenByBroker(local string) string {
	if t.results.subs == nil || t.results.broker == nil {
		return local
	}
	for _, ours := range t.results.subs.Conns {
		if ours.Final.Local != local {
			continue
		}
		for _, theirs := range t.results.broker.Conns {
			if sameConn(ours.Final, theirs.Final) {
				return theirs.Final.Remote
			}
		}
	}
	return local
}

// receiverResults returns the results of the subscribers. If their process is gone, it derives them from the last
// progress report. Later messages then count as missing.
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
			for p, next := range last.Next { // publisher p's next sequence number; gaps before it are unknown, so assume none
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

// senderResults returns the results of the publishers. If their process is gone, it derives them from what arrived:
// at least that much was published.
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
