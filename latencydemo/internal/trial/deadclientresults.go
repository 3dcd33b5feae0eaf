package trial

import (
	"fmt"

	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/hist"
)

// The subscribers and the publishers report their results at the end of a trial. If their process
// has died, this file reconstructs the results, so that the messages can still be accounted for.

// receiverResults returns the results of the subscribers. If the subscriber process died, the
// results are reconstructed from its last progress report, and messages delivered after that report
// count as missing.
func (t *trial) receiverResults() []receiverResult {
	if t.results.subs != nil {
		return t.results.subs.Receivers
	}
	var receivers []receiverResult
	for i := range t.Case.Subscribers() {
		receivers = append(receivers, receiverResult{ReceiverResult: t.reconstructReceiver(i)})
	}
	return receivers
}

// reconstructReceiver returns the result of subscriber i according to its last progress report.
func (t *trial) reconstructReceiver(i int) measure.ReceiverResult {
	stream := i / t.Case.Fanout // each stream has Fanout subscribers
	indexInStream := i % t.Case.Fanout
	result := measure.ReceiverResult{
		ID:         fmt.Sprintf("%d.%d", stream, indexInStream),
		Stream:     uint16(stream),
		PayloadLen: t.Case.MessageBytes(),
		EndToEnd:   hist.New(),
		Network:    hist.New(),
	}
	if i >= len(t.lastSubs) {
		return result // no progress was reported
	}
	last := t.lastSubs[i]
	result.Delivered = uint64(last.Measured)
	result.DeliveredBytes = uint64(last.Bytes)
	// Only each publisher's next sequence number is known, so assume that there are no gaps before it.
	for publisher, next := range last.Next {
		if next > 0 {
			got := measure.Received{Publisher: uint16(publisher), Head: uint64(next)}
			result.Publishers = append(result.Publishers, got)
		}
	}
	return result
}

// senderResults returns the results of the publishers. If the publisher process died, the results
// are reconstructed from the delivered messages, which give a lower bound for the published messages.
func (t *trial) senderResults(receivers []receiverResult) []measure.SenderResult {
	if t.results.pubs != nil {
		return t.results.pubs.Senders
	}
	t.warn("the publishers' process is gone: only messages that reached a subscriber are counted as published")
	var senders []measure.SenderResult
	for publisher, perStream := range t.publishedAtLeast(receivers) {
		senders = append(senders, t.reconstructSender(publisher, perStream))
	}
	return senders
}

// publishedAtLeast returns a lower bound for the published messages, indexed by publisher and
// stream: the highest sequence number that reached any subscriber, plus 1.
func (t *trial) publishedAtLeast(receivers []receiverResult) [][]uint64 {
	counts := make([][]uint64, t.Case.AllPublishers())
	for publisher := range counts {
		counts[publisher] = make([]uint64, t.Case.AllStreams())
	}
	for _, r := range receivers {
		for _, got := range r.Publishers {
			perStream := counts[got.Publisher]
			perStream[r.Stream] = max(perStream[r.Stream], got.Head)
		}
	}
	return counts
}

// reconstructSender returns the result of a publisher that sent perStream[i] messages to stream i.
func (t *trial) reconstructSender(publisher int, perStream []uint64) measure.SenderResult {
	sender := measure.SenderResult{
		Publisher:    uint16(publisher),
		PayloadLen:   t.Case.MessageBytes(),
		PublishDelay: hist.New(),
		AckRTT:       hist.New(),
	}
	for stream, n := range perStream {
		if n == 0 {
			continue
		}
		sender.Offered += n
		sender.Published += n
		sender.PublishedBytes += n * uint64(t.Case.MessageBytes())
		sender.Streams = append(sender.Streams, measure.SentStream{Stream: uint16(stream), Offered: n})
	}
	return sender
}
