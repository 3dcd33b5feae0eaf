package measure

import (
	"encoding/binary"
	"math"
	"slices"
)

// This file records how traffic changes over the course of a run. Each Sender and Receiver counts its messages in a series
// of 100 ms intervals. Interval k covers [k x 100 ms, (k+1) x 100 ms) on the machine's monotonic clock in every process, so
// Merge can add up intervals that have the same number. The decoders are in seriesdecode.go.

// intervalNs is the length of an interval: 100 ms.
const intervalNs = 100_000_000

// maxIntervals is the maximum length of a series: one hour of intervals. Empty intervals are not stored and do not count.
const maxIntervals = 36_000

// packedIntervals is the state common to receiverSeries and senderSeries. To save memory, finished intervals are packed
// into a byte slice as varints. The current interval is packed when the first message of a later interval is recorded.
type packedIntervals struct {
	number     int64  // number of the current interval
	end        int64  // end time of the current interval; 0 before the first interval
	begun      int    // count of intervals begun so far
	packed     []byte // the finished intervals
	lastPacked int64  // number of the last interval in packed
}

// begin starts the interval that contains the time now. Once the series reaches maxIntervals, the last interval never ends
// and absorbs all further messages.
func (s *packedIntervals) begin(now int64) {
	s.begun++
	s.number = max(now, 0) / intervalNs
	s.end = (s.number + 1) * intervalNs
	if s.begun >= maxIntervals {
		s.end = math.MaxInt64
	}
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
	bins       [binCount]uint32 // latency histogram, indexed by binOf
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
		s.pack(uint64(s.bins[bin]))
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
