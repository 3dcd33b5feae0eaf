package measure

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"felix/latencydemo/internal/measure/hist"
	"felix/latencydemo/internal/measure/stamped"
)

// SenderConfig configures a Sender, which stamps and counts the messages of one publisher in a benchmark run.
type SenderConfig struct {
	Tag       uint32 // identifies the run; written into every message
	Publisher uint32 // index of the publisher, unique in the run
	Streams   int    // number of streams (topics) in the run, 1 to 1,048,576; the publisher may use any stream
	// PayloadLen is the message length in bytes, or the mean length if lengths vary. It must be at least StampLen, or 0 to
	// mean StampLen. Byte counts use the actual length of each message.
	PayloadLen int
	Senders    int  // how many the run has; they share the memory for their time series
	Alone      bool // the run has no subscribers, so the caller reports Completed
}

// Sender writes a Stamp into each message of one publisher and records what becomes of it. Messages
// stamped before the call to Mark belong to the warm-up. Only later messages are measured.
//
// The caller gets a Batch from Stamp and then reports what the client library did with it:
//
//	Stamp -+-> Unsent           the client did not accept the batch
//	       +-> Published        the client accepted it; one of these may follow:
//	             +-> Acked      a positive ack arrived
//	             +-> Refused    a negative ack arrived
//	             +-> Failed     the client gave up
//
// To avoid locks, each method is restricted to a goroutine:
//   - Stamp, Reserve, Published and Unsent: the publishing goroutine.
//   - Acked, Completed, Refused and Failed: the goroutine that handles acks, which may be the publishing goroutine.
//   - Progress: any goroutine.
type Sender struct {
	cfg SenderConfig

	// Owned by the publishing goroutine.
	phase         stamped.Phase
	nextSeq       [stamped.PhaseArrayLen]sparse[uint64] // the next sequence number, by Phase and then by stream
	offeredBytes  int64                                 // payload bytes of all measured messages
	accepted      uint64                                // measured messages that the client accepted
	acceptedBytes int64                                 // payload bytes of the accepted messages
	unsent        exclusions                            // messages that the client did not accept
	firstAt       int64                                 // send time of the first accepted message
	lastAt        int64                                 // when the last message was accepted
	lastDueAt     int64                                 // when it was due
	publishDelay  *hist.Histogram                       // scheduled send time to actual send time
	series        *senderSeries                         // published volume over time
	steps         *stepCounts                           // accepted messages; nil unless the rate follows a profile

	recording sync.Mutex    // guards firstAt and the two series against TakePiece
	untaken   *senderSeries // its intervals stay at 100 ms; nil until TakePiece is called

	// Owned by the goroutine that handles acks.
	refused exclusions
	failed  exclusions
	partly  exclusions      // the part of refused that may arrive
	ackRTT  *hist.Histogram // actual send time to arrival of the ack
	ends    *Receiver       // takes each completed message for a delivery; nil unless Alone

	// Copies of accepted and acceptedBytes, for Progress.
	progressMeasured, progressBytes atomic.Int64
}

// NewSender returns a Sender in the warm-up phase.
func NewSender(cfg SenderConfig) (*Sender, error) {
	var err error
	if cfg.PayloadLen, err = checkPayloadLen(cfg.PayloadLen); err != nil {
		return nil, err
	}
	if cfg.Streams < 1 || cfg.Streams > stamped.MaxStampStreams {
		return nil, fmt.Errorf("%d streams: want 1 to %d", cfg.Streams, stamped.MaxStampStreams)
	}
	var ends *Receiver
	if cfg.Alone { // each publisher has a backlog of its own, so its number stands in for the stream
		if ends, err = NewReceiver(ReceiverConfig{Stream: cfg.Publisher, Publishers: 1, PayloadLen: cfg.PayloadLen, Receivers: cfg.Senders}); err != nil {
			return nil, err
		}
	}
	return &Sender{
		ends:         ends,
		cfg:          cfg,
		phase:        stamped.PhaseWarmup,
		unsent:       newExclusions(cfg.Streams),
		refused:      newExclusions(cfg.Streams),
		failed:       newExclusions(cfg.Streams),
		partly:       exclusions{streams: cfg.Streams, causes: map[string]uint64{}, maxRanges: maxGaps},
		publishDelay: hist.New(),
		ackRTT:       hist.New(),
		series:       &senderSeries{maxBytes: seriesBytesOf(cfg.Senders) / 4}, // it has no histograms
	}, nil
}

// checkPayloadLen validates a configured payload length and returns the effective length. A length of
// 0 stands for StampLen.
func checkPayloadLen(configured int) (int, error) {
	n := stamped.PayloadLen(configured)
	if n < stamped.StampLen {
		return 0, fmt.Errorf("payload of %d bytes: want 0 or at least %d, for the stamp", n, stamped.StampLen)
	}
	return n, nil
}

// Mark ends the warm-up. Messages stamped from now on are measured, and their sequence numbers restart at 0. Mark must be
// called by the publishing goroutine, or while nothing is being published.
func (s *Sender) Mark() {
	s.phase = stamped.PhaseMeasure
}

// Batch identifies the messages of one publish call.
type Batch struct {
	Phase    stamped.Phase
	Stream   uint32
	FirstSeq uint64
	Count    int
	Bytes    int64 // total payload size
	Intended int64 // scheduled send time
	Sent     int64 // when the batch was handed to the client
}

// Stamp assigns sequence numbers to a batch of payloads and writes their stamps. The bytes after each stamp are left
// unchanged: call Filler.Fill next. All messages of a batch share the same intended and sent times. If stream is out of range,
// Stamp does nothing and returns an empty Batch.
func (s *Sender) Stamp(stream uint32, payloads [][]byte, intended, sent int64) Batch {
	bytes := int64(0)
	for _, p := range payloads {
		bytes += int64(len(p))
	}
	b := s.takeSeqs(stream, len(payloads), bytes, intended, sent)
	if b.Count == 0 {
		return b
	}
	stamp := stamped.Stamp{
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

// Reserve assigns sequence numbers to a batch that the client rejected before its payloads were written, so that the
// messages still count as offered. Pass the result to Unsent to record the cause.
func (s *Sender) Reserve(stream uint32, sizes []int, intended, sent int64) Batch {
	bytes := int64(0)
	for _, n := range sizes {
		bytes += int64(n)
	}
	return s.takeSeqs(stream, len(sizes), bytes, intended, sent)
}

// NextSeq returns the sequence number that the next message to stream gets. Only the publishing goroutine may call it.
func (s *Sender) NextSeq(stream uint32) uint64 { return *s.nextSeq[s.phase].at(stream) }

// takeSeqs returns a Batch with the next count sequence numbers of stream.
func (s *Sender) takeSeqs(stream uint32, count int, bytes, intended, sent int64) Batch {
	if int(stream) >= s.cfg.Streams {
		return Batch{}
	}
	next := s.nextSeq[s.phase].at(stream)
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
	if s.phase == stamped.PhaseMeasure {
		s.offeredBytes += bytes
	}
	return b
}

// Published records that the client accepted b at time now.
func (s *Sender) Published(b Batch, now int64) {
	if b.Count <= 0 || b.Phase == stamped.PhaseWarmup { // Count is 0 if the stream was out of range
		return
	}
	s.recording.Lock()
	defer s.recording.Unlock()
	if s.accepted == 0 {
		s.firstAt = b.Sent
	}
	s.accepted += uint64(b.Count)
	s.acceptedBytes += b.Bytes
	s.lastAt, s.lastDueAt = now, b.Intended
	if s.steps != nil {
		s.firstAt = s.steps.StartAt
		s.steps.add(now, int64(b.Count))
	}
	s.publishDelay.RecordN(b.Sent-b.Intended, int64(b.Count))
	if s.ends != nil {
		b.Stream = s.cfg.Publisher
	}
	s.series.record(now, b.Stream, uint64(b.Count), uint64(b.Bytes))
	if s.untaken != nil {
		s.untaken.record(now, b.Stream, uint64(b.Count), uint64(b.Bytes))
	}
	s.progressMeasured.Store(int64(s.accepted))
	s.progressBytes.Store(s.acceptedBytes)
}

// Unsent records that the client did not accept b. The messages count as failed, and no subscriber is expected to receive
// them.
func (s *Sender) Unsent(b Batch, cause string) { s.unsent.add(b, cause) }

// Acked records that a positive ack for b arrived at time now. Each ack adds one sample to AckRTT, regardless of batch
// size.
func (s *Sender) Acked(b Batch, now int64) {
	if b.Phase == stamped.PhaseMeasure && b.Count > 0 {
		s.ackRTT.Record(now - b.Sent)
	}
}

// Completed records that b was acknowledged or, without acks, written at time now. Only a Sender that is Alone takes it.
func (s *Sender) Completed(b Batch, now int64) {
	r := s.ends
	defer r.storeProgress()
	r.recordInStep(b.Intended, now, int64(b.Count), b.Phase == stamped.PhaseMeasure)
	if b.Phase == stamped.PhaseWarmup {
		r.warmup.Delivered += uint64(b.Count)
		r.warmupNs += (now - b.Intended) * int64(b.Count)
		return
	}
	r.delivered += uint64(b.Count)
	r.bytes += uint64(b.Bytes)
	r.lastAt = max(r.lastAt, now)
	r.latencies += float64(now-b.Intended) * float64(b.Count)
	r.endToEnd.RecordN(now-b.Intended, int64(b.Count))
	r.recording.Lock()
	defer r.recording.Unlock()
	for range b.Count {
		r.series.record(now, now-b.Intended, 0, uint64(b.Bytes))
		b.Bytes = 0
	}
	if latency := now - b.Intended; b.Count > 0 && latency > r.series.slowest.LatencyNs {
		r.series.slowest = Message{
			DueNs: b.Intended, LatencyNs: latency, SentLateNs: b.Sent - b.Intended,
			Publisher: s.cfg.Publisher, Stream: b.Stream, Seq: b.FirstSeq,
		}
	}
}

// Completions is Progress for what was passed to Completed.
func (s *Sender) Completions() Progress { return s.ends.Progress() }

// Refused records that b was answered with a negative ack. No subscriber is expected to get its messages.
func (s *Sender) Refused(b Batch, cause string) { s.refused.add(b, cause) }

// MayArrive records that the server has refused b only in part. A subscriber need not get its messages, but may.
func (s *Sender) MayArrive(b Batch) { s.partly.add(b, "") }

// Failed records that the client had accepted b but then gave up (write error, ack timeout). A subscriber need not
// get its messages, but may.
func (s *Sender) Failed(b Batch, cause string) { s.failed.add(b, cause) }

// Progress returns the totals accepted by the client so far, including messages that failed later.
func (s *Sender) Progress() Progress {
	return Progress{
		Measured: s.progressMeasured.Load(),
		Bytes:    s.progressBytes.Load(),
	}
}

// Progress is a snapshot of the counters of a running Sender or Receiver.
type Progress struct {
	Warmup   int64 // warm-up messages; always 0 for a Sender
	Measured int64 // measured messages, excluding duplicates
	Bytes    int64 // payload bytes of the measured messages
	Passed   int64 // measured messages that were received or skipped; always 0 for a Sender
	Latency  int64 // mean of the measured messages, in ns; always 0 for a Sender

	WarmupLatencies int64 // the sum over the messages of Warmup, in ns
}

// AddExpected adds to perStream, which has an element for each stream, how many messages of the given phase every subscriber
// may receive from this publisher. That includes those that have failed, or one of them could stand in for one that is late. It
// must not be called concurrently with publishing or ack handling.
func (s *Sender) AddExpected(phase stamped.Phase, perStream []int64) {
	if !phase.Valid() {
		return
	}
	for stream, offered := range s.nextSeq[phase].all() {
		unsent := s.unsent.seqs[phase].get(stream).count
		refused := s.refused.seqs[phase].get(stream).count - s.partly.seqs[phase].get(stream).count
		perStream[stream] += int64(offered - unsent - refused)
	}
}

// SenderResult is what one publisher sent in the measure phase of a benchmark run, as recorded by its
// Sender. Times are nanoseconds on the machine's monotonic clock.
type SenderResult struct {
	Publisher  uint32 `json:"publisher"`
	PayloadLen int    `json:"payload_len"`

	// Offered counts the stamped messages. Published = Offered - Refused - Failed.
	Offered   uint64            `json:"offered"`
	Published uint64            `json:"published"`
	Refused   map[string]uint64 `json:"refused"` // messages with a negative ack, by cause
	Failed    map[string]uint64 `json:"failed"`  // messages with a send error, by cause
	// PublishedBytes is the total payload size of the published messages.
	PublishedBytes uint64 `json:"published_bytes"`

	// FirstAt is the send time of the first measured message, and LastAt is when the client accepted the last one. Both are
	// 0 if the client accepted no measured message. Under a profile, FirstAt is the start of the first cycle.
	FirstAt int64 `json:"first_at"`
	LastAt  int64 `json:"last_at"`
	// LastDueAt is when the last one was due.
	LastDueAt int64 `json:"last_due_at"`

	PublishDelay *hist.Histogram `json:"publish_delay"` // sent - intended, per message
	AckRTT       *hist.Histogram `json:"ack_rtt"`       // ack - sent, per ack

	Streams []SentStream `json:"streams"` // streams with at least one message
	Series  []byte       `json:"series"`  // encoded time series, read by Merge
	// Doublings says how often the length of its intervals has doubled.
	Doublings int `json:"doublings,omitempty"`

	Warmup    WarmupSent      `json:"warmup,omitzero"`
	Completed *ReceiverResult `json:"completed,omitempty"` // nil unless the Sender is Alone
	Steps     *SentSteps      `json:"steps,omitempty"`     // nil for an even rate
}

// SentStream is what one publisher sent to one stream in one phase. The messages have the sequence numbers 0
// to Offered-1.
type SentStream struct {
	Stream  uint32 `json:"stream"`
	Offered uint64 `json:"offered"`
	Refused uint64 `json:"refused"`
	Failed  uint64 `json:"failed"`
	// Excluded lists the sequence numbers of refused and failed messages. It holds at most 1,024 ranges each for unsent,
	// refused and failed messages. ExcludedUnlisted counts the messages omitted because of this limit.
	Excluded         []SeqRange `json:"excluded,omitempty"`
	ExcludedUnlisted uint64     `json:"excluded_lost,omitempty"`
	// InDoubt is the part of Excluded that was not refused.
	InDoubt []SeqRange `json:"in_doubt,omitempty"`
	// Unsent is the part of InDoubt that the client did not accept.
	Unsent []SeqRange `json:"unsent,omitempty"`
	// Partly lists the refused messages that may arrive; see Sender.MayArrive.
	Partly []SeqRange `json:"partly,omitempty"`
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
		Streams:        s.sentStreams(stamped.PhaseMeasure),
		Warmup:         s.warmupResult(),
		FirstAt:        s.firstAt,
		LastAt:         s.lastAt,
		LastDueAt:      s.lastDueAt,
		PublishDelay:   s.publishDelay,
		AckRTT:         s.ackRTT,
		Series:         s.series.packed,
		Doublings:      s.series.doublings,
	}
	if s.ends != nil {
		r.Completed = new(s.ends.Result())
	}
	if s.steps != nil {
		r.Steps = &SentSteps{Accepted: s.steps.counts, EndAt: s.steps.EndAt}
	}
	for cause, n := range s.unsent.causes {
		addCause(r.Failed, cause, n)
	}
	for _, sent := range r.Streams {
		r.Offered += sent.Offered
		r.Published += sent.Expected()
	}
	return r
}

// sentStreams returns the results for the streams that have got a message in a phase.
func (s *Sender) sentStreams(phase stamped.Phase) (streams []SentStream) {
	for stream, offered := range s.nextSeq[phase].all() {
		if offered > 0 {
			streams = append(streams, s.sentStream(phase, stream, offered))
		}
	}
	return streams
}

// sentStream returns the result for one stream, to which offered messages were sent.
func (s *Sender) sentStream(phase stamped.Phase, stream uint32, offered uint64) SentStream {
	unsent := s.unsent.seqs[phase].get(stream)
	refused := s.refused.seqs[phase].get(stream)
	failed := s.failed.seqs[phase].get(stream)
	return SentStream{
		Stream:           stream,
		Offered:          offered,
		Refused:          refused.count,
		Failed:           unsent.count + failed.count,
		Excluded:         normalize(slices.Concat(unsent.ranges, refused.ranges, failed.ranges)),
		ExcludedUnlisted: unsent.unlisted + refused.unlisted + failed.unlisted,
		InDoubt:          normalize(slices.Concat(unsent.ranges, failed.ranges)),
		Unsent:           normalize(unsent.ranges),
		Partly:           normalize(s.partly.seqs[phase].get(stream).ranges),
	}
}

// exclusions tracks messages of one publisher that subscribers are not expected to receive, so that
// they are not mistaken for losses. A Sender has one each for unsent, refused and failed messages.
type exclusions struct {
	streams int                                      // of the run
	seqs    [stamped.PhaseArrayLen]sparse[rangeList] // by Phase and then by stream
	causes  map[string]uint64                        // measured messages by cause
	bytes   int64                                    // payload bytes of the measured messages

	warmupCauses map[string]uint64 // nil while it is empty
	maxRanges    int               // see rangeList.limit
}

func newExclusions(streams int) exclusions {
	return exclusions{streams: streams, causes: map[string]uint64{}}
}

// add excludes the messages of b. The size is recorded only in the measure phase.
func (e *exclusions) add(b Batch, cause string) {
	if b.Count <= 0 || !b.Phase.Valid() || int(b.Stream) >= e.streams {
		return // not a batch that Stamp or Reserve has filled in
	}
	lastSeq := b.FirstSeq + uint64(b.Count) - 1
	list := e.seqs[b.Phase].at(b.Stream)
	list.limit = e.maxRanges
	list.add(SeqRange{First: b.FirstSeq, Last: lastSeq})
	if b.Phase == stamped.PhaseMeasure {
		addCause(e.causes, cause, uint64(b.Count))
		e.bytes += b.Bytes
	} else {
		e.warmupCauses = withCause(e.warmupCauses, cause, uint64(b.Count))
	}
}

// To keep results small, at most maxCauses distinct causes are counted separately. Further causes are counted under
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
