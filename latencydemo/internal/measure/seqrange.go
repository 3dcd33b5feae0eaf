package measure

import (
	"cmp"
	"slices"
)

// SeqRange is an inclusive range of message sequence numbers. Ranges keep lists of lost or refused messages short: messages
// 7, 8 and 9 are SeqRange{First: 7, Last: 9}.
type SeqRange struct {
	First uint64 `json:"first_seq"`
	Last  uint64 `json:"last_seq"`
}

// Len returns the number of sequence numbers in r.
func (r SeqRange) Len() uint64 { return r.Last - r.First + 1 }

// maxResultRanges is the maximum length of a list of ranges in a SenderResult or ReceiverResult. The limit keeps results
// small even after many losses.
const maxResultRanges = 1024

// rangeList collects sequence numbers that are added mostly in order. It counts every number, but stores at most
// maxResultRanges ranges.
type rangeList struct {
	ranges   []SeqRange
	count    uint64 // all numbers added
	unlisted uint64 // numbers included in count but not stored in ranges
}

// add appends r to the list, or extends the last range if r follows it directly.
func (l *rangeList) add(r SeqRange) {
	l.count += r.Len()
	if n := len(l.ranges); n > 0 && l.ranges[n-1].Last+1 == r.First {
		l.ranges[n-1].Last = r.Last
		return
	}
	if len(l.ranges) == maxResultRanges {
		l.unlisted += r.Len()
		return
	}
	l.ranges = append(l.ranges, r)
}

// normalize returns a sorted copy of ranges in which overlapping and adjacent ranges are merged.
func normalize(ranges []SeqRange) []SeqRange {
	if len(ranges) == 0 {
		return nil
	}
	sorted := slices.Clone(ranges)
	slices.SortFunc(sorted, func(a, b SeqRange) int { return cmp.Compare(a.First, b.First) })
	out := sorted[:1] // merge in place: out never overtakes the loop
	for _, r := range sorted[1:] {
		prev := &out[len(out)-1]
		overlaps, adjacent := r.First <= prev.Last, r.First == prev.Last+1
		if overlaps || adjacent {
			prev.Last = max(prev.Last, r.Last)
			continue
		}
		out = append(out, r)
	}
	return out
}

// subtract returns the sequence numbers in a that are not in b. Both must be normalized.
func subtract(a, b []SeqRange) []SeqRange {
	var out []SeqRange
	a = slices.Clone(a) // the loop trims a[0] in place
	for len(a) > 0 {
		r := &a[0]
		switch {
		case len(b) == 0 || b[0].First > r.Last: // b does not overlap r
			out = append(out, *r)
			a = a[1:]
		case b[0].Last < r.First: // b[0] lies before r
			b = b[1:]
		case b[0].First > r.First: // keep the part of r before b[0]
			out = append(out, SeqRange{First: r.First, Last: b[0].First - 1})
			r.First = b[0].First
		case b[0].Last >= r.Last: // b[0] covers all of r
			a = a[1:]
		default: // b[0] covers the beginning of r
			r.First = b[0].Last + 1
		}
	}
	return out
}

// rangesLen returns the total number of sequence numbers in ranges.
func rangesLen(ranges []SeqRange) uint64 {
	var n uint64
	for _, r := range ranges {
		n += r.Len()
	}
	return n
}
