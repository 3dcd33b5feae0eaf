package measure

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
)

// ReceiverConfig says which subscription a Receiver belongs to.
type ReceiverConfig struct {
	ID         string // name of the subscriber in the record
	Tag        uint32 // of the run; every message carries it
	Stream     uint16 // the stream it subscribed to
	Publishers int    // number of publishers in the run, 1 to 65,536
	// OrderPromised says whether the messages of a publisher must arrive in order. It decides whether a reordered
	// message is a fault, not how it is counted.
	OrderPromised bool
	// PayloadLen is the length of every message in bytes, or the mean length if they differ. 0 means StampLen, which is
	// also the least.
	PayloadLen int
	// Fillers has the expected content for each length of message. If it is empty, only PayloadLen is checked.
	Fillers []*Filler
	// Tracer, if not nil, records when traced messages arrive here. Subscription is the id that it records with them.
	Tracer       *Tracer
	Subscription uint64
}

// Receiver records what one subscription of one stream receives. Only one goroutine may call RecordBatch and
// Result. Any goroutine may call Mark, Progress and Heads.
type Receiver struct {
	cfg ReceiverConfig

	// Counters of the recording goroutine. ReceiverResult explains those without a comment.
	seqs       []seqSet // which measured messages arrived, by publisher
	warmup     uint64   // messages of the warm-up
	delivered  uint64
	bytes      uint64 // payload bytes of the delivered messages
	missing    int64  // measured messages that a later one has overtaken, and that have not arrived since
	foreign    uint64
	corrupt    uint64
	lateWarmup uint64
	lastAt     int64
	endToEnd   *Histogram
	network    *Histogram
	series     *receiverSeries

	markAt atomic.Int64 // when the measure phase began; 0: not yet

	// Copies of some counters, for Progress and Heads.
	progressWarmup, progressMeasured, progressBytes atomic.Int64

	progressHeads []atomic.Uint64 // by publisher
}

// NewReceiver returns a Receiver that has recorded nothing yet.
func NewReceiver(cfg ReceiverConfig) (*Receiver, error) {
	var err error
	if cfg.PayloadLen, err = checkPayloadLen(cfg.PayloadLen); err != nil {
		return nil, err
	}
	if cfg.Publishers < 1 || cfg.Publishers > math.MaxUint16+1 {
		return nil, fmt.Errorf("%d publishers: want 1 to %d", cfg.Publishers, math.MaxUint16+1)
	}
	if len(cfg.Fillers) == 1 && cfg.Fillers[0].Len() != cfg.PayloadLen {
		return nil, fmt.Errorf("filler of %d bytes for payloads of %d", cfg.Fillers[0].Len(), cfg.PayloadLen)
	}
	return &Receiver{
		cfg:           cfg,
		seqs:          make([]seqSet, cfg.Publishers),
		endToEnd:      NewHistogram(),
		network:       NewHistogram(),
		series:        newReceiverSeries(),
		progressHeads: make([]atomic.Uint64, cfg.Publishers),
	}, nil
}

// Mark begins the measure phase at now. Warm-up messages that arrive later count as late. A measured message is
// recognised by its stamp. So none is missed if another process was marked first.
func (r *Receiver) Mark(now int64) { r.markAt.Store(now) }

// RecordBatch counts messages that the application received together at now. It reports progress once per batch. For
// each message, the atomic stores would be a third of the cost.
func (r *Receiver) RecordBatch(payloads [][]byte, now int64) {
	for _, p := range payloads {
		r.record(p, now)
	}
	r.storeProgress()
}

// record counts a message as corrupt, foreign, warm-up or measured. Only measured messages count as delivered.
func (r *Receiver) record(payload []byte, now int64) {
	s, err := ParseStamp(payload)
	if errors.Is(err, ErrStampShort) {
		r.corrupt++
		return
	}
	if s.Tag != r.cfg.Tag || s.Stream != r.cfg.Stream || int(s.Publisher) >= len(r.seqs) {
		r.foreign++
		return
	}
	if err != nil || !r.intact(payload) { // the error is ErrStampPhase
		r.corrupt++
		return
	}

	if s.Phase == PhaseWarmup {
		r.warmup++
		if mark := r.markAt.Load(); mark != 0 && now >= mark {
			r.lateWarmup++
		}
		return
	}

	set := &r.seqs[s.Publisher]
	if !set.recordNext(s.Seq) { // not the next message: some are missing, or this one is late or a duplicate
		before := set.missing()
		if o := set.record(s.Seq); o == outcomeDuplicate || o == outcomeAmbiguous {
			return // set has counted it
		}
		r.missing += int64(set.missing()) - int64(before)
	}

	r.delivered++
	r.bytes += uint64(len(payload))
	r.lastAt = now
	r.endToEnd.Record(now - s.Intended)
	r.network.Record(now - s.Sent)
	r.series.record(now, now-s.Intended, r.missing, uint64(len(payload)))
	if r.cfg.Tracer != nil {
		r.cfg.Tracer.recordDelivery(s, r.cfg.Subscription, now)
	}
}

// intact reports whether a payload has the length and the filler of a message of this run.
func (r *Receiver) intact(payload []byte) bool {
	if len(r.cfg.Fillers) == 0 {
		return len(payload) == r.cfg.PayloadLen
	}
	for _, f := range r.cfg.Fillers {
		if len(payload) == f.Len() {
			return f.Check(payload)
		}
	}
	return false
}

// storeProgress copies the counters that Progress and Heads show to other goroutines. It stores only those that have
// changed, because an atomic store costs ten times as much as a load.
func (r *Receiver) storeProgress() {
	if n := int64(r.warmup); r.progressWarmup.Load() != n {
		r.progressWarmup.Store(n)
	}
	if n := int64(r.delivered); r.progressMeasured.Load() != n {
		r.progressMeasured.Store(n)
		r.progressBytes.Store(int64(r.bytes))
	}
	for p := range r.seqs {
		if head := r.seqs[p].head; r.progressHeads[p].Load() != head {
			r.progressHeads[p].Store(head)
		}
	}
}

// Progress returns what has arrived so far. A measured message counts once.
func (r *Receiver) Progress() Progress {
	return Progress{
		Warmup:   r.progressWarmup.Load(),
		Measured: r.progressMeasured.Load(),
		Bytes:    r.progressBytes.Load(),
	}
}

// Heads returns, for each publisher, the highest measured sequence number that arrived, plus 1. If this process dies,
// the last values of Heads and Progress are all that is known of what arrived.
func (r *Receiver) Heads() []int64 {
	heads := make([]int64, len(r.progressHeads))
	for p := range heads {
		heads[p] = int64(r.progressHeads[p].Load())
	}
	return heads
}

// ReceiverResult is what a Receiver recorded. Times are on the machine's monotonic clock.
type ReceiverResult struct {
	ID            string `json:"id"`
	Stream        uint16 `json:"stream"`
	OrderPromised bool   `json:"order_promised"`
	PayloadLen    int    `json:"payload_len"`

	Delivered      uint64 `json:"delivered"` // measured messages, each once
	DeliveredBytes uint64 `json:"delivered_bytes"`
	Duplicate      uint64 `json:"duplicate"`
	Reordered      uint64 `json:"reordered"` // arrived after a later message of the same publisher; counts as delivered
	Foreign        uint64 `json:"foreign"`   // belongs to another run or stream, or to an unknown publisher
	Corrupt        uint64 `json:"corrupt"`   // wrong length, unreadable stamp or wrong filler; does not count as delivered
	// Ambiguous counts messages that were either late or duplicate: there were too many gaps to remember them all. They
	// do not count as delivered.
	Ambiguous uint64 `json:"ambiguous"`

	LateWarmup uint64 `json:"late_warmup"` // warm-up messages that arrived after the mark

	LastAt int64 `json:"last_at"` // time of the last measured delivery; 0: none

	EndToEnd *Histogram `json:"end_to_end"` // received - intended
	Network  *Histogram `json:"network"`    // received - sent

	Publishers []Received `json:"publishers"` // those with at least one measured message here
	Series     []byte     `json:"series"`     // packed intervals, for Merge
}

// Received says which messages of one publisher arrived in the measure phase: every sequence number below Head,
// except those in Gaps.
type Received struct {
	Publisher uint16     `json:"publisher"`
	Head      uint64     `json:"head"` // the highest sequence number that arrived, plus 1
	Gaps      []SeqRange `json:"gaps,omitempty"`
	// Untracked counts the missing messages that Gaps does not list, because it has at most 1,024 ranges.
	Untracked uint64 `json:"untracked,omitempty"`
}

// Result returns everything recorded.
func (r *Receiver) Result() ReceiverResult {
	r.series.flush()
	res := ReceiverResult{
		ID:             r.cfg.ID,
		Stream:         r.cfg.Stream,
		OrderPromised:  r.cfg.OrderPromised,
		PayloadLen:     r.cfg.PayloadLen,
		Delivered:      r.delivered,
		DeliveredBytes: r.bytes,
		Foreign:        r.foreign,
		Corrupt:        r.corrupt,
		LateWarmup:     r.lateWarmup,
		LastAt:         r.lastAt,
		EndToEnd:       r.endToEnd,
		Network:        r.network,
		Series:         r.series.packed,
	}
	for p := range r.seqs {
		set := &r.seqs[p]
		res.Duplicate += set.duplicates
		res.Reordered += set.late
		res.Ambiguous += set.ambiguous
		if set.head == 0 { // nothing arrived from this publisher
			continue
		}
		gaps := set.gaps[:min(len(set.gaps), maxResultRanges)]
		res.Publishers = append(res.Publishers, Received{
			Publisher: uint16(p),
			Head:      set.head,
			Gaps:      slices.Clone(gaps),
			Untracked: set.missing() - rangesLen(gaps),
		})
	}
	return res
}

// missingOf returns which of the sequence numbers 0 to offered-1 of a publisher did not arrive, in order. It lacks those
// that Gaps does not list.
func (r ReceiverResult) missingOf(publisher uint16, offered uint64) []SeqRange {
	var got Received // Head stays 0 if nothing arrived
	for _, p := range r.Publishers {
		if p.Publisher == publisher {
			got = p
		}
	}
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
