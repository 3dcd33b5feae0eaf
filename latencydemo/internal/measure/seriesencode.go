package measure

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// This file records how traffic changes over the course of a run. Each Sender and Receiver counts its messages in a series
// of 100 ms intervals. Interval k covers [k x 100 ms, (k+1) x 100 ms) on the machine's monotonic clock in every process, so
// Merge can add up intervals that have the same number. The decoders are in seriesdecode.go.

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
	byStream      []volume // the current interval, indexed by stream
	activeStreams []uint16 // streams with messages in the current interval
}

// volume is the amount published to one stream in one interval.
type volume struct{ messages, bytes uint64 }

func newSenderSeries(streams int) *senderSeries {
	return &senderSeries{
		packedIntervals: packedIntervals{packed: make([]byte, 0, 1024)},
		byStream:        make([]volume, streams),
		activeStreams:   make([]uint16, 0, streams),
	}
}

// record counts messages that were published to stream at time now.
func (s *senderSeries) record(now int64, stream uint16, messages, bytes uint64) {
	if now >= s.end {
		s.flush()
		s.begin(now)
	}
	total := &s.byStream[stream]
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
	previous := uint16(0)
	for _, stream := range s.activeStreams {
		s.pack(uint64(stream - previous))
		s.pack(s.byStream[stream].messages)
		s.pack(s.byStream[stream].bytes)
		s.byStream[stream] = volume{}
		previous = stream
	}
	s.activeStreams = s.activeStreams[:0]
}
