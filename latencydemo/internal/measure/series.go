package measure

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"felix/latencydemo/internal/measure/hist"
)

// This file records how traffic changes over the course of a run. Each Sender and Receiver counts its messages in a series
// of 100 ms intervals. Interval k covers [k x 100 ms, (k+1) x 100 ms) on the machine's monotonic clock in every process, so
// Merge can add up intervals that have the same number. The decoders are in series_decode.go.

// intervalNs is the length of an interval: 100 ms.
const intervalNs = 100_000_000

// A series has intervals of 100 ms for its first hour. Its second hour has intervals of 800 ms, and from then on their length
// doubles whenever the age of the series does. A series that takes too much memory doubles it earlier, but not in its first five
// minutes. Merge gives the whole run the length of the longest interval.
const (
	fineIntervals       = 36_000
	alwaysFineIntervals = 3_000
	firstCoarseDoubling = 3
	fewestToDouble      = 256 // intervals of one length
	maxDoublings        = 30
)

// maxIntervals is more than any series can have. Empty intervals are not stored and do not count.
const maxIntervals = fineIntervals + 23*(fineIntervals>>firstCoarseDoubling+1)

// doublingsAt returns how often the length of an interval has doubled when a series is age x 100 ms old.
func doublingsAt(age int64) int {
	if age < fineIntervals {
		return 0
	}
	return firstCoarseDoubling + bits.Len64(uint64(age/fineIntervals)) - 1
}

// packedIntervals is the state common to receiverSeries and senderSeries. To save memory, finished intervals are packed
// into a byte slice as varints. The current interval is packed when the first message of a later interval is recorded.
type packedIntervals struct {
	number      int64  // number of the current interval
	end         int64  // end time of the current interval; 0 before the first interval
	firstNumber int64  // number of the first interval
	packed      []byte // the finished intervals
	lastPacked  int64  // number of the last interval in packed
}

// begin starts an interval at the time now. An interval that is longer than 100 ms takes the number of its first 100 ms with a
// message. It ends at a multiple of its length, so that it lies within one interval of any longer length.
func (s *packedIntervals) begin(now int64, doublings int) {
	s.number = max(now, 0) / intervalNs
	if s.end == 0 {
		s.firstNumber = s.number
	}
	s.end = (s.number>>doublings + 1) << doublings * intervalNs
}

// packNumber appends the number of the current interval, as a delta from the previous packed interval.
func (s *packedIntervals) packNumber() {
	s.pack(uint64(s.number - s.lastPacked))
	s.lastPacked = s.number
}

func (s *packedIntervals) pack(n uint64)      { s.packed = binary.AppendUvarint(s.packed, n) }
func (s *packedIntervals) packSigned(n int64) { s.packed = binary.AppendVarint(s.packed, n) }

// receiverSeries counts one subscriber's deliveries per interval, with a small histogram of their latencies. Each interval
// is packed as these varints, where a delta is the difference from the previous value:
//
//	interval number (delta), messages, bytes, missing messages (signed delta), bin count
//	for each non-empty bin of the histogram: bin number (delta), sample count; a bin may repeat
//	the extremes; see packExtremes
//	what it has if it joins several; see joinedPart
type receiverSeries struct {
	packedIntervals          // of 100 ms, as far as they are not in archive
	archive         *archive // nil in a short run
	maxBytes        int      // about; 0 keeps all intervals at 100 ms
	untaken         *untaken // nil until a Piece is taken

	// The current interval.
	messages uint64
	bytes    uint64
	// The latencies are a list of their bins, until an interval has more than maxListedBins. From then on they are counted.
	listed  []uint16
	counted *binCounts
	extremes

	lastAt            int64 // time of the latest delivery; 0 before the first
	missing           int64 // messages missing as of the latest delivery
	lastPackedMissing int64 // value of missing in the last packed interval
}

// maxListedBins spares a subscriber with up to 320 messages a second the 10 kB of a binCounts.
const maxListedBins = 32

// binCounts is the latency histogram of one interval.
type binCounts struct {
	lowest  int              // lowest non-empty bin, or binCount if there is none
	highest int              // highest non-empty bin, or -1 if there is none
	counts  [binCount]uint64 // indexed by binOf
}

var noBinCounts = binCounts{lowest: binCount, highest: -1}

func (c *binCounts) add(bin int) { c.addN(bin, 1) }

func (c *binCounts) addN(bin int, count uint64) {
	c.counts[bin] += count
	c.lowest = min(c.lowest, bin)
	c.highest = max(c.highest, bin)
}

// record counts one delivery with the given latency and size. missing is the subscriber's current number of missing
// messages.
func (s *receiverSeries) record(now, latency, missing int64, bytes uint64) {
	if now >= s.end {
		s.flush()
		s.begin(now, 0)
		s.joinSome(joinedAtOnce)
	}
	s.messages++
	s.bytes += bytes
	s.missing = missing
	if silence := now - s.lastAt; silence > s.silenceNs && s.lastAt != 0 {
		s.silenceNs, s.silenceEnd = silence, now
	}
	s.lastAt = now
	if s.counted != nil {
		s.counted.add(binOf(latency))
	} else {
		s.list(binOf(latency))
	}
}

func (s *receiverSeries) list(bin int) {
	if s.listed = append(s.listed, uint16(bin)); len(s.listed) <= maxListedBins {
		return
	}
	s.counted = new(noBinCounts)
	for _, listed := range s.listed {
		s.counted.add(int(listed))
	}
	s.listed = nil
}

// flush packs the current interval and clears the counters.
func (s *receiverSeries) flush() {
	if s.messages == 0 {
		return
	}
	s.packNumber()
	s.pack(s.messages)
	s.pack(s.bytes)
	s.packSigned(s.missing - s.lastPackedMissing)
	afterCounts := len(s.packed)
	if s.counted != nil {
		s.counted.flushTo(&s.packedIntervals)
	} else {
		s.flushListed()
	}
	s.packExtremes(s.extremes)
	s.pack(0) // doublings
	if s.untaken != nil {
		s.untaken.add(s, s.packed[afterCounts:])
	}

	s.extremes = extremes{}
	s.lastPackedMissing = s.missing
	s.messages = 0
	s.bytes = 0
}

// flushListed packs each listed latency as a bin with one sample, and clears the list.
func (s *receiverSeries) flushListed() {
	slices.Sort(s.listed)
	s.pack(uint64(len(s.listed)))
	previous := uint16(0)
	for _, bin := range s.listed {
		s.pack(uint64(bin - previous))
		s.pack(1)
		previous = bin
	}
	s.listed = s.listed[:0]
}

// flushTo packs the non-empty bins and clears the histogram.
func (c *binCounts) flushTo(s *packedIntervals) {
	nonEmpty := 0
	for bin := c.lowest; bin <= c.highest; bin++ {
		if c.counts[bin] != 0 {
			nonEmpty++
		}
	}
	s.pack(uint64(nonEmpty))

	previous := 0
	for bin := c.lowest; bin <= c.highest; bin++ {
		if c.counts[bin] == 0 {
			continue
		}
		s.pack(uint64(bin - previous))
		s.pack(c.counts[bin])
		previous = bin
		c.counts[bin] = 0
	}
	c.lowest = binCount
	c.highest = -1
}

// senderSeries counts one publisher's messages and bytes per interval and stream. Each interval is packed as these
// uvarints:
//
//	interval number (delta), stream count
//	for each stream with messages: stream number (delta), messages, bytes
type senderSeries struct {
	packedIntervals
	byStream      sparse[volume] // the current interval
	activeStreams []uint32       // streams with messages in the current interval

	maxBytes  int // as in receiverSeries
	doublings int // of the current interval
	// The intervals and the bytes that have been packed since the last doubling.
	sinceDoubling struct{ intervals, fromByte int }
}

// volume is the amount published to one stream in one interval.
type volume struct{ messages, bytes uint64 }

// lengthen sets the doublings of an interval that begins now. Nothing is rewritten: the intervals of 100 ms may take half of
// maxBytes, and those of each further length a sixteenth.
func (s *senderSeries) lengthen(now int64) {
	if s.end == 0 || s.maxBytes == 0 {
		return
	}
	age, since := now/intervalNs-s.firstNumber, &s.sinceDoubling
	since.intervals++
	doublings := max(s.doublings, doublingsAt(age))
	switch bytes := len(s.packed) - since.fromByte; {
	case s.doublings == 0 && bytes > s.maxBytes/2 && age >= alwaysFineIntervals:
		doublings = max(doublings, firstCoarseDoubling)
	case s.doublings > 0 && bytes > s.maxBytes/16 && since.intervals >= fewestToDouble:
		doublings = max(doublings, s.doublings+1)
	}
	if doublings > s.doublings {
		s.doublings, since.intervals, since.fromByte = doublings, 0, len(s.packed)
	}
}

// record counts messages that were published to stream at time now.
func (s *senderSeries) record(now int64, stream uint32, messages, bytes uint64) {
	if now >= s.end {
		s.flush()
		s.lengthen(now)
		s.begin(now, s.doublings)
	}
	total := s.byStream.at(stream)
	if total.messages == 0 && messages > 0 {
		s.activeStreams = append(s.activeStreams, stream)
	}
	total.messages += messages
	total.bytes += bytes
}

// flush packs the current interval and clears the counters.
func (s *senderSeries) flush() {
	if len(s.activeStreams) == 0 {
		return
	}
	slices.Sort(s.activeStreams)
	s.packNumber()
	s.pack(uint64(len(s.activeStreams)))
	previous := uint32(0)
	for _, stream := range s.activeStreams {
		s.pack(uint64(stream - previous))
		total := s.byStream.at(stream)
		s.pack(total.messages)
		s.pack(total.bytes)
		*total = volume{}
		previous = stream
	}
	s.activeStreams = s.activeStreams[:0]
}

// latencyBins is a latency histogram with the sample count of each bin. The time
// series of a run needs one histogram per 100 ms interval, so it is coarser than a
// hist.Histogram.
//
// Each doubling of the latency is divided into 32 bins of equal width. A bin stands for its
// midpoint, so percentiles are accurate to 1/64, or 1.6 %.
//
//	latency in ns   bins        width of a bin
//	  0 to  63        0 to  63  1 ns
//	 64 to 127       64 to  95  2 ns
//	128 to 255       96 to 127  4 ns, and so on
type latencyBins [binCount]uint64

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

// add adds the samples of packed histograms.
func (b *latencyBins) add(packedBins []byte) {
	eachBin(packedBins, func(bin int, count uint64) { b[bin] += count })
}

func (b *latencyBins) sampleCount() uint64 {
	var n uint64
	for _, count := range b {
		n += count
	}
	return n
}

// PerMille returns the p/1000 quantile by the nearest-rank method; for example, PerMille(990) is
// the 99th percentile. It returns nil if too few samples lie beyond the quantile.
func (b *latencyBins) perMille(p int64) *int64 {
	if _, ok := hist.PercentileRank(int64(b.sampleCount()), p); !ok {
		return nil
	}
	return new(b.valueAt(p))
}

// packedSum holds histograms that have been packed one after the other, and stands for their sum. It takes a twentieth of the
// memory of a map.
type packedSum []byte

// add appends a histogram. When p has no room for it, it first makes one of all that it has. scratch is empty before and after.
func (p *packedSum) add(packedBins []byte, scratch *binCounts) {
	switch {
	case len(*p) == 0:
		*p = slices.Clip(packedBins) // most runs have a single subscriber, whose series is never copied
		return
	case len(*p)+len(packedBins) > cap(*p):
		eachBin(*p, scratch.addN)
		sum := packedIntervals{packed: make([]byte, 0, len(*p))}
		scratch.flushTo(&sum)
		*p = append(make([]byte, 0, (len(sum.packed)+len(packedBins))*3/2), sum.packed...)
	}
	*p = append(*p, packedBins...)
}

func (p packedSum) sampleCount() uint64 { return countAbove(p, -1) }
