package measure

import "math/bits"

// latencyBins is a sparse latency histogram that maps a bin number to a sample count. The time
// series of a run needs one histogram per 100 ms interval, and an HdrHistogram would take 270 KiB
// each.
//
// Each doubling of the latency is divided into 32 bins of equal width. A bin stands for its
// midpoint, so percentiles are accurate to 1/64, or 1.6 %.
//
//	latency in ns   bins        width of a bin
//	  0 to  63        0 to  63  1 ns
//	 64 to 127       64 to  95  2 ns
//	128 to 255       96 to 127  4 ns, and so on
type latencyBins map[int]uint64

const (
	latencyBits     = 42 // the bins cover latencies up to 2^42 ns, or 73 minutes
	binBits         = 5
	binsPerDoubling = 1 << binBits

	// binCount allows one set of bins for each doubling from 2^binBits to 2^latencyBits, and one set
	// for the latencies below.
	binCount = (latencyBits - binBits + 1) * binsPerDoubling
)

// binOf returns the bin of a latency. Latencies out of range go to the first or the last bin.
//
// Like a floating-point number, a bin keeps only the leading bits of the latency: ns is rounded
// down to mantissa << shift, with a mantissa from 32 to 63. For example, 1000 ns is rounded down to
// 62 << 4, so its bin is 4*32 + 62 = 190, which covers 992 to 1007 ns.
func binOf(ns int64) int {
	if ns < binsPerDoubling { // one bin per value
		return int(max(ns, 0))
	}
	const mantissaBits = binBits + 1
	shift := bits.Len64(uint64(ns)) - mantissaBits
	mantissa := int(ns >> shift)
	return min(shift*binsPerDoubling+mantissa, binCount-1)
}

// binValue is the inverse of binOf. It returns the midpoint of a bin, in nanoseconds.
func binValue(bin int) int64 {
	if bin < binsPerDoubling {
		return int64(bin)
	}
	shift := bin/binsPerDoubling - 1 // the mantissa, at 32 to 63, adds 1 to the quotient
	mantissa := int64(bin - shift*binsPerDoubling)
	width := int64(1) << shift
	return mantissa*width + width/2
}

// add adds the samples of a receiverInterval.
func (b latencyBins) add(packedBins []byte) {
	d := seriesDecoder{unread: packedBins}
	d.readBins(func(bin int, count uint64) { b[bin] += count })
}

func (b latencyBins) sampleCount() uint64 {
	var n uint64
	for _, count := range b {
		n += count
	}
	return n
}

// perMille returns the p/1000 quantile by the nearest-rank method; for example, perMille(990) is
// the 99th percentile. It returns nil if too few samples lie beyond the quantile.
func (b latencyBins) perMille(p int64) *int64 {
	rank, ok := percentileRank(int64(b.sampleCount()), p)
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
