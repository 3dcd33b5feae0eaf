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
func (j *judgement) receiverResults() []receiverResult {
	if j.results.subs != nil {
		return j.results.subs.Receivers
	}
	var receivers []receiverResult
	for i := range j.Case.Subscribers() {
		receivers = append(receivers, receiverResult{ReceiverResult: j.reconstructReceiver(i)})
	}
	return receivers
}

// reconstructReceiver returns the result of subscriber i according to its last progress report.
func (j *judgement) reconstructReceiver(i int) measure.ReceiverResult {
	stream := i / j.Case.Fanout // each stream has Fanout subscribers
	indexInStream := i % j.Case.Fanout
	result := measure.ReceiverResult{
		ID:         fmt.Sprintf("%d.%d", stream, indexInStream),
		Stream:     uint16(stream),
		PayloadLen: j.Case.MessageBytes(),
		EndToEnd:   hist.New(),
		Network:    hist.New(),
	}
	if i >= len(j.lastSubs) {
		return result // no progress was reported
	}
	last := j.lastSubs[i]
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
func (j *judgement) senderResults(receivers []receiverResult) []measure.SenderResult {
	if j.results.pubs != nil {
		return j.results.pubs.Senders
	}
	j.warn("the publishers' process is gone: only messages that reached a subscriber are counted as published")
	var senders []measure.SenderResult
	for publisher, perStream := range j.publishedAtLeast(receivers) {
		senders = append(senders, j.reconstructSender(publisher, perStream))
	}
	return senders
}

// publishedAtLeast returns a lower bound for the published messages, indexed by publisher and
// stream: the highest sequence number that reached any subscriber, plus 1.
func (j *judgement) publishedAtLeast(receivers []receiverResult) [][]uint64 {
	counts := make([][]uint64, j.Case.AllPublishers())
	for publisher := range counts {
		counts[publisher] = make([]uint64, j.Case.AllStreams())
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
func (j *judgement) reconstructSender(publisher int, perStream []uint64) measure.SenderResult {
	sender := measure.SenderResult{
		Publisher:    uint16(publisher),
		PayloadLen:   j.Case.MessageBytes(),
		PublishDelay: hist.New(),
		AckRTT:       hist.New(),
	}
	for stream, n := range perStream {
		if n == 0 {
			continue
		}
		sender.Offered += n
		sender.Published += n
		sender.PublishedBytes += n * uint64(j.Case.MessageBytes())
		sender.Streams = append(sender.Streams, measure.SentStream{Stream: uint16(stream), Offered: n})
	}
	return sender
}
