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
// doubles whenever the age of the series does. So each doubling adds only 4,500 intervals, and nothing is rewritten while
// messages arrive. Merge gives the whole run the length of its last interval.
const (
	fineIntervals       = 36_000
	firstCoarseDoubling = 3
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
func (s *packedIntervals) begin(now int64) {
	s.number = max(now, 0) / intervalNs
	if s.end == 0 {
		s.firstNumber = s.number
	}
	doublings := doublingsAt(s.number - s.firstNumber)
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
//	for each non-empty bin of the histogram: bin number (delta), sample count
type receiverSeries struct {
	packedIntervals

	// The current interval.
	messages   uint64
	bytes      uint64
	bins       [binCount]uint64 // latency histogram, indexed by binOf
	lowestBin  int              // lowest non-empty bin, or binCount if there is none
	highestBin int              // highest non-empty bin, or -1 if there is none

	missing           int64 // messages missing as of the latest delivery
	lastPackedMissing int64 // value of missing in the last packed interval
}

func newReceiverSeries() *receiverSeries {
	return &receiverSeries{
		packedIntervals: packedIntervals{packed: make([]byte, 0, 4096)},
		lowestBin:       binCount,
		highestBin:      -1,
	}
}

// record counts one delivery with the given latency and size. missing is the subscriber's current number of missing
// messages.
func (s *receiverSeries) record(now, latency, missing int64, bytes uint64) {
	if now >= s.end {
		s.flush()
		s.begin(now)
	}
	s.messages++
	s.bytes += bytes
	s.missing = missing
	bin := binOf(latency)
	s.bins[bin]++
	s.lowestBin = min(s.lowestBin, bin)
	s.highestBin = max(s.highestBin, bin)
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
	s.flushBins()

	s.lastPackedMissing = s.missing
	s.messages = 0
	s.bytes = 0
}

// flushBins packs the non-empty bins and clears the histogram.
func (s *receiverSeries) flushBins() {
	nonEmpty := 0
	for bin := s.lowestBin; bin <= s.highestBin; bin++ {
		if s.bins[bin] != 0 {
			nonEmpty++
		}
	}
	s.pack(uint64(nonEmpty))

	previous := 0
	for bin := s.lowestBin; bin <= s.highestBin; bin++ {
		if s.bins[bin] == 0 {
			continue
		}
		s.pack(uint64(bin - previous))
		s.pack(s.bins[bin])
		previous = bin
		s.bins[bin] = 0
	}
	s.lowestBin = binCount
	s.highestBin = -1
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
}

// volume is the amount published to one stream in one interval.
type volume struct{ messages, bytes uint64 }

func newSenderSeries() *senderSeries {
	return &senderSeries{packedIntervals: packedIntervals{packed: make([]byte, 0, 1024)}}
}

// record counts messages that were published to stream at time now.
func (s *senderSeries) record(now int64, stream uint32, messages, bytes uint64) {
	if now >= s.end {
		s.flush()
		s.begin(now)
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

// latencyBins is a sparse latency histogram that maps a bin number to a sample count. The time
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

// PerMille returns the p/1000 quantile by the nearest-rank method; for example, PerMille(990) is
// the 99th percentile. It returns nil if too few samples lie beyond the quantile.
func (b latencyBins) perMille(p int64) *int64 {
	rank, ok := hist.PercentileRank(int64(b.sampleCount()), p)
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
