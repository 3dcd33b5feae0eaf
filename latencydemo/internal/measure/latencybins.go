package measure

import "math/bits"

// latencyBins counts the latencies of one interval, or of several merged ones, by bucket. It is a small histogram with 32
// buckets for each doubling of the value. So a percentile is exact to 1.6 %. There is one for each 100 ms of a run, and an
// HdrHistogram would take 270 KiB for each.
type latencyBins map[int]uint64

const (
	binBits       = 5
	binsPerDouble = 1 << binBits
	binCount      = (42 - binBits + 1) * binsPerDouble // to 2^42 ns, 73 minutes
)

// binOf returns the bucket of a latency. Latencies out of range go to the first or the last bucket.
func binOf(ns int64) int {
	if ns < binsPerDouble { // each of the lowest values has a bucket of its own
		return int(max(ns, 0))
	}
	shift := bits.Len64(uint64(ns)) - (binBits + 1)
	top := int(ns >> shift) // the first 6 bits of ns, from 32 to 63
	return min(shift*binsPerDouble+top, binCount-1)
}

// binValue returns the middle of a bucket.
func binValue(bin int) int64 {
	if bin < binsPerDouble {
		return int64(bin)
	}
	shift := bin/binsPerDouble - 1
	top := int64(bin - shift*binsPerDouble)
	width := int64(1) << shift
	return top*width + width/2
}

// filledBin is one bucket with its number of samples.
type filledBin struct {
	bin   int
	count uint64
}

func (b latencyBins) add(list []filledBin) {
	for _, c := range list {
		b[c.bin] += c.count
	}
}

// perMille returns the value at p/1000 by the nearest rank, or nil if too few samples lie beyond it.
func (b latencyBins) perMille(p int64) *int64 {
	var n uint64
	for _, c := range b {
		n += c
	}
	rank, ok := percentileRank(int64(n), p)
	if !ok {
		return nil
	}
	var seen uint64
	for bin := range binCount {
		if seen += b[bin]; seen >= uint64(rank) {
			return new(binValue(bin))
		}
	}
	return nil
}
