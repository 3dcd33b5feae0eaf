package measure

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"
)

// SenderConfig describes the publisher that a Sender records.
type SenderConfig struct {
	Tag       uint32 // of the run; every message carries it
	Publisher uint16 // index of the publisher, unique in the run
	Streams   int    // number of streams in the run, 1 to 65,536; the publisher may use all of them
	// PayloadLen is the length of a message in bytes, or the mean length if they differ. 0 means StampLen, which is also
	// the least. Bytes are counted by the real lengths.
	PayloadLen int
}

// Sender records what one publisher does. Only the publishing goroutine may call Stamp, Reserve, Published and Unsent.
// Only the goroutine that handles acks may call Acked, Refused and Failed; it may be the same one. Any goroutine may
// call Progress.
type Sender struct {
	cfg SenderConfig

	// used only by the publishing goroutine
	phase         Phase
	nextSeq       [PhaseMeasure + 1][]uint64 // the next sequence number, by Phase (1 or 2), then by stream
	offeredBytes  int64                      // payload bytes of all measured messages
	accepted      uint64                     // measured messages that the client accepted
	acceptedBytes int64
	unsent        exclusions // those that it did not accept
	firstAt       int64
	lastAt        int64
	delay         *Histogram
	series        *senderSeries

	// used only by the goroutine that handles acks
	refused exclusions
	failed  exclusions
	rtt     *Histogram

	// copies of some counters, for Progress
	progressMeasured, progressBytes atomic.Int64
}

// NewSender returns a Sender in the warm-up phase.
func NewSender(cfg SenderConfig) (*Sender, error) {
	var err error
	if cfg.PayloadLen, err = checkPayloadLen(cfg.PayloadLen); err != nil {
		return nil, err
	}
	if cfg.Streams < 1 || cfg.Streams > math.MaxUint16+1 {
		return nil, fmt.Errorf("%d streams: want 1 to %d", cfg.Streams, math.MaxUint16+1)
	}
	s := &Sender{
		cfg:     cfg,
		phase:   PhaseWarmup,
		unsent:  newExclusions(cfg.Streams),
		refused: newExclusions(cfg.Streams),
		failed:  newExclusions(cfg.Streams),
		delay:   NewHistogram(),
		rtt:     NewHistogram(),
		series:  newSenderSeries(cfg.Streams),
	}
	s.nextSeq[PhaseWarmup] = make([]uint64, cfg.Streams)
	s.nextSeq[PhaseMeasure] = make([]uint64, cfg.Streams)
	return s, nil
}

// checkPayloadLen returns the length of a message, which is StampLen for a 0. It refuses a length below StampLen.
func checkPayloadLen(n int) (int, error) {
	if n = PayloadLen(n); n < StampLen {
		return 0, fmt.Errorf("payload of %d bytes: want 0 or at least %d, for the stamp", n, StampLen)
	}
	return n, nil
}

// Mark begins the measure phase: messages stamped from now on count, and their sequence numbers start at 0 again.
// Only the publishing goroutine may call it, or any other while nothing is published.
func (s *Sender) Mark() {
	s.phase = PhaseMeasure
}

// Batch identifies the messages of one publish call.
type Batch struct {
	Phase    Phase
	Stream   uint16
	FirstSeq uint64
	Count    int
	Bytes    int64 // of payload
	Intended int64 // when the batch was due
	Sent     int64 // when it was handed to the client
}

// Stamp gives payloads their sequence numbers and writes their stamps. It does not change the bytes after the stamps
// (see Filler.Fill). All messages of a batch share one intended time and one sent time. If stream is out of range,
// Stamp changes nothing and returns an empty Batch.
func (s *Sender) Stamp(stream uint16, payloads [][]byte, intended, sent int64) Batch {
	bytes := int64(0)
	for _, p := range payloads {
		bytes += int64(len(p))
	}
	b := s.takeSeqs(stream, len(payloads), bytes, intended, sent)
	if b.Count == 0 {
		return b
	}
	stamp := Stamp{
		Tag:       s.cfg.Tag,
		Publisher: s.cfg.Publisher,
		Stream:    stream,
		Phase:     s.phase,
		Seq:       b.FirstSeq,
		Intended:  intended,
		Sent:      sent,
	}
	for _, p := range payloads {
		stamp.Put(p)
		stamp.Seq++
	}
	return b
}

// Reserve takes the sequence numbers for a batch that was due, but whose payloads were never written, because the client
// did not accept it. So its messages count as offered. Call Unsent with the result, to record why they were not sent.
func (s *Sender) Reserve(stream uint16, sizes []int, intended, sent int64) Batch {
	bytes := int64(0)
	for _, n := range sizes {
		bytes += int64(n)
	}
	return s.takeSeqs(stream, len(sizes), bytes, intended, sent)
}

// takeSeqs gives a batch the next sequence numbers of its stream.
func (s *Sender) takeSeqs(stream uint16, count int, bytes, intended, sent int64) Batch {
	if int(stream) >= s.cfg.Streams {
		return Batch{}
	}
	next := &s.nextSeq[s.phase][stream]
	b := Batch{
		Phase:    s.phase,
		Stream:   stream,
		FirstSeq: *next,
		Count:    count,
		Bytes:    bytes,
		Intended: intended,
		Sent:     sent,
	}
	*next += uint64(count)
	if s.phase == PhaseMeasure {
		s.offeredBytes += bytes
	}
	return b
}

// Published records that the client accepted b at now.
func (s *Sender) Published(b Batch, now int64) {
	if b.Count <= 0 || b.Phase == PhaseWarmup { // Count is 0 if the stream was out of range
		return
	}
	if s.accepted == 0 {
		s.firstAt = b.Sent
	}
	s.accepted += uint64(b.Count)
	s.acceptedBytes += b.Bytes
	s.lastAt = now
	s.delay.RecordN(b.Sent-b.Intended, int64(b.Count))
	s.series.record(now, b.Stream, uint64(b.Count), uint64(b.Bytes))
	s.progressMeasured.Store(int64(s.accepted))
	s.progressBytes.Store(s.acceptedBytes)
}

// Unsent records that the client did not accept b. Its messages count as failed, and no subscriber is expected to get
// them.
func (s *Sender) Unsent(b Batch, cause string) { s.unsent.add(b, cause) }

// Acked records that the positive ack of b arrived at now. One ack is one sample of AckRTT, whatever the size of the
// batch.
func (s *Sender) Acked(b Batch, now int64) {
	if b.Phase == PhaseMeasure && b.Count > 0 {
		s.rtt.Record(now - b.Sent)
	}
}

// Refused records that b was answered with a negative ack. No subscriber is expected to get its messages.
func (s *Sender) Refused(b Batch, cause string) { s.refused.add(b, cause) }

// Failed records that the client had accepted b but then gave up (write error, ack timeout). No subscriber is
// expected to get its messages. If they arrive anyway, Account reports them as unexpected.
func (s *Sender) Failed(b Batch, cause string) { s.failed.add(b, cause) }

// Progress returns what was published so far. Messages that failed later still count.
func (s *Sender) Progress() Progress {
	return Progress{
		Measured: s.progressMeasured.Load(),
		Bytes:    s.progressBytes.Load(),
	}
}

// Progress is how far a Sender or a Receiver has come.
type Progress struct {
	Warmup   int64 // messages; only a Receiver counts them
	Measured int64 // messages; a Receiver counts a duplicate only once
	Bytes    int64 // of payload, measured messages only
}

// Expected returns, for each stream, how many messages of the phase every subscriber should receive.
// Nobody may publish or take acks during the call.
func (s *Sender) Expected(phase Phase) []uint64 {
	out := make([]uint64, s.cfg.Streams)
	if phase != PhaseWarmup && phase != PhaseMeasure {
		return out
	}
	for stream, offered := range s.nextSeq[phase] {
		out[stream] = offered - s.unsent.seqs[phase][stream].count -
			s.refused.seqs[phase][stream].count - s.failed.seqs[phase][stream].count
	}
	return out
}

// SenderResult is what a Sender recorded. Times are on the machine's monotonic clock.
type SenderResult struct {
	Publisher  uint16 `json:"publisher"`
	PayloadLen int    `json:"payload_len"`

	// Offered counts the stamped messages. Published = Offered - Refused - Failed.
	Offered   uint64            `json:"offered"`
	Published uint64            `json:"published"`
	Refused   map[string]uint64 `json:"refused"` // negative acks, messages by cause
	Failed    map[string]uint64 `json:"failed"`  // send errors, messages by cause
	// PublishedBytes is the payload bytes of the published messages, by their real lengths.
	PublishedBytes uint64 `json:"published_bytes"`

	// FirstAt is the sent time of the first measured message. LastAt is when the client had accepted the last one.
	// Both are 0 if there was none.
	FirstAt int64 `json:"first_at"`
	LastAt  int64 `json:"last_at"`

	PublishDelay *Histogram `json:"publish_delay"` // sent - intended, per message
	AckRTT       *Histogram `json:"ack_rtt"`       // ack - sent, per ack

	Streams []SentStream `json:"streams"` // streams with at least one message
	Series  []byte       `json:"series"`  // packed intervals, for Merge
}

// SentStream is what one publisher sent to one stream in the measure phase. The messages have the sequence numbers 0
// to Offered-1.
type SentStream struct {
	Stream  uint16 `json:"stream"`
	Offered uint64 `json:"offered"`
	Refused uint64 `json:"refused"`
	Failed  uint64 `json:"failed"`
	// Excluded lists the sequence numbers that were refused or failed, at most 1,024 ranges for each reason.
	// ExcludedLost counts the messages of further ranges.
	Excluded     []SeqRange `json:"excluded,omitempty"`
	ExcludedLost uint64     `json:"excluded_lost,omitempty"`
}

// Expected returns how many messages each subscriber of the stream should receive.
func (s SentStream) Expected() uint64 { return s.Offered - min(s.Offered, s.Refused+s.Failed) }

// Result returns everything recorded. Both of the Sender's goroutines must have stopped.
func (s *Sender) Result() SenderResult {
	s.series.flush()
	r := SenderResult{
		Publisher:    s.cfg.Publisher,
		PayloadLen:   s.cfg.PayloadLen,
		Refused:      maps.Clone(s.refused.causes),
		Failed:       maps.Clone(s.failed.causes),
		FirstAt:      s.firstAt,
		LastAt:       s.lastAt,
		PublishDelay: s.delay,
		AckRTT:       s.rtt,
		Series:       s.series.packed,

		PublishedBytes: uint64(max(0, s.offeredBytes-s.unsent.bytes-s.refused.bytes-s.failed.bytes)),
	}
	for cause, n := range s.unsent.causes {
		addCause(r.Failed, cause, n)
	}
	for stream, offered := range s.nextSeq[PhaseMeasure] {
		if offered == 0 {
			continue
		}
		unsent := &s.unsent.seqs[PhaseMeasure][stream]
		refused := &s.refused.seqs[PhaseMeasure][stream]
		failed := &s.failed.seqs[PhaseMeasure][stream]
		sent := SentStream{
			Stream:       uint16(stream),
			Offered:      offered,
			Refused:      refused.count,
			Failed:       unsent.count + failed.count,
			Excluded:     normalize(slices.Concat(unsent.ranges, refused.ranges, failed.ranges)),
			ExcludedLost: unsent.unlisted + refused.unlisted + failed.unlisted,
		}
		r.Offered += offered
		r.Published += sent.Expected()
		r.Streams = append(r.Streams, sent)
	}
	return r
}

// exclusions are messages that no subscriber is expected to get, all for the same reason.
type exclusions struct {
	seqs   [PhaseMeasure + 1][]rangeList // by Phase (1 or 2), then by stream
	causes map[string]uint64             // measured messages by cause
	bytes  int64                         // payload bytes of the measured messages
}

func newExclusions(streams int) exclusions {
	e := exclusions{causes: map[string]uint64{}}
	e.seqs[PhaseWarmup] = make([]rangeList, streams)
	e.seqs[PhaseMeasure] = make([]rangeList, streams)
	return e
}

func (e *exclusions) add(b Batch, cause string) {
	known := b.Phase == PhaseWarmup || b.Phase == PhaseMeasure
	if b.Count <= 0 || !known || int(b.Stream) >= len(e.seqs[b.Phase]) {
		return // not a batch that Stamp or Reserve has filled in
	}
	e.seqs[b.Phase][b.Stream].add(SeqRange{First: b.FirstSeq, Last: b.FirstSeq + uint64(b.Count) - 1})
	if b.Phase == PhaseMeasure {
		addCause(e.causes, cause, uint64(b.Count))
		e.bytes += b.Bytes
	}
}

// At most maxCauses causes are counted separately, so that the result stays small. All further ones are counted as
// otherCauses.
const (
	maxCauses   = 64
	otherCauses = "other causes"
)

func addCause(counts map[string]uint64, cause string, n uint64) {
	if _, known := counts[cause]; !known && len(counts) >= maxCauses {
		cause = otherCauses
	}
	counts[cause] += n
}
