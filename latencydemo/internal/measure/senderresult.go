package measure

import (
	"maps"
	"slices"
)

// SenderResult is what one publisher sent in the measure phase of a benchmark run, as recorded by its
// Sender. Times are nanoseconds on the machine's monotonic clock.
type SenderResult struct {
	Publisher  uint16 `json:"publisher"`
	PayloadLen int    `json:"payload_len"`

	// Offered counts the stamped messages. Published = Offered - Refused - Failed.
	Offered   uint64            `json:"offered"`
	Published uint64            `json:"published"`
	Refused   map[string]uint64 `json:"refused"` // messages with a negative ack, by cause
	Failed    map[string]uint64 `json:"failed"`  // messages with a send error, by cause
	// PublishedBytes is the total payload size of the published messages.
	PublishedBytes uint64 `json:"published_bytes"`

	// FirstAt is the send time of the first measured message, and LastAt is when the client accepted the last one. Both are
	// 0 if the client accepted no measured message.
	FirstAt int64 `json:"first_at"`
	LastAt  int64 `json:"last_at"`

	PublishDelay *Histogram `json:"publish_delay"` // sent - intended, per message
	AckRTT       *Histogram `json:"ack_rtt"`       // ack - sent, per ack

	Streams []SentStream `json:"streams"` // streams with at least one message
	Series  []byte       `json:"series"`  // encoded time series, read by Merge
}

// SentStream is what one publisher sent to one stream in the measure phase. The messages have the sequence numbers 0
// to Offered-1.
type SentStream struct {
	Stream  uint16 `json:"stream"`
	Offered uint64 `json:"offered"`
	Refused uint64 `json:"refused"`
	Failed  uint64 `json:"failed"`
	// Excluded lists the sequence numbers of refused and failed messages. It holds at most 1,024 ranges each for unsent,
	// refused and failed messages. ExcludedUnlisted counts the messages omitted because of this limit.
	Excluded         []SeqRange `json:"excluded,omitempty"`
	ExcludedUnlisted uint64     `json:"excluded_lost,omitempty"`
}

// Expected returns how many messages each subscriber of the stream should receive.
func (s SentStream) Expected() uint64 { return s.Offered - min(s.Offered, s.Refused+s.Failed) }

// Result returns everything recorded. Both of the Sender's goroutines must have stopped.
//
// The result does not distinguish unsent from failed messages: both count as Failed.
func (s *Sender) Result() SenderResult {
	s.series.flush()
	excludedBytes := s.unsent.bytes + s.refused.bytes + s.failed.bytes
	r := SenderResult{
		Publisher:      s.cfg.Publisher,
		PayloadLen:     s.cfg.PayloadLen,
		Refused:        maps.Clone(s.refused.causes),
		Failed:         maps.Clone(s.failed.causes),
		PublishedBytes: uint64(max(0, s.offeredBytes-excludedBytes)),
		FirstAt:        s.firstAt,
		LastAt:         s.lastAt,
		PublishDelay:   s.publishDelay,
		AckRTT:         s.ackRTT,
		Series:         s.series.packed,
	}
	for cause, n := range s.unsent.causes {
		addCause(r.Failed, cause, n)
	}
	for stream, offered := range s.nextSeq[PhaseMeasure] {
		if offered == 0 {
			continue
		}
		sent := s.sentStream(stream, offered)
		r.Offered += offered
		r.Published += sent.Expected()
		r.Streams = append(r.Streams, sent)
	}
	return r
}

// sentStream returns the result for one stream, to which offered messages were sent.
func (s *Sender) sentStream(stream int, offered uint64) SentStream {
	unsent := &s.unsent.seqs[PhaseMeasure][stream]
	refused := &s.refused.seqs[PhaseMeasure][stream]
	failed := &s.failed.seqs[PhaseMeasure][stream]
	return SentStream{
		Stream:           uint16(stream),
		Offered:          offered,
		Refused:          refused.count,
		Failed:           unsent.count + failed.count,
		Excluded:         normalize(slices.Concat(unsent.ranges, refused.ranges, failed.ranges)),
		ExcludedUnlisted: unsent.unlisted + refused.unlisted + failed.unlisted,
	}
}
