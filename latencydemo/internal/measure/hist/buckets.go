package hist

import (
	"cmp"
	"iter"
	"math"
	"math/bits"
	"slices"
)

// buckets holds the counts of an HdrHistogram with 3 significant digits, in the library's numbering. The library allocates
// all of them, 270 KiB. A trial has two histograms for each of up to many thousand clients, and most of them get few samples.
// So buckets begins as a list of the samples. When that is full, it counts them in pages, each of which it allocates on first
// use. The zero value is empty.
type buckets struct {
	total  int64
	listed []entry                        // in the order of arrival; nil once there are pages
	pageOf *[bucketCount / pageLen]uint16 // position in pages, plus 1; 0 if the page is unused
	pages  [][pageLen]int64
}

// entry stands for n samples in one bucket.
type entry struct{ bucket, n uint16 }

const (
	doublingBits = 10 // each doubling of the value has 1,024 buckets
	bucketCount  = 33 << doublingBits
	pageLen      = 64
	maxListed    = 2048 // takes as much memory as the pages of one doubling
)

// bucketOf returns the bucket of a value from 0 to histogramHighestNs. A bucket keeps the leading 11 bits of the value.
func bucketOf(ns int64) int {
	shift := max(0, bits.Len64(uint64(ns))-(doublingBits+1))
	return shift<<doublingBits + int(ns>>shift)
}

// bucketRange returns the lowest and the highest value of a bucket.
func bucketRange(bucket int) (lowest, highest int64) {
	shift := max(0, bucket>>doublingBits-1)
	lowest = int64(bucket-shift<<doublingBits) << shift
	return lowest, lowest + 1<<shift - 1
}

func (b *buckets) add(bucket int, n int64) {
	b.total += n
	if b.pageOf == nil {
		if len(b.listed) < maxListed && n <= math.MaxUint16 {
			b.listed = append(b.listed, entry{uint16(bucket), uint16(n)})
			return
		}
		b.moveToPages()
	}
	b.addToPage(bucket, n)
}

func (b *buckets) moveToPages() {
	b.pageOf = new([bucketCount / pageLen]uint16)
	for _, e := range b.listed {
		b.addToPage(int(e.bucket), int64(e.n))
	}
	b.listed = nil
}

func (b *buckets) addToPage(bucket int, n int64) {
	page := &b.pageOf[uint(bucket)/pageLen]
	if *page == 0 {
		b.pages = append(b.pages, [pageLen]int64{})
		*page = uint16(len(b.pages))
	}
	b.pages[*page-1][uint(bucket)%pageLen] += n
}

// all yields the buckets that are not empty, with their counts, in ascending order.
func (b *buckets) all() iter.Seq2[int, int64] {
	if b.pageOf == nil {
		return b.allListed
	}
	return b.allInPages
}

func (b *buckets) allListed(yield func(int, int64) bool) {
	sorted := slices.Clone(b.listed)
	slices.SortFunc(sorted, func(x, y entry) int { return cmp.Compare(x.bucket, y.bucket) })
	var n int64
	for i, e := range sorted {
		n += int64(e.n)
		if i+1 < len(sorted) && sorted[i+1].bucket == e.bucket {
			continue
		}
		if !yield(int(e.bucket), n) {
			return
		}
		n = 0
	}
}

func (b *buckets) allInPages(yield func(int, int64) bool) {
	for number, page := range b.pageOf {
		if page == 0 {
			continue
		}
		for i, n := range &b.pages[page-1] {
			if n != 0 && !yield(number*pageLen+i, n) {
				return
			}
		}
	}
}
