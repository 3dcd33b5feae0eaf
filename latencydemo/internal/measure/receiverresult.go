package measure

import "slices"

// ReceiverResult is what one subscriber received in a benchmark run, as recorded by its Receiver.
// Times are nanoseconds on the machine's monotonic clock.
type ReceiverResult struct {
	ID            string `json:"id"`
	Stream        uint16 `json:"stream"`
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

	LateWarmup uint64 `json:"late_warmup"` // warm-up messages that arrived after Receiver.Mark

	LastAt int64 `json:"last_at"` // time of the last measured delivery, or 0 if there was none

	EndToEnd *Histogram `json:"end_to_end"` // latency from the scheduled send time
	Network  *Histogram `json:"network"`    // latency from the actual send time

	Publishers []Received `json:"publishers"` // publishers from which a measured message arrived
	Series     []byte     `json:"series"`     // encoded time series, read by Merge
}

// Received says which messages of one publisher arrived in the measure phase: every sequence number below Head,
// except those in Gaps.
type Received struct {
	Publisher uint16     `json:"publisher"`
	Head      uint64     `json:"head"` // the highest sequence number that arrived, plus 1
	Gaps      []SeqRange `json:"gaps,omitempty"`
	// Untracked counts the missing messages omitted from Gaps, which holds at most 1,024 ranges.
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

// missingOf returns the publisher's sequence numbers in [0, offered) that did not arrive, in order. Messages counted in
// Received.Untracked are not included.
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
