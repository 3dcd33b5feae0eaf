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

// normalize returns a sorted copy of ranges in which overlapping and adjacent ranges are merged. For
// example, [7, 9] [1, 2] [3, 4] becomes [1, 4] [7, 9].
func normalize(ranges []SeqRange) []SeqRange {
	if len(ranges) == 0 {
		return nil
	}
	sorted := slices.Clone(ranges)
	slices.SortFunc(sorted, func(a, b SeqRange) int { return cmp.Compare(a.First, b.First) })
	merged := []SeqRange{sorted[0]}
	for _, r := range sorted[1:] {
		previous := &merged[len(merged)-1]
		overlaps := r.First <= previous.Last
		adjacent := r.First == previous.Last+1
		if overlaps || adjacent {
			previous.Last = max(previous.Last, r.Last)
		} else {
			merged = append(merged, r)
		}
	}
	return merged
}

// subtract returns the sequence numbers in ranges that are not in holes. Both lists must be results of
// normalize. For example, [1, 9] minus [3, 4] is [1, 2] [5, 9].
func subtract(ranges, holes []SeqRange) []SeqRange {
	var remaining []SeqRange
	ahead := holes // the holes that can still overlap a range
	for _, r := range ranges {
		for len(ahead) > 0 && ahead[0].Last < r.First {
			ahead = ahead[1:]
		}
		remaining = append(remaining, r.without(ahead)...)
	}
	return remaining
}

// without returns the parts of r that lie outside the holes. The holes must be sorted and disjoint,
// and none may end before r begins.
func (r SeqRange) without(holes []SeqRange) []SeqRange {
	var parts []SeqRange
	next := r.First // the lowest number of r that is not dealt with yet
	for _, hole := range holes {
		if hole.First > r.Last {
			break
		}
		if next < hole.First {
			parts = append(parts, SeqRange{First: next, Last: hole.First - 1})
		}
		if hole.Last >= r.Last {
			return parts
		}
		next = hole.Last + 1
	}
	return append(parts, SeqRange{First: next, Last: r.Last})
}

// rangesLen returns the total number of sequence numbers in ranges.
func rangesLen(ranges []SeqRange) uint64 {
	var n uint64
	for _, r := range ranges {
		n += r.Len()
	}
	return n
}
