package measure

import "math/bits"

// latencyBins is a sparse latency histogram that maps a bucket number to a sample count. The time series of a run needs one
// histogram per 100 ms interval, and an HdrHistogram would take 270 KiB each.
//
// Each power of two is divided into 32 buckets, so percentiles are accurate to 1.6 %.
type latencyBins map[int]uint64

const (
	latencyBits   = 42 // the buckets cover latencies up to 2^42 ns, or 73 minutes
	binBits       = 5
	binsPerDouble = 1 << binBits // buckets per power of two
	binCount      = (latencyBits - binBits + 1) * binsPerDouble
)

// binOf returns the bucket of a latency. Latencies out of range go to the first or the last bucket.
func binOf(ns int64) int {
	if ns < binsPerDouble { // one bucket per value
		return int(max(ns, 0))
	}
	shift := bits.Len64(uint64(ns)) - (binBits + 1)
	top := int(ns >> shift) // the 6 most significant bits of ns, a value from 32 to 63
	return min(shift*binsPerDouble+top, binCount-1)
}

// binValue returns the midpoint of a bucket, in nanoseconds.
func binValue(bin int) int64 {
	if bin < binsPerDouble {
		return int64(bin)
	}
	shift := bin/binsPerDouble - 1
	top := int64(bin - shift*binsPerDouble)
	width := int64(1) << shift
	return top*width + width/2
}

// filledBin is a non-empty bucket and its sample count.
type filledBin struct {
	bin   int
	count uint64
}

func (b latencyBins) add(list []filledBin) {
	for _, c := range list {
		b[c.bin] += c.count
	}
}

// perMille returns the p/1000 quantile by the nearest-rank method; for example, perMille(990) is the 99th percentile. It
// returns nil if too few samples lie beyond the quantile.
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
		seen += b[bin]
		if seen >= uint64(rank) {
			return new(binValue(bin))
		}
	}
	return nil
}
