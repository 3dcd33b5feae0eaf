package measure

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"felix/latencydemo/internal/measure/hist"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/measure/tracing"
)

// ReceiverConfig configures a Receiver, which verifies and times the messages of one subscription in a benchmark run.
type ReceiverConfig struct {
	ID         string // name of the subscriber in the results
	Tag        uint32 // identifies the run; messages with a different tag count as foreign
	Stream     uint32 // the subscribed stream (topic)
	Publishers int    // number of publishers in the run, 1 to 1,048,576
	// Shared is nil unless other people may publish to the stream. It then has all tags of the run, and a message without a trace
	// of the run counts as a stranger, which is no fault.
	Shared   *stamped.Tags
	Intruded func() // see Sorter
	// OrderPromised is true if the system guarantees that each publisher's messages arrive in order. Reordered messages are
	// always counted, but invalidate the run only if OrderPromised is set.
	OrderPromised bool
	// Group is nil unless messages interleave. It then narrows the order down, and RecordFrom takes the place of RecordBatch.
	Group *GroupConfig
	// PayloadLen is the message length in bytes, or the mean length if lengths vary. It must be at least StampLen, or 0 to
	// mean StampLen.
	PayloadLen int
	// Fillers holds the expected content for each message length. If Fillers is empty, only the length is checked.
	Fillers []*stamped.Filler
	// ListMore raises the limit on the result's ranges of missing, duplicate and reordered messages, from 1,024 to 262,144.
	ListMore bool
	// Receivers is how many the run has. They share the memory for their time series.
	Receivers int
	// Tracer is optional. It records the arrival of traced messages under the id Subscription.
	Tracer       *tracing.Tracer
	Subscription uint64
}

// Receiver checks the Stamp and content of every message of one subscription. It counts lost, duplicate, reordered and
// corrupt messages. Latency is measured only for messages that were sent after the warm-up.
//
// RecordBatch and Result must be called from a single goroutine. Mark, Progress and Heads are safe for concurrent use.
type Receiver struct {
	cfg    ReceiverConfig
	group  *group // nil without a GroupConfig
	sorter Sorter

	// Measured messages. Owned by the goroutine that calls RecordBatch.
	lanes     sparse[lane]    // by publisher
	current   *lane           // of the latest message; nil before the first
	delivered uint64          // excluding duplicates
	bytes     uint64          // payload bytes of the delivered messages
	missing   int64           // messages that were skipped and have not arrived since
	lastAt    int64           // time of the latest delivery
	latencies float64         // the sum over the delivered messages, in ns
	news      Span            // since TakeNews
	endToEnd  *hist.Histogram // latency from the scheduled send time
	network   *hist.Histogram // latency from the actual send time
	series    *receiverSeries // deliveries over time
	fastestNs int64           // the lowest latency, also of the warm-up

	// Counts of all other messages. Owned by the same goroutine.
	warmup     WarmupReceived // without Publishers
	warmupNs   int64          // the sum of its latencies
	lateWarmup uint64         // the warm-up messages that arrived after Mark
	foreign    uint64         // from another run or stream, or from an unknown publisher
	corrupt    uint64         // wrong length, unreadable stamp or wrong content
	strangers  uint64         // of other people

	redelivering bool   // see SetRedelivered
	redelivered  uint64 // duplicates among such messages

	recording sync.Mutex // guards series against TakePiece

	markAt  atomic.Int64 // start of the measure phase; 0 until Mark is called
	untimed atomic.Bool  // see EndLatencies

	steps atomic.Pointer[stepTally] // nil unless the rate follows a profile

	// Copies through which Progress and Heads read the counters from other goroutines.
	progressWarmup   atomic.Int64
	progressWarmupNs atomic.Int64
	progressMeasured atomic.Int64
	progressBytes    atomic.Int64
	progressPassed   atomic.Int64
	progressLatency  atomic.Int64

	mu     sync.Mutex
	listed []*lane // the values of lanes, for Heads; only grows
}

// lane holds what has arrived from one publisher.
type lane struct {
	seqSet                  // in a group, only its head and its counts of late and duplicate messages are used
	group        *groupLane // nil without a GroupConfig
	publisher    uint32
	listed       bool
	progressHead atomic.Uint64 // a copy of head, for Heads

	duplicated, reordered rangeList
	warmup                warmupLane
}

func (l *lane) storeProgress() {
	if l != nil && l.progressHead.Load() != l.head {
		l.progressHead.Store(l.head)
	}
}

// NewReceiver returns a Receiver that has recorded nothing yet.
func NewReceiver(cfg ReceiverConfig) (*Receiver, error) {
	var err error
	if cfg.PayloadLen, err = checkPayloadLen(cfg.PayloadLen); err != nil {
		return nil, err
	}
	if cfg.Publishers < 1 || cfg.Publishers > stamped.MaxStampPublishers {
		return nil, fmt.Errorf("%d publishers: want 1 to %d", cfg.Publishers, stamped.MaxStampPublishers)
	}
	if len(cfg.Fillers) == 1 && !cfg.Fillers[0].HasContent() && cfg.Fillers[0].Len() != cfg.PayloadLen {
		return nil, fmt.Errorf("filler of %d bytes for payloads of %d", cfg.Fillers[0].Len(), cfg.PayloadLen)
	}
	var g *group
	if cfg.Group != nil {
		g = &group{GroupConfig: *cfg.Group, byMember: make([]uint64, cfg.Group.Members)}
	}
	return &Receiver{
		cfg:   cfg,
		group: g,
		sorter: Sorter{
			Shared: cfg.Shared, Intruded: cfg.Intruded, Tag: cfg.Tag, Stream: cfg.Stream, Fillers: cfg.Fillers, Form: stamped.FormOf(cfg.Fillers),
		},
		news:      noNews,
		fastestNs: noFastest,
		endToEnd:  hist.New(),
		network:   hist.New(),
		series:    &receiverSeries{maxBytes: seriesBytesOf(cfg.Receivers)},
	}, nil
}

// Mark records that the warm-up ended at time now. Warm-up messages that arrive afterwards count as LateWarmup. Measured
// messages are recognised by their stamps, so they are counted even if they arrive before Mark is called.
func (r *Receiver) Mark(now int64) { r.markAt.Store(now) }

// EndLatencies leaves all further messages out of the latency histograms. They are still checked and counted, and the time
// series shows their age. Any goroutine may call it.
func (r *Receiver) EndLatencies() { r.untimed.Store(true) }

// SetRedelivered says whether the server has marked the following messages as sent before. Such a message has no place in the
// order: it may have waited for a subscriber that has failed.
func (r *Receiver) SetRedelivered(marked bool) { r.redelivering = marked }

// RecordBatch records messages that the application received together at time now. It updates the progress counters once
// per batch, because atomic stores for every message would be a third of the total cost.
func (r *Receiver) RecordBatch(payloads [][]byte, now int64) {
	r.recording.Lock()
	for _, p := range payloads {
		r.record(p, now)
	}
	r.recording.Unlock()
	r.storeProgress()
}

// Delivered returns the number of measured messages so far, without duplicates. Only the goroutine that records may call it.
func (r *Receiver) Delivered() uint64 { return r.delivered }

// Span holds the earliest and the latest time at which some messages were intended to be sent.
type Span struct{ Oldest, Newest int64 }

var noNews = Span{Oldest: math.MaxInt64, Newest: math.MinInt64}

// TakeNews returns the Span of the measured messages that were delivered since the previous call. Duplicates are no news.
func (r *Receiver) TakeNews() (news Span, ok bool) {
	news, r.news = r.news, noNews
	return news, news != noNews
}

// record classifies a message as a stranger, corrupt, foreign, warm-up or measured. Only measured messages count
// as delivered.
func (r *Receiver) record(payload []byte, now int64) {
	stamp, err := r.sorter.Form.Parse(payload)
	// Any other error leaves the fields set, so a foreign message is recognised.
	short := errors.Is(err, stamped.ErrStampShort)
	knownPublisher := int(stamp.Publisher) < r.cfg.Publishers
	if short || stamp.Tag != r.cfg.Tag || stamp.Stream != r.cfg.Stream || !knownPublisher {
		switch _, isMarker := ParseMarker(r.sorter.Form.Unwrap(payload)); {
		case isMarker:
		case r.sorter.FromOthers(payload):
			r.strangers++
		case short:
			r.countBad(stamp, &r.warmup.Corrupt, &r.corrupt)
		default:
			r.countBad(stamp, &r.warmup.Foreign, &r.foreign)
		}
		return
	}
	if err != nil || !r.intact(payload) {
		r.countBad(stamp, &r.warmup.Corrupt, &r.corrupt)
		return
	}
	if r.current == nil || r.current.publisher != stamp.Publisher { // also in the warm-up, which then pays for new lanes
		r.switchLane(stamp.Publisher)
	}
	if stamp.Phase == stamped.PhaseWarmup {
		r.recordWarmup(stamp, now)
		r.recordInStep(stamp.Intended, now, 1, false)
		return
	}

	if r.group != nil {
		if isNew := r.recordInGroup(stamp.Seq); !isNew {
			return
		}
	} else if inSequence := r.current.recordNext(stamp.Seq); !inSequence {
		if isNew := r.recordOutOfSequence(r.current, stamp.Seq); !isNew {
			return
		}
	}

	size := uint64(len(payload))
	latency := now - stamp.Intended
	r.delivered++
	r.bytes += size
	r.lastAt = now
	r.latencies += float64(latency)
	r.news = Span{Oldest: min(r.news.Oldest, stamp.Intended), Newest: max(r.news.Newest, stamp.Intended)}
	if !r.untimed.Load() {
		r.endToEnd.Record(latency)
		r.network.Record(now - stamp.Sent)
	}
	r.recordInStep(stamp.Intended, now, 1, true)
	r.series.record(now, latency, r.missing, size)
	if latency > r.series.slowest.LatencyNs {
		r.series.slowest = Message{
			DueNs: stamp.Intended, LatencyNs: latency, SentLateNs: stamp.Sent - stamp.Intended,
			Publisher: stamp.Publisher, Stream: stamp.Stream, Seq: stamp.Seq,
		}
	}
	if r.cfg.Tracer != nil {
		r.cfg.Tracer.RecordDelivery(stamp, r.cfg.Subscription, now)
	}
}

func (r *Receiver) switchLane(publisher uint32) {
	r.current.storeProgress()
	r.current = r.lanes.at(publisher)
	if g := r.group; g != nil && g.KeysOf != nil {
		g.Keys = g.KeysOf(int(publisher))
	}
	if r.current.listed {
		return
	}
	r.current.publisher, r.current.listed = publisher, true
	r.current.duplicated.limit, r.current.reordered.limit = r.maxRanges(), r.maxRanges()
	if r.group != nil {
		r.current.group = newGroupLane()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.listed = append(r.listed, r.current)
}

func (r *Receiver) maxRanges() int {
	if r.cfg.ListMore {
		return maxGaps
	}
	return maxResultRanges
}

// recordOutOfSequence is the slow path for a message that follows a gap, is late or is a duplicate. It
// reports whether the message has certainly not arrived before.
func (r *Receiver) recordOutOfSequence(set *lane, seq uint64) (isNew bool) {
	missingBefore := set.missing()
	switch set.record(seq) { // it counts each outcome
	case outcomeDuplicate:
		r.noteDuplicate(seq)
		return false
	case outcomeAmbiguous:
		return false
	case outcomeLate:
		if r.redelivering {
			set.late--
		} else {
			set.reordered.addOne(seq)
		}
	}
	r.missing += int64(set.missing()) - int64(missingBefore)
	return true
}

func (r *Receiver) noteDuplicate(seq uint64) {
	r.current.duplicated.addOne(seq)
	if r.redelivering {
		r.redelivered++
	}
}

// intact reports whether payload has the expected length and content.
func (r *Receiver) intact(payload []byte) bool {
	if len(r.cfg.Fillers) == 0 {
		return len(payload) == r.cfg.PayloadLen
	}
	return AnyAccepts(r.cfg.Fillers, payload)
}

// AnyAccepts reports whether payload has the length and the content of one of the fillers.
func AnyAccepts(fillers []*stamped.Filler, payload []byte) bool {
	for _, f := range fillers {
		if len(payload) == f.Len() || f.HasContent() {
			return f.Check(payload)
		}
	}
	return false
}

// storeProgress updates the atomic copies read by Progress and Heads. It skips unchanged values, because an atomic store
// costs ten times as much as a load.
func (r *Receiver) storeProgress() {
	if n := int64(r.warmup.Delivered); r.progressWarmup.Load() != n {
		r.progressWarmupNs.Store(r.warmupNs)
		r.progressWarmup.Store(n)
	}
	if n := int64(r.delivered); r.progressMeasured.Load() != n {
		r.progressMeasured.Store(n)
		r.progressBytes.Store(int64(r.bytes))
		r.progressPassed.Store(n + r.missing)
		r.progressLatency.Store(int64(r.latencies / float64(n)))
	}
	r.current.storeProgress()
}

// Progress returns the totals received so far. Duplicates are not counted.
func (r *Receiver) Progress() Progress {
	return Progress{
		Warmup:   r.progressWarmup.Load(),
		Measured: r.progressMeasured.Load(),
		Bytes:    r.progressBytes.Load(),
		Passed:   r.progressPassed.Load(),
		Latency:  r.progressLatency.Load(),

		WarmupLatencies: r.progressWarmupNs.Load(),
	}
}

// Heads returns, for each publisher from which a measured message has arrived, the highest sequence number plus 1. If this
// process dies, the last values of Heads and Progress are the only record of what it received.
func (r *Receiver) Heads() []Received {
	var heads []Received
	for _, l := range r.sortedLanes() {
		if head := l.progressHead.Load(); head > 0 {
			heads = append(heads, Received{Publisher: l.publisher, Head: head})
		}
	}
	return heads
}

func (r *Receiver) sortedLanes() []*lane {
	r.mu.Lock()
	defer r.mu.Unlock()
	slices.SortFunc(r.listed, func(a, b *lane) int { return cmp.Compare(a.publisher, b.publisher) })
	return slices.Clone(r.listed)
}

// ReceiverResult is what one subscriber received in a benchmark run, as recorded by its Receiver.
// Times are nanoseconds on the machine's monotonic clock.
type ReceiverResult struct {
	ID            string `json:"id"`
	Stream        uint32 `json:"stream"`
	OrderPromised bool   `json:"order_promised"`
	PayloadLen    int    `json:"payload_len"`

	Delivered      uint64 `json:"delivered"` // measured messages, excluding duplicates
	DeliveredBytes uint64 `json:"delivered_bytes"`
	Duplicate      uint64 `json:"duplicate"`
	Reordered      uint64 `json:"reordered"` // arrived after a later message of the same publisher; counts as delivered
	Foreign        uint64 `json:"foreign"`   // belongs to another run or stream, or to an unknown publisher
	Corrupt        uint64 `json:"corrupt"`   // wrong length, unreadable stamp or wrong filler; does not count as delivered
	// Ambiguous counts messages that were either late or duplicate, where the Receiver had seen too many gaps to tell
	// which. Ambiguous messages do not count as delivered.
	Ambiguous uint64 `json:"ambiguous"`
	// Redelivered is the part of Duplicate that the server has marked as sent before.
	Redelivered uint64 `json:"redelivered,omitempty"`

	Strangers uint64 `json:"strangers,omitempty"` // messages of other people, in all phases

	Members []uint64 `json:"members,omitempty"` // Delivered by member; nil unless there are several

	Warmup     WarmupReceived `json:"warmup,omitzero"`
	LateWarmup uint64         `json:"late_warmup"` // warm-up messages that arrived after Receiver.Mark

	LastAt int64 `json:"last_at"` // time of the last measured delivery, or 0 if there was none

	EndToEnd *hist.Histogram `json:"end_to_end"` // latency from the scheduled send time
	Network  *hist.Histogram `json:"network"`    // latency from the actual send time

	Publishers []Received `json:"publishers"` // those from which a measured message arrived, in ascending order
	Series     []byte     `json:"series"`     // encoded time series, read by Merge

	Steps *ReceivedSteps `json:"steps,omitempty"` // nil for an even rate
}

// Received says which messages of one publisher arrived in the measure phase: every sequence number below Head,
// except those in Gaps.
type Received struct {
	Publisher uint32     `json:"publisher"`
	Head      uint64     `json:"head"` // the highest sequence number that arrived, plus 1
	Gaps      []SeqRange `json:"gaps,omitempty"`
	// Untracked counts the missing messages omitted from Gaps; see ReceiverConfig.ListMore.
	Untracked uint64 `json:"untracked,omitempty"`
	// The messages that arrived again, and those that arrived out of order, in at most as many ranges as Gaps.
	Duplicated []SeqRange `json:"duplicated,omitempty"`
	Reordered  []SeqRange `json:"reordered,omitempty"`
	Truncated  bool       `json:"truncated,omitempty"` // one of these two lists is incomplete
}

// Result returns everything recorded.
func (r *Receiver) Result() ReceiverResult {
	res := ReceiverResult{
		ID:             r.cfg.ID,
		Stream:         r.cfg.Stream,
		OrderPromised:  r.cfg.OrderPromised,
		PayloadLen:     r.cfg.PayloadLen,
		Delivered:      r.delivered,
		DeliveredBytes: r.bytes,
		Redelivered:    r.redelivered,
		Foreign:        r.foreign,
		Corrupt:        r.corrupt,
		Strangers:      r.strangers,
		Warmup:         r.warmupResult(),
		LateWarmup:     r.lateWarmup,
		LastAt:         r.lastAt,
		EndToEnd:       r.endToEnd,
		Network:        r.network,
		Series:         r.series.result(),
		Steps:          r.stepsResult(),
	}
	for _, set := range r.sortedLanes() {
		res.Duplicate += set.duplicates
		res.Reordered += set.late
		res.Ambiguous += set.ambiguous
		if set.head == 0 { // nothing arrived from this publisher
			continue
		}
		res.Publishers = append(res.Publishers, set.received(r.maxRanges()))
	}
	if r.group != nil && r.group.Members > 1 {
		res.Members = slices.Clone(r.group.byMember)
	}
	return res
}

func (l *lane) received(maxRanges int) Received {
	gaps, missing := slices.Clone(l.gaps[:min(len(l.gaps), maxRanges)]), l.missing()
	if l.group != nil {
		gaps, missing = l.group.arrived.gaps(maxRanges), l.group.arrived.missing()
	}
	return Received{
		Publisher:  l.publisher,
		Head:       l.head,
		Gaps:       gaps,
		Untracked:  missing - rangesLen(gaps),
		Duplicated: normalize(l.duplicated.ranges),
		Reordered:  normalize(l.reordered.ranges),
		Truncated:  l.duplicated.unlisted+l.reordered.unlisted > 0,
	}
}

// missingOf returns the publisher's sequence numbers in [0, offered) that did not arrive, in order. Messages counted in
// Received.Untracked are not included.
func (r ReceiverResult) missingOf(publisher uint32, offered uint64) []SeqRange {
	got := r.receivedFrom(publisher)
	var out []SeqRange
	for _, g := range got.Gaps {
		if g.First < offered {
			out = append(out, SeqRange{First: g.First, Last: min(g.Last, offered-1)})
		}
	}
	if got.Head < offered {
		out = append(out, SeqRange{First: got.Head, Last: offered - 1})
	}
	return normalize(out)
}
